// A fleet of two groups behind the shipped server. Its sequencers, stores and lane registry are in memory.
import type { HttpServerOptions } from '../../../src/adapters/http-server/server.js';
import type { HttpToken } from '../../../src/adapters/http-server/auth/tokens.js';
import type { CommittedBlock, NodePort } from '../../../src/core/ports/ports.js';
import { readLastItem } from '../../../src/core/change/lanes/last-item.js';
import { entryText, parseEntry, type LaneEntry } from '../../../src/core/fleet/entries.js';
import { lanePattern } from '../../../src/core/fleet/pattern.js';
import type { FleetMember } from '../../../src/core/fleet/processes.js';
import { genesisHash } from '../../../src/core/format/chain/block.js';
import { carryRewinds } from '../../../src/core/format/chain/rewinds.js';
import type { LaneDirectory } from '../../../src/core/host/directory.js';
import { HostRemovalLog } from '../../../src/core/host/registry/removal-log.js';
import { DEFAULT_AGREED, parseConfiguration, settingsText } from '../../../src/core/protocol/configuration.js';
import { beganText } from '../../../src/core/protocol/provenance.js';
import type { FakeSequencer } from './fake-sequencer.js';
import { laneNamed, pushItems, serveLanes } from '../network/http-callers.js';
import { directoryOf } from '../network/http-server.js';

type Group = 'one' | 'two';

/** Each pattern is also the token that may read its lanes. */
export function tokensFor(...patterns: string[]): HttpServerOptions['tokens'] {
  const tokens: [HttpToken, ...HttpToken[]] = [{ token: 'own', scopes: ['submit', 'read', 'metrics'] }];
  for (const pattern of patterns)
    tokens.push({ token: pattern, scopes: [], laneScopes: [{ scope: 'read', pattern, fits: lanePattern(pattern) }] });
  return () => tokens;
}

/** Each group is one process. */
export async function startFleet(options: Partial<HttpServerOptions> = {}) {
  let entries = new Map<string, LaneEntry>();
  let generation = 1;
  const lanes = new Map<string, { api: FakeSequencer; at: Group }>();
  const processes: FleetMember[] = [];
  const list = (name: string, fields: Partial<LaneEntry>): void => {
    const entry: LaneEntry = { name, version: 1, state: 'open', writer: 'a', by: 'x', atMs: 1, ...fields };
    entries = new Map(entries).set(name, parseEntry({ name, text: entryText(entry) })!);
  };
  const createLog = (id: Group): HostRemovalLog => {
    const stored = { usesTombstones: false, logId: id, reopened: new Set<string>() };
    return new HostRemovalLog({
      instance: `${id} ${generation}`,
      stored,
      tombstones: undefined,
      listed: () => entries,
    });
  };
  let logs = { one: createLog('one'), two: createLog('two') };
  const start = async (id: Group) => {
    const base = directoryOf([laneNamed('', id)]);
    const held = (name: string): FakeSequencer | undefined =>
      lanes.get(name)?.at === id ? lanes.get(name)!.api : undefined;
    const directory: LaneDirectory = {
      ...base,
      status: () => ({ ...base.status(), cluster: `test.${generation}` }),
      get: held,
      entries: () => entries,
      isClosed: (name) => entries.get(name)?.state === 'removed',
      async openStored(lane) {
        const api = held(lane);
        const read = (from: number) => api!.blocks.filter(({ height }) => height >= from);
        return api && { ...api.status(), firstHeight: 1, entry: entries.get(lane), maxBlockBytes: 1024, read };
      },
      admin: {
        fleet: {
          get removals() {
            return logs[id];
          },
          processes: () => processes,
          registryAgeMs: () => 0,
          syncRegistry: async () => true,
        },
      } as unknown as LaneDirectory['admin'],
    };
    const server = await serveLanes([laneNamed('', id)], {
      bounds: { heartbeatMs: 100, headMs: 100 },
      ...options,
      lanes: directory,
    });
    processes.push({ id, group: id, record: { url: server.url }, runs: () => true } as unknown as FleetMember);
    return server;
  };
  /** Starts a lane on these blocks in the current generation. */
  const open = (name: string, at: Group, blocks: CommittedBlock[] = [], config = ''): FakeSequencer => {
    const api = laneNamed(name);
    Object.defineProperty(api, 'hash', { get: () => api.blocks.at(-1)?.hash ?? genesisHash('test', name) });
    api.blocks.push(...blocks);
    const before = parseConfiguration(config)?.settings ?? DEFAULT_AGREED;
    const settings = { ...before, ...carryRewinds(before), began: beganText(generation, api) };
    api.state.config = `1.0 ${settingsText(settings)} | r1=-@redis://127.0.0.1`;
    lanes.set(name, { api, at });
    return api;
  };
  const finalBlockOf = ({ height, hash }: FakeSequencer) => ({ height, hashPrefix: hash.slice(0, 16) });
  return {
    one: await start('one'),
    two: await start('two'),
    list,
    entries: () => entries,
    lane: (name: string): FakeSequencer => lanes.get(name)!.api,
    /** Each text is one block, with + between its items. */
    add(name: string, at: Group, ...texts: string[]): FakeSequencer {
      const api = open(name, at);
      for (const text of texts) pushItems(api, ...text.split('+').filter(Boolean));
      list(name, { group: at });
      return api;
    },
    remove(name: string, fields: Partial<LaneEntry> = {}): void {
      list(name, { state: 'removed', finalBlock: finalBlockOf(lanes.get(name)!.api), ...fields });
    },
    /** Unlike `remove`, it records the last item. */
    async purge(name: string, atMs = 1): Promise<void> {
      const { api } = lanes.get(name)!;
      const read: NodePort['read'] = async ({ from }) => ({
        outcome: 'accepted',
        incarnation: 'a',
        value: { entries: [{ ...api.block(from)!, owner: 'a/1', size: 0 }], damaged: [], lastId: '' },
      });
      const lastItem = await readLastItem({ read }, { head: api.height, headHash: api.hash }, 1);
      list(name, { state: 'removed', purge: 'c', atMs, finalBlock: { ...finalBlockOf(api), lastItem } });
    },
    /** Returns the function that restores the fleet to its present state. */
    backUp(): () => void {
      const listed = entries;
      const saved = [...lanes].map(([name, { api, at }]) => [name, at, [...api.blocks], api.state.config] as const);
      return () => {
        generation += 1;
        entries = listed;
        logs = { one: createLog('one'), two: createLog('two') };
        lanes.clear();
        for (const [name, at, blocks, config] of saved) open(name, at, [...blocks], config);
      };
    },
  };
}

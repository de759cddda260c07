// `seq cluster upgrade` in virtual time: it migrates from every level, and may be killed after any call to a node.
import { describe, expect, test } from 'vitest';
import { upgradeCluster, type UpgradeOptions } from '../../../src/core/change/upgrade/upgrade.js';
import { seq } from '../../../src/core/errors/steps.js';
import { FORMAT_LEVEL } from '../../../src/core/format/versions/level.js';
import type { NodePort } from '../../../src/core/ports/ports.js';
import { configurationText, parseConfiguration } from '../../../src/core/protocol/configuration.js';
import type { NodeCall } from '../../../src/core/protocol/types.js';
import { MemoryNode, memoryIdentity } from '../../support/memory/memory-node.js';
import { IDENTITY, seededRandom, VirtualCluster } from '../../support/memory/virtual-cluster.js';

const SETTINGS = { dedupMs: 172_800_000, dedupItems: 5000, maxBlockBytes: 65_536 };
/** Level 0 stands for level 1 without a configuration. */
const NO_CONFIGURATION = 0;

class Site extends VirtualCluster {
  private runs = 0;

  /** Rewrites the records as a release of that level left them. */
  lowerTo(level: number): void {
    for (const { state } of this.servers) {
      const record = state.record!;
      const current = parseConfiguration(record.config)!;
      const lowered = { ...current, settings: { ...current.settings, level } };
      record.config = level === NO_CONFIGURATION ? '' : configurationText(lowered);
      if (level > 1) record.level = level;
      else delete record.level;
    }
  }

  async settle<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.until(() => isSettled, 20_000);
    return work;
  }

  /** The command dies before its call number `dieAt` reaches a node. `down`: a node that never responds. */
  upgrade(options: Partial<UpgradeOptions> = {}, { dieAt = Infinity, down = '' } = {}): Promise<'done' | 'killed'> {
    const { clock, servers } = this;
    let calls = 0;
    return this.settle(
      new Promise((resolve, reject) => {
        const openLaneNode: UpgradeOptions['openLaneNode'] = async (identity, { id }) => {
          const node: NodePort = new MemoryNode(
            servers.find((one) => one.id === id)!,
            identity,
            clock,
          );
          const call = node.call.bind(node);
          node.call = async (request, limitMs) => {
            if (id === down) return { outcome: 'unknown', step: 'connect', cause: 'down' };
            if (++calls < dieAt) return call(request, limitMs);
            resolve('killed');
            return new Promise(() => {});
          };
          return node;
        };
        upgradeCluster({
          nodes: servers.map((server) => new MemoryNode(server, IDENTITY, clock)),
          openLaneNode,
          clock,
          random: seededRandom(++this.runs),
          limitMs: 50,
          timeoutMs: 5000,
          signal: new AbortController().signal,
          home: '',
          otherLanes: async () => [],
          again: seq('cluster upgrade'),
          expect: {},
          expectedCluster: IDENTITY.cluster,
          operator: { by: 'ann@ops', host: 'ops', command: '' },
          reason: '',
          dryRun: false,
          confirm: async () => {},
          changing: () => {},
          step: () => {},
          ...options,
        }).then(() => resolve('done'), reject);
      }),
    );
  }

  callAll(call: NodeCall): void {
    for (const server of this.servers) server.apply(call, memoryIdentity(IDENTITY), server.id);
  }

  async submit(key: string) {
    await this.until(() => this.leader() !== undefined, 10_000, 'a leader');
    return (await this.settle(this.leader()!.sequencer.submit([{ key, data: Buffer.from(key) }])))[0]!;
  }

  get records(): string {
    return JSON.stringify(this.servers.map(({ state }) => [state.record, state.epoch]));
  }

  get migrated(): string[] {
    return this.servers.flatMap(({ id, state: { record } }) =>
      record!.level === FORMAT_LEVEL && parseConfiguration(record!.config)?.settings.level === FORMAT_LEVEL ? id : [],
    );
  }
}

function siteAt(level: number): Site {
  const site = new Site();
  site.lowerTo(level);
  return site;
}

describe.each([NO_CONFIGURATION, 1, 2, 3, 4])('from level %d', (level) => {
  const options = level === NO_CONFIGURATION ? { adoption: SETTINGS } : {};

  test('killed after any call → a second run finishes, a third changes nothing, and the chain goes on', async () => {
    for (let dieAt = 1, outcome = 'killed'; outcome === 'killed'; dieAt++) {
      const site = new Site();
      const first = site.start('a');
      const { receipt } = (await site.submit('before')) as { receipt: { height: number; index: number } };
      const position = { height: receipt.height, index: receipt.index };
      await site.settle(first.sequencer.stop('STOPPED', 'the test stops it'));
      site.lowerTo(level);

      outcome = await site.upgrade(options, { dieAt });
      expect(await site.upgrade(options), `call ${dieAt}`).toBe('done');
      expect(site.migrated.length, `call ${dieAt}`).toBeGreaterThanOrEqual(site.quorum);
      const { records } = site;
      await site.upgrade(options);
      expect(site.records, `call ${dieAt}`).toBe(records);

      site.start('a', first.store);
      expect(await site.submit('before'), `call ${dieAt}`).toMatchObject({ receipt: position, duplicate: true });
      expect(await site.submit('after'), `call ${dieAt}`).toMatchObject({ outcome: 'committed' });
      await site.until(() => site.migrated.length === 3, 5000, `all nodes to be migrated after call ${dieAt}`);
    }
  });

  test('a waiting sequencer names the step, and leads only after the migration', async () => {
    const site = siteAt(level);
    const { sequencer } = site.start('a');
    await site.clock.advance(3000);
    expect(sequencer.status()).toMatchObject({ ready: false, why: expect.stringContaining('seq cluster upgrade') });
    expect(site.servers.map(({ state }) => state.epoch)).toEqual([0, 0, 0]);
    await site.upgrade(options);
    expect(await site.submit('item')).toMatchObject({ outcome: 'committed' });
  });
});

test('a node is down → the others are migrated, and the next leader raises that node', async () => {
  const site = siteAt(1);
  await site.upgrade({}, { down: 'r3' });
  expect(site.migrated).toEqual(['r1', 'r2']);
  site.start('a');
  await site.until(() => site.migrated.length === 3, 5000);
});

test('a leader has just died → the command waits for its lock to expire', async () => {
  const site = siteAt(3);
  site.callAll({ script: 'promote_leader', owner: 'a/01', expectedEpoch: 0, ttlMs: 3000 });
  await site.upgrade();
  expect(site.migrated).toHaveLength(3);
});

test('a lock outlasts the timeout → PARTIAL, and the configuration is unchanged', async () => {
  const site = siteAt(3);
  site.callAll({ script: 'promote_leader', owner: 'a/01', expectedEpoch: 0, ttlMs: 60_000 });
  await expect(site.upgrade()).rejects.toMatchObject({ code: 'PARTIAL', changed: 'some' });
  expect(site.migrated).toEqual([]);
});

test('elections are on hold → the lane is migrated, and the hold stays', async () => {
  const site = siteAt(3);
  site.callAll({ script: 'set_hold', by: 'ann', reason: 'upgrade', ttlMs: 60_000 });
  await site.upgrade();
  expect(site.migrated).toHaveLength(3);
  expect(site.servers.map(({ state }) => state.hold?.by)).toEqual(['ann', 'ann', 'ann']);
});

test.each([
  { name: 'no --adopt-nodes', adoption: undefined, down: '', code: 'EXPECTATION' },
  { name: 'a missing setting', adoption: { dedupMs: 1000, dedupItems: 5 }, down: '', code: 'EXPECTATION' },
  { name: 'a node that is down', adoption: SETTINGS, down: 'r3', code: 'NO_QUORUM' },
])('no configuration, and $name → $code, and nothing changes', async ({ adoption, down, code }) => {
  const site = siteAt(NO_CONFIGURATION);
  const { records } = site;
  await expect(site.upgrade({ adoption }, { down })).rejects.toMatchObject({ code, changed: 'nothing' });
  expect(site.records).toBe(records);
});

test('an adoption records the given settings and every node', async () => {
  const site = siteAt(NO_CONFIGURATION);
  await site.upgrade({ adoption: SETTINGS });
  const members = ['r1', 'r2', 'r3'].map((id) => ({ id, incarnation: 'boot' }));
  for (const { state } of site.servers)
    expect(parseConfiguration(state.record!.config)).toMatchObject({ settings: SETTINGS, members });
});

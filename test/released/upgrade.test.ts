// @module-tag slow
// docs/UPGRADING.md on real processes. The previous release runs a recorded cluster, whose format level is that of the
// release that wrote it. Under keyed load, the level is raised, and each host goes to this build and back.
import { expect, test } from 'vitest';
import { builtRelease, FIRST, FOURTH, PREVIOUS, SECOND } from '../../scripts/releases.mjs';
import { root } from '../support/spawn-seq.js';
import { blocksOf, placesOf, readData, receiptsOf, type ClusterData } from './data.js';
import { KeyedLoad } from './keyed-load.js';
import { migrateCluster, recordedLevel, restoreCluster } from './recorded-cluster.js';
import { answerOf, onStage, PATIENT, routesOf, type Stage } from './stage.js';

/** The first one has the recorded store. */
const HOSTS = ['seq-a', 'seq-b'] as const;

const withoutFlag = (flags: string[], name: string): string[] =>
  flags.filter((flag, at) => flag !== name && flags[at - 1] !== name);

/** The sequencers of one cluster, each with its store, whichever program runs there. */
class Hosts {
  private readonly running = new Map<string, Awaited<ReturnType<Stage['start']>>>();

  constructor(
    private readonly stage: Stage,
    private readonly recordedFlags: string[],
  ) {}

  readonly addresses = (): string[] => [...this.running.values()].map(({ address }) => address);

  /** Stops the host's sequencer if it has one, starts `program` there, and waits until it is ready. */
  async install(id: string, program: string): Promise<void> {
    const old = this.running.get(id);
    this.running.delete(id);
    if (old) expect(await old.stop()).toBe(0);
    const shared = withoutFlag(this.recordedFlags, '--retain-blocks');
    const flags = id === HOSTS[0] ? shared : [...withoutFlag(shared, '--store'), '--store', `store-${id}`];
    const sequencer = await this.stage.start(program, id, flags);
    this.running.set(id, sequencer);
    await answerOf(`${sequencer.address}/readyz`);
  }
}

test.each([
  { name: 'default-lane', commit: PREVIOUS, level: 5 },
  { name: 'fleet', commit: PREVIOUS, level: 5 },
  { name: 'default-lane', commit: SECOND, level: 1 },
  { name: 'fleet', commit: SECOND, level: 1 },
  { name: 'named-lane', commit: FOURTH, level: 3 },
  { name: 'fleet', commit: FOURTH, level: 3 },
  { name: 'named-lane', commit: FIRST, level: 1, migratesStopped: true },
])('$name at level $level: host by host, and back → no item is lost or doubled', { timeout: 600_000 }, (row) =>
  onStage(async (stage) => {
    const previous = builtRelease(PREVIOUS);
    const data = readData<ClusterData>(row.commit, row.name);
    expect(recordedLevel(data)).toBe(row.level);
    await restoreCluster(stage, row.commit, row.name, data);
    const inLane = data.lanes[0]!.name === '' ? [] : ['--lane', data.lanes[0]!.name];
    const ask = async (program: string, ...args: string[]) =>
      JSON.parse(await stage.succeed(program, [...args, ...PATIENT, '-o', 'json'])).data;

    // The previous release must also continue from a migration in which no sequencer took part.
    if (row.migratesStopped) await migrateCluster(stage, row.commit, data, inLane);
    const hosts = new Hosts(stage, data.flags);
    for (const id of HOSTS) await hosts.install(id, previous);
    const loads = data.lanes.map(({ route }) => new KeyedLoad(hosts.addresses, route));
    const awaitReceipts = () => Promise.all(loads.map((load) => load.goesOn()));
    await awaitReceipts();

    const { lanes } = await ask(root, 'cluster', 'upgrade', '--yes', ...(row.name === 'named-lane' ? inLane : []));
    const state = row.level === 5 || row.migratesStopped ? 'not-needed' : 'changed';
    for (const { name } of data.lanes) expect(lanes).toContainEqual(expect.objectContaining({ lane: name, state }));
    await awaitReceipts();

    for (const program of [root, previous]) {
      for (const id of HOSTS) {
        await hosts.install(id, program);
        await awaitReceipts();
      }
    }

    await Promise.all(loads.map((load) => load.stopAndCheck()));
    for (const { route, blocks, submissions } of data.lanes) {
      const routes = routesOf(hosts.addresses()[0]!, route);
      expect(await blocksOf(routes, blocks.length)).toMatchObject(blocks);
      for (const one of submissions) expect(placesOf(await receiptsOf(routes, one))).toEqual(placesOf(one.receipts));
    }
    await ask(previous, 'stream', 'verify', ...inLane);
  }),
);

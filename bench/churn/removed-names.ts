// What do removed names cost? Two equal fleets take turns, and the registry of one has many of them. Removing that many
// real lanes would take hours, so the records of one removed lane are copied on the nodes.
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { digits } from '../harness/report.js';
import { timed } from '../harness/rounds.js';
import { median } from '../harness/statistics.js';
import { atMost, type Measuring, type Unit } from '../harness/words.js';
import { childPids, peakMb } from '../support/process.js';
import { BACKUP_EVERY_MS, TIMEOUT_MS, type MatchFleet } from './match-fleet.js';

const ROUNDS = 3;
const COPY_RECORDS = `local entry = redis.call('HGET', 'seq:lanes', ARGV[1])
for at = 1, tonumber(ARGV[2]) do
  local name = 'tile-removed-' .. at
  redis.call('HSET', 'seq:lanes', name, entry)
  redis.call('COPY', 'seq:' .. ARGV[1] .. ':node:admission', 'seq:' .. name .. ':node:admission')
end`;

async function onNodes<T>({ cluster }: MatchFleet, work: (node: Redis) => Promise<T>): Promise<T[]> {
  const nodes = cluster.nodes.map(({ port }) => new Redis(port, '127.0.0.1'));
  return Promise.all(nodes.map((node) => work(node).finally(() => node.disconnect())));
}

async function laneAddKb(fleet: MatchFleet): Promise<number> {
  const sentBytes = async (): Promise<number> => {
    const infos = await onNodes(fleet, (node) => node.info('stats'));
    return infos.reduce((sum, info) => sum + Number(/total_net_output_bytes:(\d+)/.exec(info)![1]), 0);
  };
  const before = await sentBytes();
  await fleet.cluster.ask(['lane', 'add', fleet.nextLane()], TIMEOUT_MS);
  return ((await sentBytes()) - before) / 1000;
}

async function stopSequencers({ cluster, names }: MatchFleet): Promise<void> {
  await Promise.all(names.map((name) => cluster.kill(name, 'SIGTERM', TIMEOUT_MS)));
}

async function startSequencer(fleet: MatchFleet, name: string): Promise<void> {
  await fleet.cluster.startProcess(name);
  await fleet.waitUntilReady(name);
}

/** Returns how long the fleet then takes to start and to copy the names into its stores. */
async function stageNames(fleet: MatchFleet, count: number): Promise<number> {
  const removed = await fleet.waitForStores();
  await stopSequencers(fleet);
  await onNodes(fleet, (node) => node.eval(COPY_RECORDS, 0, removed, count));
  return timed(async () => {
    await Promise.all(fleet.names.map((name) => startSequencer(fleet, name)));
    await fleet.waitForStores();
  });
}

export async function removedNames(
  on: Measuring,
  count: number,
  fleets: [none: MatchFleet, many: MatchFleet],
): Promise<void> {
  const [none, many] = fleets;
  const title = `${digits(count)} removed names`;
  const compare = async (
    what: string,
    unit: Unit,
    maxRatio: number | null,
    measure: (fleet: MatchFleet, name: string) => Promise<number>,
  ): Promise<void> => {
    const samples: number[][] = [[], []];
    for (let round = 0; round < ROUNDS; round += 1)
      for (const [at, fleet] of fleets.entries()) samples[at]!.push(await measure(fleet, fleet.names[round]!));
    const [without, value] = samples.map(median) as [number, number];
    on.figure({ what: `no removed names: ${what}`, value: without, unit });
    on.figure({ what: `${title}: ${what}`, value, unit });
    const goal = maxRatio === null ? {} : { goal: atMost(maxRatio) };
    on.figure({ what: `${title} over none: ${what}`, value: value / without, unit: '×', ...goal });
  };

  await stageNames(none, 0);
  const startedAt = Date.now();
  on.figure({
    what: `${title}: first start, until every store has them`,
    value: await stageNames(many, count),
    unit: 'ms',
  });
  await compare('restart until ready', 'ms', 1.5, async (fleet, name) => {
    await fleet.cluster.kill(name, 'SIGTERM', TIMEOUT_MS);
    return timed(() => startSequencer(fleet, name));
  });
  await compare('sent by the nodes during a lane add', 'KB', 3, laneAddKb);
  await compare('seq status', 'ms', null, ({ cluster }) => timed(() => cluster.ask(['status'], TIMEOUT_MS)));
  for (const fleet of fleets) await fleet.waitForStores();
  await sleep(2 * BACKUP_EVERY_MS);
  await compare('peak memory since the restart', 'MB', 1.5, async ({ cluster }, name) => peakMb(cluster.pid(name)));
  await compare('the same with the backup process and the child', 'MB', 1.5, async ({ cluster }, name) =>
    [cluster.pid(name), ...childPids(cluster.pid(name))].reduce((sum, pid) => sum + peakMb(pid), 0),
  );
  on.figure({ what: `${title}: terms lost`, value: many.lostTerms(startedAt).length, unit: '', goal: atMost(0) });
  // The sequencers' own traffic would hide what the command reads.
  await Promise.all(fleets.map(stopSequencers));
  await compare('read by lane add alone', 'KB', 3, laneAddKb);
}

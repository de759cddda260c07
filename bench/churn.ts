// Lanes that come and go: how soon does a new lane work, and what does a purged one leave behind? `--only` takes
// `create`, `purge` or `names`. BENCH_LANES sets the number of purged lanes, and BENCH_NAMES that of removed names.
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { mapConcurrently } from '../src/core/base/concurrency.js';
import type { SequencerClient } from '../src/index.js';
import { BACKUP_EVERY_MS, MatchFleet, TIMEOUT_MS } from './churn/match-fleet.js';
import { removedNames } from './churn/removed-names.js';
import { DATA, nextKey, using } from './client/product.js';
import { nowAndThen } from './harness/progress.js';
import { digits } from './harness/report.js';
import { interleave, timed } from './harness/rounds.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { runSeq } from './support/program.js';

const OPEN_LANES = 50;
const CONCURRENT_CHANGES = 10;
const LANES_PER_SNAPSHOT = 10;
/** Each stage ends with a prune. The first one is the warm-up. */
const STAGES = 5;

async function firstReceipt(on: Measuring, fleet: MatchFleet): Promise<void> {
  const work = (lane = fleet.nextLane()): Promise<number> =>
    fleet.withClient(lane, async (client) => {
      const ms = await timed(() => client.addLane(lane).then(() => client.submit({ key: nextKey(), data: DATA })));
      await client.removeLane(lane, { purge: true });
      return ms;
    });
  const { rows } = await interleave([{ name: 'seq', work }], { rounds: on.pick(10, 2), perRound: 3, warm: 1 });
  on.table({ title: 'from PUT to the first receipt', unit: 'ms', rows });
  on.figure({ what: 'from PUT to the first receipt, p50', value: rows[0]!.p50, unit: 'ms', goal: atMost(500) });
}

/** The child counts the items of each lane. */
async function submitNth(client: SequencerClient, count: number): Promise<void> {
  const [receipt] = await client.submit({ key: nextKey(), data: DATA }, { wait: 'result' });
  if (receipt!.result !== count) throw new Error(`item ${count} got ${JSON.stringify(receipt)}`);
}

/** Each new lane replaces the oldest one. A lane gets an item at its start and at its end. Returns the failures. */
async function playMatches(on: Measuring, fleet: MatchFleet, count: number): Promise<number> {
  const say = nowAndThen(on.say);
  const open: string[] = [];
  let failures = 0;
  const attempt = (lane: string, work: (client: SequencerClient) => Promise<unknown>): Promise<unknown> =>
    fleet
      .withClient(lane, work)
      .catch((error: unknown) => on.say(`failure ${++failures}, in ${lane}: ${String(error)}`));
  const end = (lane: string): Promise<unknown> =>
    attempt(lane, (client) => submitNth(client, 2).then(() => client.removeLane(lane, { purge: true })));
  await mapConcurrently([...Array(count).keys()], CONCURRENT_CHANGES, async (at) => {
    if (at >= OPEN_LANES) await end(open.shift()!);
    const lane = fleet.nextLane();
    await attempt(lane, async (client) => {
      await client.addLane(lane);
      await submitNth(client, 1);
      if (at % LANES_PER_SNAPSHOT === 0) await fleet.snapshot(lane);
    });
    open.push(lane);
    say(`${at + 1} of ${count} lanes`);
  });
  await mapConcurrently(open, CONCURRENT_CHANGES, end);
  return failures;
}

/** Allocated blocks, so that empty directories count too. */
function diskBytes(dir: string): number {
  const paths = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  return paths.reduce(
    (sum, path) => sum + 512 * (statSync(join(dir, path), { throwIfNoEntry: false })?.blocks ?? 0),
    0,
  );
}

async function sizesAfterPrune(fleet: MatchFleet): Promise<Record<string, number[]>> {
  await fleet.waitForStores();
  await sleep(2 * BACKUP_EVERY_MS);
  await runSeq(['backup', 'prune', fleet.backup, '--yes'], { limitMs: TIMEOUT_MS });
  const heaps = await Promise.all(fleet.names.map((name) => fleet.heapBytes(name)));
  return {
    'the backup': [diskBytes(fleet.backup)],
    'a store': fleet.names.map((name) => diskBytes(fleet.cluster.dataDirectory(name))),
    'a heap': heaps.map(({ total }) => total),
    'a heap without compiled code': heaps.map(({ withoutCode }) => withoutCode),
  };
}

async function churn(on: Measuring, fleet: MatchFleet): Promise<void> {
  const total = Number(process.env['BENCH_LANES'] ?? on.pick(5000, 500));
  const perStage = Math.ceil(total / STAGES);
  let failures = 0;
  const playStage = async (stage: number): Promise<Record<string, number[]>> => {
    const ms = await timed(async () => (failures += await playMatches(on, fleet, perStage)));
    const sizes = await sizesAfterPrune(fleet);
    const text = `${stage * perStage} lanes, ${digits((1000 * perStage) / ms)} a second. Bytes: ${JSON.stringify(sizes)}`;
    on.say(text);
    on.note(text);
    return sizes;
  };
  const startedAt = Date.now();
  const live = await fleet.watchLiveLane(async () => {
    const before = await playStage(1);
    for (let stage = 2; stage < STAGES; stage += 1) await playStage(stage);
    const measured = (STAGES - 1) * perStage;
    for (const [part, sizes] of Object.entries(await playStage(STAGES))) {
      const value = Math.max(...sizes.map((bytes, at) => bytes - before[part]![at]!)) / measured / 1000;
      on.figure({ what: `growth of ${part} for each purged lane`, value, unit: 'KB', goal: atMost(1) });
    }
  });
  const lost = fleet.lostTerms(startedAt);
  if (lost.length > 0) on.note(`Terms ended with ${[...new Set(lost)].join(', ')}.`);
  on.figure({ what: 'failed calls in any lane', value: failures + live.failures, unit: '', goal: atMost(0) });
  on.figure({ what: 'terms lost in any lane', value: lost.length, unit: '' });
  on.figure({ what: 'longest wait for a result in the lane that stays open', value: live.maxWaitMs, unit: 'ms' });
  await runSeq(['backup', 'verify', fleet.backup], { limitMs: TIMEOUT_MS });
}

export const bench: Bench = {
  title: 'lanes that are created and purged',
  limitS: 600,
  async run(on) {
    if (on.wants('create') || on.wants('purge'))
      await using(MatchFleet.start(), async (fleet) => {
        if (on.wants('create')) await firstReceipt(on, fleet);
        if (on.wants('purge')) await churn(on, fleet);
      });
    const names = Number(process.env['BENCH_NAMES'] ?? on.pick(100_000, 10_000));
    if (on.wants('names'))
      await using(MatchFleet.start(), (none) =>
        using(MatchFleet.start(), (many) => removedNames(on, names, [none, many])),
      );
  },
};

// The delays that a caller sees, against those of the previous release: to a live consumer, and during a failover.
import { setTimeout as delay } from 'node:timers/promises';
import { nextKey, DATA, type Log } from '../client/product.js';
import { LIVE_ITEMS_PER_S, liveRound } from '../client/rows.js';
import { digits } from '../harness/report.js';
import { ratioOfRounds, rowOf } from '../harness/statistics.js';
import { atMost, type Measuring } from '../harness/words.js';
import type { Build } from '../support/build.js';

type Pair = readonly [old: Build, current: Build];

/** How long callers work before a leader is stopped, so that the standby follows at its usual pace. */
const LOAD_BEFORE_STOP_MS = 700;

async function compareDelays(
  on: Measuring,
  builds: Pair,
  { what, rounds }: { what: string; rounds: number },
  samplesOf: (build: Build) => Promise<number[]>,
): Promise<void> {
  const samples = builds.map((): number[][] => []);
  for (let round = 0; round < rounds; round += 1)
    for (const at of round % 2 === 0 ? [0, 1] : [1, 0]) {
      on.say(`${builds[at]!.name}: ${what}, round ${round + 1} of ${rounds}`);
      samples[at]!.push(await samplesOf(builds[at]!));
    }
  on.table({ title: what, unit: 'ms', rows: builds.map(({ name }, at) => rowOf(name, samples[at]!, 0)) });
  const { value, low, high } = ratioOfRounds(samples[0]!, samples[1]!, 0.5);
  const spread = `rounds: ${digits(low)} … ${digits(high)}`;
  on.figure({ what: `${what}: p50 over ${builds[0].name} (${spread})`, value, unit: '×', goal: atMost(1) });
}

/** The consumer reads from the standby, whose reads of the nodes must not pause for it. */
async function liveDelays(build: Build): Promise<number[]> {
  const writer = build.newClient();
  const reader = build.newClient({ urls: build.urls.slice(1) });
  const read: Log['read'] = async (_from, onItem) => {
    const from = (await writer.head()).height + 1;
    const follow = async (): Promise<void> => {
      for await (const { key, data } of reader.followItems({ from })) if (onItem(key!, data!)) return;
    };
    return { done: follow() };
  };
  try {
    return await liveRound({ read, submit: (key, data) => writer.submit({ key, data }) }, LIVE_ITEMS_PER_S);
  } finally {
    writer.close();
    reader.close();
  }
}

/** Returns the longest wait of one caller while the leader is stopped. */
async function failoverDelay(build: Build, signal: NodeJS.Signals): Promise<number[]> {
  const leads = await Promise.all(build.urls.map(async (url) => (await fetch(`${url}/leader`)).ok));
  const leader = leads.indexOf(true);
  const client = build.newClient();
  let isStopped = false;
  const stopping = delay(LOAD_BEFORE_STOP_MS)
    .then(() => build.stopSequencer(leader, signal))
    .then(() => (isStopped = true));
  let longestMs = 0;
  for (let isLast = false; !isLast;) {
    isLast = isStopped;
    const startedAt = performance.now();
    await client.submit({ key: nextKey(), data: DATA });
    longestMs = Math.max(longestMs, performance.now() - startedAt);
  }
  await stopping;
  client.close();
  await build.startSequencer(leader);
  return [longestMs];
}

const failover = (signal: NodeJS.Signals) => (on: Measuring, builds: Pair) =>
  compareDelays(on, builds, { what: `a caller's wait after ${signal}`, rounds: on.pick(20, 6) }, (build) =>
    failoverDelay(build, signal),
  );

export const DELAYS: Record<string, (on: Measuring, builds: Pair) => Promise<void>> = {
  'live consumer': (on, builds) =>
    compareDelays(on, builds, { what: "from submit to a standby's consumer", rounds: on.pick(30, 10) }, liveDelays),
  'failover by SIGTERM': failover('SIGTERM'),
  'failover by SIGKILL': failover('SIGKILL'),
};

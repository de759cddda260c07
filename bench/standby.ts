// How long does it take to replace a machine of an old cluster? A sequencer with an empty store joins a leader that has
// an aged one. BENCH_BLOCKS sets the age, and BENCH_PREVIOUS=no leaves the previous release out.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { AgedCluster, type AgedSequencer } from '../test/support/aged-cluster.js';
import { buildPreviousRelease } from './harness/previous-release.js';
import { quantile } from './harness/statistics.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { usage } from './support/process.js';
import { SEQ } from './support/program.js';

const CALL_INTERVAL_MS = 50;

const FIGURES = {
  takeoverS: { what: 'until it can take over', unit: 's' },
  readyS: { what: 'until it is ready', unit: 's' },
  cpuS: { what: 'CPU time of both sides', unit: 's' },
  sentMb: { what: 'sent over loopback', unit: 'MB' },
  p99Ms: { what: "the leader's p99", unit: 'ms' },
} as const;

type Copy = Record<keyof typeof FIGURES, number>;

/** Of the whole machine, so it includes the commits and the heartbeats during the copy. */
const readLoopbackMb = (): number => Number(readFileSync('/sys/class/net/lo/statistics/tx_bytes', 'utf8')) / 1e6;

async function readStatus({ url }: AgedSequencer): Promise<{ ready?: boolean; canTakeOver?: boolean }> {
  const response = await fetch(`${url}/v1/status`).catch(() => undefined);
  return ((await response?.json()) ?? {}) as object;
}

async function timeCalls({ url }: AgedSequencer, signal: AbortSignal): Promise<number[]> {
  const timesMs: number[] = [];
  while (!signal.aborted) {
    const startedAt = performance.now();
    const response = await fetch(`${url}/v1/submit`, { method: 'POST', body: 'item' });
    const body = await response.text();
    if (!response.ok) throw new Error(`a call during the copy failed: ${body}`);
    timesMs.push(performance.now() - startedAt);
    await sleep(CALL_INTERVAL_MS);
  }
  return timesMs;
}

async function measureCopy(cluster: AgedCluster): Promise<Copy> {
  const leader = await cluster.startSequencer('a', ['--eager']);
  await leader.waitFor('/leader');
  await timeCalls(leader, AbortSignal.timeout(2000));
  const before = { at: performance.now(), cpuMs: usage(leader.pid).cpuMs, sentMb: readLoopbackMb() };
  const done = new AbortController();
  const calls = timeCalls(leader, done.signal);
  const standby = await cluster.startSequencer('b', ['--eager']);
  const secondsUntil = async (field: 'ready' | 'canTakeOver'): Promise<number> => {
    for (; ; await sleep(200)) {
      const status = await readStatus(standby);
      if (status.ready || status[field]) return (performance.now() - before.at) / 1000;
    }
  };
  const takeoverS = await secondsUntil('canTakeOver');
  const readyS = await secondsUntil('ready');
  done.abort();
  const cpuS = (usage(leader.pid).cpuMs - before.cpuMs + usage(standby.pid).cpuMs) / 1000;
  return { takeoverS, readyS, cpuS, sentMb: readLoopbackMb() - before.sentMb, p99Ms: quantile(await calls, 0.99) };
}

async function measureBuild(on: Measuring, build: string, bin: string, blocks: number): Promise<Copy> {
  on.say(`generating ${blocks} blocks for ${build}`);
  const cluster = await AgedCluster.create({ blocks, keys: 'uuid' }, bin);
  const copy = await measureCopy(cluster).finally(() => cluster.stop());
  for (const [key, { what, unit }] of Object.entries(FIGURES))
    on.figure({
      what: `${blocks.toLocaleString('en-US')} blocks, ${build}: ${what}`,
      value: copy[key as keyof Copy],
      unit,
    });
  return copy;
}

export const bench: Bench = {
  title: 'a new standby copies a long chain, beside the previous release',
  limitS: 600,
  fullLimitS: 14_400,
  async run(on) {
    const blocks = Number(process.env['BENCH_BLOCKS'] ?? on.pick(2_000_000, 200_000));
    const current = await measureBuild(on, 'this build', SEQ, blocks);
    if (process.env['BENCH_PREVIOUS'] === 'no') return;
    const young = await measureBuild(on, 'this build', SEQ, blocks / 10);
    const growth = current.takeoverS / young.takeoverS;
    on.figure({
      what: 'until it can take over, at ten times the history',
      value: growth,
      unit: '×',
      goal: atMost(1.5),
    });
    const previous = await measureBuild(
      on,
      'previous release',
      join((await buildPreviousRelease()).folder, 'bin/run.js'),
      blocks,
    );
    for (const [key, max] of [
      ['cpuS', 0.5],
      ['sentMb', 0.5],
      ['p99Ms', 1],
    ] as const) {
      const what = `${FIGURES[key].what} over the previous release`;
      on.figure({ what, value: current[key] / previous[key], unit: '×', goal: atMost(max) });
    }
  },
};

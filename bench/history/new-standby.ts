// A sequencer with an empty store joins a leader that has an aged one, while one caller submits items.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AgedCluster, AgedSequencer } from '../../test/support/states/aged-cluster.js';
import { quantile } from '../harness/statistics.js';
import type { Measuring } from '../harness/words.js';
import { usage } from '../support/process.js';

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

/** Leaves both sequencers running. */
export async function measureCopy(cluster: AgedCluster): Promise<Copy> {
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

export function reportCopy(on: Measuring, label: string, copy: Copy): void {
  for (const [key, { what, unit }] of Object.entries(FIGURES))
    on.figure({ what: `${label}: ${what}`, value: copy[key as keyof Copy], unit });
}

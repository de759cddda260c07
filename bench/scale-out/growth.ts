// Grows a fleet from one group to three and back, as docs/SCALE-OUT.md does. Each lane has a caller that never retries.
// All servers share this machine, so waits grow when a step uses all of its CPU. BENCH_PAUSE_MS sets the load.
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { TALLY } from '../../src/lab/plan.js';
import { using } from '../client/product.js';
import { atMost, type Measuring } from '../harness/words.js';
import { LANES, startBalancedFleet, submit, type BalancedFleet } from './balanced-fleet.js';

const MAX_SHOWN_FAILURES = 10;
const CALL_PAUSE_MS = Number(process.env['BENCH_PAUSE_MS'] ?? 500);
/** Longer than the old group keeps running a lane that has moved. */
const SETTLE_MS = 4000;

const idleMsPerCore = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length;

async function measure(on: Measuring, { url, running, growTo, retire, command }: BalancedFleet): Promise<void> {
  const over = new AbortController();
  let failures = 0;
  let longestMs = 0;
  const callers = LANES.map(async (lane, at) => {
    const keys = ['first'];
    await sleep((at * CALL_PAUSE_MS) / LANES.length);
    for (; !over.signal.aborted; await sleep(CALL_PAUSE_MS)) {
      const sentAt = performance.now();
      keys.push(`k${keys.length}`);
      const failure = await submit(url, lane, keys.at(-1)!, 'x');
      longestMs = Math.max(longestMs, performance.now() - sentAt);
      if (failure !== '' && ++failures <= MAX_SHOWN_FAILURES) on.say(`${lane}: ${failure}`);
    }
    return { lane, keys };
  });
  const steps = {
    'start two groups': () => growTo(3),
    'balance over three groups': () => command('lane', 'balance', '--across-groups'),
    'empty two groups': () => command('lane', 'balance', '--across-groups', '--empty', 'group-2,group-3'),
    'stop two groups': () => Promise.all(running().slice(2).map(retire)),
  };
  try {
    for (const [step, run] of Object.entries(steps)) {
      const startedAt = performance.now();
      const idleBeforeMs = idleMsPerCore();
      longestMs = 0;
      await run();
      const durationMs = performance.now() - startedAt;
      const idleShare = (idleMsPerCore() - idleBeforeMs) / durationMs;
      on.figure({ what: `${step}: duration`, value: durationMs, unit: 'ms' });
      on.figure({ what: `${step}: CPU use of the machine`, value: 100 * (1 - idleShare), unit: '%' });
      await sleep(SETTLE_MS);
      on.figure({ what: `${step}: longest wait for a result`, value: longestMs, unit: 'ms', goal: atMost(1000) });
    }
  } finally {
    over.abort();
  }
  let calls = 0;
  let wrongLanes = 0;
  for (const { lane, keys } of await Promise.all(callers)) {
    const feed = await fetch(`${url}/v1/lanes/${lane}/items`, { headers: { accept: 'application/json' } });
    const items = (await feed.json()) as { key: string }[];
    calls += keys.length - 1;
    if (items.map(({ key }) => key).join() !== keys.join()) wrongLanes += 1;
  }
  on.figure({ what: `failed calls of ${calls}`, value: failures, unit: '', goal: atMost(0) });
  on.figure({ what: 'lanes with missing, repeated or reordered items', value: wrongLanes, unit: '', goal: atMost(0) });
}

export function measureGrowth(on: Measuring, haproxy: string): Promise<void> {
  return using(startBalancedFleet(haproxy, 1, [TALLY]), (fleet) => measure(on, fleet));
}

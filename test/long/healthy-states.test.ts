// A healthy cluster has no finding about its service. SEQ_TEST_SCALE sets how long each state is observed, and
// `-t` selects a state. Run it on an otherwise idle machine: on a saturated one, such a finding may be true.
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { DEFAULT_TIMING } from '../../src/core/timings/config.js';
import { declarationOf } from '../../src/core/inspect/view/findings/registry.js';
import { loadText } from '../../src/core/inspect/view/sequencers/lane-load.js';
import { withLab, type Lab, type LabOptions } from '../support/lab.js';
import { loadStatus, startOpenLoad, type OpenLoad } from '../support/states/slowness.js';
import { until } from '../support/patience.js';
import { scaled } from '../support/scale.js';

const OBSERVE_MS = scaled(60_000, 15_000);
/** A finding lasts for at least six seconds. */
const STATUS_EVERY_MS = 2000;
const PEAK_MS = 10_000;
const PEAK_CALLERS = 16;
const BATCH_ITEMS = 100;

interface HealthyState {
  options?: LabOptions;
  start?(lab: Lab, leader: string): OpenLoad | Promise<OpenLoad>;
  /** Repeated for as long as the state is observed. */
  operate?(lab: Lab): Promise<void>;
}

let nextKey = 0;
function submit(lab: Lab, to: string, items: number): Promise<{ status: number }> {
  return lab.submit(
    to,
    Array.from({ length: items }, () => ({ key: `k${nextKey++}`, data: 'x'.repeat(100) })),
    30_000,
  );
}

function lightLoad(lab: Lab): OpenLoad {
  return startOpenLoad(50, () => submit(lab, lab.sequencers[nextKey % 2]!.name, 1));
}

async function halfOfPeakLoad(lab: Lab, leader: string): Promise<OpenLoad> {
  const end = performance.now() + PEAK_MS;
  let batches = 0;
  const callers = Array.from({ length: PEAK_CALLERS }, async () => {
    while (performance.now() < end) if ((await submit(lab, leader, BATCH_ITEMS)).status === 200) batches++;
  });
  await Promise.all(callers);
  console.log(`peak: ${Math.round((1000 * batches * BATCH_ITEMS) / PEAK_MS)} items/s`);
  return startOpenLoad((2 * PEAK_MS) / batches, () => submit(lab, leader, BATCH_ITEMS));
}

const STATES: Record<string, HealthyState> = {
  idle: {},
  'default block time': { start: lightLoad },
  'half of peak load': {
    // This load can fill the --keep size in under five minutes, and a million keys would then cause DEDUP_WINDOW_SHORT.
    options: { eager: true, runArgs: ['--keep', '1GiB', '--dedup-items', '20000000'] },
    start: halfOfPeakLoad,
  },
  '100 ms links': {
    options: { eager: true, proxies: true, ttlMs: 5000, env: { SEQ_NODE_TIMEOUT: '800ms' } },
    start(lab) {
      for (const proxy of lab.proxiesOf())
        for (const direction of ['up', 'down'] as const) proxy.set(direction, { delayMs: 100 });
      return lightLoad(lab);
    },
  },
  'rolling restart': {
    start: lightLoad,
    async operate(lab) {
      for (const { name } of [...lab.sequencers, ...lab.nodes]) {
        await lab.restart(name, 'SIGTERM');
        await until(
          `a healthy cluster after the restart of ${name}`,
          async () => (await loadStatus(lab)).findings.length === 0,
        );
      }
    },
  },
};

test.each(Object.entries(STATES))(
  '%s: no finding about the service',
  { timeout: OBSERVE_MS + 300_000 },
  (name, state) => {
    const { ttlMs, blockTimeMs } = DEFAULT_TIMING;
    return withLab({ ttlMs, blockTimeMs, ...state.options }, async (lab) => {
      const leader = await lab.waitForLeader();
      const load = await state.start?.(lab, leader);
      let end = performance.now() + OBSERVE_MS;
      const loads: string[] = [];
      const observe = async (): Promise<void> => {
        while (performance.now() < end) {
          const status = await loadStatus(lab);
          expect(status.findings.filter(({ code }) => declarationOf(code)?.kind === 'service')).toEqual([]);
          // A rolling restart is repeated so quickly here that a notice about the restarts is true.
          if (!state.operate) expect(status).toMatchObject({ notices: [] });
          if (status.load !== null) loads.push(loadText(status.load));
          await delay(STATUS_EVERY_MS);
        }
      };
      const operate = async (): Promise<void> => {
        while (state.operate && performance.now() < end) await state.operate(lab);
      };
      const outcomes = await Promise.allSettled(
        [observe(), operate()].map((task) =>
          task.catch((error: unknown) => {
            end = 0;
            throw error;
          }),
        ),
      );
      load?.stop();
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
      console.log(`${name}: ${loads.length} readings, the last with "${loads.at(-1)}"`);
      expect(loads.length).toBeGreaterThan(0);
      if (load) expect(load.acknowledged).toBeGreaterThan(0);
      else expect(loads.at(-1)).toBe('idle');
    });
  },
);

// @module-tag slow
// Recovery without a person while one node stays silent (docs/PROTOCOL.md section 8), in virtual time.
import { expect, test } from 'vitest';
import { HOST_TIMES } from '../../../src/core/timings/times.js';
import { drawAutoFleet, type FleetFault } from '../../sim/lanes/plan.js';
import { runFleet } from '../../sim/lanes/world.js';

const FAULT_AT = 6000;

/** r3 is silent until the end. Returns how long after the other fault a store first reported a recovery. */
async function recoveredAfterMs(kind: FleetFault['kind'], lanes: number, forMs: number): Promise<number | undefined> {
  const healAt = FAULT_AT + forMs;
  const fault = { process: 0, lane: 0 };
  const result = await runFleet({
    ...drawAutoFleet(1),
    nodes: 3,
    healAt,
    calmMs: 0,
    processes: ['seq-a', 'seq-b'].map((id) => ({ id, capacity: 1, startAt: 0 })),
    lanes: Array.from({ length: lanes }, (_, at) => ({ name: `l${at}`, addedAt: 0, thinkMs: at === 0 ? 1000 : null })),
    faults: [
      { ...fault, kind: 'silent', node: 2, at: FAULT_AT - 1000, forMs: healAt },
      { ...fault, kind, node: 0, at: FAULT_AT, forMs: 10 },
    ],
  });
  expect(result.lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
  const { entries } = result.lanes[0]!.history;
  const told = entries.find((one) => one.is === 'fault' && one.text.includes('keeping every block from every store'));
  return told && told.t < healAt ? told.t - FAULT_AT : undefined;
}

test('one node is silent and another restarts → the silent one is waited for, and then done without', async () => {
  const { silentNodeMs } = HOST_TIMES.recovery;
  expect(await recoveredAfterMs('restart', 1, 3 * silentNodeMs)).toBeGreaterThan(silentNodeMs);
});

test('a power cut, and a silent node makes each turn longer than a post is live → the lanes are recovered', async () => {
  expect(await recoveredAfterMs('power', 33, 80_000)).toBeDefined();
});

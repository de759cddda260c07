// @module-tag slow
// Do random faults in a fleet break a promise of any lane, or move one too often? A few seeds: `npm run sim -- --lanes`
// is the search, and broken.test.ts shows that it finds a broken rule.
import { expect, test } from 'vitest';
import { withFleetDefaults } from '../defaults.js';
import { mistakeNote } from './differing.js';
import { stepNote } from './groups.js';
import { WAITED } from './lost-store.js';
import { drawAutoFleet, drawDifferingFleet, drawFleet, drawGroupFleet } from './plan.js';
import { runFleet } from './world.js';

// 66, 7260: the last record of a dead process reached some nodes late or never, and its successor took it for alive.
// 5007: a lane went and came back between two polls, and was moved without a rest.
// 9784, 14164: a late presence record replaced a newer one. 11214, 19494: late records looked like a second process.
test.each([1, 2, 3, 4, 5, 6, 66, 5007, 7260, 9784, 11214, 14164, 19494])(
  'npm run sim -- --lanes --as-drawn --seed %i → no anomaly',
  async (seed) => {
    const { lanes } = await runFleet(drawFleet(seed));
    expect(lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
  },
);

// A lone leader holds blocks in a resting lane, and then a standby joins. 1000: it joins during a recovery.
test.each([576, 1000])('npm run sim -- --lanes --seed %i → the nodes release the held blocks', async (seed) => {
  const { lanes } = await runFleet(withFleetDefaults(drawFleet(seed)));
  expect(lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
});

// 5011: the recovery gives out an epoch again that only the nodes knew.
// 700999: the caller's disk is slow, and another store takes the call for over before the caller has its answer.
// 703022: the stores have opened the default lane, and have neither a block nor the settings of it.
test.each([3, 5, 5011, 700999, 703022])(
  'npm run sim -- --lanes --as-drawn --auto-recover --seed %i → the sequencers recover, and no anomaly',
  async (seed) => {
    const { lanes } = await runFleet(drawAutoFleet(seed));
    expect(lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
    expect(JSON.stringify(lanes[0]!.history.entries)).toContain('keeping every block from every store');
  },
);

test.each([
  [2, 'missing', 'keeping every block from every store'],
  [709587, 'missing', 'keeping every block from every store'],
  [4, 'missing', 'was not read'],
  [10, 'restored', 'was not read'],
  [22, 'emptied', 'was not read'],
  [30, 'copied', 'was not read'],
])(
  'npm run sim -- --lanes --as-drawn --auto-recover --seed %i: a store is %s → it is waited for, then "%s"',
  async (seed, how, end) => {
    const { lanes } = await runFleet(drawAutoFleet(seed));
    expect(lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
    const notes = lanes[0]!.history.entries.flatMap((entry) => (entry.is === 'fault' ? entry.text : [])).join('\n');
    expect(notes).toMatch(new RegExp(`is ${how}.*${WAITED}.*${end}`, 's'));
  },
);

test.each([0, 1, 2, 3, 4, 5, 6, 7].map((seed) => [seed, seed % 2 === 0 ? '' : ' --auto-recover'] as const))(
  'npm run sim -- --lanes --as-drawn --groups --seed %i%s → the fault strikes at its step of a move, and no anomaly',
  async (seed, flag) => {
    const plan = drawGroupFleet(seed, flag !== '');
    const { lanes } = await runFleet(plan);
    expect(lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
    const notes = lanes[0]!.history.entries.flatMap((entry) => (entry.is === 'fault' ? entry.text : []));
    expect(notes).toContain(stepNote(plan.moves![0]!));
  },
);

// 4: a move is reversed before the copy begins, and a later move finds the short store that this left.
test.each([3, 4])(
  'npm run sim -- --lanes --as-drawn --differing --seed %i → no state, backup or kept block is lost',
  async (seed) => {
    const plan = drawDifferingFleet(seed);
    const { lanes } = await runFleet(plan);
    expect(lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
    expect(JSON.stringify(lanes[0]!.history.entries)).toContain(mistakeNote(plan.mistake!.lacks));
  },
);

test('lanes: the power is cut before any store has joined → an operator is asked for', async () => {
  const plan = drawAutoFleet(702024);
  const cut = plan.faults.find(({ kind }) => kind === 'power')!;
  const at = Math.min(...plan.processes.map(({ startAt }) => startAt)) - 2 * cut.forMs;
  const { lanes } = await runFleet({ ...plan, faults: [{ ...cut, at }] });
  expect(lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
  expect(JSON.stringify(lanes[0]!.history.entries)).toContain('no running store is registered for automatic recovery');
});

test('lanes: one seed twice → one history', async () => {
  const story = async () => JSON.stringify(await runFleet(drawFleet(1)));
  expect(await story()).toBe(await story());
});

test('lanes: every server comes back empty, and the fleet is recovered from its stores → no anomaly', async () => {
  const { lanes } = await runFleet(drawFleet(215));
  const notes = lanes[0]!.history.entries.flatMap((entry) => (entry.is === 'fault' ? entry.text.split(';', 1) : []));
  expect(notes).toEqual(expect.arrayContaining(['every server loses its data', `recovered ${lanes.length} lanes`]));
  expect(lanes.flatMap(({ anomalies }) => anomalies)).toEqual([]);
  // A store of this seed knows no epoch of its first block. A follower never reads an entry with the id `1-0`.
  const entries = lanes.flatMap(({ history }) => history.final.nodes.flatMap((node) => node.entries));
  expect(entries.filter(({ epoch }) => epoch === 0)).toEqual([]);
});

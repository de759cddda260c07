// What many lanes add up to, how the screen of a fleet shows it, and what a hanging server costs their reader.
import { describe, expect, test } from 'vitest';
import { seq } from '../../src/core/base/steps.js';
import { stepTexts } from '../../src/core/base/step-lines.js';
import { eachLaneResult } from '../../src/cli/present/cluster/each-lane.js';
import { EXIT, SeqError } from '../../src/core/base/errors.js';
import type { Verdict } from '../../src/core/base/verdicts.js';
import { HangingServers } from '../../src/core/inspect/survey/hanging.js';
import type { Overview, LaneRow } from '../../src/core/inspect/survey/overview.js';
import { judgeDrains, judgeWhole } from '../../src/core/inspect/survey/whole.js';
import { pause } from '../../src/core/nodes/pause.js';
import type { NodePort } from '../../src/core/base/ports.js';
import { laneNames } from '../../src/lab/plan.js';
import { fleetFrame } from '../../src/tui/fleet/frame.js';
import { initialFleet, nextReading, pressFleet, type FleetState } from '../../src/tui/fleet/model.js';
import { widthOf } from '../../src/tui/text.js';
import { ManualClock } from '../support/manual-clock.js';

const PLAIN = { colour: false, unicode: false };
const DOUBT = new SeqError({
  code: 'NO_QUORUM',
  exit: EXIT.noQuorum,
  message: 'few',
  why: '',
  changed: 'nothing',
  next: [],
});
const as = (verdict: Verdict): Partial<LaneRow> => ({
  verdict,
  reasonCode: verdict,
  reason: 'why',
  next: [seq('doctor')],
});

/** `changes`: by index. */
function fleet(count: number, changes: Record<number, Partial<LaneRow>> = {}): Overview {
  const lanes = laneNames(count).map((name, at): LaneRow => ({
    name,
    state: 'open',
    by: '',
    atMs: 0,
    verdict: 'OK',
    reasonCode: 'OK',
    reason: '',
    next: [],
    leader: 'seq-a',
    epoch: 1,
    height: 5,
    rate: null,
    load: null,
    lag: 0,
    sequencers: 2,
    settings: null,
    ...changes[at],
  }));
  return {
    lanes,
    report: { verdict: 'OK', findings: [], notices: [] },
    sources: [],
    processes: [],
    whole: judgeWhole(lanes, null),
    notices: [],
    margin: 1,
    restartUnsafe: '',
    manual: [],
    silent: [],
    sequencers: [...'abcdefg'].map((end) => ({ id: `seq-${end}`, led: count >> 3, standby: 0, alive: end !== 'g' })),
    nodes: [1, 2, 3, 4, 5].map((at) => ({ id: `r${at}`, states: at < 5 ? { OK: count } : { OK: count, OUT: 1 } })),
  };
}
const shown = (survey: Overview, columns = 80, rows = 24): FleetState => ({
  ...initialFleet({ title: 'prod', size: { columns, rows }, now: 0, wall: 0, intervalMs: 1000 }),
  reading: nextReading(null, survey, 0),
});
const after = (state: FleetState, ...keys: string[]) =>
  keys.reduce((now, key) => ({ ...now, ...pressFleet(now, key) }), state);

describe('the whole', () => {
  test.each<[Verdict[], SeqError | null, Verdict, string]>([
    [['OK', 'OK'], null, 'OK', '2 lanes: all OK'],
    [['WARN', 'UNKNOWN', 'OK'], null, 'UNKNOWN', '3 lanes: 1 UNKNOWN, 1 WARN, 1 OK; tile-0002: why'],
    [['UNKNOWN', 'CRIT'], DOUBT, 'CRIT', '2 lanes: 1 CRIT, 1 UNKNOWN; tile-0002: why'],
    [['OK', 'WARN'], DOUBT, 'UNKNOWN', 'the list of lanes may be incomplete; few'],
    [[], DOUBT, 'UNKNOWN', 'the list of lanes may be incomplete; few'],
  ])('%j, doubt %s → %s', (verdicts, doubt, verdict, reason) => {
    expect(judgeWhole(fleet(verdicts.length, verdicts.map(as)).lanes, doubt)).toMatchObject({ verdict, reason });
  });

  test.each([
    [[0, 0], null, 0],
    [[69, 1], null, 1],
    [[0, 74], null, 74],
    [[0, 0], DOUBT, 69],
  ] as const)('exit codes %j, doubt %s → %i', (exits, doubt, exit) => {
    const answers = fleet(2).lanes.map((lane, at) => ({ ...lane, exit: exits[at]! }));
    expect(eachLaneResult(answers, doubt, false).exit).toBe(exit);
  });
});

describe('the screen', () => {
  test.each([9, 1000, 1002, 10_000])(
    'the last of %i lanes is CRIT → seen on 80x24, in the map and at the cursor',
    (count) => {
      const frame = fleetFrame(shown(fleet(count, { [count - 2]: as('WARN'), [count - 1]: as('CRIT') })), PLAIN).join(
        '\n',
      );
      expect(frame).toContain(`CRIT  ${count} lanes: 1 CRIT, 1 WARN, ${count - 2} OK`);
      expect(frame).toMatch(/X +2 not OK/);
      expect(frame).toMatch(new RegExp(`> ${laneNames(count).at(-1)} +CRIT`));
      expect(frame).toMatch(/seq-g .* GONE.*r5 OUT in 1/);
    },
  );

  test('any size, any text → exactly that size, the verdict, and no control character', () => {
    const survey = fleet(300, [{ ...as('CRIT'), leader: '主\u001b[2J', reason: 'a\nb' }]);
    for (const columns of [10, 39, 40, 60, 80, 200])
      for (const rows of [1, 3, 4, 5, 16, 24, 60])
        for (const state of [
          shown(survey, columns, rows),
          ...[...'?le'].map((key) => after(shown(fleet(0), columns, rows), key)),
        ]) {
          const frame = fleetFrame(state, PLAIN);
          expect(frame.map(widthOf)).toEqual(Array(Math.max(1, rows - 1)).fill(columns));
          expect(frame[0]).toContain(state.reading!.survey.whole.verdict);
          expect(frame.join('')).not.toMatch(/\p{Cc}/u);
        }
  });

  test('the order changes → a cursor that was moved stays on its lane, one at the top follows the worst', () => {
    const { reading } = shown(fleet(9, { 7: as('CRIT') }));
    const opened = (...keys: string[]) => pressFleet({ ...after(shown(fleet(9)), ...keys), reading }, 'enter');
    expect([opened(), opened('j'), opened(' '), opened('/', '5', 'enter'), opened('/', 'q', 'q', 'enter')]).toEqual([
      ...['tile-0008', 'tile-0002', 'tile-0001', 'tile-0005'].map((lane) => ({ do: 'open', lane })),
      {},
    ]);
  });

  test('three readings → rates from the heights, a takeover counted once, old data said to be old', () => {
    const reading = [fleet(2), fleet(2, [{ leader: null }]), fleet(2, [{ leader: 'seq-b', height: 10 }])].reduce(
      (before, survey, at) => nextReading(before, survey, 2000 * at),
      null as FleetState['reading'],
    );
    expect(fleetFrame({ ...shown(fleet(2)), reading, now: 9000 }, PLAIN).join('\n')).toMatch(
      /data 5.0s old.*2.5 blocks\/s in 1 of 2 lanes.*tile-0001 o\..*1 leader change/s,
    );
  });
});

test('a server hangs → a hundred lanes wait two limits in all; it answers again → it counts again', async () => {
  const clock = new ManualClock();
  const { guard } = new HangingServers(clock);
  let outcome = 'unknown';
  const call = async () => (outcome === 'unknown' ? pause(clock, 1000).then(() => ({ outcome })) : { outcome });
  const ask = () => guard({ url: 'r1', call } as unknown as NodePort).call({ script: 'inspect' }, 1000);
  for (const limit of [1000, 2000]) {
    const answeredAt = ask().then(() => clock.now());
    await clock.advance(1000);
    expect(await answeredAt).toBe(limit);
  }
  for (let lane = 0; lane < 98; lane += 1)
    expect(await ask()).toEqual({ outcome: 'unknown', cause: 'no answer, twice', late: 'twice' });
  outcome = 'accepted';
  await clock.advance(1000);
  expect(await ask()).toEqual({ outcome: 'accepted' });
});

test.each([
  [[false, false], 'OK', undefined],
  [[true, false], 'WARN', 'seq lane drain seq-0 --wait'],
  [[true, true], 'CRIT', 'seq lane drain seq-0 --undo'],
])('drains: every lane is OK, processes draining %j → %s', (draining, verdict, step) => {
  const drains = judgeDrains(draining.map((one, at) => ({ id: `seq-${at}`, draining: one })));
  const whole = drains ?? judgeWhole([], null);
  expect([whole.verdict, stepTexts(whole.next)[0]]).toEqual([verdict, step]);
});

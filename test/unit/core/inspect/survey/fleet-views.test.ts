// What many lanes add up to, and what a hanging server costs their reader.
import { describe, expect, test } from 'vitest';
import { stepTexts } from '../../../../../src/core/errors/step-lines.js';
import { eachLaneResult } from '../../../../../src/cli/present/cluster/each-lane.js';
import { EXIT, SeqError } from '../../../../../src/core/errors/errors.js';
import type { Verdict } from '../../../../../src/core/errors/verdicts.js';
import { HangingServers } from '../../../../../src/core/inspect/survey/hanging.js';
import { judgeDrains, judgeWhole } from '../../../../../src/core/inspect/survey/whole.js';
import { pause } from '../../../../../src/core/base/pause.js';
import type { NodePort } from '../../../../../src/core/ports/ports.js';
import { as, fleet } from '../../../../support/states/fleet-overview.js';
import { ManualClock } from '../../../../support/memory/manual-clock.js';

const DOUBT = new SeqError({
  code: 'NO_QUORUM',
  exit: EXIT.noQuorum,
  message: 'few',
  why: '',
  changed: 'nothing',
  next: [],
});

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
    expect(eachLaneResult(answers, doubt, { brief: false, mergesRoutine: false, routineReason: '' }).exit).toBe(exit);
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

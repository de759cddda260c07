// The declarations of the registry, and what each kind of finding may affect. Every declared code is tried by making
// one topic's rule report it on a healthy lane.
import { afterEach, expect, test, vi } from 'vitest';
import { GROUPS } from '../../../../../src/cli/codes/codes.js';
import { FINDING_ALERTS } from '../../../../../src/cli/deploy/alert-table.js';
import { seq } from '../../../../../src/core/errors/steps.js';
import { runChecks } from '../../../../../src/core/inspect/report/check-read.js';
import { ALL_FINDINGS, DOCTOR_TOPICS } from '../../../../../src/core/inspect/doctor/doctor-registry.js';
import { readRound } from '../../../../../src/core/inspect/report/wait.js';
import { oneLane, readLane, type LaneOptions } from '../../../../../src/core/inspect/survey/survey.js';
import { CHECKS, type CheckName } from '../../../../../src/core/inspect/view/check-answer.js';
import type { ReasonCode } from '../../../../../src/core/inspect/view/cluster-view.js';
import { FINDINGS, TOPICS } from '../../../../../src/core/inspect/view/findings/registry.js';
import { STATES } from '../../../../../src/core/inspect/view/findings/state-divergence.js';
import { observed, type Observation } from '../../../../../src/core/inspect/view/findings/topic.js';
import { withServiceFindings } from '../../../../../src/core/inspect/view/service.js';
import { portOf, stillClock, type Made } from '../../../../support/states/made-states.js';

const LIMITS = { marginWarn: 1, marginCrit: 0, lagWarn: 2, lagCrit: 5, nodesWarn: 1, nodesCrit: 2 };

function lane(lock: 'running' | 'free' = 'running'): LaneOptions {
  const node = { memory: 'admitted', lock, holder: 'seq-a', head: 9, block: 'x', epoch: 3 } as const;
  const made: Made = {
    nodes: [node, node, node],
    sequencers: [
      { id: 'seq-a', state: 'alive' },
      { id: 'seq-b', state: 'alive' },
    ],
    held: false,
    stray: -1,
  };
  return { nodes: made.nodes.map((one, at) => portOf(one, at, made)), strangers: [], limitMs: 100, clock: stillClock };
}

const report = (...found: Observation[]) => vi.spyOn(STATES, 'rule').mockReturnValue(found);
const check = (checks: readonly CheckName[], options = lane()) =>
  runChecks(oneLane(options), { checks, limits: LIMITS, depth: 1 });
afterEach(() => vi.restoreAllMocks());

test('no code is declared twice', () => {
  expect([...TOPICS, ...DOCTOR_TOPICS].flatMap(({ findings }) => Object.keys(findings))).toEqual(
    Object.keys(ALL_FINDINGS),
  );
});

test('every code is explained', () => {
  expect(Object.keys(ALL_FINDINGS).filter((code) => !GROUPS.some(([, group]) => code in group))).toEqual([]);
});

test('only a service finding changes status and check all, and no new kind changes wait or a single check, except for damage', async () => {
  const declared = Object.entries(FINDINGS).filter(([, { kind }]) => kind !== 'availability');
  expect(declared.length).toBeGreaterThan(0);
  for (const [code, { kind }] of declared) {
    report(observed(code as ReasonCode, 'why', [], []));
    const status = withServiceFindings((await readLane(lane())).view);
    const expected = kind === 'service' ? code : 'OK';
    expect([status.reasonCode, (await check(CHECKS)).whole.reasonCode], code).toEqual([expected, expected]);
    expect([code in FINDING_ALERTS, status.notices.length === 1], code).toEqual([
      kind === 'service',
      kind === 'notice',
    ]);
    // `check stream` vouches for the blocks, so it must not pass while they are known to be damaged.
    const failing = ['NODE_BLOCK_DAMAGED', 'STORE_CHECK_FAILED', 'BACKUP_CHECK_FAILED'].includes(code) ? 'stream' : '';
    for (const name of CHECKS)
      expect((await check([name])).whole.verdict, `${code} ${name}`).toBe(name === failing ? 'WARN' : 'OK');
    for (const is of ['healthy', 'leader', 'restart-safe'] as const)
      expect((await readRound(oneLane(lane()), { is })).met, `${code} ${is}`).toBe(true);
  }
});

test('a root cause leads the text and the steps of findings about its node, which keep their codes', async () => {
  report(
    observed('NODE_LAGGING', 'r1 lags', ['r1'], [seq('repair')]),
    observed('NODE_LAGGING', 'r2 lags', ['r2'], []),
    { ...observed('EVICTION', 'r1 evicts', ['r1'], [seq('doctor')]), explains: ['NODE_LAGGING'] },
  );
  const { view } = await readLane(lane());
  expect([view.reasonCode, view.reason, view.next[0]]).toEqual(['NODE_LAGGING', 'r1 evicts; r1 lags', seq('doctor')]);
  expect(view.findings.map(({ cause }) => cause?.code)).toEqual(['EVICTION', undefined, undefined]);
});

test.each(CHECKS.filter((name) => name !== 'leader'))(
  'check %s passes without a leader, and mentions it',
  async (name) => {
    expect((await check([name], lane('free'))).answers).toMatchObject([
      { verdict: 'OK', reason: expect.stringContaining('; there is no leader') as string },
    ]);
    expect((await check([name])).answers[0]!.reason).not.toContain('no leader');
  },
);

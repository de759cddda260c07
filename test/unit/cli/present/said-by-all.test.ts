// What every verb that judges says, whatever its own question is (docs/PROTOCOL.md section 9): nothing can be committed,
// two lead, or the nodes were set back. A part that is in order is no good news then.
import { describe, expect, test } from 'vitest';
import { verifyResult } from '../../../../src/cli/present/stream/stream-verify.js';
import { given, seq } from '../../../../src/core/errors/steps.js';
import { epochResult } from '../../../../src/cli/present/cluster/epoch.js';
import { notNeededResult } from '../../../../src/cli/present/cluster/recover.js';
import { planResult, provenResult } from '../../../../src/cli/present/stream/repair.js';
import type { RepairPlan } from '../../../../src/core/change/repair/plan.js';
import { judgeCheck } from '../../../../src/core/inspect/report/check.js';
import { CHECKS, type Thresholds } from '../../../../src/core/inspect/view/check-answer.js';
import type { ClusterView, Finding, NodeState } from '../../../../src/core/inspect/view/cluster-view.js';
import { epochsOf } from '../../../../src/core/inspect/view/nodes/epochs.js';
import { inspectCluster } from '../../../../src/core/inspect/view/inspect.js';
import { summarize } from '../../../../src/core/inspect/view/model.js';
import { saidByAll } from '../../../../src/core/inspect/view/standstill.js';
import { portOf, stillClock, type Made } from '../../../support/states/made-states.js';
import { observe } from '../../../support/terminal/watch-states.js';

const LIMITS: Thresholds = { marginWarn: 1, marginCrit: 0, lagWarn: 2, lagCrit: 5, nodesWarn: 1, nodesCrit: 2 };

const probes = ['x9@3', 'x9@3', 'x9@3'].map((word, at) => observe(word, at));
const calm = summarize(probes);
const finding = (code: Finding['code'], reason: string): Finding => ({
  verdict: 'CRIT',
  code,
  reason,
  nodes: ['r3'],
  next: [seq('explain', code)],
});
const seen = (found: Finding | null): ClusterView => (found === null ? calm : { ...calm, findings: [found] });

const planFor = (view: ClusterView): RepairPlan => ({
  digest: 'd', cluster: 'c.1', hand: { by: 'own-term' }, goal: { height: 9, hash: 'x' }, chosen: [], steps: [], undecidable: [],
  obstacles: [], findings: [],
  standstill: saidByAll(view),
}) as unknown as RepairPlan; // prettier-ignore

const verified = (view: ClusterView, read: readonly string[] = ['r1', 'r2', 'r3'], to = 9) =>
  verifyResult({
    view,
    range: { from: 1, to },
    violations: [],
    total: 0,
    untold: [],
    narrowed: false,
    nodes: view.nodes.map(({ id }) => ({ id, entries: 9, verified: read.includes(id), violations: 0 })),
  });

/** The verdict of every verb whose own question is answered well. */
const said = (view: ClusterView) => {
  const recover = notNeededResult(
    { outcome: 'not-needed', cluster: 'c.1', admitted: ['r1'], rejoin: [] },
    [],
    view,
    [],
  );
  return {
    'epoch show': epochResult(epochsOf(view, probes)).verdict,
    'repair plan': planResult(planFor(view), given('repair apply')).verdict,
    'repair verify': provenResult(planFor(view), { total: 0, first: '' }).verdict,
    'stream verify': verified(view).verdict,
    recover: recover.facts!.some(([what]) => what === 'and yet'),
    checks: CHECKS.map((check) => judgeCheck(check, { view, probes, rows: [], strays: [] }, LIMITS).reasonCode),
  };
};

describe('said by all', () => {
  test.each([
    [finding('TWO_LEADERS', 'seq-x leads r3 too'), 'seq-x leads r3 too; ', 'leader'],
    [finding('NODES_SET_BACK', 'seq-b has announced block 12'), 'seq-b has announced block 12; ', 'stream'],
    [finding('NO_QUORUM', '1 of 3 nodes can vote'), '1 of 3 nodes can vote; ', 'quorum'],
    [finding('LOCK_STUCK', 'nobody can lead'), 'nobody can lead; ', 'leader'],
  ])('$code → every verb that judges is CRIT by that code, and says why', (found, words, check) => {
    const all = said(seen(found));
    for (const verb of ['epoch show', 'repair plan', 'repair verify', 'stream verify'] as const)
      expect([verb, all[verb]?.verdict, all[verb]?.reasonCode]).toEqual([verb, 'CRIT', found.code]);
    for (const verb of ['repair plan', 'repair verify', 'stream verify'] as const)
      expect(all[verb]?.reason, verb).toContain(words);
    expect(all.recover).toBe(true);
    // A check evaluates only its own subject.
    expect(all.checks).toEqual(CHECKS.map((name) => (name === check ? found.code : 'OK')));
  });

  test('a fault that stops nothing → each verb answers its own question', () => {
    const all = said(seen({ ...finding('NO_STANDBY', 'no sequencer can take over'), verdict: 'WARN' }));
    for (const verb of ['epoch show', 'repair plan', 'repair verify', 'stream verify'] as const)
      expect([verb, all[verb]?.verdict]).toEqual([verb, 'OK']);
    expect(all.recover).toBe(false);
  });

  test('the exit code and the result of repair verify speak of the streams', () => {
    const { exit, data, next } = provenResult(planFor(seen(finding('NO_QUORUM', 'x'))), { total: 0, first: '' });
    expect([exit, (data as { result: string }).result, next]).toEqual([0, 'repaired', [seq('explain', 'NO_QUORUM')]]);
  });
});

test.each<[string, Finding['code'], string[], number, number]>([
  ['no quorum, one node read', 'NO_QUORUM', ['r1'], 9, 69],
  ['a stuck lock, one node read', 'LOCK_STUCK', ['r1'], 9, 69],
  ['a stuck lock, two nodes read', 'LOCK_STUCK', ['r1', 'r2'], 9, 0],
  ['a stuck lock, no block selected', 'LOCK_STUCK', ['r1', 'r2', 'r3'], 0, 3],
  ['a node down, no block selected', 'NO_STANDBY', ['r1', 'r2'], 0, 3],
])('stream verify: %s → the exit code says what was checked', (_, code, read, to, exit) => {
  expect(verified(seen(finding(code, 'x')), read, to).exit).toBe(exit);
});

test.each<[NodeState, string]>([
  ['DOWN', 'r3 is unreachable'],
  ['REFUSED', 'r3 rejects requests'],
  ['EMPTY', 'r3 is EMPTY'],
  ['FOREIGN', 'r3 is FOREIGN'],
])('stream verify: a node that is %s and was not read → %s', (state, words) => {
  const view = { ...calm, nodes: calm.nodes.map((node) => (node.id === 'r3' ? { ...node, state } : node)) };
  const { verdict, warnings } = verified(view, ['r1', 'r2']);
  expect(verdict).toMatchObject({ verdict: 'WARN', reason: `${words}; no violation on 2 of 3 nodes, heights 1 to 9` });
  expect(warnings).toEqual([`${words}, so it was not verified`]);
});

test('nodes set back: the block of a node that counts for nothing hides no gap, asked once or twice', async () => {
  const free = { memory: 'admitted', lock: 'free', holder: 'seq-a', head: 8, block: 'x', epoch: 3 } as const;
  const made: Made = {
    nodes: [free, free, { ...free, memory: 'wiped', head: 9 }],
    sequencers: [
      { id: 'seq-a', state: 'gone' },
      { id: 'seq-b', state: 'alive' },
    ],
    held: false,
    stray: -1,
  };
  const nodes = made.nodes.map((node, at) => portOf(node, at, made));
  for (const twice of [false, true]) {
    const view = await inspectCluster({ nodes, limitMs: 100, clock: stillClock, twice });
    expect([twice, view.verdict, view.reasonCode]).toEqual([twice, 'CRIT', 'NODES_SET_BACK']);
  }
});

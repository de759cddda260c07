// How a terminal arranges findings that describe, mention or result from the same faults.
import { expect, test } from 'vitest';
import { buildReport } from '../../../../../src/core/inspect/view/planner/cluster-report.js';
import type { Finding, FindingDetails } from '../../../../../src/core/inspect/view/cluster-view.js';
import { FindingSummary } from '../../../../../src/core/inspect/view/planner/consequences.js';
import { addedClauses, findingClauses } from '../../../../../src/core/inspect/view/text/report-text.js';
import { mention, reasonText } from '../../../../../src/core/inspect/view/text/statements.js';

const found = (
  verdict: Finding['verdict'],
  code: Finding['code'],
  statements: NonNullable<Finding['statements']>,
  details: FindingDetails = {},
): Finding => ({
  verdict,
  code,
  statements,
  reason: reasonText(statements),
  nodes: [],
  next: [],
  ...details,
});
const unready = (id: string) => mention([`child ${id}`], `${id} is unready`);
const NO_LEADER = found('CRIT', 'NO_LEADER', ['no leader', unready('a')]);
const NO_STANDBY = found('WARN', 'NO_STANDBY', ['no standby', unready('a')]);
const CHILD = found('WARN', 'PRODUCER_FAILED', ['crash'], { describes: ['child a'] });
const CHILD_OF_B: Finding = { ...CHILD, describes: ['child b'] };
const DIVERGED = found('WARN', 'STATE_DIVERGED', ['other state'], { describes: ['child a'] });
const GROWS = found('WARN', 'RETENTION_LOST', ['over its bound'], {
  resultOf: { fault: 'child a', text: 'it grows' },
});
const SHARED_CHILD = found('WARN', 'PRODUCER_FAILED', ['crash'], { describes: ['child failure'] });
const FLAPPING = found('WARN', 'PRODUCER_FLAPPING', ['failovers', mention(['child failure'], 'a crash')], {
  resultOf: { fault: 'child failure', lane: 'x', text: 'others flap' },
});
const cutOff = (id: string) =>
  found('CRIT', 'NO_LEADER', [mention([`absence ${id}`], `${id} is cut off`), mention(['cause e'], 'NOAUTH')], {
    subject: { kind: 'group', id },
  });
const refusing = (id: string, sharedError = 'MISCONF') =>
  found('WARN', 'NODE_REFUSED', [`${id} refuses`], {
    subject: { kind: 'node', id },
    describes: [`node ${id}`],
    resultOf: { fault: `node ${id}` },
    sharedError,
  });
const NO_QUORUM = found('CRIT', 'NO_QUORUM', ['no quorum without r2'], { describes: ['node r2'] });

// prettier-ignore
test.each<[string, Record<string, Finding[]>, string[]]>([
  ['nothing describes the fault', { x: [NO_LEADER] }, ['x: no leader; a is unready']],
  ['the cause is less urgent', { x: [NO_LEADER, CHILD] }, ['x: no leader; crash']],
  ['the cause comes first', { x: [CHILD, NO_STANDBY, GROWS] }, ['x: crash; as a result, no standby, and it grows']],
  ['a result comes before its cause', { x: [GROWS, CHILD] }, ['x: over its bound; crash']],
  ['only another result states the cause', { x: [GROWS, NO_STANDBY] }, ['x: no standby; a is unready; as a result, it grows']],
  ['that result has a second cause', { x: [GROWS, CHILD_OF_B, found('WARN', 'NO_STANDBY', ['no standby', unready('a'), unready('b')])] }, ['x: over its bound', 'x: crash', 'x: no standby; a is unready']],
  ['a result has no listed cause', { x: [GROWS] }, ['x: over its bound']],
  ['two findings describe the fault', { x: [NO_LEADER, CHILD, DIVERGED] }, ['x: no leader; crash; other state']],
  ['neither of two accounts is mentioned', { x: [CHILD, DIVERGED] }, ['x: crash', 'x: other state']],
  ['the effect has a second cause', { x: [CHILD, found('WARN', 'NO_STANDBY', ['no standby', unready('a'), unready('b')])] }, ['x: crash', 'x: no standby; b is unready']],
  ['the cause is in another lane', { x: [NO_LEADER], y: [CHILD] }, ['x: no leader; a is unready', 'y: crash']],
  ['a process fails at another lane', { x: [SHARED_CHILD], y: [FLAPPING] }, ['x: crash; as a result, others flap']],
  ['that cause is less urgent', { y: [{ ...FLAPPING, verdict: 'CRIT' }], x: [SHARED_CHILD] }, ['y: failovers; x: crash']],
  ['two groups are cut off alike', { x: [cutOff('a')], y: [cutOff('b')] }, ['x: a is cut off; NOAUTH', 'y: b is cut off']],
  ['two findings of different lanes state the same', { x: [NO_LEADER], y: [NO_STANDBY] }, ['x: no leader; a is unready', 'y: no standby']],
  ['the child has failed in a third lane', { z: [SHARED_CHILD], y: [FLAPPING] }, ['y: failovers; a crash', 'z: crash']],
  ['two nodes have one error', { x: [refusing('r2'), refusing('r3')] }, ['x: r2 refuses; the same fault is also on r3']],
  ['two nodes have different errors', { x: [refusing('r2'), refusing('r3', 'OOM')] }, ['x: r2 refuses', 'x: r3 refuses']],
  ['a server costs another lane its quorum', { x: [refusing('r2')], y: [NO_QUORUM] }, ['y: no quorum without r2']],
  ['the cause is in more lanes', { x: [NO_LEADER, CHILD], y: [CHILD] }, ['x: no leader; x, y: crash']],
  ['the effect is in more lanes', { x: [CHILD, NO_STANDBY], y: [NO_STANDBY] }, ['x: crash', 'x, y: no standby; a is unready']],
])('%s', (_, lanes, expected) => {
  const { findings } = buildReport(Object.entries(lanes).map(([lane, findings]) => ({ lane, findings })));
  const { entries } = new FindingSummary(findings);
  const texts = entries.map((one) => [...findingClauses(one.found, ''), ...addedClauses(one, '')].join('; '));
  expect(texts).toEqual(expected);
});

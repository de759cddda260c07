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
const SHARED_CHILD = found('WARN', 'PRODUCER_FAILED', ['crash'], { describes: ['shared child x'] });
const FLAPPING = found('WARN', 'PRODUCER_FLAPPING', ['failovers', mention(['shared child x'], 'a crash')], {
  resultOf: { fault: 'shared child x', text: 'others flap' },
});
const cutOff = (id: string) =>
  found('CRIT', 'NO_LEADER', [mention([`absence ${id}`], `${id} is cut off`), mention(['cause e'], 'NOAUTH')], {
    subject: { kind: 'group', id },
  });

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
  ['that cause is less urgent', { x: [{ ...FLAPPING, verdict: 'CRIT' }], y: [SHARED_CHILD] }, ['x: failovers; y: crash']],
  ['two groups are cut off alike', { x: [cutOff('a')], y: [cutOff('b')] }, ['x: a is cut off; NOAUTH', 'y: b is cut off']],
  ['two findings of different lanes state the same', { x: [NO_LEADER], y: [NO_STANDBY] }, ['x: no leader; a is unready', 'y: no standby']],
  ['the cause is in more lanes', { x: [NO_LEADER, CHILD], y: [CHILD] }, ['x: no leader; x, y: crash']],
  ['the effect is in more lanes', { x: [CHILD, NO_STANDBY], y: [NO_STANDBY] }, ['x: crash', 'x, y: no standby; a is unready']],
])('%s', (_, lanes, expected) => {
  const { findings } = buildReport(Object.entries(lanes).map(([lane, findings]) => ({ lane, findings })));
  const { entries } = new FindingSummary(findings);
  const texts = entries.map((one) => [...findingClauses(one.found, ''), ...addedClauses(one, '')].join('; '));
  expect(texts).toEqual(expected);
});

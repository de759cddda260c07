// Findings, notices and the verdicts of many lanes, as parts of outputs.
import { count, fields, list, number, optionalFields, steps, text, texts, words } from './declare.js';
import { impact, problemVerdict, verdict, verdictFields } from './verdicts.js';

const subject = optionalFields({
  kind: words('node', 'lane', 'store', 'backup', 'group', 'sequencer', 'caller'),
  id: text,
}).describe('What a finding is about. The id of a backup is that of the sequencer that writes it.');

export const cause = optionalFields({ code: text, reason: text }).describe('The root cause, where it is known.');

export const reportFinding = fields(
  {
    impact,
    harmedLanes: texts.describe('Those of `lanes` whose callers it harms now.'),
    subject,
    lanes: texts.describe(
      'The lanes that show it, by name. The default lane has the empty name. A fact of no lane has none.',
    ),
    ageMs: number.nullable().describe('How long ago it began. Null when no durable fact shows that.'),
    next: steps,
    code: text,
    reason: text,
    verdict: problemVerdict,
  },
  {
    lane: text.nullable().describe('The lane from which `reason` and `next` are taken.'),
    nodes: texts.describe('The nodes that it is about. Empty for the whole cluster.'),
    cause,
  },
).describe('A problem, listed once for all the lanes that show it.');

export const reportNotice = optionalFields({
  subject,
  lanes: texts,
  lane: text.nullable(),
  ageMs: number.nullable(),
  next: steps,
  nodes: texts,
  code: text,
  reason: text,
  cause,
}).describe('An event or a state that does not affect the verdict.');

const unfinishedWork = optionalFields({
  kind: words('cordon', 'freeze', 'hold', 'drain', 'move', 'replace', 'resize', 'upgrade', 'purge', 'rollout'),
  subject,
  lanes: texts.describe('The lanes that are frozen, held or moving, or that a change has not reached.'),
  text,
  by: text.nullable().describe('Who began it. Null when the nodes have no record of that.'),
  reason: text,
  sinceMs: number.nullable().describe('The Unix time at which it began. Null when the nodes have no record of that.'),
  next: steps,
}).describe(
  'Work that an operator has begun, and that is neither finished nor undone. `advice` continues or undoes it.',
);

export const clusterReport = fields(
  { findings: list(reportFinding), notices: list(reportNotice) },
  { verdict, unfinished: list(unfinishedWork) },
).describe('The findings of all lanes that were read, worst first.');

export const notice = fields(
  { code: text, reason: text },
  {
    next: steps,
    cause,
    nodes: texts,
    impact: impact.describe('`callers`: they wait or fail now. `margin`: the next fault would do more harm.'),
    subject,
    ageMs: number.describe('How long ago it began, according to the nodes.'),
  },
).describe('An event or a state of one lane that does not affect the verdict.');

export const statusFinding = fields(
  { verdict: problemVerdict, code: text, reason: text, nodes: texts, next: steps },
  {
    cause: cause.required().describe('The root cause, where it is known'),
    impact,
    harmedLanes: texts,
    subject,
    lanes: texts,
    lane: text.nullable(),
    ageMs: number.nullable(),
  },
).describe('A problem that counts for the verdict.');

export const verdictCounts = fields({ OK: count, WARN: count, UNKNOWN: count, CRIT: count }).describe(
  'The number of lanes with each verdict.',
);

export const laneFinding = optionalFields({
  cause,
  verdict: problemVerdict,
  code: text,
  reason: text,
  nodes: texts,
  next: steps,
  subject,
  impact,
  ageMs: number,
}).describe('A problem of one lane.');

export const fleetFinding = fields(
  { reasonCode: text, name: text, lanes: number, next: steps, reason: text, verdict: problemVerdict },
  { impact, harmedLanes: texts, subject, ageMs: number.nullable(), nodes: texts, code: text, cause },
).describe('A problem, with the name of one lane that shows it and the number of such lanes.');

export const laneTrouble = fields({ ...verdictFields, name: text, next: steps, lanes: count }).describe(
  'The lanes that share a verdict and a code. The name, the reason and the steps are those of one of them.',
);

export const fleetNotice = optionalFields({
  name: text,
  lanes: number,
  subject,
  ageMs: number.nullable(),
  next: steps,
  nodes: texts,
  code: text,
  reason: text,
  cause,
}).describe('A notice, with the name of one lane that shows it and the number of such lanes.');

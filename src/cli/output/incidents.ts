// The field `recent` of `seq status`.
import { boolean, count, fields, integer, oneOf, text, texts } from './declare.js';

export const incident = fields({
  kind: oneOf('recovery', 'gap', 'finding', 'readmission').describe(
    'A recovery to a new generation, a gap between two terms, a critical finding, or the re-admission of a node.',
  ),
  endedAtMs: integer.describe('The Unix time at which it ended.'),
  ageMs: count.describe('The time since it ended.'),
  durationMs: count.nullable().describe('How long commits stopped, or the finding lasted. Null if that is unknown.'),
  isMaxDuration: boolean.describe('`durationMs` is an upper bound, because the lanes may have been idle.'),
  lanes: texts.describe('The default lane is the empty name. No lanes are named for the servers of a fleet.'),
  code: text.describe('The code of the finding, or that with which the earlier term ended. Empty if there is none.'),
  subject: text.describe('The earlier leader (the first of several), or the node. Empty for a finding about a lane.'),
  cause: text,
}).describe('An incident that is over.');

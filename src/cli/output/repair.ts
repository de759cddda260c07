// The outputs of `seq repair`.
import {
  adviceField,
  boolean,
  derived,
  fields,
  integer,
  list,
  oneOf,
  optionalFields,
  sha256,
  steps,
  text,
  texts,
  uint64,
  words,
  type Outputs,
} from './declare.js';
import { heightComparison } from './comparison.js';
import { comparedLanesField } from './lanes.js';
import { leaderTerm } from './parts.js';
import { verdictFields } from './verdicts.js';

const chainHead = fields({ height: uint64, hash: sha256 }).describe('A block, by its height and hash.');

const chosenBlock = fields({ height: uint64, hash: sha256, holders: texts }).describe(
  'A block that the operator chose, with the nodes that hold it.',
);

const repairStep = fields({
  node: text,
  kind: oneOf('backfill', 'rebase', 'supersede', 'settle', 'replace', 'readmit'),
  class: oneOf('under-replicated', 'pending', 'orphaned', 'missing', 'divergent', 'forgotten'),
  from: uint64,
  to: uint64,
  blocks: integer,
  writes: text,
  removes: text,
  why: text,
}).describe('What a repair writes on one node.');

const blockCopy = fields({
  hash: sha256,
  epoch: uint64,
  owner: text.describe('Sequencer that wrote it.'),
  nodes: texts,
}).describe('One of the blocks that the nodes hold at a height.');

const undecidableHeight = fields({
  node: text,
  height: uint64.nullable(),
  class: oneOf('silent', 'foreign', 'conflict', 'missing', 'by-hand', 'outnumbered'),
  why: text,
  copies: list(blockCopy),
  stores: list(fields({ store: text, hash: sha256.nullable(), why: text })),
  next: steps,
}).describe('A height at which the evidence does not show which block is right.');

const obstacle = optionalFields({
  node: text,
  kind: words('no-readmit', 'cut-off'),
  reason: text,
  next: steps,
}).describe('Something that prevents the repair of a node.');

/** Unlike the steps of the document, a line has its heights as numbers. */
const repairStepLine = repairStep.extend({
  from: integer,
  to: integer,
});

const plan = {
  ...verdictFields,
  digest: sha256.describe('`--confirm` takes its first 8 digits.'),
  cluster: text,
  by: oneOf('leader', 'own-term', 'nobody').describe('Who would write the repair.'),
  leader: leaderTerm.nullable(),
  why: text.describe('Why nobody can write it. Empty otherwise.'),
  goal: chainHead,
  chosen: list(chosenBlock),
  steps: list(repairStep),
  undecidable: list(undecidableHeight),
};

const planDetails = {
  obstacles: list(obstacle),
  copiesOnly: boolean.describe('The plan only copies committed blocks.'),
  comparisons: list(heightComparison).describe('Of the first disputed heights, without their payloads.'),
  next: derived(steps),
  ...comparedLanesField,
};

const repairDone = fields({
  by: text,
  epoch: uint64,
  blocks: integer,
  ms: integer,
  nodes: list(fields({ node: text, done: boolean, blocks: integer, why: text })),
}).describe('What the repair wrote.');

const repairLeft = fields({ steps: integer, undecidable: list(undecidableHeight) }).describe(
  'What remains after the repair.',
);

const repairResult = fields(
  {
    ...plan,
    dryRun: boolean,
    done: repairDone.nullable(),
    left: repairLeft.nullable(),
    warnings: texts,
  },
  planDetails,
).describe('A repair plan, with what was applied.');

export const REPAIR_OUTPUTS = {
  'repair.plan': {
    draft: 7,
    title: 'data of `seq repair plan`',
    data: fields(
      {
        ...plan,
      },
      planDetails,
    ),
    line: repairStepLine,
  },
  repair: { draft: 7, title: 'data of `seq repair`', data: repairResult, line: repairStepLine },
  'repair.apply': { draft: 7, title: 'data of `seq repair apply`', data: repairResult, line: repairStepLine },
  'repair.verify': {
    draft: 7,
    title: 'data of `seq repair verify`',
    data: fields(
      {
        ...plan,
        violations: integer,
        result: oneOf('repaired', 'not-repaired'),
      },
      planDetails,
    ),
  },
  'repair.undo': {
    draft: 7,
    title: 'data of `seq repair undo`',
    data: fields(
      {
        result: oneOf('nothing-to-undo', 'planned', 'undone'),
        dryRun: boolean,
        digest: text,
        why: text,
        done: fields({ by: text, epoch: uint64 }).nullable(),
        repair: fields({ by: text, at: text, digest: text, before: text, outcome: text, head: uint64, hash: sha256 }),
        steps: list(repairStep),
        warnings: texts,
      },
      adviceField,
    ),
  },
} satisfies Outputs;

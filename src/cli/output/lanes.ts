// The outputs of `seq lane`, and of commands that run once for each lane.
import {
  boolean,
  count,
  decimal,
  derived,
  digits,
  fields,
  integer,
  list,
  number,
  oneOf,
  sha256,
  steps,
  text,
  texts,
  type Outputs,
} from './declare.js';
import { heightComparison } from './comparison.js';
import { laneTrouble, verdictCounts } from './findings.js';
import { resultVerdict, verdictFields } from './verdicts.js';

const addedLane = fields({ name: text, how: oneOf('made', 'found', 'listed') }, { group: text }).describe(
  'A lane that was added, or that existed already.',
);

const placedLane = fields(
  {
    name: text,
    from: text.nullable().describe('Its leader before. Null: none was seen.'),
    to: text.nullable().describe('Where it belongs now. Null: the fleet cannot move it.'),
    pinned: boolean,
  },
  {
    group: text,
    fromGroup: text.nullable().describe('Present if the lane moves between groups. Null if it had no group.'),
  },
).describe('A lane, and the sequencer that should lead it.');

const placement = fields({ lanes: list(placedLane), moved: integer, changed: integer, dryRun: boolean }).describe(
  'The lanes whose place was set.',
);

const confirmedFreeze = fields({
  sinceMs: integer.describe('Unix time of the start; an extension keeps it, so it identifies an uninterrupted freeze'),
  untilMs: integer.describe('Unix time of the expiry'),
  remainingMs: integer,
  by: text,
  reason: text,
  height: digits
    .nullable()
    .describe('no submitted item commits above this height; null until the leader has confirmed it'),
}).describe('A freeze of the lane.');

const frozenLane = fields({
  lane: text.describe('empty for the default lane'),
  state: oneOf('planned', 'changed', 'not-needed', 'left', 'refused'),
  height: digits
    .nullable()
    .describe('no submitted item commits above this height; null until the leader has confirmed it'),
  freeze: confirmedFreeze.nullable().describe('the freeze that the command has set'),
  before: confirmedFreeze.nullable().describe('the freeze that the command found'),
}).describe('The freeze of one lane, after and before the command.');

const answerFields = {
  ...verdictFields,
  name: text,
  next: steps,
  exit: count.describe("The command's exit code for this lane alone."),
};
const changed = oneOf('some', 'unknown').describe('What the command changed in this lane. Absent: nothing.');
const laneAnswer = fields(answerFields, { changed }).describe("The command's verdict for one lane.");
const comparedLane = fields(answerFields, {
  changed,
  comparisons: list(heightComparison).describe('In the plan of a repair, for the first lanes with disputed heights.'),
}).describe("The command's verdict for one lane.");

const OTHER_LANES = 'The other lanes, if none was selected. The verdict and the steps cover them too.';

/** For the output of one lane, whose command covers the others too. */
export const otherLanesField = { lanes: derived(list(laneAnswer).describe(OTHER_LANES)) };
export const comparedLanesField = { lanes: derived(list(comparedLane).describe(OTHER_LANES)) };

export const LANES_OUTPUTS = {
  'lane.add': {
    draft: 7,
    title: 'data of `seq lane add`',
    data: fields({ lanes: list(addedLane), dryRun: boolean }),
    line: addedLane,
  },
  'lane.rm': {
    draft: 7,
    title: 'data of `seq lane rm`',
    data: fields(
      {
        lanes: list(
          fields({
            name: text,
            state: oneOf('open', 'closed', 'removed', 'newer'),
            height: decimal,
            leader: text.nullable(),
          }),
        ),
        digest: text,
        removed: integer,
        dryRun: boolean,
      },
      { purge: boolean, pendingStores: texts },
    ),
  },
  'lane.move': { draft: 7, title: 'data of `seq lane move`', data: placement },
  'lane.pin': { draft: 7, title: 'data of `seq lane pin`', data: placement },
  'lane.unpin': { draft: 7, title: 'data of `seq lane unpin`', data: placement },
  'lane.balance': {
    draft: 7,
    title: 'data of `seq lane balance`',
    data: fields({
      lanes: list(placedLane),
      moved: integer,
      changed: integer,
      dryRun: boolean,
      processes: list(fields({ id: text, capacity: integer, before: integer, after: integer }, { group: text })),
    }),
  },
  'lane.drain': {
    draft: 7,
    title: 'data of `seq lane drain`',
    data: fields({
      id: text,
      state: oneOf('running', 'draining', 'ended').describe('`running` after a dry run or --undo.'),
      led: integer.describe('Lanes that it led when it was asked.'),
      remaining: fields({ lanes: integer, submissions: integer, readers: integer }),
      successors: texts.describe('The processes that stay.'),
    }),
  },
  'lane.freeze': {
    draft: 7,
    title: 'data of `seq lane freeze`',
    data: fields({
      forMs: number.nullable().describe('null with --undo'),
      dryRun: boolean,
      lanes: list(frozenLane),
      next: steps,
    }),
    line: frozenLane,
  },
  lanes: {
    draft: 7,
    title: 'data of `repair`, `epoch heal`, and `stream inspect`, `verify` and `export` with --lanes',
    data: fields(
      { ...resultVerdict, counts: verdictCounts, troubles: list(laneTrouble), lanes: list(comparedLane) },
      {
        folder: text,
        digest: sha256.describe('Of the plans of all lanes, for `--confirm`. Absent if no lane has a step to take.'),
        next: derived(steps),
      },
    ),
    line: comparedLane,
  },
} satisfies Outputs;

// The outputs of the commands that submit items, or that run or query an application.
import * as z from 'zod';
import {
  anyJson,
  count,
  decimal,
  derived,
  digits,
  fields,
  integer,
  list,
  number,
  oneOf,
  shortDigest,
  steps,
  text,
  uint64,
  type Outputs,
} from './declare.js';

const receipt = fields({ height: uint64, index: count, epoch: uint64 }, { fence: uint64 }).describe(
  'The position of an item in the chain.',
);

const itemResult = fields(
  { number: integer.min(1), key: text },
  {
    result: anyJson,
    resultUnknown: text,
    resultCode: text,
    askAgain: z.literal(true),
    refused: text,
    height: decimal,
    index: number,
    epoch: decimal,
    fence: text.describe('The fencing token of the term that responded. Absent if the receipt came from a store.'),
  },
).describe('The outcome of one line of the input.');

const snapshotOutcome = fields({
  url: text,
  sequencer: text.nullable().describe('null where the address did not answer'),
  lane: text.nullable().describe("'' is the default lane"),
  snapshot: fields(
    {
      height: digits,
      digest: shortDigest.describe('Of the manifest, which names the sequencer. It differs between equal states'),
      files: count,
      bytes: count,
    },
    { version: text.describe('Of the child that wrote it, if it named one') },
  ).nullable(),
  error: fields({ code: text, why: text }).nullable(),
}).describe('The snapshot that one sequencer took of one lane, or why it took none.');

const replayedLane = fields({
  lane: text,
  result: oneOf('passed', 'different', 'failed', 'error', 'removed', 'missing', 'not-run'),
  snapshotHeight: digits.nullable(),
  retained: count.nullable().describe('blocks that the store or backup has'),
  replayed: count.nullable().describe('blocks that the child got through'),
  compared: count.nullable().describe('blocks that were compared with history'),
  reason: text.nullable().describe('why the lane did not pass, or was skipped'),
}).describe('The result of the replay for one lane.');

const replayRecord = fields({
  version: text.nullable(),
  digest: text.nullable(),
  results: text.nullable().describe("a hash of the block's results"),
}).describe('What a child process reported for a block.');

export const APPLICATION_OUTPUTS = {
  submit: {
    draft: 7,
    title: 'data of `seq submit`',
    released: { 'definitions/receipt': receipt },
    data: fields(
      {
        verdict: derived(oneOf('OK', 'WARN')),
        reason: derived(text),
        reasonCode: derived(oneOf('SEQUENCED', 'KNOWN', 'EMPTY', 'ITEM_REFUSED')),
        items: count,
        sequenced: count,
        resumed: count,
        duplicates: count,
        resent: count,
        bytes: count,
        first: receipt.nullable(),
        last: receipt.nullable(),
        retries: count,
        elapsedMs: count,
        itemsPerSecond: count,
        keyPrefix: text,
      },
      { next: derived(steps), refused: count, results: list(itemResult) },
    ),
    line: itemResult,
  },
  query: { draft: 7, title: 'data of `seq query`', data: fields({ height: uint64, answer: anyJson }) },
  snapshot: {
    draft: 2020,
    title: 'The snapshots that were taken: `data` of kind snapshot (null when none was)',
    data: fields(
      {
        verdict: derived(oneOf('OK', 'WARN')),
        reason: derived(text),
        reasonCode: derived(text),
        outcomes: list(snapshotOutcome),
      },
      { next: derived(steps) },
    ).nullable(),
  },
  replay: {
    draft: 2020,
    title: 'What a child made of the chain: `data` of kind replay (null on failure)',
    data: fields(
      {
        lane: text
          .nullable()
          .describe('with --lanes: the first lane that differs or fails, and null when all got through'),
        version: text.nullable().describe('as the child has named it'),
        snapshotHeight: digits.nullable().describe('of the snapshot that the child was offered last'),
        heightFrom: digits.nullable().describe('the first block that the child got through'),
        heightTo: digits.nullable(),
        compared: fields({ blocks: count, digests: count, results: count }).describe(
          'blocks of which anything, the digest, and the results were compared with history',
        ),
      },
      {
        verdict: derived(oneOf('OK', 'CRIT', 'UNKNOWN')),
        reason: derived(text),
        reasonCode: derived(text),
        lanesPassed: count.describe('with --lanes: how many lanes got through'),
        lanes: list(replayedLane).describe('with --lanes: every lane that matches'),
        blocks: fields({
          retained: count.describe('blocks that the store or backup has'),
          replayed: count.describe('blocks that the child got through, including empty ones'),
        }),
        firstDifferent: fields({
          height: digits,
          differs: list(oneOf('digest', 'results')),
          recorded: replayRecord,
          replayed: replayRecord,
          items: count.describe('how many the block has'),
          keys: list(text.nullable()).describe('of its first 1,000 items; null for an item without a key'),
        }),
        failedAt: fields({
          height: digits.describe('of the block or the snapshot; 0 at the start'),
          doing: oneOf('start', 'snapshot', 'block', 'idle', 'save'),
          why: text,
          items: count.describe('how many the block has'),
          keys: list(text.nullable()).describe('of its first 1,000 items; null for an item without a key'),
        }),
        next: derived(steps),
      },
    ).nullable(),
  },
  run: {
    draft: 2020,
    title: 'A sequencer logs and has no document of its own: `data` of kind run (null on failure)',
    data: z.null(),
  },
  lock: {
    draft: 2020,
    title: 'The output is that of the command. Only a failure is a document, on stderr: `data` of kind lock',
    data: z.null(),
  },
} satisfies Outputs;

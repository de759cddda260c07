// The JSON that the routes take and return: bodies, NDJSON lines, events and errors. The build writes them into
// schemas/openapi.json. The server and the client import only their types, so that neither loads zod.
import type { z } from 'zod';
import {
  anyJson,
  boolean,
  count,
  dictionary,
  fields,
  internal,
  list,
  number,
  optionalFields,
  sha256,
  text,
  texts,
  words,
} from '../schema/declare.js';
import type { Presented } from '../schema/presented.js';

/** Without the format, generators of typed languages choose 32 bits. */
const long = count.meta({ format: 'int64' });
const base64 = text.meta({ contentEncoding: 'base64' });
const time = long.describe('ms since 1970');
const fence = text.describe(
  'The fencing token of a term, in decimal digits. Compare two fencing tokens of one lane as signed 64-bit integers.',
);
const role = words('follower', 'promoting', 'leader', 'stopping').describe('follower, promoting, leader or stopping');
const nodeState = words(
  ...(['unknown', 'refused', 'promoting', 'promoted', 'claimed', 'unclaimed', 'quarantined'] as const),
  ...(['admitted', 'pristine', 'bootstrap', 'admitting', 'wiped', 'restarted', 'damaged', 'foreign'] as const),
);
const seenLeader = fields({ id: text, epoch: long, url: text }).nullable();
const provenance = internal(
  fields({ generation: count }, { timeUs: text }),
  "The generation of the store's head, by which a recovery ranks chains.",
);
const snapshot = { id: text, height: long, digest: text };
const childVersion = text.describe('The version of the child process that wrote the snapshot.');

const dedupWindow = fields({
  lengthMs: long.describe('Every key that was committed less than this long ago is remembered.'),
  evictedHeight: long.describe('The newest block whose keys may have been forgotten.'),
})
  .nullable()
  .describe('The actual de-duplication window. Null if no idempotency key has been forgotten yet.');

const errorFacts = {
  line: count.describe('The line number in the batch, counted from 1.'),
  changed: text.describe('What a failed snapshot or change of a lane has changed: nothing, some or unknown.'),
  limit: long.describe('The limit that was exceeded.'),
  head: long.describe('The highest block of this sequencer.'),
  floor: long.describe('The height just below the oldest block that this sequencer still has.'),
  firstHeight: long.describe(
    'BLOCK_TRIMMED: the first block that is kept. BLOCK_PENDING: the first one that can be read now.',
  ),
  firstTimestamp: long.describe('BLOCK_TRIMMED for `since`: the timestamp of that block.'),
  leader: text.describe('LANE_MOVED: the new leader of the lane.'),
  url: text.describe('LANE_MOVED: the new address of the lane, or an empty string.'),
  exists: boolean.describe('LANE_NOT_FOUND: false if the registry has confirmed that there is no such lane.'),
  dedupWindowMs: long.describe(
    'OUTCOME_UNKNOWN: the length of the de-duplication window, if the retry is too old for it. Do not retry again.',
  ),
};

const status = fields(
  {
    id: text,
    role,
    cluster: text,
    lane: text.describe('Empty for the default lane.'),
    height: long.describe("The highest block that is synced to this sequencer's store."),
    hash: sha256,
    epoch: long.describe("The epoch of this sequencer's current term, or 0 without one."),
    leaseMs: number,
    leader: seenLeader,
    seenHeight: long.describe('The highest committed block that this sequencer has seen on the nodes.'),
    ready: boolean.describe('This sequencer is ready to lead.'),
    why: text.describe('Why this sequencer is not ready.'),
    blocked: text.describe('Why this sequencer could not become leader although it is ready to lead.'),
    nodes: list(fields({ id: text, state: nodeState, why: text })),
    inbox: fields({ items: count, bytes: long, limitBytes: long }),
    startedAtMs: number,
    loopAgeMs: number,
    limits: fields(
      { maxBlockBytes: count, maxItemBytes: count, maxKeyBytes: count, maxBatchItems: count, maxBodyBytes: count },
      { maxFeeds: count.describe('How many consumers may read this lane from this sequencer at once.') },
    ),
    features: texts,
  },
  {
    firstHeight: long.describe("The lowest block in this sequencer's store."),
    backfillTo: long.describe('Present while the blocks from this height up to `firstHeight` are being copied.'),
    backfillSuspended: boolean.describe('Present while no source supplies the blocks below `firstHeight`.'),
    canTakeOver: boolean.describe('Present if only that backfill keeps this follower from being ready.'),
    keysFrom: long.describe('The lowest block that is needed for the remembered idempotency keys.'),
    dedupWindow,
    keysWholeAt: long.describe(
      'Until the store has reached this height, it may lack idempotency keys that are still within the ' +
        'de-duplication window.',
    ),
    fence,
    frozenUntilMs: number.describe('At the leader of a frozen lane: when the freeze expires, in ms since 1970.'),
    relayedFrom: text.describe(
      'This process only relays the lane. The heights and limits are those of this sequencer.',
    ),
    config: internal(text, "The lane's configuration as it is stored on the nodes. Use `seq status`."),
    lossless: internal(text, 'The range of generations whose recoveries have lost no acknowledged item.'),
    provenance,
  },
);

const trace = fields(
  {
    id: text,
    lane: text,
    role,
    nowMs: number,
    rememberedSinceMs: number
      .nullable()
      .describe('This sequencer has no record of submissions that it received before this time.'),
    key: text.nullable(),
    item: fields({ height: long, index: count }).nullable(),
    damaged: boolean.describe("This store's record of the idempotency key is damaged and is being repaired."),
    block: fields({ height: long, hash: sha256, epoch: long, timestamp: time, items: count.nullable() }).nullable(),
    times: fields({
      proposedMs: number.nullable(),
      committedMs: number.nullable(),
      syncedMs: number.nullable(),
    }).nullable(),
    submissions: list(
      fields({
        receivedMs: number,
        from: words('client', 'sequencer').describe('client or sequencer'),
        forwardedTo: text.nullable(),
        answeredMs: number.nullable(),
        answer: text
          .nullable()
          .describe('The outcome of the submission: committed, duplicate, forwarded, or an error code.'),
      }),
    ),
  },
  {
    queued: boolean.describe('The item waits for its commit on this sequencer, even if its caller has timed out.'),
    dedupWindow,
    firstHeight: long.describe('The lowest block in the store. An item of an older block is not found.'),
  },
);

const item = fields(
  {
    height: long,
    index: count,
    key: text.nullable(),
    timestamp: time,
    cursor: text.describe(
      'The position of the item, as an opaque string that is not sortable. Save it atomically with ' +
        'your processing of the item, and resume with `after`.',
    ),
  },
  {
    lane: text.describe('Empty for the default lane. Sequencers before 1.0 omit it.'),
    data: text.describe('The content of the item, if it is valid UTF-8.'),
    base64: base64.describe('The content of the item, if it is not valid UTF-8.'),
    digest: sha256.describe('With --producer exec: the SHA-256 of the item, in place of its content.'),
  },
);

const block = fields({
  height: long,
  hash: sha256,
  parent: sha256,
  timestamp: time,
  epoch: long.describe('The epoch in which this copy of the block was written. Do not use it as a fencing token.'),
  data: base64.describe('The data of the block.'),
});

const error = fields(
  {
    code: text.describe('`seq explain CODE` describes it.'),
    message: text,
    why: text,
    next: texts,
    retryable: boolean.describe('The same request may be sent again.'),
  },
  errorFacts,
);

const feedRequest = fields(
  { lanes: text.describe('A pattern, as for --lanes.') },
  {
    cursors: dictionary(text).describe('The `cursor` that was last saved for each `lane`.'),
    from: long.describe('The first height of each lane without a cursor. The default is 1.'),
    since: text.describe('Instead of `from`: a time with a zone, or, without `cursors`, an age such as 8h.'),
    follow: boolean.describe('If false, the feed ends once each lane is at its confirmed head, complete or reported.'),
    blocks: boolean.describe("If true, the feed has blocks instead of items, beginning with each cursor's block."),
  },
);

const feedEvent = fields(
  { type: text.describe('item, block, complete, checkpoint, problem, notice or end. Ignore other types.') },
  {
    ...block.shape,
    ...item.shape,
    lane: text.describe('The lane, or * for a checkpoint.'),
    data: text.describe('As in Item or Block.'),
    cluster: text.describe("With block 1: the lane's cluster, from which its parent is computed."),
    forget: texts.describe('With a checkpoint: the lanes whose cursors are no longer needed once it is saved.'),
    error,
    acknowledge: text.describe(
      "With a problem: saving this as the lane's cursor ends the reports. It gives up the missing items, " +
        'except during an outage of an open lane.',
    ),
    resume: fields({
      height: long.describe("The consumer's items up to this height are still in the chain. Undo those above it."),
      cursor: text.describe("Saving this as the lane's cursor continues the lane after that height."),
    }).describe('With CURSOR_LOST for a lane, if a recovery or a restore explains the loss.'),
    skips: texts.describe('With CURSOR_LOST for *: the removed lanes that an acknowledgement gives up.'),
    restarts: texts.describe('With CURSOR_LOST for *: the lanes that an acknowledgement starts over.'),
    reason: text.describe('With a notice: scope if the token narrows the pattern, or skipped if cursors hide lanes.'),
    message: text.describe('With a notice: what the feed omits.'),
    lanes: texts.describe('With the notice skipped: the open lanes that the consumer has given up.'),
  },
);

const storeFault = fields({ code: text, height: long.nullable(), why: text });

/** By their names in the OpenAPI document. */
export const BODIES = {
  Error: fields(
    {
      error,
    },
    { moved: fields({ leader: text, url: text, from: long }) },
  ),
  NewItem: optionalFields({
    key: text.describe("The item's idempotency key, 1 to 256 bytes of printable text."),
    data: text,
    base64: base64.describe('Any bytes.'),
  }).describe('Exactly one of data and base64 is required.'),
  Receipt: fields(
    { height: long, index: count, epoch: long },
    {
      fence,
      result: anyJson.describe("With wait=result: the child process's result for the item, any JSON value."),
      resultUnknown: text.describe('With wait=result: why there is no result. The item is committed.'),
      resultCode: text.describe('The reason in resultUnknown, as an error code.'),
      askAgain: boolean.describe('True if submitting the item again with the same key may return the result.'),
    },
  ),
  Item: item,
  Block: block,
  FeedRequest: feedRequest,
  FeedEvent: feedEvent,
  Head: fields({ height: long, hash: sha256, epoch: long }),
  Synced: fields({ height: long, hash: sha256 }),
  Answer: fields({
    height: long.describe('The height of the last block applied to the state that answered.'),
    answer: anyJson.describe('Any JSON value.'),
  }),
  Status: status,
  Terms: fields({
    terms: list(
      fields({
        epoch: long,
        leader: text.describe('Empty when this sequencer does not know which sequencer led this term.'),
        heightFrom: long,
        heightTo: long,
        firstAt: time,
        lastAt: time,
        trimmed: boolean.describe('True if older blocks were trimmed, so the term may have begun earlier than shown.'),
        gapBeforeMs: number.nullable(),
      }),
    ),
  }),
  StoreCheck: fields({
    id: text,
    cluster: text,
    lane: text,
    height: long.describe("The store's newest block."),
    heightFrom: long,
    heightTo: long.describe('The last block that was checked. It is below `heightFrom` if there was none.'),
    parent: sha256.nullable().describe('The parent of the first block. Null if that block is damaged or absent.'),
    hash: sha256.nullable().describe('The hash of the last block. Null if that block is damaged or absent.'),
    damaged: count.describe('The number of damaged blocks.'),
    damages: list(fields({ height: long, why: text })).describe('The lowest 20 of them.'),
  }),
  StartCheck: fields({
    id: text,
    cluster: text,
    lane: text,
    done: boolean.describe('False: the check is still running and has no result yet. Send the request again.'),
    snapshots: count.describe('The number of intact snapshots.'),
    faults: list(storeFault).describe('Why the store would not start again, or its sequencer could then not lead.'),
    replaced: list(storeFault).describe('The bad snapshots that the check has found, and that are no longer needed.'),
  }),
  Trace: trace,
  Snapshots: fields({ snapshots: list(fields(snapshot)) }),
  TakenSnapshot: fields({ ...snapshot, files: count, bytes: long }, { version: childVersion }),
  Manifest: fields(
    {
      format: count,
      cluster: text,
      lane: text,
      height: long,
      hash: sha256,
      by: text,
      folders: texts,
      files: list(fields({ path: text, bytes: long, sha256 })),
    },
    {
      version: childVersion,
      state: internal(text, "The child process's digest of the state, if it gave one."),
      trustedFrom: internal(long, 'The height at which `--trust-state` let another build begin.'),
    },
  ),
  AddedLane: fields({ lane: text, created: boolean.describe('False if the lane already existed.'), warnings: texts }),
  RemovedLane: fields(
    {
      lane: text,
      changed: boolean.describe('False if an earlier request had already done everything.'),
      warnings: texts,
    },
    { pendingStores: list(text.describe('After a purge, a sequencer whose store has not reported the deletion yet.')) },
  ),
  Lanes: fields(
    {
      wanted: count.describe('How many lanes this process should be running.'),
      lanes: list(
        fields(
          { lane: text, role, epoch: long, height: long, leader: text.nullable(), ready: boolean, why: text },
          { fence },
        ),
      ),
    },
    {
      cluster: list(
        fields(
          { lane: text, group: text.nullable() },
          {
            movingFrom: texts,
            removed: boolean,
            purged: boolean,
            finalHeight: long.describe('The last height of a removed lane, if it is known.'),
          },
        ),
      ),
      next: text.nullable().describe('In a page, the value of `after` for the next page, or null in the last one.'),
      stored: list(fields({ lane: text, cluster: text, height: long, hash: text }, { provenance })),
    },
  ),
  Live: fields({ live: boolean, loopAgeMs: number, limitMs: number, pid: count }),
  Ready: fields(
    { ready: boolean, why: text },
    {
      lanes: fields({ wanted: count, running: count, ready: count }),
      replay: text.describe(
        'While the child process fails on a block or a snapshot: the command that reproduces the failure.',
      ),
    },
  ),
  Leader: fields(
    { leader: boolean, id: text },
    { epoch: long, fence, leaseMs: number, seen: seenLeader, lanes: fields({ led: count, running: count }) },
  ),
};

export type BodyName = keyof typeof BODIES;

/** What a handler supplies. */
export type Body<Name extends BodyName> = Presented<z.input<(typeof BODIES)[Name]>>;

/** What a caller receives from this release. */
export type Received<Name extends BodyName> = z.output<(typeof BODIES)[Name]>;

/** The fields that only some errors have. */
export type ErrorFacts = Pick<Received<'Error'>['error'], keyof typeof errorFacts>;

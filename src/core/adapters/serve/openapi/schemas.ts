// The JSON that the routes take and give, as JSON Schema. A later release may add fields and values, so no object is
// closed and the lists of states and codes are not enumerated. The tests fail on a field that is missing here.
export type Schema = Readonly<Record<string, unknown>>;

export const text = (description?: string): Schema => ({ type: 'string', description });
export const whole = (description?: string): Schema => ({ type: 'integer', minimum: 0, description });
export const named = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` });
export const HEIGHT: Schema = { type: 'integer', format: 'int64', minimum: 1, maximum: Number.MAX_SAFE_INTEGER };

const number = (description?: string): Schema => ({ type: 'number', description });
const flag = (description?: string): Schema => ({ type: 'boolean', description });
const list = (items: Schema): Schema => ({ type: 'array', items });
const orNull = (schema: Schema): Schema => ({ ...schema, type: [schema['type'], 'null'] });
const base64 = (description: string): Schema => ({ type: 'string', contentEncoding: 'base64', description });
/** Without the format, generators of typed languages choose 32 bits. */
const long = (description?: string): Schema => ({ ...whole(description), format: 'int64' });

/** A name that ends with `?` is optional. */
function object(fields: Record<string, Schema>): Schema {
  const properties = Object.entries(fields).map(([name, schema]) => [name.replace(/\?$/, ''), schema]);
  const required = Object.keys(fields).filter((name) => !name.endsWith('?'));
  return { type: 'object', properties: Object.fromEntries(properties), required };
}

const HASH: Schema = { type: 'string', pattern: '^[0-9a-f]{64}$' };
const TIME = long('ms since 1970');
const FENCE = text(
  'The fencing token of a term, in decimal digits. Compare two fencing tokens of one lane as ' +
    'signed 64-bit integers.',
);
const ROLE = text('follower, promoting, leader or stopping');
const SEEN_LEADER = orNull(object({ id: text(), epoch: long(), url: text() }));
const PROVENANCE = object({ generation: whole(), 'timeUs?': text() });
const SNAPSHOT = { id: text(), height: long(), digest: text() };

export const SCHEMAS: Record<string, Schema> = {
  Error: object({
    error: object({
      code: text('`seq explain CODE` describes it.'),
      message: text(),
      why: text(),
      next: list(text()),
      retryable: flag('The same request may be sent again.'),
      'line?': whole('The line number in the batch, counted from 1.'),
      'changed?': text('What a refused change of a lane has changed: nothing, some or unknown.'),
      'limit?': long('The limit that was exceeded.'),
      'head?': long('The highest block of this sequencer.'),
      'floor?': long('The height just below the oldest block that this sequencer still has.'),
      'firstHeight?': long('BLOCK_TRIMMED: the first block that is kept.'),
      'firstTimestamp?': long('BLOCK_TRIMMED for `since`: the timestamp of that block.'),
      'leader?': text('LANE_MOVED: the new leader of the lane.'),
      'url?': text('LANE_MOVED: the new address of the lane, or an empty string.'),
    }),
    'moved?': object({ leader: text(), url: text(), from: long() }),
  }),
  NewItem: {
    ...object({
      'key?': text("The item's idempotency key, 1 to 256 bytes of printable text."),
      'data?': text(),
      'base64?': base64('Any bytes.'),
    }),
    description: 'Exactly one of data and base64 is required.',
    additionalProperties: false,
  },
  Receipt: object({
    height: long(),
    index: whole(),
    epoch: long(),
    'fence?': FENCE,
    'result?': { description: "With wait=result: the child process's result for the item, any JSON value." },
    'resultUnknown?': text('With wait=result: why there is no result. The item is committed.'),
    'resultCode?': text('The reason in resultUnknown, as an error code.'),
    'askAgain?': flag('True if submitting the item again with the same key may return the result.'),
  }),
  Item: object({
    height: long(),
    index: whole(),
    key: orNull(text()),
    timestamp: TIME,
    cursor: text(
      'The position of the item, as an opaque string that is not sortable. Save it atomically with ' +
        'your processing of the item, and resume with `after`.',
    ),
    'data?': text('The content of the item, if it is valid UTF-8.'),
    'base64?': base64('The content of the item, if it is not valid UTF-8.'),
    'digest?': { ...HASH, description: 'With --producer exec: the SHA-256 of the item, in place of its content.' },
  }),
  Block: object({
    height: long(),
    hash: HASH,
    parent: HASH,
    timestamp: TIME,
    epoch: long('The epoch in which this copy of the block was written. Do not use it as a fencing token.'),
    data: base64('The data of the block.'),
  }),
  Head: object({ height: long(), hash: HASH, epoch: long() }),
  Synced: object({ height: long(), hash: HASH }),
  Answer: object({
    height: long('The height of the last block applied to the state that answered.'),
    answer: { description: 'Any JSON value.' },
  }),
  Status: object({
    id: text(),
    role: ROLE,
    cluster: text(),
    lane: text('Empty for the default lane.'),
    height: long("The highest block that is synced to this sequencer's store."),
    hash: HASH,
    'firstHeight?': long("The lowest block in this sequencer's store."),
    'keysFrom?': long('The lowest block that is needed for the remembered idempotency keys.'),
    'keysWholeAt?': long(
      'Until the store has reached this height, it may lack idempotency keys that are still within the ' +
        'de-duplication window.',
    ),
    epoch: long("The epoch of this sequencer's current term, or 0 without one."),
    'fence?': FENCE,
    leaseMs: number(),
    leader: SEEN_LEADER,
    seenHeight: long('The highest committed block that this sequencer has seen on the nodes.'),
    ready: flag('This sequencer is ready to lead.'),
    why: text('Why this sequencer is not ready.'),
    blocked: text('Why this sequencer could not become leader although it is ready to lead.'),
    nodes: list(object({ id: text(), state: text(), why: text() })),
    'config?': text(),
    'frozenUntilMs?': number(),
    'lossless?': text(),
    'provenance?': PROVENANCE,
    inbox: object({ items: whole(), bytes: long(), limitBytes: long() }),
    startedAtMs: number(),
    loopAgeMs: number(),
    limits: object({
      maxBlockBytes: whole(),
      maxItemBytes: whole(),
      maxKeyBytes: whole(),
      maxBatchItems: whole(),
      maxBodyBytes: whole(),
      'maxFeeds?': whole('How many consumers may read this lane from this sequencer at once.'),
    }),
    features: list(text()),
    'relayedFrom?': text('This process only relays the lane. The heights and limits are those of this sequencer.'),
  }),
  Terms: object({
    terms: list(
      object({
        epoch: long(),
        leader: text('Empty when this sequencer does not know which sequencer led this term.'),
        heightFrom: long(),
        heightTo: long(),
        firstAt: TIME,
        lastAt: TIME,
        trimmed: flag('True if older blocks were trimmed, so the term may have begun earlier than shown.'),
        gapBeforeMs: orNull(number()),
      }),
    ),
  }),
  Trace: object({
    id: text(),
    lane: text(),
    role: ROLE,
    nowMs: number(),
    rememberedSinceMs: orNull(number('This sequencer has no record of submissions that it received before this time.')),
    key: orNull(text()),
    item: orNull(object({ height: long(), index: whole() })),
    'queued?': flag('The item waits for its commit on this sequencer, even if its caller has timed out.'),
    damaged: flag("This store's record of the idempotency key is damaged and is being repaired."),
    block: orNull(object({ height: long(), hash: HASH, epoch: long(), timestamp: TIME, items: orNull(whole()) })),
    times: orNull(object({ proposedMs: orNull(number()), committedMs: orNull(number()), syncedMs: orNull(number()) })),
    submissions: list(
      object({
        receivedMs: number(),
        from: text('client or sequencer'),
        forwardedTo: orNull(text()),
        answeredMs: orNull(number()),
        answer: orNull(text('The outcome of the submission: committed, duplicate, forwarded, or an error code.')),
      }),
    ),
  }),
  Snapshots: object({ snapshots: list(object(SNAPSHOT)) }),
  TakenSnapshot: object({
    ...SNAPSHOT,
    files: whole(),
    bytes: long(),
    'version?': text('The version of the child process that wrote the snapshot.'),
  }),
  Manifest: object({
    format: whole(),
    cluster: text(),
    lane: text(),
    height: long(),
    hash: HASH,
    by: text(),
    'version?': text('The version of the child process that wrote the snapshot.'),
    folders: list(text()),
    files: list(object({ path: text(), bytes: long(), sha256: HASH })),
  }),
  AddedLane: object({ lane: text(), created: flag('False if the lane already existed.'), warnings: list(text()) }),
  RemovedLane: object({
    lane: text(),
    changed: flag('False if an earlier request had already done everything.'),
    'pendingStores?': list(text('After a purge, a sequencer whose store has not reported the deletion yet.')),
    warnings: list(text()),
  }),
  Lanes: object({
    wanted: whole('How many lanes this process should be running.'),
    lanes: list(
      object({
        lane: text(),
        role: ROLE,
        epoch: long(),
        'fence?': FENCE,
        height: long(),
        leader: orNull(text()),
        ready: flag(),
        why: text(),
      }),
    ),
    'cluster?': list(object({ lane: text(), group: orNull(text()), 'movingFrom?': list(text()) })),
    'stored?': list(object({ lane: text(), cluster: text(), height: long(), hash: text(), 'provenance?': PROVENANCE })),
  }),
  Live: object({ live: flag(), loopAgeMs: number(), limitMs: number(), pid: whole() }),
  Ready: object({
    ready: flag(),
    why: text(),
    'lanes?': object({ wanted: whole(), running: whole(), ready: whole() }),
    'replay?': text('While the child process fails on a block or a snapshot: the command that reproduces the failure.'),
  }),
  Leader: object({
    leader: flag(),
    id: text(),
    'epoch?': long(),
    'fence?': FENCE,
    'leaseMs?': number(),
    'seen?': SEEN_LEADER,
    'lanes?': object({ led: whole(), running: whole() }),
  }),
};

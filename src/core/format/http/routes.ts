// Every route of the HTTP API: who may call it, what it takes and what it returns. The access checks, the parsing of
// parameters, relays, the typed client and the OpenAPI document all follow from this table. The server does
// not start with a route that is missing here.
import { LANE_NAME_RULE } from '../../text/lane-name.js';
import type { BodyName } from './bodies.js';
import {
  batchName,
  count,
  cursor,
  flag,
  height,
  heightOrCursor,
  itemIndex,
  itemKey,
  milliseconds,
  moment,
  oneOf,
  text,
  type InvalidValue,
  type JsonSchema,
  type Parameter,
} from './parameters.js';

export const LANE_PREFIX = '/v1/lanes/:lane';
export const RETRY_AGE_HEADER = 'seq-retry-age';
export const NDJSON = 'application/x-ndjson';
export const JSON_TYPE = 'application/json';
export const EVENT_STREAM = 'text/event-stream';

/** Schemas by media type. That of NDJSON describes one line. */
export type Content = Record<string, JsonSchema>;

export interface RouteResponse {
  description: string;
  content?: Content;
  headers?: Record<string, JsonSchema>;
}

export interface Route<Id extends string = string> {
  /** Its key in the table, and its name in generated clients. */
  id: Id;
  method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** With `ofLane`, the part below `/v1` and below LANE_PREFIX. */
  path: string;
  ofLane?: true;
  /** A scope. `token`: every token for the lane will do, because a submitter has to find the leader first. */
  needs: 'submit' | 'read' | 'metrics' | 'lanes' | 'token' | 'nothing';
  /** `feed`: the response may never end. `costly`: it may take milliseconds of CPU time, so it waits its turn. */
  kind?: 'feed' | 'costly';
  /** A draining process refuses it with LANE_MOVED, because it needs the leader or would delay the exit. */
  movesWithLane?: true;
  /** It describes this process's own store, so it is never relayed to another group. */
  isLocal?: true;
  summary: string;
  parameters?: Record<string, Parameter>;
  body?: Content;
  responses: Record<number, RouteResponse>;
  /** The statuses of its errors, besides those that every route has. */
  errors?: readonly number[];
}

export const named = (name: BodyName): JsonSchema => ({ $ref: `#/components/schemas/${name}` });
const string = (description?: string): JsonSchema => ({ type: 'string', description });
const integer = (description: string): JsonSchema => ({ type: 'integer', minimum: 0, description });
const BYTES: Content = { 'application/octet-stream': { type: 'string', format: 'binary' } };
const json = (name: BodyName): Content => ({ 'application/json': named(name) });
const lines = (name: BodyName): Content => ({ [NDJSON]: { anyOf: [named(name), named('Error')] } });
const ok = (description: string, name: BodyName): Route['responses'] => ({ 200: { description, content: json(name) } });
const health = (yes: string, no: string, name: BodyName): Route['responses'] => ({
  ...ok(yes, name),
  503: { description: no, content: json(name) },
});

const CHAIN = text(
  'The expected ID.GENERATION/LANE, with an empty LANE for the default lane. A sequencer of a different chain ' +
    'responds with 421 WRONG_CLUSTER.',
);
const FEED_PARAMETERS = {
  to: height(
    'The last height to return. Without it, the response stays open and delivers new blocks as they are committed.',
  ),
  since: {
    ...moment(
      'Start at the first block with at least this timestamp: a time with a zone, an age such as 8h, ' +
        'Unix seconds (exactly 10 digits), or ms since 1970. `from` and `after` override it.',
    ),
    isFeedStart: true,
    // A request may name `since` beside these, and it is then ignored.
    overriddenBy: ['from', 'after'],
  },
  removed: flag('If the lane was removed and not purged, read it from the store, up to its final height.'),
} as const;
const FEED_HEADERS = {
  'seq-final-height': integer('The last height of a removed lane, if it is known.'),
  'seq-notice': string('How `since` was read, if it was in Unix seconds or had no year.'),
};
const SUBMIT_PARAMETERS = {
  'Idempotency-Key': {
    ...text("The item's idempotency key. With NDJSON, it covers the lines without a key."),
    in: 'header',
  },
  [RETRY_AGE_HEADER]: {
    ...milliseconds(
      'On a retry: the ms since the start of the first attempt that may have committed the items. If the ' +
        'de-duplication window is shorter, an unknown key gets OUTCOME_UNKNOWN and is not added.',
    ),
    in: 'header',
  },
  wait: {
    ...oneOf(['result'], "Also wait for the child process's result of each item."),
    forwardedAs: 'seq-wait',
    next: ['POST /v1/submit?wait=result'],
  },
  stop: {
    ...oneOf(['set-aside'], 'New items behind one that is set aside get NOT_LEADER, so a retry keeps their order.'),
    forwardedAs: 'seq-stop',
    isLenient: true,
  },
  chain: CHAIN,
} as const;
const RECEIPT_HEADERS = {
  'seq-duplicates': integer('How many of the items were duplicates of items already sequenced.'),
  'seq-leader': string('The sequencer to which the request was forwarded.'),
};
const SUBMISSION = {
  method: 'POST',
  ofLane: true,
  needs: 'submit',
  body: { ...BYTES, [NDJSON]: named('NewItem') },
  responses: {
    200: {
      description: 'All items are committed: one receipt, or a line for each item.',
      content: { ...json('Receipt'), [NDJSON]: named('Receipt') },
      headers: RECEIPT_HEADERS,
    },
    207: { description: 'Some items are committed.', content: lines('Receipt'), headers: RECEIPT_HEADERS },
  },
  errors: [408, 409, 413, 415, 421, 422, 504],
} as const;
const SNAPSHOT_ID = { ...text("The snapshot's id."), in: 'path' } as const;
const LANE_PARAMETERS = {
  lane: { ...text(`${LANE_NAME_RULE}.`), in: 'path' },
  cluster: text('The expected ID.GENERATION. A process of another cluster responds with 421 WRONG_CLUSTER.'),
} as const;
const laneErrors = (...conflicts: string[]): Route['responses'] => ({
  409: {
    description: `${['LANE_NOT_SERVED', ...conflicts].join(', ')}, or a fault that needs an operator.`,
    content: json('Error'),
  },
  504: { description: 'OUTCOME_UNKNOWN: repeat the request at any process.', content: json('Error') },
});

const TABLE = {
  submit: {
    ...SUBMISSION,
    path: '/submit',
    movesWithLane: true,
    summary: 'Submit one item, or a batch with one item per NDJSON line',
    parameters: {
      ...SUBMIT_PARAMETERS,
      batch: batchName('A name for this batch, so that a later batch can be ordered after it.'),
    },
  },
  submitAfter: {
    ...SUBMISSION,
    path: '/submit/after',
    summary: 'Submit items after an earlier batch that is still in flight',
    parameters: {
      ...SUBMIT_PARAMETERS,
      batch: { ...batchName('This batch.'), isRequired: true },
      after: { ...batchName('The name of the preceding batch.'), isRequired: true },
    },
  },
  openStream: {
    method: 'GET',
    path: '/v1/submissions',
    needs: 'submit',
    summary: 'Open the WebSocket on which the client library submits batches for all lanes',
    responses: {
      101: { description: 'The stream is open.' },
      404: { description: 'NO_ROUTE: the sequencer runs with --http-anonymous.', content: json('Error') },
      426: { description: 'MALFORMED: the request is not a WebSocket upgrade.', content: json('Error') },
    },
    errors: [503],
  },
  followItems: {
    method: 'GET',
    path: '/items',
    ofLane: true,
    needs: 'read',
    kind: 'feed',
    movesWithLane: true,
    summary: 'Read items with their cursors, each once and in order',
    parameters: {
      from: {
        ...height(
          'The first height to return. The default is 1, unless `after` or `since` is given. Without `from` or ' +
            '`after`, an unknown parameter gets 400, so that a misspelt one cannot replay the chain.',
        ),
        isFeedStart: true,
      },
      after: { ...cursor('The cursor of the last item that the consumer has received.'), isFeedStart: true },
      ...FEED_PARAMETERS,
      chain: CHAIN,
      'Last-Event-ID': {
        ...cursor('The cursor of the last item received. It overrides `from`, `after` and `since`.'),
        in: 'header',
      },
    },
    responses: {
      200: {
        description:
          'One item per line. An empty line is a heartbeat. An error, if any, is the last line. U+0085, U+2028 and ' +
          'U+2029 are escaped, so a client may split lines at any Unicode line break.',
        headers: FEED_HEADERS,
        content: {
          ...lines('Item'),
          [JSON_TYPE]: {
            type: 'array',
            description:
              "Used when Accept lists only this type. Without `to`, the response ends at this sequencer's " +
              'newest block.',
            items: { anyOf: [named('Item'), named('Error')] },
          },
          [EVENT_STREAM]: string(
            'Each event has an Item as its data and the cursor as its id. An event named error has an Error.',
          ),
        },
      },
      204: { description: 'Server-sent events only: there are no more items up to the height in `to`.' },
    },
    errors: [409, 421],
  },
  query: {
    method: 'POST',
    path: '/query',
    ofLane: true,
    needs: 'read',
    movesWithLane: true,
    summary: "Query the application's state machine",
    parameters: {
      after: heightOrCursor(
        'A height or a cursor that the application state must have reached. Without it the read is linearizable.',
      ),
      chain: CHAIN,
    },
    body: { 'application/json': { description: 'Any JSON value of up to 1 MiB, nested at most 60 deep.' } },
    responses: ok("The child's answer.", 'Answer'),
    errors: [408, 409, 413, 421, 422, 501],
  },
  sync: {
    method: 'GET',
    path: '/sync',
    ofLane: true,
    needs: 'read',
    movesWithLane: true,
    summary: 'Wait until this sequencer and its child process have every block committed before the request',
    parameters: { chain: CHAIN },
    responses: ok('The block that the sequencer and its child process have reached.', 'Synced'),
    errors: [421],
  },
  getBlock: {
    method: 'GET',
    path: '/blocks/:height',
    ofLane: true,
    needs: 'read',
    kind: 'costly',
    summary: 'Read one block',
    parameters: { height: { ...height("The block's height."), in: 'path' } },
    responses: ok('The block.', 'Block'),
  },
  followBlocks: {
    method: 'GET',
    path: '/blocks',
    ofLane: true,
    needs: 'read',
    kind: 'feed',
    movesWithLane: true,
    summary: 'Read blocks in order',
    parameters: {
      from: { ...height('The first height. It is required unless `since` is given.'), isFeedStart: true },
      ...FEED_PARAMETERS,
      chain: text(`${CHAIN.description} It is checked only for a lane that is read from the store.`),
    },
    responses: {
      200: {
        description: 'One block per line. An error, if any, is the last line.',
        headers: FEED_HEADERS,
        content: lines('Block'),
      },
    },
    errors: [421],
  },
  getHead: {
    method: 'GET',
    path: '/head',
    ofLane: true,
    needs: 'token',
    movesWithLane: true,
    summary: 'Ask the leader for the newest committed block, confirmed by a quorum of nodes',
    parameters: {
      synced: {
        ...flag('If false, the leader responds without waiting until the block is synced to its disk.'),
        isLenient: true,
      },
      chain: CHAIN,
    },
    responses: ok('The head.', 'Head'),
    errors: [421],
  },
  getStatus: {
    method: 'GET',
    path: '/status',
    ofLane: true,
    needs: 'token',
    summary: 'Get the status of this sequencer and its view of the nodes',
    parameters: {
      registry: {
        ...flag('If a fleet does not run the lane, look it up in the registry. The 404 may then have `exists: false`.'),
        isLenient: true,
      },
    },
    responses: ok('The status and limits of this sequencer.', 'Status'),
  },
  listTerms: {
    method: 'GET',
    path: '/terms',
    ofLane: true,
    needs: 'read',
    kind: 'costly',
    summary: "List the leadership terms in this sequencer's store",
    parameters: {
      below: height('List only terms with blocks below this height.'),
      limit: count('List at most this many terms.'),
    },
    responses: ok('Up to 100 terms, the newest first.', 'Terms'),
  },
  verifyStore: {
    method: 'GET',
    path: '/verify',
    ofLane: true,
    needs: 'read',
    isLocal: true,
    summary: "Check the hashes and links of the blocks in this sequencer's store",
    parameters: {
      from: height("The first height. The default is the store's first block."),
      to: height("The last height. The default is the store's newest block."),
    },
    responses: ok('The result for as much of the range as fits into 250 ms. Continue above `heightTo`.', 'StoreCheck'),
  },
  verifyStart: {
    method: 'GET',
    path: '/verify/start',
    ofLane: true,
    needs: 'read',
    isLocal: true,
    summary: "Check that this sequencer's store would start again, and replace a damaged snapshot",
    parameters: { pages: flag('Also check the pages of the database file, which all lanes share.') },
    responses: ok("The result for the store's files and the lane's snapshots, after at most 10 s.", 'StartCheck'),
  },
  trace: {
    method: 'GET',
    path: '/trace',
    ofLane: true,
    needs: 'read',
    kind: 'costly',
    summary: 'Trace one item on this sequencer, by its key or position',
    parameters: {
      key: itemKey("The item's idempotency key. Exactly one of `key` and `height` is required."),
      height: height("The height of the item's block."),
      index: itemIndex("With `height`: the item's index in its block. The default is 0."),
    },
    responses: ok(
      "`item` is null if this sequencer's chain does not contain the item, or its key is forgotten.",
      'Trace',
    ),
  },
  listSnapshots: {
    method: 'GET',
    path: '/snapshots',
    ofLane: true,
    needs: 'read',
    isLocal: true,
    summary: 'List the snapshots that this sequencer serves',
    responses: ok('The snapshots, newest first.', 'Snapshots'),
  },
  takeSnapshot: {
    method: 'POST',
    path: '/snapshots',
    ofLane: true,
    needs: 'submit',
    isLocal: true,
    summary: "Take a snapshot of the child process's state",
    responses: ok('The snapshot.', 'TakenSnapshot'),
    errors: [409],
  },
  getManifest: {
    method: 'GET',
    path: '/snapshots/:id',
    ofLane: true,
    needs: 'read',
    kind: 'costly',
    isLocal: true,
    summary: 'The manifest of a snapshot',
    parameters: { id: SNAPSHOT_ID },
    responses: ok('Its files.', 'Manifest'),
  },
  downloadSnapshot: {
    method: 'GET',
    path: '/snapshots/:id/content',
    ofLane: true,
    needs: 'read',
    isLocal: true,
    summary: 'Download a snapshot',
    parameters: { id: SNAPSHOT_ID },
    responses: {
      200: { description: "The content of the snapshot's files, in the order of the manifest.", content: BYTES },
    },
  },
  listLanes: {
    method: 'GET',
    path: '/v1/lanes',
    needs: 'read',
    kind: 'costly',
    summary: 'List the named lanes that this process runs',
    parameters: {
      scope: { ...oneOf(['cluster'], 'Also list the lanes of all groups.'), isLenient: true },
      match: text('List the lanes of all groups that match this pattern, in pages.'),
      removed: { ...flag('List the lanes of all groups, including removed ones, in pages.'), isLenient: true },
      after: text('The `next` of the previous page.'),
    },
    responses: ok(
      'The lanes that the token may read. If it may read every lane, `stored` has the head of each open lane that is ' +
        'in the store but is not running here.',
      'Lanes',
    ),
    errors: [400, 503],
  },
  followLanes: {
    method: 'POST',
    path: '/v1/feed',
    needs: 'read',
    kind: 'feed',
    summary: 'Read all lanes that match a pattern, each in its own order',
    parameters: { cluster: LANE_PARAMETERS.cluster },
    body: json('FeedRequest'),
    responses: {
      200: {
        description: 'One event per line. An empty line is a heartbeat. An error, if any, is the last line.',
        headers: { 'seq-cluster': string('The ID.GENERATION of this process.') },
        content: lines('FeedEvent'),
      },
      409: { description: 'LANE_NOT_SERVED: the process runs without --lanes.', content: json('Error') },
    },
    errors: [400, 408, 413, 421, 503],
  },
  addLane: {
    method: 'PUT',
    path: LANE_PREFIX,
    needs: 'lanes',
    summary: 'Create a lane, unless it exists',
    parameters: LANE_PARAMETERS,
    responses: {
      ...ok('The lane already exists.', 'AddedLane'),
      201: { description: 'The lane was created, and accepts items.', content: json('AddedLane') },
      ...laneErrors('LANE_REMOVED, LANE_LIMIT'),
    },
    errors: [400, 421, 503],
  },
  removeLane: {
    method: 'DELETE',
    path: LANE_PREFIX,
    needs: 'lanes',
    summary: 'Remove a lane permanently',
    parameters: {
      ...LANE_PARAMETERS,
      purge: {
        ...flag("Also delete the lane's data from stores and backups."),
        next: ["send ?purge=true to delete the lane's data, or omit the parameter to keep it"],
      },
    },
    responses: { ...ok('The lane is removed.', 'RemovedLane'), ...laneErrors() },
    errors: [400, 404, 421, 503],
  },
  getOpenApi: {
    method: 'GET',
    path: '/v1/openapi.json',
    needs: 'token',
    summary: 'This document',
    responses: { 200: { description: 'OpenAPI 3.1.', content: { 'application/json': { type: 'object' } } } },
  },
  isLive: {
    method: 'GET',
    path: '/livez',
    needs: 'nothing',
    summary: 'Liveness of the process, independent of Redis',
    responses: health('The main loop is running.', 'The main loop has stalled.', 'Live'),
  },
  isReady: {
    method: 'GET',
    path: '/readyz',
    needs: 'metrics',
    summary: 'Whether this sequencer is ready to lead',
    responses: health('It could.', 'The sequencer is not ready; `why` gives the reason.', 'Ready'),
  },
  isLeader: {
    method: 'GET',
    path: '/leader',
    needs: 'metrics',
    summary: 'Whether this sequencer is the leader',
    responses: health(
      'The sequencer is the leader, or leads at least one of its lanes.',
      'The sequencer is not the leader.',
      'Leader',
    ),
  },
  getMetrics: {
    method: 'GET',
    path: '/metrics',
    needs: 'metrics',
    kind: 'costly',
    summary: 'Metrics for Prometheus',
    responses: { 200: { description: 'The Prometheus text format.', content: { 'text/plain': string() } } },
  },
} as const satisfies Record<string, Omit<Route, 'id'>>;

export type RouteId = keyof typeof TABLE;

export const ROUTES = Object.fromEntries(
  Object.entries(TABLE).map(([id, row]): [string, Route] => [id, { id, ...row }]),
) as { [Id in RouteId]: Route<Id> };

type RowsOf<Id extends RouteId> = (typeof TABLE)[Id] extends { parameters: infer Rows } ? Rows : Record<never, never>;
type Parsed<Row> = Row extends { parse(text: string): infer Value } ? Exclude<Value, InvalidValue> : never;
type Sent<Value> = Value extends string | number | boolean ? Value : string;

/** For a union of routes, the parameters that any of them has. */
export type ParameterName<Id extends RouteId> = Id extends RouteId ? keyof RowsOf<Id> & string : never;

/** What a handler gets for a parameter. */
export type ParameterValue<Id extends RouteId, Name> = Id extends RouteId
  ? Name extends keyof RowsOf<Id>
    ? Parsed<RowsOf<Id>[Name]> | (RowsOf<Id>[Name] extends { isRequired: true } | { in: 'path' } ? never : undefined)
    : undefined
  : never;

type QueryName<Rows> = { [Name in keyof Rows]: Rows[Name] extends { in: string } ? never : Name }[keyof Rows];

/** What a caller may send in the query. */
export type RouteQuery<Id extends RouteId> = Id extends RouteId
  ? [QueryName<RowsOf<Id>>] extends [never]
    ? Record<string, never>
    : { [Name in QueryName<RowsOf<Id>>]?: Sent<Parsed<RowsOf<Id>[Name]>> | undefined }
  : never;

/** The paths of a route, in the router's notation. */
export function pathsOf({ path, ofLane }: Route): string[] {
  return ofLane ? [`/v1${path}`, `${LANE_PREFIX}${path}`] : [path];
}

/** The path and the query of a request, below a sequencer's address. `id` is the value of the parameter in the path. */
export function formatTarget<Id extends RouteId>(
  route: Id,
  { id, query }: { id?: string | number | undefined; query?: RouteQuery<Id> | undefined },
): string {
  const { path, ofLane } = ROUTES[route];
  const filled = id === undefined ? path : path.replace(/:\w+/, encodeURIComponent(id));
  return (ofLane ? `/v1${filled}` : filled) + formatQuery(query ?? {});
}

/** With its question mark, or empty. Undefined values are left out. */
export function formatQuery(query: Readonly<Record<string, string | number | boolean | undefined>>): string {
  const search = new URLSearchParams();
  for (const name in query) if (query[name] !== undefined) search.append(name, String(query[name]));
  return search.size === 0 ? '' : `?${search.toString()}`;
}

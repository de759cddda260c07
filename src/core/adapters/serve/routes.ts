// Every route of the HTTP server: who may call it, what it takes and what it answers. Access checks, the list in a 404
// and the OpenAPI document are made from this table, and the server does not start with a route that is missing here.
import type { FastifyRequest } from 'fastify';
import { HEIGHT, named, text, whole, type Schema } from './openapi/schemas.js';
import type { Scope } from './tokens.js';

export const LANE_PREFIX = '/v1/lanes/:lane';
export const NDJSON = 'application/x-ndjson';
export const JSON_TYPE = 'application/json';
export const EVENT_STREAM = 'text/event-stream';

/** Schemas by media type. That of NDJSON describes one line. */
export type Content = Record<string, Schema>;

export interface Answer {
  description: string;
  content?: Content;
  headers?: Record<string, Schema>;
}

export interface Route {
  /** Its name in generated clients. */
  id: string;
  method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** With `ofLane`, the part below `/v1` and below LANE_PREFIX. */
  path: string;
  ofLane?: true;
  /** `token`: every token for the lane will do, because a submitter has to find the leader first. */
  needs: Scope | 'token' | 'nothing';
  /** `feed`: the answer may never end. `costly`: it may take milliseconds of processor time, so it waits its turn. */
  kind?: 'feed' | 'costly';
  summary: string;
  /** By the name in `path`, and as `?name` or `Header-Name`. A name that ends with `!` is required. */
  parameters?: Record<string, Schema>;
  body?: Content;
  answers: Record<number, Answer>;
  /** The statuses of its errors, besides those that every route has. */
  errors?: number[];
}

const BYTES: Content = { 'application/octet-stream': { type: 'string', format: 'binary' } };
const json = (name: string): Content => ({ 'application/json': named(name) });
const lines = (name: string): Content => ({ [NDJSON]: { anyOf: [named(name), named('Error')] } });
const ok = (description: string, name: string): Route['answers'] => ({ 200: { description, content: json(name) } });
const height = (description: string): Schema => ({ ...HEIGHT, description });
const batchName = (description: string): Schema => ({ ...text(description), pattern: '^[\\w.-]{1,64}$' });
const health = (yes: string, no: string, name: string): Route['answers'] => ({
  ...ok(yes, name),
  503: { description: no, content: json(name) },
});

const CHAIN = text('The expected CLUSTER/LANE. A sequencer of a different chain responds with 421 WRONG_CLUSTER.');
const TO = height(
  'The last height to return. Without it, the response stays open and delivers new blocks as they are committed.',
);
const SINCE = text(
  'Start at the first block with at least this timestamp: a time with a zone, an age such as 8h, ' +
    'Unix seconds (exactly 10 digits), or ms since 1970.',
);
const REMOVED: Schema = {
  type: 'boolean',
  description: 'If the lane was removed and not purged, read it from the store, up to its final height.',
};
const FEED_HEADERS = {
  'seq-final-height': whole('The last height of a removed lane, if it is known.'),
  'seq-notice': text('How `since` was read, if it was in Unix seconds or had no year.'),
};
const SUBMIT_PARAMETERS = {
  'Idempotency-Key': text("The item's idempotency key. With NDJSON, lines without a key get keys derived from it."),
  '?wait': { type: 'string', enum: ['result'], description: "Also wait for the child process's result of each item." },
  '?stop': { type: 'string', enum: ['set-aside'], description: 'Accept no new item behind one that is set aside.' },
  '?chain': CHAIN,
};
const RECEIPT_HEADERS = {
  'seq-duplicates': whole('How many of the items were duplicates of items already sequenced.'),
  'seq-leader': text('The sequencer to which the request was forwarded.'),
};
const SUBMISSION: Pick<Route, 'method' | 'ofLane' | 'needs' | 'body' | 'answers' | 'errors'> = {
  method: 'POST',
  ofLane: true,
  needs: 'submit',
  body: { ...BYTES, [NDJSON]: named('NewItem') },
  answers: {
    200: {
      description: 'All items are committed: one receipt, or a line for each item.',
      content: { ...json('Receipt'), [NDJSON]: named('Receipt') },
      headers: RECEIPT_HEADERS,
    },
    207: { description: 'Some items are committed.', content: lines('Receipt'), headers: RECEIPT_HEADERS },
  },
  errors: [307, 408, 409, 413, 415, 421, 422, 504],
};
const LANE_PARAMETERS = {
  lane: text('1 to 32 characters from a-z, 0-9 and -.'),
  '?cluster': text('The expected ID.GENERATION. A process of another cluster responds with 421 WRONG_CLUSTER.'),
};
const laneErrors = (conflicts: string): Route['answers'] => ({
  409: { description: `LANE_NOT_SERVED, ${conflicts}, or a fault that needs an operator.`, content: json('Error') },
  504: { description: 'OUTCOME_UNKNOWN: repeat the request at any process.', content: json('Error') },
});

export const ROUTES: readonly Route[] = [
  {
    ...SUBMISSION,
    id: 'submit',
    path: '/submit',
    summary: 'Submit one item, or a batch with one item per NDJSON line',
    parameters: {
      ...SUBMIT_PARAMETERS,
      '?batch': batchName('A name for this batch, so that a later batch can be ordered after it.'),
    },
  },
  {
    ...SUBMISSION,
    id: 'submitAfter',
    path: '/submit/after',
    summary: 'Submit items after an earlier batch that is still in flight',
    parameters: {
      ...SUBMIT_PARAMETERS,
      '?batch!': batchName('This batch.'),
      '?after!': batchName('The name of the preceding batch.'),
    },
  },
  {
    id: 'followItems',
    method: 'GET',
    path: '/items',
    ofLane: true,
    needs: 'read',
    kind: 'feed',
    summary: 'Read items with their cursors, each once and in order',
    parameters: {
      '?from': height('The first height to return. The default is 1, unless `after` or `since` is given.'),
      '?after': text('The cursor of the last item that the consumer has received.'),
      '?to': TO,
      '?since': SINCE,
      '?removed': REMOVED,
      '?chain': CHAIN,
      'Last-Event-ID': text('The cursor of the last item received. It overrides `from`, `after` and `since`.'),
    },
    answers: {
      200: {
        description: 'One item per line. An empty line is a heartbeat. An error, if any, is the last line.',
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
          [EVENT_STREAM]: text(
            'Each event has an Item as its data and the cursor as its id. An event named error has an Error.',
          ),
        },
      },
      204: { description: 'Server-sent events only: there are no more items up to the height in `to`.' },
    },
    errors: [307, 409, 421],
  },
  {
    id: 'query',
    method: 'POST',
    path: '/query',
    ofLane: true,
    needs: 'read',
    summary: "Query the application's state machine",
    parameters: {
      '?after': text(
        'A height or a cursor that the application state must have reached. Without it the read is linearizable.',
      ),
      '?chain': CHAIN,
    },
    body: { 'application/json': { description: 'Any JSON value of up to 1 MiB, nested at most 60 deep.' } },
    answers: ok("The child's answer.", 'Answer'),
    errors: [307, 408, 409, 413, 421, 422, 501],
  },
  {
    id: 'sync',
    method: 'GET',
    path: '/sync',
    ofLane: true,
    needs: 'read',
    summary: 'Wait until this sequencer and its child process have every block committed before the request',
    parameters: { '?chain': CHAIN },
    answers: ok('The block that the sequencer and its child process have reached.', 'Synced'),
    errors: [307, 421],
  },
  {
    id: 'getBlock',
    method: 'GET',
    path: '/blocks/:height',
    ofLane: true,
    needs: 'read',
    kind: 'costly',
    summary: 'Read one block',
    parameters: { height: HEIGHT },
    answers: ok('The block.', 'Block'),
  },
  {
    id: 'followBlocks',
    method: 'GET',
    path: '/blocks',
    ofLane: true,
    needs: 'read',
    kind: 'feed',
    summary: 'Read blocks in order',
    parameters: {
      '?from': height('The first height. It is required unless `since` is given.'),
      '?to': TO,
      '?since': SINCE,
      '?removed': REMOVED,
    },
    answers: {
      200: {
        description: 'One block per line. An error, if any, is the last line.',
        headers: FEED_HEADERS,
        content: lines('Block'),
      },
    },
    errors: [307, 421],
  },
  {
    id: 'getHead',
    method: 'GET',
    path: '/head',
    ofLane: true,
    needs: 'token',
    summary: 'Ask the leader for the newest committed block, confirmed by a quorum of nodes',
    parameters: {
      '?synced': {
        type: 'boolean',
        description: 'If false, the leader responds without waiting until the block is synced to its disk.',
      },
      '?chain': CHAIN,
    },
    answers: ok('The head.', 'Head'),
    errors: [307, 421],
  },
  {
    id: 'getStatus',
    method: 'GET',
    path: '/status',
    ofLane: true,
    needs: 'token',
    summary: 'Get the status of this sequencer and its view of the nodes',
    answers: ok('The status and limits of this sequencer.', 'Status'),
  },
  {
    id: 'listTerms',
    method: 'GET',
    path: '/terms',
    ofLane: true,
    needs: 'read',
    kind: 'costly',
    summary: "List the leadership terms in this sequencer's store",
    parameters: {
      '?below': height('List only terms with blocks below this height.'),
      '?limit': { type: 'integer', minimum: 1 },
    },
    answers: ok('Up to 100 terms, the newest first.', 'Terms'),
  },
  {
    id: 'trace',
    method: 'GET',
    path: '/trace',
    ofLane: true,
    needs: 'read',
    kind: 'costly',
    summary: 'Trace one item on this sequencer, by its key or position',
    parameters: { '?key': text(), '?height': HEIGHT, '?index': whole() },
    answers: ok("`item` is null if this sequencer's chain does not contain the item.", 'Trace'),
  },
  {
    id: 'listSnapshots',
    method: 'GET',
    path: '/snapshots',
    ofLane: true,
    needs: 'read',
    summary: 'List the snapshots that this sequencer serves',
    answers: ok('The snapshots, newest first.', 'Snapshots'),
  },
  {
    id: 'takeSnapshot',
    method: 'POST',
    path: '/snapshots',
    ofLane: true,
    needs: 'submit',
    summary: "Take a snapshot of the child process's state",
    answers: ok('The snapshot.', 'TakenSnapshot'),
    errors: [409],
  },
  {
    id: 'getManifest',
    method: 'GET',
    path: '/snapshots/:id',
    ofLane: true,
    needs: 'read',
    kind: 'costly',
    summary: 'The manifest of a snapshot',
    parameters: { id: text() },
    answers: ok('Its files.', 'Manifest'),
  },
  {
    id: 'downloadSnapshot',
    method: 'GET',
    path: '/snapshots/:id/content',
    ofLane: true,
    needs: 'read',
    summary: 'Download a snapshot',
    parameters: { id: text() },
    answers: {
      200: { description: "The content of the snapshot's files, in the order of the manifest.", content: BYTES },
    },
  },
  {
    id: 'listLanes',
    method: 'GET',
    path: '/v1/lanes',
    needs: 'read',
    kind: 'costly',
    summary: 'List the named lanes that this process runs',
    parameters: { '?scope': { type: 'string', enum: ['cluster'], description: 'Also list the lanes of all groups.' } },
    answers: ok('The lanes that the token may read.', 'Lanes'),
    errors: [400, 503],
  },
  {
    id: 'addLane',
    method: 'PUT',
    path: LANE_PREFIX,
    needs: 'lanes',
    summary: 'Create a lane, unless it exists',
    parameters: LANE_PARAMETERS,
    answers: {
      ...ok('The lane already exists.', 'AddedLane'),
      201: { description: 'The lane was created, and accepts items.', content: json('AddedLane') },
      ...laneErrors('LANE_REMOVED, LANE_LIMIT'),
    },
    errors: [400, 421, 503],
  },
  {
    id: 'removeLane',
    method: 'DELETE',
    path: LANE_PREFIX,
    needs: 'lanes',
    summary: 'Remove a lane permanently',
    parameters: {
      ...LANE_PARAMETERS,
      '?purge': { type: 'boolean', description: "Also delete the lane's data from stores and backups." },
    },
    answers: { ...ok('The lane is removed.', 'RemovedLane'), ...laneErrors('FORMAT_TOO_LOW') },
    errors: [400, 404, 421, 503],
  },
  {
    id: 'getOpenApi',
    method: 'GET',
    path: '/v1/openapi.json',
    needs: 'token',
    summary: 'This document',
    answers: { 200: { description: 'OpenAPI 3.1.', content: { 'application/json': { type: 'object' } } } },
  },
  {
    id: 'isLive',
    method: 'GET',
    path: '/livez',
    needs: 'nothing',
    summary: 'Liveness of the process, independent of Redis',
    answers: health('The main loop is running.', 'The main loop has stalled.', 'Live'),
  },
  {
    id: 'isReady',
    method: 'GET',
    path: '/readyz',
    needs: 'metrics',
    summary: 'Whether this sequencer is ready to lead',
    answers: health('It could.', 'The sequencer is not ready; `why` gives the reason.', 'Ready'),
  },
  {
    id: 'isLeader',
    method: 'GET',
    path: '/leader',
    needs: 'metrics',
    summary: 'Whether this sequencer is the leader',
    answers: health(
      'The sequencer is the leader, or leads at least one of its lanes.',
      'The sequencer is not the leader.',
      'Leader',
    ),
  },
  {
    id: 'getMetrics',
    method: 'GET',
    path: '/metrics',
    needs: 'metrics',
    kind: 'costly',
    summary: 'Metrics for Prometheus',
    answers: { 200: { description: 'The Prometheus text format.', content: { 'text/plain': text() } } },
  },
];

/** The paths of a route, in the router's notation. */
export function pathsOf({ path, ofLane }: Route): string[] {
  return ofLane ? [`/v1${path}`, `${LANE_PREFIX}${path}`] : [path];
}

const BY_PATH = new Map(
  ROUTES.flatMap(pathsOf).map((path) => [path, ROUTES.filter((route) => pathsOf(route).includes(path))]),
);

/** Runs several times for each request, so it builds no key. */
export function routeAt(method: string, path: string | undefined): Route | undefined {
  const declared = method === 'HEAD' || method === 'OPTIONS' ? 'GET' : method;
  return BY_PATH.get(path ?? '')?.find((route) => route.method === declared);
}

/** The route that the router chose. The text of the URL decides nothing, because one path has many spellings. */
export function routeOf(request: FastifyRequest): Route | undefined {
  return routeAt(request.method, request.routeOptions.url);
}

// Reads of an application's state: `POST /v1/query` and `GET /v1/sync` (docs/APPLICATIONS.md). Every sequencer answers
// from its own child. Queries have bounds of their own, so a flood of them takes no memory from submissions.
import { isUtf8 } from 'node:buffer';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { SequencerApi } from '../../../core/ports/ports.js';
import type { QueryOutcome } from '../../../core/ports/state-machine.js';
import type { Cursor } from '../../../core/format/chain/cursor.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import { syntaxFaultOf } from '../../../core/format/json/json-syntax.js';
import { excessOf, mostDigitsOf } from '../../../core/format/json/json-text.js';
import type { Height } from '../../../core/protocol/types.js';
import type { BodyLane, BodyReader } from '../limits/body.js';
import { HttpError, malformed, type HttpFailure } from '../../../core/routing/envelope.js';
import { refuseOtherChain } from '../other-chain.js';
import type { ReadIndex } from '../../../core/routing/read-index.js';
import { RequestParameters } from '../request-parameters.js';
import type { Shares } from '../limits/shares.js';
import { withoutByteOrderMark } from '../submit/submission.js';
import type { ApiRequest } from '../api-request.js';

export interface QueryRouteOptions {
  /** Who answers this request. Throws for a lane that does not run here. */
  apiOf(request: ApiRequest): SequencerApi;
  /** In front of every path. */
  prefix: string;
  indexOf(api: SequencerApi): ReadIndex;
  authorize(request: FastifyRequest): void;
  bodies: BodyReader;
  /** How long a read waits for the child. */
  readMs: number;
  /** Each read that waits holds a connection, so they must leave most connections to submissions. */
  reads: { shares: Shares; mostOfLane: number };
}

interface LaneReads {
  id: string;
  lane: string;
  index: ReadIndex;
}

export const QUERY_BODY_LIMITS: BodyLane['limits'] = { maxBodyBytes: 1024 * 1024, maxHeldBytes: 16 * 1024 * 1024 };
/** Common JSON parsers throw beyond these, and a child's own error handling begins only after its parser. */
const MOST_DEPTH = 60;
const MOST_DIGITS = 1000;
const NOT_READY = { status: 503, retryable: true, next: ['ask another sequencer, or try again'] };

const FAILURES: Record<Exclude<QueryOutcome['outcome'], 'answered'>, Omit<HttpFailure, 'why'>> = {
  behind: { ...NOT_READY, code: 'STATE_NOT_READY', message: 'is behind' },
  down: { ...NOT_READY, code: 'STATE_NOT_READY', message: 'has no application state available for queries' },
  diverged: {
    ...NOT_READY,
    code: 'STATE_DIVERGED',
    message: "has an application state that differs from another sequencer's",
  },
  busy: { ...NOT_READY, code: 'BUSY', message: 'has more queries than its child process can keep up with' },
  unsupported: {
    status: 501,
    code: 'NO_STATE_MACHINE',
    message: 'does not support queries',
    retryable: false,
    next: ['run the sequencers with --apply -- CMD, where CMD sends "features":["query"] in its hello message'],
  },
  'too-large': {
    status: 422,
    code: 'ANSWER_TOO_LARGE',
    message: 'received an answer from its child process that is too large',
    retryable: false,
    next: ['query a smaller part of the state'],
  },
  failed: {
    status: 422,
    code: 'QUERY_FAILED',
    message: 'had its child process fail on this query; the child process is being restarted',
    retryable: false,
    next: ['change the query, or make the child process return an error value for a bad query'],
  },
};

export function queryRoutes(app: FastifyInstance, options: QueryRouteOptions): void {
  const { apiOf, prefix, readMs, reads, bodies } = options;
  const lanes = new WeakMap<SequencerApi, LaneReads>();

  async function counted<T>(
    parameters: RequestParameters<'sync' | 'query'>,
    read: (api: SequencerApi, lane: LaneReads) => Promise<T>,
  ) {
    const api = apiOf(parameters.request);
    refuseOtherChain(parameters.get('chain'), api);
    if (!lanes.has(api)) {
      const { id, lane } = api.status();
      lanes.set(api, { id, lane, index: options.indexOf(api) });
    }
    const lane = lanes.get(api)!;
    if (!reads.shares.hasRoom(lane.lane, 1, reads.mostOfLane))
      throw failure(lane, {
        outcome: 'busy',
        why: 'pending reads use all HTTP connections that this process allows for the lane',
      });
    reads.shares.add(lane.lane, 1);
    try {
      return await read(api, lane);
    } finally {
      reads.shares.add(lane.lane, -1);
    }
  }

  app.get(`${prefix}/sync`, (request, reply) =>
    counted(new RequestParameters(request, 'sync'), async ({ machine }, lane) => {
      const head = await lane.index.sync();
      // Its callers read what the child has written.
      const why = (await machine?.includes(head.height, readMs)) ?? '';
      if (why !== '') throw failure(lane, { outcome: machine?.doubted ? 'diverged' : 'behind', why });
      reply.header('cache-control', 'no-store');
      return presentBody('Synced', { height: head.height, hash: head.hash });
    }),
  );

  app.post(`${prefix}/query`, (request, reply) => {
    const parameters = new RequestParameters(request, 'query');
    return counted(parameters, ({ machine }, lane) =>
      bodies.hold(request.raw, { lane: lane.lane, limits: QUERY_BODY_LIMITS }, async (body) => {
        // A slow body may have outlived its token.
        options.authorize(request);
        const json = queryOf(body);
        if (machine === undefined)
          throw failure(lane, { outcome: 'unsupported', why: 'the sequencer runs without a child process' });
        const after = parameters.get('after');
        const outcome = await machine.query(json, await leastHeight(after, lane.index), readMs);
        if (outcome.outcome !== 'answered') throw failure(lane, outcome);
        // With `after` it answers, so that an operator can see which state is right.
        if (after === undefined && machine.doubted) throw failure(lane, { outcome: 'diverged', why: machine.doubted });
        reply.type('application/json');
        return `{"height":${outcome.height},"answer":${outcome.json}}`;
      }),
    );
  });
}

/** The block that the answering state must include. */
async function leastHeight(after: Height | Cursor | undefined, index: ReadIndex): Promise<Height> {
  if (after === undefined) return (await index.sync()).height;
  if (typeof after === 'number') {
    index.expect(after);
    return after;
  }
  await index.requireCursor(after);
  return after.height;
}

/** The body as one line. It is not written anew, so that its numbers keep their digits. */
function queryOf(body: Buffer): string {
  if (!isUtf8(body)) throw malformed('the query is not UTF-8', 'a query is one JSON value');
  const text = withoutByteOrderMark(body).toString('utf8');
  if (excessOf(text, { depth: MOST_DEPTH }) !== undefined)
    throw malformed(
      'the query is nested too deeply',
      `at most ${MOST_DEPTH} levels of nesting are passed to the child process`,
    );
  const faultAt = syntaxFaultOf(text);
  if (faultAt !== undefined) {
    const found = faultAt < text.length ? JSON.stringify(text.slice(faultAt, faultAt + 20)) : 'end';
    throw malformed('the query is not JSON', `unexpected ${found} at position ${faultAt}`, [
      'send one JSON value; a string needs quotes: "book"',
    ]);
  }
  const digits = mostDigitsOf(text);
  if (digits > MOST_DIGITS)
    throw malformed(
      `the query has a number of ${digits} digits`,
      `at most ${MOST_DIGITS} digits are passed to the child process`,
    );
  // In valid JSON, a line end is only space between values, and a line separator is only inside a string.
  return text.replace(/[\r\n]/g, ' ').replace(/[\u2028\u2029]/g, (one) => `\\u${one.charCodeAt(0).toString(16)}`);
}

function failure({ id }: LaneReads, { outcome, why }: Exclude<QueryOutcome, { outcome: 'answered' }>): HttpError {
  return new HttpError({ ...FAILURES[outcome], message: `${id} ${FAILURES[outcome].message}`, why });
}

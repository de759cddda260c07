// Bounds what requests cost before their routes run and after they have answered. The number of connections does not
// bound it: one connection can carry thousands of pipelined requests, and a caller may never read its answers.
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance, onRequestHookHandler } from 'fastify';
import { MIB } from '../../../core/timings/config.js';
import { paceChunks } from './body.js';
import { unavailable } from '../../../core/routing/envelope.js';
import { laneInPath } from '../lanes.js';
import type { TimeSlicer } from './time-slicer.js';
import { routeAt } from '../route-lookup.js';

/** Requests that wait behind another one on their connection. Their refusals make Node stop reading from it. */
const MOST_PIPELINED = 4096;
/** The buffers of a socket take a smaller answer at once. */
export const LARGE_ANSWER_BYTES = 64 * 1024;
/** The large answers that wait for their callers may take this much memory, or that of `FEWEST_UNSENT` of them. */
const MOST_UNSENT_BYTES = 128 * MIB;
const FEWEST_UNSENT = 16;

interface Unsent {
  socket: Socket;
  owner: unknown;
  bytes: number;
}

export function limitPipelining(app: FastifyInstance): void {
  const queues = new WeakMap<Socket, Set<ServerResponse>>();
  let queued = 0;

  function queueOf(socket: Socket): Set<ServerResponse> {
    const known = queues.get(socket);
    if (known) return known;
    const queue = new Set<ServerResponse>();
    queues.set(socket, queue);
    socket.once('close', () => {
      queued -= queue.size;
      // Node does not tell the answers that never got the socket. A feed among them would keep its place for ever.
      for (const response of queue) response.emit('close');
    });
    return queue;
  }

  app.addHook('onRequest', ({ raw: { socket } }, { raw: response }, done) => {
    if (response.socket !== null) return done();
    const queue = queueOf(socket);
    queue.add(response);
    queued += 1;
    response.once('socket', () => {
      queue.delete(response);
      queued -= 1;
    });
    if (queued <= MOST_PIPELINED) return done();
    done(
      unavailable(
        'BUSY',
        'too many requests are pipelined',
        'each pipelined request holds memory until it is answered',
      ),
    );
  });
}

export function paceCostlyRoutes(app: FastifyInstance, pace: TimeSlicer): void {
  const awaitTurn: onRequestHookHandler = (request, reply, done) => {
    const turn = pace.turn();
    if (turn === undefined) return done();
    void turn.then(() => {
      if (request.raw.socket.destroyed) reply.hijack();
      done();
    });
  };
  app.addHook('onRoute', (route) => {
    const isCostly = [route.method].flat().some((method) => routeAt(method, route.url)?.kind === 'costly');
    if (isCostly) route.onRequest = [route.onRequest ?? [], awaitTurn].flat();
  });
}

/** The body of a request that is answered without it is still read, and dropped. */
export function paceUnreadBodies(app: FastifyInstance, pace: TimeSlicer): void {
  app.addHook('onSend', ({ raw }, _reply, payload, done) => {
    if (raw.readableFlowing === null) paceChunks(raw, pace);
    done(null, payload);
  });
}

/** Beyond the bound, the owner that holds most loses the connection of its oldest answer. */
export class UnsentAnswers {
  /** The oldest first. */
  readonly #unsent = new Set<Unsent>();
  #total = 0;

  /** `owner`: a lane or a stream. Returns the function to call when the answer has left. */
  add(socket: Socket, owner: unknown, bytes: number): () => void {
    const unsent = this.#unsent;
    const answer = { socket, owner, bytes };
    unsent.add(answer);
    this.#total += bytes;
    while (this.#total > MOST_UNSENT_BYTES && this.#total > FEWEST_UNSENT * largestOf(unsent)) {
      const dropped = oldestOfGreediest(unsent);
      this.#forget(dropped);
      dropped.socket.destroy();
    }
    return () => this.#forget(answer);
  }

  #forget(answer: Unsent): void {
    if (this.#unsent.delete(answer)) this.#total -= answer.bytes;
  }
}

export function limitUnsentAnswers(app: FastifyInstance): UnsentAnswers {
  const unsent = new UnsentAnswers();
  app.addHook('onSend', (request, reply, payload, done) => {
    const { socket } = request.raw;
    const isWhole = typeof payload === 'string' || Buffer.isBuffer(payload);
    if (!isWhole || payload.length < LARGE_ANSWER_BYTES || socket.destroyed) return done(null, payload);
    // A string would wait on the heap, whose limit ends the process.
    const bytes = typeof payload === 'string' ? Buffer.from(payload) : payload;
    reply.raw.once('close', unsent.add(socket, laneInPath(request), bytes.length));
    done(null, bytes);
  });
  return unsent;
}

function largestOf(unsent: ReadonlySet<Unsent>): number {
  let largest = 0;
  for (const { bytes } of unsent) largest = Math.max(largest, bytes);
  return largest;
}

function oldestOfGreediest(unsent: ReadonlySet<Unsent>): Unsent {
  const held = new Map<unknown, number>();
  for (const { owner, bytes } of unsent) held.set(owner, (held.get(owner) ?? 0) + bytes);
  const most = Math.max(...held.values());
  return [...unsent].find(({ owner }) => held.get(owner) === most)!;
}

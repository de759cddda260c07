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
const LARGE_BYTES = 64 * 1024;
/** The large answers that wait for their callers may take this much memory, or that of `FEWEST_UNSENT` of them. */
const MOST_UNSENT_BYTES = 128 * MIB;
const FEWEST_UNSENT = 16;

interface Unsent {
  socket: Socket;
  lane: string | undefined;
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

/** Beyond the bound, the lane that holds most loses the connection of its oldest answer. */
export function limitUnsentAnswers(app: FastifyInstance): void {
  /** The oldest first. */
  const unsent = new Set<Unsent>();
  let total = 0;

  function forget(answer: Unsent): void {
    if (unsent.delete(answer)) total -= answer.bytes;
  }

  app.addHook('onSend', (request, reply, payload, done) => {
    const { socket } = request.raw;
    const isWhole = typeof payload === 'string' || Buffer.isBuffer(payload);
    if (!isWhole || payload.length < LARGE_BYTES || socket.destroyed) return done(null, payload);
    // A string would wait on the heap, whose limit ends the process.
    const bytes = typeof payload === 'string' ? Buffer.from(payload) : payload;
    const answer = { socket, lane: laneInPath(request), bytes: bytes.length };
    unsent.add(answer);
    total += answer.bytes;
    reply.raw.once('close', () => forget(answer));
    while (total > Math.max(MOST_UNSENT_BYTES, FEWEST_UNSENT * largestOf(unsent))) {
      const dropped = oldestOfGreediest(unsent);
      forget(dropped);
      dropped.socket.destroy();
    }
    done(null, bytes);
  });
}

function largestOf(unsent: ReadonlySet<Unsent>): number {
  let largest = 0;
  for (const { bytes } of unsent) largest = Math.max(largest, bytes);
  return largest;
}

function oldestOfGreediest(unsent: ReadonlySet<Unsent>): Unsent {
  const held = new Map<string | undefined, number>();
  for (const { lane, bytes } of unsent) held.set(lane, (held.get(lane) ?? 0) + bytes);
  const most = Math.max(...held.values());
  return [...unsent].find(({ lane }) => held.get(lane) === most)!;
}

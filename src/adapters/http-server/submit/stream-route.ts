// GET /v1/submissions opens a submission stream. The upgrade request passes the same access checks as any other
// request, and each batch on the stream is checked again.
import { ServerResponse, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { WebSocketServer } from 'ws';
import { MAX_MESSAGE_BYTES } from '../../../core/format/http/frames.js';
import { ROUTES } from '../../../core/format/http/routes.js';
import { HttpError, stopping } from '../../../core/routing/envelope.js';
import { ID_HEADER } from '../../../core/routing/leader-port.js';
import { ServerStream, TICK_MS, type StreamServices } from './server-stream.js';
import { StreamedBatches, type BatchServices } from './streamed-batches.js';

export interface StreamRouteOptions extends BatchServices, Pick<StreamServices, 'pace' | 'pendingTokens' | 'idleMs'> {
  /** False with `--http-anonymous`. */
  isAllowed: boolean;
  closing: AbortSignal;
  /** How long a stream may take to finish its batches after `closing`. */
  closeMs: number;
}

/** Each fragment costs far more memory than its bytes. */
const MAX_FRAGMENTS = 1024;
const SWITCHING_PROTOCOLS = 101;

export function streamRoute(app: FastifyInstance, options: StreamRouteOptions): void {
  const { id, metrics, closing, closeMs } = options;
  const { path, method } = ROUTES.openStream;
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: MAX_MESSAGE_BYTES,
    maxFragments: MAX_FRAGMENTS,
  });
  server.on('headers', (headers) => headers.push(`${ID_HEADER}: ${id}`));
  const streams = new Set<ServerStream>();
  const services: StreamServices = {
    ...options,
    batches: new StreamedBatches(options, app.clientCertificates),
    connections: app.connectionLimit,
    unsent: app.unsentAnswers,
    arriving: { bytes: 0 },
    streams,
  };
  /** The bytes that have arrived behind the head of an upgrade request. */
  const upgrades = new WeakMap<IncomingMessage, Buffer>();

  app.server.on('upgrade', (request: IncomingMessage, socket: Socket, rest: Buffer) => {
    socket.on('error', () => socket.destroy());
    const response = new ServerResponse(request);
    try {
      response.assignSocket(socket);
    } catch {
      // The upgrade was pipelined behind a request that has no response yet.
      return void socket.destroy();
    }
    // After a refusal, nobody parses HTTP on this socket.
    response.shouldKeepAlive = false;
    response.once('finish', () => socket.destroySoon());
    upgrades.set(request, rest);
    app.routing(request, response);
  });

  let ticks: NodeJS.Timeout | undefined;
  const tick = (): void => {
    for (const stream of streams) stream.tick();
    ticks = streams.size > 0 ? ticks!.refresh() : undefined;
  };

  app.get(path, (request, reply) => {
    const rest = upgrades.get(request.raw);
    if (!options.isAllowed) throw anonymousRefused();
    if (request.headers.origin !== undefined) throw browserRefused();
    if (rest === undefined) throw upgradeNeeded();
    if (closing.aborted) throw stopping();
    const { socket } = request.raw;
    reply.hijack().raw.detachSocket(socket);
    server.handleUpgrade(request.raw, socket, rest, (webSocket) => {
      const stream = new ServerStream(webSocket, request, services);
      app.clientCertificates?.onExpiry(socket, (error) => stream.retire(error));
      metrics.answered({ route: path, method, status: SWITCHING_PROTOCOLS, ms: null });
      ticks ??= setTimeout(tick, TICK_MS).unref();
    });
  });

  closing.addEventListener('abort', () => {
    for (const stream of streams) stream.retire(stopping());
    setTimeout(() => streams.forEach((stream) => stream.destroy()), closeMs).unref();
  });
}

const USE_POST = ['POST /v1/submit'];

function anonymousRefused(): HttpError {
  return new HttpError({
    status: 404,
    code: 'NO_ROUTE',
    message: 'a sequencer with --http-anonymous has no submission stream',
    why: "a stream would bypass the gateway's rules for paths and rates",
    next: USE_POST,
    retryable: false,
  });
}

function browserRefused(): HttpError {
  return new HttpError({
    status: 403,
    code: 'BROWSER_REFUSED',
    message: 'a web page cannot open a submission stream',
    why: 'the request has an Origin header, and browsers let any page open a WebSocket to any host',
    next: USE_POST,
    retryable: false,
  });
}

function upgradeNeeded(): HttpError {
  return new HttpError({
    status: 426,
    code: 'MALFORMED',
    message: 'the request is not a WebSocket upgrade',
    why: 'it lacks the headers Upgrade and Connection, which a proxy may have removed',
    next: USE_POST,
    retryable: false,
  });
}

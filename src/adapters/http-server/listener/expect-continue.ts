// Answers `Expect: 100-continue`. The client library sends this header to learn that its connection is alive, and does
// not wait with its body (submit/monitored-request.ts). A separate `100 Continue` would cost both sides a system call
// and a wake-up for every request, so a request that is answered quickly gets it in the same write as its response.
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { FastifyInstance } from 'fastify';

/** Far below the second after which a client gives up a connection without a confirmation. */
const MAX_DELAY_MS = 200;

export function deferContinue(app: FastifyInstance): void {
  const { server } = app;
  /** With the time of arrival, the oldest first. */
  const deferred = new Map<ServerResponse, number>();
  /** The arrivals of this turn of the event loop. */
  let fresh: ServerResponse[] = [];
  const confirm = (response: ServerResponse): void => {
    if (deferred.delete(response) && !response.headersSent) response.writeContinue();
  };
  const confirmUpTo = (time: number): void => {
    for (const [response, arrivedAt] of deferred) {
      if (arrivedAt > time) return;
      confirm(response);
    }
  };
  const timer = setTimeout(() => {
    confirmUpTo(performance.now() - MAX_DELAY_MS / 2);
    if (deferred.size > 0) timer.refresh();
  }, MAX_DELAY_MS / 2).unref();
  // Other clients do wait with their body, as does a follower that forwards an item without a key.
  const confirmIncomplete = (): void => {
    for (const response of fresh) if (!response.req.complete) confirm(response);
    fresh = [];
  };

  // A GET may be a client's probe, whose response must not arrive long before the confirmation.
  server.prependListener('request', ({ method }: IncomingMessage) => {
    if (method !== 'POST') confirmUpTo(Infinity);
  });
  server.on('checkContinue', (request: IncomingMessage, response: ServerResponse) => {
    // Only a POST is always answered through the hook below. A pipelined response has no socket to cork yet.
    if (request.method !== 'POST' || response.socket === null) response.writeContinue();
    else {
      if (deferred.size === 0) timer.refresh();
      deferred.set(response, performance.now());
      if (fresh.push(response) === 1) setImmediate(confirmIncomplete);
    }
    server.emit('request', request, response);
  });
  app.addHook('onSend', (_request, { raw: response }, payload, done) => {
    if (!deferred.has(response)) return done(null, payload);
    const { socket } = response;
    socket?.cork();
    confirm(response);
    done(null, payload);
    socket?.uncork();
  });
}

// Answers `Expect: 100-continue`. The client library sends this header to learn that its connection is alive, and does
// not wait with its body (submit/watched-post.ts). A separate `100 Continue` would cost both sides a system call and a
// wake-up for every request, so a request that is answered quickly gets it in the same write as its response.
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { FastifyInstance } from 'fastify';

/** Far below the second after which a client gives up a connection without a confirmation. */
const MAX_DELAY_MS = 20;

export function deferContinue(app: FastifyInstance): void {
  const { server } = app;
  let deferred: ServerResponse | undefined;
  const flush = (): void => {
    if (deferred?.headersSent === false) deferred.writeContinue();
    deferred = undefined;
  };
  const timer = setTimeout(flush, MAX_DELAY_MS).unref();

  // Any other request may be a client's probe, whose response must not arrive long before the confirmation.
  server.prependListener('request', (_request: IncomingMessage, response: ServerResponse) => {
    if (response !== deferred) flush();
  });
  server.on('checkContinue', (request: IncomingMessage, response: ServerResponse) => {
    flush();
    deferred = response;
    // Only a POST is always answered through the hook below. A pipelined response has no socket to cork yet.
    if (request.method !== 'POST' || response.socket === null) flush();
    timer.refresh();
    // Other clients do wait with their body.
    setImmediate(() => {
      if (response === deferred && !request.complete) flush();
    });
    server.emit('request', request, response);
  });
  app.addHook('onSend', (_request, { raw: response }, payload, done) => {
    if (response !== deferred) return done(null, payload);
    const { socket } = response;
    socket?.cork();
    flush();
    done(null, payload);
    socket?.uncork();
  });
}

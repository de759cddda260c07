// Closes a connection in stages when its last response precedes the end of the request (RFC 9112, section 9.6). Node.js
// closes it at once. The rest of the body then causes a TCP reset, and the client sees a broken pipe instead of the
// response. slow-bodies.ts bounds the wait for that rest.
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { Socket } from 'node:net';

export function enableLingeringClose(server: Server): void {
  server.prependListener('request', (_request: IncomingMessage, response: ServerResponse) => {
    response.prependListener('finish', deferClose);
  });
}

function deferClose(this: ServerResponse): void {
  const { req: request } = this;
  if (request.complete) return;
  const { socket } = request;
  // Node.js has no option for this. Its own listener runs next, and calls destroySoon after a last response.
  socket.destroySoon = () => void socket.end();
  request.once('end', () => {
    socket.destroySoon = () => Socket.prototype.destroySoon.call(socket);
    if (socket.writableEnded) socket.destroySoon();
  });
}

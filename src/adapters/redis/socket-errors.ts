// ioredis listens for the first error of a socket only. A TLS socket can report more: a record that does not decrypt,
// then the reset that follows. An error without a listener ends the process.
import type { Socket } from 'node:net';
import type { Redis } from 'ioredis';
import dataHandlerModule from 'ioredis/built/DataHandler.js';

// ioredis 6.2 rethrows outside any call stack what it throws on a reply of an unexpected shape, such as a nil without a
// request. One flipped bit would end the process. Thrown in place, the error ends only the connection.
const { default: DataHandler = dataHandlerModule } = dataHandlerModule as { default?: unknown };
(DataHandler as { prototype: { dispatch(handle: () => void): void } }).prototype.dispatch = (handle) => handle();

/**
 * Makes every error of the client's socket end that socket and nothing else. Call it in the turn of the event loop that
 * made the client. `onSocket` gets each socket.
 */
export function containSocketErrors(redis: Redis, onSocket: (socket: Socket) => void): void {
  // No event tells of the socket before its handshake is over, so the assignment is watched.
  let stream: Socket | undefined;
  Object.defineProperty(redis, 'stream', {
    get: () => stream,
    set: (socket: Socket) => {
      stream = socket.on('error', () => socket.destroy());
      onSocket(socket);
    },
  });
}

// Ends requests whose bodies stop arriving. A limit on the time of a whole request would lock out every caller on a
// slow line. So bytes that arrive buy time, though not so much that a trickle could hold a connection for ever.
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { MAX_BLOCK_BYTES } from '../../../core/timings/config.js';
import { httpLimits } from './limits.js';

/** So the slowest line that is served carries 500 bytes a second. */
const MS_PER_BYTE = 2;
/** A body that was refused is read and dropped. Beyond the size of the largest body, its bytes buy nothing. */
const MOST_BYTES = httpLimits(MAX_BLOCK_BYTES).maxBodyBytes;

interface Arrival {
  request: IncomingMessage;
  /** The socket's count of bytes when the request began, and at the last look. */
  firstCount: number;
  lastCount: number;
  leftMs: number;
}

/** `silenceMs`: the time that a request has at first, and the most that it can save up. */
export function limitSlowBodies(server: Server, silenceMs: number, refuse: (socket: Socket) => void): void {
  const arriving = new Map<Socket, Arrival>();
  server.on('request', (request: IncomingMessage) => {
    const { socket, headers } = request;
    if (headers['content-length'] === undefined && headers['transfer-encoding'] === undefined) return;
    arriving.set(socket, { request, firstCount: socket.bytesRead, lastCount: socket.bytesRead, leftMs: silenceMs });
  });
  const everyMs = Math.min(1000, silenceMs / 4);
  // It counts its looks and not the clock: a time in which this process stood still is not the caller's.
  const looks = setInterval(() => {
    for (const [socket, arrival] of arriving) {
      const count = Math.min(socket.bytesRead, arrival.firstCount + MOST_BYTES);
      arrival.leftMs = Math.min(silenceMs, arrival.leftMs - everyMs + (count - arrival.lastCount) * MS_PER_BYTE);
      arrival.lastCount = count;
      const isOver = arrival.request.complete || socket.destroyed;
      if (isOver || arrival.leftMs < 0) arriving.delete(socket);
      if (!isOver && arrival.leftMs < 0) refuse(socket);
    }
  }, everyMs).unref();
  server.once('close', () => clearInterval(looks));
}

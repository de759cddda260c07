// Limits the number of open connections, because even a silent one costs a file descriptor. At the limit, the
// connection that has been idle longest is closed. So health checks and callers get in, however many connections
// another client holds open.
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { readProc } from '../../../core/base/processes.js';
import { MAX_CONSUMERS } from './limits.js';

/** Connections for submissions, queries and other requests that end. */
export const REQUEST_CONNECTIONS = 1024;
/** The consumers of all lanes together get twice the limit of one lane. */
const MOST = REQUEST_CONNECTIONS + 2 * MAX_CONSUMERS;
const FEWEST = 64;

/** Half of the descriptors that this process may have: nodes, store, log and health checks need the others. */
export function mostConnections(): number {
  const [, files] = /^Max open files +(\d+)/m.exec(readProc('self/limits')) ?? [];
  return files === undefined ? MOST : Math.min(MOST, Math.max(FEWEST, Math.floor(Number(files) / 2)));
}

/** Consumers leave connections to peers, submitters and health checks. All lanes together get twice the limit. */
export function consumerLimit(connections: number, hasManyLanes: boolean): number {
  return Math.min(MAX_CONSUMERS, Math.max(FEWEST, Math.floor(connections / (hasManyLanes ? 3 : 2))));
}

/** For the owner of an upgraded connection, which has no requests that would show whether it is in use. */
export interface ConnectionLimit {
  markBusy(socket: Socket): void;
  markIdle(socket: Socket): void;
}

export function limitConnections(server: Server, most: number, secure: boolean): ConnectionLimit {
  /** In the order in which they became idle. */
  const idle = new Set<Socket>();
  const open = new Set<Socket>();
  /** Connections that have not finished their TLS handshake, the oldest first, by the address of the other end. */
  const shaking = new Map<string, Socket>();
  if (secure)
    server.on('connection', (socket: Socket) => {
      if (!madeRoom()) return void socket.destroy();
      const end = otherEnd(socket);
      shaking.set(end, socket);
      socket.once('close', () => {
        if (shaking.get(end) === socket) shaking.delete(end);
      });
    });
  server.on(secure ? 'secureConnection' : 'connection', (socket: Socket) => {
    shaking.delete(otherEnd(socket));
    if (!madeRoom()) return void socket.destroy();
    open.add(socket);
    idle.add(socket);
    socket.once('close', () => forget(socket));
  });
  server.on('request', ({ socket }: IncomingMessage, response: ServerResponse) => {
    markBusy(socket);
    response.on('close', () => markIdle(socket));
  });
  return { markBusy, markIdle };

  function markBusy(socket: Socket): void {
    idle.delete(socket);
  }

  function markIdle(socket: Socket): void {
    if (open.has(socket)) idle.add(socket);
  }

  function madeRoom(): boolean {
    if (open.size + shaking.size < most) return true;
    const [silent] = shaking;
    if (silent !== undefined) {
      shaking.delete(silent[0]);
      silent[1].destroy();
      return true;
    }
    const [longest] = idle;
    if (longest === undefined) return false;
    forget(longest);
    longest.destroy();
    return true;
  }

  function forget(socket: Socket): void {
    open.delete(socket);
    idle.delete(socket);
  }
}

/** Closes an idle connection at once. A request in progress still gets its response. */
export function closeAfterResponse(socket: Socket, lastResponse: ServerResponse | undefined): void {
  if (lastResponse === undefined || lastResponse.writableFinished) socket.destroy();
  else if (lastResponse.headersSent) lastResponse.once('finish', () => socket.destroy());
  else lastResponse.setHeader('connection', 'close');
}

function otherEnd({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}

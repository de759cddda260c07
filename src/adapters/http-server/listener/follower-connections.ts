// Tracks the keep-alive connections on which followers forward requests. Under load they never end by themselves, so
// they would outlive the certificates that admitted them. A follower safely repeats a request on one that has closed.
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { HOP_HEADER, RELAY_HEADER } from '../../../core/routing/leader-port.js';
import { closeAfterResponse } from '../limits/connections.js';

export class FollowerConnections {
  readonly #lastResponses = new Map<Socket, ServerResponse>();

  constructor(server: Server) {
    server.on('request', ({ headers, socket }: IncomingMessage, response: ServerResponse) => {
      if (headers[HOP_HEADER] === undefined && headers[RELAY_HEADER] === undefined) return;
      if (!this.#lastResponses.has(socket)) socket.once('close', () => this.#lastResponses.delete(socket));
      this.#lastResponses.set(socket, response);
    });
  }

  closeAll(): void {
    for (const [socket, response] of this.#lastResponses) closeAfterResponse(socket, response);
  }
}

// Tells the routing when the caller of an HTTP request has gone.
import type { ServerResponse } from 'node:http';
import type { Caller } from '../../../core/routing/submission-routing.js';

export class HttpConnection implements Caller {
  constructor(private readonly response: ServerResponse) {}

  get isDisconnected(): boolean {
    return this.response.req.socket.destroyed;
  }

  onDisconnect(listener: () => void): () => void {
    this.response.on('close', listener);
    return () => void this.response.off('close', listener);
  }
}

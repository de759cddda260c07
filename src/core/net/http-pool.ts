// Keeps connections open between calls. An idle connection does not keep the process alive.
import { Connection, type ClientTls, type ConnectionOwner } from './http-connection.js';
import type { Endpoint } from './http-request.js';
import { isSameTls } from './tls-connect.js';

export interface Borrower {
  /** A borrower that has ended while it waited gets no connection. */
  readonly isSettled: boolean;
  /** Resolves when it needs no connection any more. */
  readonly answer: Promise<unknown>;
  readonly tls: ClientTls | undefined;
  onConnection(connection: Connection): void;
  /** No connection can be opened with the borrower's certificates. */
  onUnusable(error: Error): void;
}

export interface Lender {
  readonly tls?: ClientTls | undefined;
  lend(endpoint: Endpoint, borrower: Borrower): void;
  dropIdle(): void;
}

export class ConnectionPool implements Lender {
  readonly #pools = new Map<string, OriginPool>();

  /**
   * `tls` applies to calls that have none of their own. `maxSockets`: connections to one origin. A call beyond them
   * waits for its turn, and its timeouts begin then.
   */
  constructor(
    readonly tls?: ClientTls,
    private readonly maxSockets = 8,
  ) {}

  lend(endpoint: Endpoint, borrower: Borrower): void {
    const { origin } = endpoint;
    let pool = this.#pools.get(origin);
    if (pool === undefined) {
      pool = new OriginPool(endpoint, this.maxSockets, () => this.#pools.delete(origin));
      this.#pools.set(origin, pool);
    }
    pool.lend(borrower);
  }

  /** A firewall that has forgotten one idle connection has forgotten the others too. */
  dropIdle(): void {
    for (const connection of [...this.#pools.values()].flatMap(({ idle }) => idle)) connection.close();
  }

  /** Requests in progress fail. Calls that wait for their turn, and later ones, get new connections. */
  close(): void {
    for (const connection of [...this.#pools.values()].flatMap(({ open }) => [...open])) connection.close();
  }
}

class OriginPool implements ConnectionOwner {
  readonly open = new Set<Connection>();
  /** The most recently used connection is last. */
  readonly idle: Connection[] = [];
  readonly #waiting: Borrower[] = [];

  constructor(
    private readonly endpoint: Endpoint,
    private readonly maxSockets: number,
    private readonly onEmpty: () => void,
  ) {}

  lend(borrower: Borrower): void {
    this.#waiting.push(borrower);
    this.#serveWaiting();
  }

  onIdle(connection: Connection): void {
    this.idle.push(connection);
    this.#serveWaiting();
  }

  onClosed(connection: Connection): void {
    if (!this.open.delete(connection)) return;
    const index = this.idle.indexOf(connection);
    if (index >= 0) this.idle.splice(index, 1);
    // Deferred, because the signal that has cancelled this request may be about to cancel the waiting calls too.
    if (this.#waiting.length > 0) queueMicrotask(() => this.#waiting.length > 0 && this.#serveWaiting());
    else if (this.open.size === 0) this.onEmpty();
  }

  #serveWaiting(): void {
    while (this.#waiting.length > 0 && (this.idle.length > 0 || this.open.size < this.maxSockets)) {
      const borrower = this.#waiting.shift()!;
      if (borrower.isSettled) continue;
      const connection = this.#takeIdle(borrower.tls) ?? this.#connect(borrower);
      if (connection) borrower.onConnection(connection);
    }
    if (this.open.size === 0) this.onEmpty();
  }

  /** Closes the idle connections that were opened with other certificates. */
  #takeIdle(tls: ClientTls | undefined): Connection | undefined {
    for (let connection = this.idle.pop(); connection; connection = this.idle.pop()) {
      if (isSameTls(connection.tls, tls)) return connection;
      this.open.delete(connection);
      connection.close();
    }
    return undefined;
  }

  #connect(borrower: Borrower): Connection | undefined {
    try {
      const connection = new Connection(this.endpoint, borrower.tls, this);
      this.open.add(connection);
      return connection;
    } catch (error) {
      borrower.onUnusable(error as Error);
      return undefined;
    }
  }
}

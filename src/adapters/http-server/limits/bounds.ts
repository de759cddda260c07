// The timeouts and connection limits of the HTTP server. limits.ts has the sizes.
import { mostConnections } from './connections.js';

export interface ServerBounds {
  /** A submission whose outcome is not known by then is answered as unknown. */
  submitMs: number;
  /** For each step of connecting to the leader, at first. It can be long: a leader is left when its lease ends. */
  connectMs: number;
  /** How long a submission is kept for the next leader when nobody accepts it. */
  holdMs: number;
  headMs: number;
  /** A request is cut when its headers take this long, or when its body stops arriving for this long. */
  requestMs: number;
  /** A connection without a request is closed after this time. */
  idleMs: number;
  /** A feed reader that takes nothing for this long is dropped. */
  stallMs: number;
  /** A feed checks its token this often, and one of items sends a heartbeat. */
  heartbeatMs: number;
  loopAgeLimitMs: number;
  /** Time that close() gives requests under way. */
  closeMs: number;
  /** Connections at once. Beyond it, the one that has been idle longest is closed. */
  connections: number;
  /** The same for the port of health and metrics. */
  adminConnections: number;
}

export const DEFAULT_SERVER_BOUNDS: ServerBounds = {
  submitMs: 30_000,
  connectMs: 5000,
  holdMs: 4000,
  headMs: 5000,
  requestMs: 30_000,
  // Longer than the 60 s of common balancers: the side that waits for answers must not be the one that closes.
  idleMs: 75_000,
  stallMs: 120_000,
  heartbeatMs: 5000,
  loopAgeLimitMs: 10_000,
  closeMs: 2000,
  connections: mostConnections(),
  adminConnections: 64,
};

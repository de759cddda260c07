// What all lanes of one caller have in common: its credentials, its connections and what it knows about its network.
import { isDeepStrictEqual } from 'node:util';
import { SeqError } from '../errors/errors.js';
import { Gateway, type HeaderSource } from '../net/gateway.js';
import type { ClientTls } from '../net/http-call.js';
import { ConnectionPool, type Lender } from '../net/http-pool.js';
import { SharedConnections } from '../net/shared-connections.js';
import { SubmissionStreams } from './submission-streams.js';
import { Uplink } from './uplink.js';

export interface Credentials {
  token?: string;
  tls?: ClientTls;
}

export interface TransportOptions extends Credentials {
  /**
   * Reads token and certificates again. It is called before a search, and when a sequencer refuses them: a long run
   * outlives their replacement.
   */
  readProofs?(): Credentials;
  headers?: HeaderSource | undefined;
  /** The headers may differ between requests, so no stream can carry the batches. */
  needsPost?: boolean;
}

export interface Pools {
  requests: Lender;
  /** For the probes beside a request, because the other connections may all wait for that sequencer. */
  probes: Lender;
}

/** Connections of one lane to one sequencer. A request beyond them waits for its turn. */
const MAX_SOCKETS = 64;
const MAX_PROBE_SOCKETS = 8;
/** Connections of all lane handles to one sequencer, which accepts about as many. */
const MAX_SHARED_SOCKETS = 1024;

export class Transport {
  readonly uplink = new Uplink();
  readonly gateway: Gateway;
  readonly streams: SubmissionStreams | undefined;
  /** The cluster of the first sequencer that was admitted, without its generation. */
  clusterId: string | undefined;
  #credentials: Credentials;
  #pools: Record<keyof Pools | 'shared', ConnectionPool>;
  readonly #sharedRequests = new SharedConnections(() => this.#pools.shared, MAX_SOCKETS);
  readonly #sharedProbes = new SharedConnections(() => this.#pools.shared, MAX_PROBE_SOCKETS);

  constructor(private readonly options: TransportOptions) {
    const { token, tls, headers, needsPost } = options;
    this.gateway = new Gateway(headers);
    this.#credentials = { token, tls };
    this.#pools = createPools(tls);
    if (!needsPost) this.streams = new SubmissionStreams();
  }

  get credentials(): Credentials {
    return this.#credentials;
  }

  /** For the caller's own lane. They are replaced when the certificates change. */
  get pools(): Pools {
    return this.#pools;
  }

  /** One lane handle's access to the connections that all handles share. */
  sharePools(): Pools {
    return { requests: this.#sharedRequests.forLane(), probes: this.#sharedProbes.forLane() };
  }

  /** Ends all connections. A later request opens a new one. */
  close(): void {
    for (const pool of Object.values(this.#pools)) pool.close();
    this.streams?.close();
  }

  /** Files that cannot be used change nothing. */
  readCredentialsAgain(): void {
    let read: Credentials | undefined;
    try {
      read = this.options.readProofs?.();
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
    }
    if (read === undefined) return;
    const before = this.#credentials;
    this.#credentials = { token: read.token, tls: read.tls };
    if (isDeepStrictEqual(read.tls, before.tls)) return;
    // Kept connections have the old certificates.
    this.close();
    this.#pools = createPools(read.tls);
  }
}

function createPools(tls: ClientTls | undefined): Record<keyof Pools | 'shared', ConnectionPool> {
  return {
    requests: new ConnectionPool(tls, MAX_SOCKETS),
    probes: new ConnectionPool(tls, MAX_PROBE_SOCKETS),
    shared: new ConnectionPool(tls, MAX_SHARED_SOCKETS),
  };
}

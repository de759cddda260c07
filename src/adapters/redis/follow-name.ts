// Moves open connections when the address of a node leads to another server, as after a managed failover. The new
// server has another run id, so it has no vote until a leader has re-admitted it (docs/PROTOCOL.md section 8).
import { isIP } from 'node:net';
import { resolver } from '../../core/net/resolver.js';
import { backoffMs, type Backoff } from '../../core/protocol/backoff.js';
import { Connection, openConnections, socketOf, type ConnectionSettings } from './connection.js';
import { readDataId } from './data-watch.js';
import { parseSentinelUrl, sentinelAddresses } from './sentinel.js';
import { parseNodeUrl } from './url.js';

const CHECK_BACKOFF: Backoff = { firstMs: 250, mostMs: 2000 };
const CHECK_TIMEOUT_MS = 5000;
/** A server that has not answered as a replica for this long starts with a fresh backoff. */
const FORGET_MS = 60_000;

interface Demoted {
  checks: number;
  nextCheckAt: number;
  /** When a new connection reached a primary. */
  primarySeenAt?: number;
}

/** By server. All lanes and connections of a process share one search. */
const demoted = new Map<string, Demoted>();

function serverKey({ address, sentinel }: ConnectionSettings): string {
  return `${address.redacted} ${sentinel?.name ?? ''}`;
}

/**
 * Call it for every reply that shows the server to be a replica. The connections are dropped only when a new one has
 * reached a primary and an old one still answers as a replica. A server that is promoted again keeps them, because
 * their WATCH proves that it has lost nothing (data-watch.ts).
 */
export function followPrimary(settings: ConnectionSettings): void {
  const key = serverKey(settings);
  const now = performance.now();
  const state = demoted.get(key);
  if (state === undefined || now > state.nextCheckAt + FORGET_MS) {
    demoted.set(key, { checks: 0, nextCheckAt: now + CHECK_BACKOFF.firstMs });
  } else if (state.primarySeenAt !== undefined) {
    demoted.delete(key);
    for (const [connection, openedAt] of [...openConnections])
      if (openedAt <= state.primarySeenAt && serverKey(connection.settings) === key) disconnect(connection);
  } else if (now >= state.nextCheckAt) {
    void check(settings, state);
  }
}

async function check(settings: ConnectionSettings, state: Demoted): Promise<void> {
  state.nextCheckAt = Infinity;
  const connection = new Connection({ ...settings, tagged: false });
  const answer = await connection.run(CHECK_TIMEOUT_MS, readDataId);
  connection.close();
  if (answer.answered && answer.value !== '') state.primarySeenAt = performance.now();
  state.nextCheckAt = performance.now() + backoffMs(CHECK_BACKOFF, ++state.checks);
}

/** Waits for the first DNS answers for the hosts of these node addresses. */
export function resolveNames(urls: readonly string[], signal?: AbortSignal): Promise<void> {
  const hosts = urls.flatMap((url) => {
    const sentinel = parseSentinelUrl(url)?.sentinel;
    return (sentinel ? sentinelAddresses(sentinel) : [parseNodeUrl(url)]).map(({ host }) => host);
  });
  return resolver.prepare(hosts, signal);
}

/** Resolves the names again, and drops the connections to addresses that they no longer have. Returns those names. */
export async function followMovedNames(): Promise<string[]> {
  const moved = new Set<string>();
  await Promise.all(
    [...openConnections.keys()].map(async (connection) => {
      const { address, sentinel } = connection.settings;
      // Sentinel names the server, so the host of the address is not the one that is connected.
      if (sentinel !== undefined || address.host === '' || isIP(address.host) !== 0) return;
      const found = await resolver.refresh(address.host).catch(() => undefined);
      const connected = connection.ready && socketOf(connection.ready)?.remoteAddress;
      if (!found || !connected || found.some((one) => one.address === connected)) return;
      moved.add(address.host);
      disconnect(connection);
    }),
  );
  return [...moved];
}

function disconnect(connection: Connection): void {
  if (connection.ready !== null) connection.drop(connection.ready);
}

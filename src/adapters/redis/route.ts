// The DNS names and addresses through which one connection has reached its server. When DNS fails, the resolver falls
// back on the last known address, which may belong to another application's server by now. An empty server would be
// re-admitted and sent the chain, so such a connection is used only if the server is known to be the node.
import type { Socket } from 'node:net';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { ClusterIdentity } from '../../core/ports/ports.js';
import { resolver } from '../../core/net/resolver.js';
import { clusterIdOf, clusterNamed } from '../../core/format/chain/generation.js';
import { readNodeField } from '../../core/format/node-records/node-record.js';
import type { Unknown } from '../../core/protocol/types.js';
import { hasCode } from './error-replies.js';
import { keysOf } from './keys.js';
import { list, text } from './replies.js';
import type { Wire } from './wire/wire.js';

const RECHECK_MS = 1000;

/** `cluster` and `nodeId` are '' while they are still being discovered, and then match any admission record. */
export interface ExpectedNode extends ClusterIdentity {
  nodeId: string;
}

interface Hop {
  host: string;
  address: string;
}

export class Route {
  private readonly startedAt: number;
  /** The sentinel that named the server, if any, and the server. An address that needed no lookup has no hop. */
  private readonly hops: Hop[];
  private timer: NodeJS.Timeout | undefined;

  constructor(toSentinel?: Route) {
    this.startedAt = toSentinel?.startedAt ?? performance.now();
    this.hops = [...(toSentinel?.hops ?? [])];
  }

  /** Must be called in the turn of the event loop that created the socket. */
  track(socket: Socket): void {
    const candidates: Hop[] = [];
    socket.on('lookup', (_error, address, _family, host) => candidates.push({ host, address }));
    socket.once('connect', () => {
      const hop = candidates.find(({ address }) => address === socket.remoteAddress) ?? candidates[0];
      if (hop !== undefined) this.hops.push(hop);
    });
  }

  /** Returns the reason why the connection must not be used, or null. It only reads from the server. */
  async verify(client: Wire, expected: ExpectedNode): Promise<Unknown | null> {
    if (this.findUnconfirmed() === undefined || (await isKnownServer(client, expected))) return null;
    await Promise.all(this.hops.map(({ host }) => resolver.awaitLookup(host)));
    const hop = this.findUnconfirmed();
    if (hop === undefined) return null;
    const cause =
      `the last known address of ${hop.host}, ${hop.address}, leads to an unknown server, ` +
      'which gets no writes until DNS confirms the address';
    return { outcome: 'unknown', step: 'resolve', cause, kind: 'unconfirmed-address' };
  }

  /** Repeats the lookups until DNS has answered since the connection began. Calls back if an address is obsolete. */
  watch(onMoved: () => void): void {
    const answerFor = ({ host }: Hop): string[] | undefined => resolver.answerSince(host, this.startedAt);
    if (this.hops.every((hop) => answerFor(hop)?.includes(hop.address))) return;
    const recheck = (): void => {
      if (this.hops.some((hop) => answerFor(hop)?.includes(hop.address) === false)) return onMoved();
      for (const hop of this.hops) if (answerFor(hop) === undefined) resolver.refresh(hop.host).catch(() => undefined);
      this.watch(onMoved);
    };
    // All connections check at the same moments, so that they share one lookup.
    this.timer = setTimeout(recheck, RECHECK_MS - (Date.now() % RECHECK_MS)).unref();
  }

  stopWatching(): void {
    clearTimeout(this.timer);
  }

  private findUnconfirmed(): Hop | undefined {
    return this.hops.find(({ host, address }) => !resolver.isConfirmed(host, address, this.startedAt));
  }
}

/** The default lane counts too, because a new lane and the lanes for hints and processes have no admission record. */
async function isKnownServer(client: Wire, { cluster, lane, nodeId }: ExpectedNode): Promise<boolean> {
  const records = await Promise.all([...new Set([lane, DEFAULT_LANE])].map((name) => readRecord(client, name)));
  return records.some(
    (record) =>
      record !== null &&
      (cluster === '' || clusterIdOf(record.cluster) === clusterIdOf(cluster)) &&
      (nodeId === '' || record.nodeId === nodeId),
  );
}

async function readRecord(client: Wire, lane: string): Promise<Omit<ExpectedNode, 'lane'> | null> {
  try {
    const [cluster, node] = list(await client.send('hmget', [keysOf(lane).admission, 'cluster', 'node']));
    if (cluster === null || node === null) return null;
    return { cluster: clusterNamed(text(cluster)), nodeId: readNodeField(text(node)).id };
  } catch (error) {
    // The user of one lane may not read the keys of the default lane.
    if (hasCode(error, 'NOPERM')) return null;
    throw error;
  }
}

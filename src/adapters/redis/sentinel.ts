// A node behind Sentinel. Every connect asks the sentinels which server is the master (master-lookup.ts). The next
// attempt starts with the next sentinel, so that one with a wrong answer does not hide the others. A promoted replica
// has another run id. To the scripts it is a node that has lost its data (docs/PROTOCOL.md section 8).
import { wrongServerCause } from '../../core/errors/wrong-server.js';
import type { Refused } from '../../core/protocol/types.js';
import { text } from './replies.js';
import type { Wire } from './wire/wire.js';

export interface SentinelSettings {
  /** The name of the master that the sentinels watch. */
  name: string;
  /** host:port each. */
  nodes: string[];
  username?: string;
  password?: string;
}

export function sentinelAddresses({ nodes }: Pick<SentinelSettings, 'nodes'>): { host: string; port: number }[] {
  return nodes.map((node) => ({
    host: node.slice(0, node.lastIndexOf(':')).replace(/^\[|\]$/g, ''),
    port: Number(node.slice(node.lastIndexOf(':') + 1)),
  }));
}

/**
 * `sentinel://HOST:PORT,…/MASTER[/DB]` → the first address, the sentinels and the name of the master. Null for any
 * other address.
 */
export function parseSentinelUrl(
  url: string,
): { url: string; sentinel: Pick<SentinelSettings, 'name' | 'nodes'> } | null {
  const [, hosts, name, db] = /^sentinel:\/\/([^/]+)\/([^/]+)(\/\d+)?$/.exec(url) ?? [];
  if (hosts === undefined || name === undefined) return null;
  const nodes = hosts.split(',');
  return { url: `redis://${nodes[0]}${db ?? ''}`, sentinel: { name, nodes } };
}

/**
 * A sentinel that was cut off still names the old master, which may be a replica by now. A replica refuses every write,
 * and its reads are out of date.
 */
export async function assertMaster(client: Wire): Promise<void> {
  const info = text(await client.send('info', ['replication']));
  if (!/^role:master\r?$/m.test(info)) throw new Error('the sentinels point to a server that is not a master');
}

/** For a server that lacks a command. A Sentinel that was given as a node lacks nearly all of them. */
export async function refuseIfSentinel(client: Wire): Promise<Refused | undefined> {
  const role = await client.send('role', []).catch(() => undefined);
  if (!Array.isArray(role) || text(role[0]) !== 'sentinel') return undefined;
  const detail = { message: wrongServerCause('SERVER_IS_SENTINEL'), why: 'sentinel' };
  return { outcome: 'refused', reason: 'UNSUPPORTED', detail };
}

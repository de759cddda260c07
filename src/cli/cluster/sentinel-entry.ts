// A node behind Sentinel is written as a `sentinel://` address, or as an entry of a context. This converts between
// them.
import type { NodeSettings } from './settings.js';

type SentinelEntry = NonNullable<NodeSettings['sentinel']>;

/**
 * The node with a `sentinel` entry, if it is behind Sentinel. The entry's own credentials come before the variables.
 */
export function withSentinelEntry(node: NodeSettings): NodeSettings {
  const [, hosts, name = '', db = ''] = /^sentinel:\/\/([^/]+)\/([^/]+)(\/\d+)?$/.exec(node.url) ?? [];
  const entry: SentinelEntry | undefined = node.sentinel ?? (hosts ? { name, nodes: hosts.split(',') } : undefined);
  if (entry === undefined) return node;
  const hasPassword = (entry.passwordFile ?? entry.passwordCommand ?? entry.passwordEnv) !== undefined;
  const url = hosts === undefined ? node.url : `redis://${hosts.split(',')[0]}${db}`;
  return { ...node, url, sentinel: hasPassword ? entry : { ...node.sentinelLogin, ...entry } };
}

/** `url` supplies only the database. */
export function sentinelUrl(url: string, { name, nodes }: Pick<SentinelEntry, 'name' | 'nodes'>): string {
  const db = /^rediss?:\/\/[^/]+(\/\d+)?$/.exec(url)?.[1] ?? '';
  return `sentinel://${nodes.join(',')}/${name}${db}`;
}

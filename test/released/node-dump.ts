// The keys of Redis servers as JSON, and back onto other servers. Redis's own formats would tie a recording to one
// version of Redis. Every byte is one character (latin1). Keys that expire are left out, as time would remove them.
import { Redis } from 'ioredis';
import type { RedisServer } from '../support/servers/redis-server.js';

export interface NodeDump {
  /** What names this very server inside the values: its address, its run id and its replication id. */
  names: string[];
  /** The commands that write the keys again. */
  commands: string[][];
}

async function withClient<T>(server: RedisServer, use: (client: Redis) => Promise<T>): Promise<T> {
  const client = new Redis(server.url, { protocol: 2 });
  try {
    return await use(client);
  } finally {
    client.disconnect();
  }
}

async function namesOf(server: RedisServer): Promise<string[]> {
  const info = await withClient(server, (client) => client.info());
  return [server.url, ...['run_id', 'master_replid'].map((name) => new RegExp(`${name}:(\\w+)`).exec(info)![1]!)];
}

const texts = (reply: unknown): string[] => ([reply].flat(3) as Buffer[]).map((bytes) => bytes.toString('latin1'));

async function commandsFor(client: Redis, key: string): Promise<string[][]> {
  const type = await client.type(key);
  if (type === 'string') return [['SET', key, ...texts(await client.getBuffer(key))]];
  if (type === 'stream')
    return (await client.xrangeBuffer(key, '-', '+')).map((entry) => ['XADD', key, ...texts(entry)]);
  if (type === 'hash')
    return Object.entries(await client.hgetallBuffer(key)).map(([field, value]) => [
      'HSET',
      key,
      field,
      ...texts(value),
    ]);
  if (type !== 'zset') throw new Error(`${key} is a ${type}, which a dump cannot hold yet`);
  const members = await client.zrange(key, 0, '-1');
  return Promise.all(members.map(async (member) => ['ZADD', key, (await client.zscore(key, member))!, member]));
}

export async function dumpNode(server: RedisServer): Promise<NodeDump> {
  const commands: string[][] = [];
  await withClient(server, async (client) => {
    for (const key of (await client.keys('*')).sort())
      if ((await client.pttl(key)) === -1) commands.push(...(await commandsFor(client, key)));
  });
  return { names: await namesOf(server), commands };
}

/**
 * Fills empty servers. They take the place of the dumped ones, as if those had never stopped: under their old names
 * they would rightly count as copies of a node. Returns the pairs of old and new names.
 */
export async function restoreNodes(dumps: NodeDump[], servers: RedisServer[]): Promise<[string, string][]> {
  const names = await Promise.all(servers.map(namesOf));
  const pairs = dumps.flatMap((dump, node) => dump.names.map((old, at): [string, string] => [old, names[node]![at]!]));
  for (const [node, { commands }] of dumps.entries())
    await withClient(servers[node]!, async (client) => {
      for (const [name, ...args] of commands)
        await client.call(name!, ...args.map((text) => Buffer.from(replaced(text, pairs), 'latin1')));
    });
  return pairs;
}

/** All at once, because a new name may be another pair's old name. */
export function replaced(text: string, pairs: [string, string][]): string {
  const escaped = pairs.map(([old]) => old.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  const names = new Map(pairs);
  return text.replace(new RegExp(escaped.join('|'), 'g'), (old) => names.get(old)!);
}

// A remembered IP address is used only for a server that is known to be the node. The servers are real, and the
// resolver's lookups are answered from a table.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { keysOf } from '../../../../src/adapters/redis/keys.js';
import { RedisNode, type RedisNodeOptions } from '../../../../src/adapters/redis/node.js';
import { LinePool } from '../../../../src/adapters/redis/shared/lines.js';
import { resolver } from '../../../../src/core/net/resolver.js';
import { LIMIT } from '../../../lua/fixture.js';
import { afterTest, client, endAllAfterEach, redis } from '../../../support/live-sequencers.js';
import { eventually } from '../../../support/patience.js';
import { launchServer, onFreePort } from '../../../support/servers/redis-server.js';
import { newHome } from '../../../support/spawn-seq.js';

endAllAfterEach();

const USED = { outcome: 'accepted' };
const UNUSED = { outcome: 'unknown', step: 'resolve', kind: 'unconfirmed-address' };
const records = new Map<string, string>();
let nameCount = 0;
resolver.lookUp = async (host) => {
  const address = records.get(host);
  if (address === undefined) throw Object.assign(new Error(host), { code: 'ENOTFOUND' });
  return [{ address, family: 4 }];
};

/** A name that has resolved to 127.0.0.1, and no longer exists. */
async function vanishedName(): Promise<string> {
  const host = `node-${++nameCount}.test`;
  records.set(host, '127.0.0.1');
  await resolver.refresh(host);
  records.delete(host);
  await resolver.refresh(host).catch(() => undefined);
  return host;
}

function open(url: string, lane = '', more: Partial<RedisNodeOptions> = {}): RedisNode {
  const node = new RedisNode({ id: 'r1', url, identity: { cluster: 'c.2', lane }, ...more });
  afterTest(() => node.close());
  return node;
}

const inspect = (node: RedisNode) => node.call({ script: 'inspect' }, LIMIT);

test.each([
  ['is empty', '', null, UNUSED],
  ['belongs to another cluster', '', ['', 'other.2', 'r1'], UNUSED],
  ['is another node', '', ['', 'c.2', 'r2'], UNUSED],
  ['has the record', '', ['', 'c.2', 'r1'], USED],
  ['has a record from before a recovery', '', ['', 'c.1', 'r1'], USED],
  ['has the record of a separate lane', 'own', ['own', 'c.2', 'r1'], USED],
  ["has only the default lane's record", 'new', ['', 'c.2', 'r1'], USED],
] as const)('fallback: the server at the last known address %s', async (_, lane, record, expected) => {
  const server = await redis();
  if (record) await client(server).hset(keysOf(record[0]).admission, { cluster: record[1], node: record[2] });
  const url = `redis://${await vanishedName()}:${server.port}`;
  const pool = new LinePool();
  afterTest(() => pool.close());
  for (const more of [{}, { pool }]) expect(await inspect(open(url, lane, more))).toMatchObject(expected);
});

test.each(['directly', 'through a sentinel'])('fallback: an empty server, reached %s, waits for DNS', async (way) => {
  const { port } = await redis();
  const host = await vanishedName();
  const startSentinel = async (free: number): Promise<string> => {
    const file = join(newHome(), 'sentinel.conf');
    writeFileSync(file, `port ${free}\nbind 127.0.0.1\nsentinel monitor main 127.0.0.1 ${port} 1\n`);
    const child = await launchServer([file, '--sentinel'], /\+monitor master/);
    afterTest(() => child.kill('SIGKILL'));
    return `sentinel://${host}:${free}/main`;
  };
  const node = open(way === 'directly' ? `redis://${host}:${port}` : await onFreePort(startSentinel));
  expect(await inspect(node)).toMatchObject(UNUSED);
  records.set(host, '127.0.0.1');
  await eventually(async () => expect(await inspect(node)).toMatchObject(USED));
});

test('fallback: the name returns with another address → the open connection is dropped', async () => {
  const server = await redis();
  await client(server).hset(keysOf('').admission, { cluster: 'c.2', node: 'r1' });
  const host = await vanishedName();
  const node = open(`redis://${host}:${server.port}`);
  expect(await inspect(node)).toMatchObject(USED);
  records.set(host, '127.0.0.2');
  await eventually(() => expect(node.connectionGeneration).toBe(1));
});

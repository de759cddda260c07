// The checkups in the bundles of many lanes.
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ServerCheckups } from '../../../../src/adapters/bundle/server-checkups.js';
import { keysOf } from '../../../../src/adapters/redis/keys.js';
import { RedisNode } from '../../../../src/adapters/redis/node.js';
import { keyPattern } from '../../../../src/adapters/redis/rights.js';
import { startRedis, type RedisServer } from '../../../support/servers/redis-server.js';

const TIMEOUT_MS = 30_000;
let server: RedisServer;
let admin: Redis;

beforeAll(async () => {
  server = await startRedis();
  admin = new Redis(server.port, '127.0.0.1', { protocol: 2 });
}, 120_000);
afterAll(async () => {
  admin.disconnect();
  await server.stop();
});

test('three lanes, and rights for one → the server is measured once, and each lane has its own rights', async () => {
  await admin.call('ACL', 'SETUSER', 'lim', 'on', '>secret', keyPattern(keysOf('b')), '&*', '+@all');
  const access = { id: 'r1', url: server.url, username: 'lim', password: 'secret' };
  const nodes = ['a', 'b', 'c'].map((lane) => new RedisNode({ ...access, identity: { cluster: '', lane } }));
  const checkups = new ServerCheckups();
  const shared = await Promise.all(nodes.map((node) => checkups.read(node, TIMEOUT_MS)));
  expect(await admin.info('commandstats')).toMatch(/^cmdstat_time:calls=1,/m);
  const grants: string[] = [];
  for (const [at, node] of nodes.entries()) {
    const own = await node.checkup(TIMEOUT_MS);
    await node.close();
    if (own.outcome !== 'accepted') throw new Error(JSON.stringify(own));
    const { user, denied, grant, scriptsOnly, aclRule, config } = own.value;
    expect(shared[at]).toMatchObject({ value: { user, denied, grant, scriptsOnly, aclRule, config } });
    grants.push(grant);
  }
  expect(grants.map((grant) => grant === '')).toEqual([false, true, false]);
});

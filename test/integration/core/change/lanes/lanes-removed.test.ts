// @module-tag slow
// Many removed lanes on real servers: what they cost, and that their names stay taken.
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { plainClient } from '../../../../lua/fixture.js';
import { until } from '../../../../support/patience.js';
import { startRedis } from '../../../../support/servers/redis-server.js';
import { schemaProblems } from '../../../../support/schemas.js';
import { startSequencer } from '../../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../../support/spawn-seq.js';

const REMOVED = Array.from({ length: 1200 }, (_, at) => [`old-${at}`, '3 removed 0a at=1 by=x']);

test('removed lanes: no cost for lane add, copied to an emptied node, and purged on full servers', async () => {
  const home = newHome();
  const servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
  const clients = servers.map(plainClient);
  onTestFinished(async () => {
    for (const client of clients) client.disconnect();
    await Promise.all(servers.map((server) => server.stop()));
  });
  const nodes = [...servers.flatMap(({ url }, at) => ['--node', `r${at + 1}=${url}`]), '--node-timeout', '2s'];
  const seq = async (...words: string[]) => JSON.parse((await runSeq(home, [...words, ...nodes, '--json'])).stdout);
  const sentBytes = async () => Number(/total_net_output_bytes:(\d+)/.exec(await clients[0]!.info('stats'))![1]);
  const bytesToAdd = async (lane: string): Promise<number> => {
    const before = await sentBytes();
    expect((await seq('lane', 'add', lane)).data.lanes).toEqual([{ name: lane, how: 'made' }]);
    return (await sentBytes()) - before;
  };
  await seq('cluster', 'init');
  const withoutRemoved = await bytesToAdd('first');
  // An older release writes entries without the index.
  for (const client of clients) await client.hset('seq:lanes', ...REMOVED.flat());
  expect(await bytesToAdd('second')).toBeLessThan(1.5 * withoutRemoved);

  await clients[1]!.acl('SETUSER', 'default', '-hscan');
  const fleet = startSequencer(home, [
    '--id',
    'a',
    '--lanes',
    '*',
    '--ttl',
    '10s',
    '--store',
    join(home, 'a'),
    ...nodes,
  ]);
  onTestFinished(async () => void (await fleet.stop()));
  await clients[2]!.flushall();
  await until('r3 has the registry again', async () => (await clients[2]!.hget('seq:lanes', '+memory')) ?? undefined);
  expect(await clients[2]!.hgetall('seq:lanes')).toMatchObject(Object.fromEntries(REMOVED));
  expect((await seq('lane', 'add', 'old-700')).error.code).toBe('LANE_REMOVED');
  expect((await seq('wait', '--for', 'restart-safe', '--timeout', '60s')).error).toBeFalsy();

  for (const client of clients) await client.config('SET', 'maxmemory', '1');
  const plan = await seq('lane', 'rm', 'first', '--purge', '--dry-run');
  expect(plan.warnings.join()).toContain('point-in-time restore');
  const done = await seq('lane', 'rm', 'first', '--purge', '--confirm', plan.data.digest);
  expect([done.data, schemaProblems(done)]).toMatchObject([{ removed: 1, purge: true }, []]);
  await fleet.line(/deleted the purged lane first/);
  for (const client of clients) expect(await client.exists('seq:first:block:stream')).toBe(0);
}, 240_000);

// @module-tag slow
// What `check` prints for cron, and what the commands say when they cannot find every lane of `cluster init --lane`.
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { entryText, lostListEntry } from '../../../../src/core/fleet/entries.js';
import { startRedis, type RedisServer } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const home = newHome();
let server: RedisServer;

const seq = (line: string) => runSeq(home, [...line.split(' '), '--node', `r1=${server.url}`, '--node-timeout', '2s']);
const json = async (line: string) => JSON.parse((await seq(`${line} --json`)).stdout);

beforeAll(async () => {
  server = await startRedis();
  await seq('cluster init');
});
afterAll(() => server.stop());

test('check without a subcommand runs all checks, and --problems lists only those that fail', async () => {
  const { data } = await json('check --problems --margin-warn 0');
  expect([data.check, data.exit, data.checks]).toMatchObject([
    'all',
    2,
    [{ check: 'leader', reasonCode: 'NO_LEADER' }],
  ]);
  expect(await seq('check epoch --problems')).toMatchObject({ code: 0, stdout: '', stderr: '' });
  expect(await json('check epoch')).toMatchObject({
    data: { exit: 0 },
    warnings: [expect.stringContaining('no leader')],
  });
});

test('a registry with the mark of a manual recovery and a removed lane → no other lane is verified', async () => {
  const mark = lostListEntry({ writer: 'ab', by: 'root@host', atMs: 1 });
  const redis = new Redis(server.url);
  const mentionsLanes = async () => 'lanes' in (await json('stream verify')).data;
  try {
    await redis.hset('seq:lanes', mark.name, entryText(mark), 'gone', entryText(mark));
    expect(await mentionsLanes()).toBe(false);
    await redis.hset('seq:lanes', 'open', entryText({ ...mark, state: 'open' }));
    expect(await mentionsLanes()).toBe(true);
  } finally {
    await redis.hdel('seq:lanes', mark.name, 'gone', 'open').finally(() => redis.disconnect());
  }
});

test('a server with more keys than a command scans → the result says that lanes may be missing', async () => {
  await seq('cluster init --lane orders');
  const isIncomplete = async (line: string) => /lane scan incomplete/.test((await json(line)).warnings.join());
  expect(await isIncomplete('status --lanes *')).toBe(false);
  const redis = new Redis(server.url);
  await redis.eval("for i = 1, 150000 do redis.call('set', 'other:' .. i, 1) end", 0).finally(() => redis.disconnect());
  for (const command of ['status', 'check', 'stream verify'])
    expect(await isIncomplete(`${command} --lanes *`), command).toBe(true);
});

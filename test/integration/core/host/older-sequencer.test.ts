// @module-tag slow
// A start and `seq status` beside the heartbeat of a sequencer older than 1.0.0, on real servers.
import { Redis } from 'ioredis';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../support/patience.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { startRedis, type RedisServer } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const TTL_MS = 600_000;
let home: string;
let server: RedisServer;
let redis: Redis;

const nodeFlags = () => ['--node', server.url, '--node-timeout', '5s'];
const seq = (...args: string[]) => runSeq(home, [...args, ...nodeFlags()]);

beforeEach(async () => {
  home = newHome();
  server = await startRedis();
  redis = new Redis(server.url);
  expect((await seq('cluster', 'init')).code).toBe(0);
});
afterEach(async () => {
  redis.disconnect();
  await server.stop();
});

async function writeHeartbeat(lane: string, id: string, version: string, expiresInMs = TTL_MS): Promise<void> {
  const prefix = lane === '' ? 'seq:' : `seq:${lane}:`;
  const fields = { id, version, role: 'follower', height: 0, url: '', pid: 1, configDigest: '', format: 5 };
  await redis.hset(`${prefix}sequencer:${id}`, {
    ...fields,
    recordTtlMs: TTL_MS,
    ...(lane === '_fleet' && { pattern: '*' }),
  });
  await redis.pexpire(`${prefix}sequencer:${id}`, expiresInMs);
  await redis.zadd(`${prefix}sequencers`, Date.now(), id);
}

test.each<[name: string, lane: string, create: string[], run: string[]]>([
  ['the default lane', '', [], []],
  ['a named lane', 'orders', ['cluster', 'init', '--lane', 'orders'], ['--lane', 'orders']],
  ['a fleet', 'tile-1', ['lane', 'add', 'tile-1'], ['--lanes', '*']],
])('0.9.0 in %s → a start refuses, and a running sequencer keeps leading', async (_name, lane, create, run) => {
  if (create.length > 0) expect((await seq(...create)).code).toBe(0);
  const runFlags = ['--id', 'new', '--store', `${home}/store`, '--http', '127.0.0.1:0', '--ttl', '20s', ...run];
  const status = async () =>
    JSON.parse((await seq('status', ...(lane === '' ? [] : ['--lane', lane]), '-o', 'json')).stdout).data;

  await writeHeartbeat(lane, 'old', '0.9.0');
  const refused = await seq('run', ...runFlags);
  expect(refused.code).not.toBe(0);
  expect(refused.stdout + refused.stderr).toMatch(/OLDER_SEQUENCER/);
  expect(refused.stdout + refused.stderr).toContain('0.9.0 (old)');

  // Neither 1.0.0 nor a heartbeat that outlives its own TTL blocks the start.
  await writeHeartbeat(lane, 'old', '0.9.0', 10 * TTL_MS);
  await writeHeartbeat(lane, 'previous', '1.0.0');
  const sequencer = startSequencer(home, [...runFlags, ...nodeFlags()]);
  onTestFinished(async () => void (await sequencer.stop()));
  await sequencer.url();
  await redis.del(`${lane === '' ? 'seq:' : `seq:${lane}:`}sequencer:previous`);
  await eventually(async () => expect((await status()).leader).toMatchObject({ id: 'new' }));

  await writeHeartbeat(lane, 'old', '0.9.0');
  expect(await status()).toMatchObject({
    leader: { id: 'new' },
    findings: expect.arrayContaining([expect.objectContaining({ code: 'OLDER_SEQUENCER' })]),
  });
});

test.each([[[]], [['--lanes', '*']], [['--lanes', '_default,tile-*']]])(
  'a fleet process that runs no lane and names no release → a start with %j refuses',
  async (run) => {
    const runFlags = ['--id', 'new', '--store', `${home}/store`, '--http', '127.0.0.1:0', '--ttl', '20s', ...run];
    await writeHeartbeat('_fleet', 'old', '');
    const refused = await seq('run', ...runFlags);
    expect([refused.code, refused.stdout + refused.stderr]).toEqual([76, expect.stringContaining('OLDER_SEQUENCER')]);

    await writeHeartbeat('_fleet', 'old', '1.0.0');
    const sequencer = startSequencer(home, [...runFlags, ...nodeFlags()]);
    onTestFinished(async () => void (await sequencer.stop()));
    await sequencer.url();
  },
);

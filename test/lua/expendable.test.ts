// Which streams that were set aside give their memory to blocks without a second copy (docs/PROTOCOL.md section 6)?
import type { Redis } from 'ioredis';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import type { RedisNode } from '../../src/adapters/redis/node.js';
import type { CallResult } from '../../src/core/protocol/types.js';
import { startRedis } from '../support/servers/redis-server.js';
import { A, chain, GENESIS, lead, must, openNode, plainClient, TTL, withOneServer } from './fixture.js';

let node: RedisNode;
let redis: Redis;
withOneServer((one) => ({ node, redis } = one));
afterEach(async () => {
  await redis.config('SET', 'maxmemory', '0');
  await redis.acl('SETUSER', 'default', '+@all');
});

const RECORD = 'seq:node:admission';
const ASIDE = 'seq:block:orphans:n1';
const presence = {
  id: 'a',
  role: 'leader',
  height: 1,
  url: '',
  version: '',
  pid: 1,
  configDigest: '',
  extra: {},
} as const;
const restart = () => redis.hset(RECORD, 'run', `${'1'.repeat(40)}+${'2'.repeat(40)}`);

/** Sets a stream of 8 MB aside, and then limits the server so that it uses this share of its memory. */
async function setAside(cause: string, share: number): Promise<void> {
  await lead(node, chain(8, undefined, 'x'.repeat(1_000_000)));
  if (cause.includes('restart')) await restart();
  if (cause.includes('damage')) await redis.xtrim('seq:block:stream', 'MAXLEN', 7);
  const replaces = cause === 'repair' ? { replaces: (await redis.hget(RECORD, 'incarnation'))! } : {};
  const start = { owner: A, epoch: 1, nonce: 'n1', floorHash: GENESIS, keepMs: 86_400_000 };
  if (cause === 'rebase') await must(node, { script: 'rebase', floor: 20, ...start });
  else await must(node, { script: 'begin_admission', floor: 0, ...start, ...replaces });
  const { usedMemory } = await announce(false);
  await redis.config('SET', 'maxmemory', Math.round(usedMemory / share));
}

async function announce(needsRoom: boolean) {
  return (await must(node, { script: 'announce', presence, ttlMs: TTL, needsRoom })).value as CallResult['announce'];
}

test.each([
  ['restart', 0.7, true, 'deleted'],
  ['restart', 0.97, false, 'deleted'],
  ['restart', 0.7, false, 'expendable'],
  ['restart', 0.3, true, 'expendable'],
  ['repair', 0.97, true, 'kept'],
  ['rebase', 0.97, true, 'kept'],
  ['damage', 0.97, true, 'kept'],
  ['damage and restart', 0.97, true, 'kept'],
])('set aside by %s, at %d of maxmemory, room needed: %s → %s', async (cause, share, needsRoom, fate) => {
  await setAside(cause, share);
  const { usedMemory, expendableMemory = 0 } = await announce(needsRoom);
  expect([await redis.exists(ASIDE), usedMemory > 7e6, expendableMemory > 7e6]).toEqual([
    fate === 'deleted' ? 0 : 1,
    fate !== 'deleted',
    fate === 'expendable',
  ]);
});

test('the stream has expired → nothing is expendable', async () => {
  await setAside('restart', 0.7);
  await redis.del(ASIDE);
  expect([(await announce(false)).expendableMemory, await redis.exists('seq:expendable')]).toEqual([undefined, 0]);
});

test('a released ACL rule, without MEMORY USAGE → the stream yields, and nothing is denied', async () => {
  await redis.acl('SETUSER', 'default', '-memory');
  await redis.acl('LOG', 'RESET');
  await setAside('restart', 0.7);
  expect((await announce(false)).expendableMemory).toBe(1);
  expect([(await announce(true)).usedMemory < 7e6, await redis.acl('LOG')]).toEqual([true, []]);
});

/** Runs `use` with `node` and `redis` on a server that lacks the command. */
async function withoutCommand(command: string, use: () => Promise<void>): Promise<void> {
  const server = await startRedis({ args: ['--rename-command', command, ''] });
  const shared = { node, redis };
  node = openNode(server);
  redis = plainClient(server);
  onTestFinished(() => server.stop());
  try {
    await use();
  } finally {
    redis.disconnect();
    await node.close();
    ({ node, redis } = shared);
  }
}

test('a server without MEMORY → the admission begins, and the stream yields', () =>
  withoutCommand('MEMORY', async () => {
    await setAside('restart', 0.7);
    expect([await redis.hget(RECORD, 'pending'), (await announce(false)).expendableMemory]).toEqual(['n1', 1]);
  }));

test.each(['begin_admission', 'rebase'] as const)('a server without RENAME → %s changes nothing', (script) =>
  withoutCommand('RENAME', async () => {
    await lead(node, chain(2));
    if (script === 'begin_admission') await restart();
    await redis.hset(RECORD, 'aside', 'n0');
    const before = await redis.hgetall(RECORD);
    const call = { script, owner: A, epoch: 1, nonce: 'n1', floor: 20, floorHash: GENESIS, keepMs: TTL };
    expect((await node.call(call, TTL)).outcome).not.toBe('accepted');
    expect([await redis.hgetall(RECORD), await redis.xlen('seq:block:stream')]).toEqual([before, 2]);
  }),
);

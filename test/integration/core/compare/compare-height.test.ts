// @module-tag slow
// `stream inspect --height H --data` and the plan of a repair, on real servers whose streams differ.
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { RedisNode } from '../../../../src/adapters/redis/node.js';
import { ChainWriter } from '../../../support/store/chain-writer.js';
import { startRedis, type RedisServer } from '../../../support/servers/redis-server.js';
import { schemaProblems } from '../../../support/schemas.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const CLUSTER = 'c0ffee00c0ffee00.1';
const home = newHome();
let servers: RedisServer[] = [];
let nodes: RedisNode[] = [];
let writer: ChainWriter;

beforeEach(async () => {
  servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
  nodes = servers.map(
    (server, i) => new RedisNode({ id: `r${i + 1}`, url: server.url, identity: { cluster: CLUSTER, lane: '' } }),
  );
  writer = new ChainWriter(nodes, CLUSTER);
  await writer.bootstrapConfigured();
  await writer.lead();
  await writer.write(items('first=1'));
});
afterEach(async () => {
  await Promise.all(nodes.map((node) => node.close()));
  await Promise.all(servers.map((server) => server.stop()));
});

/** `k=v` has a key, and `=v` has none. */
const items = (words: string) =>
  words
    .split(' ')
    .map((word) => word.split('='))
    .map(([key, data]) => ({ key: key || undefined, data: Buffer.from(data!) }));

function run(...args: string[]) {
  const target = servers.flatMap((server, i) => ['--node', `r${i + 1}=${server.url}`]);
  return runSeq(home, [...args, ...(args.includes('--from-bundle') ? [] : [...target, '--node-timeout', '2s'])]);
}
async function seq(...args: string[]) {
  const document = JSON.parse((await run(...args, '-o', 'json')).stdout);
  expect(schemaProblems(document)).toEqual([]);
  expect(document.error).toBeNull();
  return document.data;
}
const compare = async (...args: string[]) =>
  (await seq('stream', 'inspect', '--height', '2', '--data', ...args)).comparison;
async function repair(...args: string[]) {
  await seq('repair', '--confirm', (await seq('repair', 'plan', ...args)).digest, ...args);
}
async function exportBundle(...args: string[]) {
  const file = join(home, `${crypto.randomUUID()}.bundle`);
  await seq('stream', 'export', '--file', file, ...args);
  return ['--from-bundle', file];
}
async function stop(leader: ChainWriter) {
  await Promise.all(nodes.map((node) => node.call({ script: 'release_lock', owner: leader.owner }, 10_000)));
  await leader.leave();
}
/** Block 2 reaches only r1. The next leader commits the blocks of `later` on r2 and r3. */
async function diverge(lost: string, later: string[], trimTo = 0) {
  await writer.write(items(lost), [nodes[0]!]);
  await stop(writer);
  const next = new ChainWriter(nodes, CLUSTER, '', 'seq-b');
  Object.assign(next.chain, { height: 1, hash: writer.blocks[0]!.hash });
  next.blocks.push(writer.blocks[0]!);
  next.epoch = 1;
  await next.lead(nodes.slice(1));
  for (const words of later) await next.write(items(words), nodes.slice(1), words === later.at(-1) ? trimTo : 0);
  await stop(next);
  return next.blocks[1]!;
}

test('an orphan: its difference and the fate of each item, before and after the repair, and in a bundle', async () => {
  const winner = await diverge('both=1 again=2 lost=3 reused=4 =5', ['new=0 both=1', 'x=0 again=2', 'reused=40']);
  const expected = (place: string) => ({
    committed: 'A',
    unread: [],
    versions: [
      { name: 'A', state: 'committed', hash: winner.hash },
      {
        name: 'B',
        state: 'uncommitted',
        holders: [{ name: 'r1', place }],
        difference: { base: 'A', payload: { counts: { removed: 1, added: 4, changed: 0, same: 1 } } },
        acknowledged: { answer: 'no' },
        fates: {
          searched: { heightFrom: '2', heightTo: '4' },
          items: [
            { key: 'both', fate: 'committed', position: { height: '2', index: 1 } },
            { key: 'again', fate: 'committed', position: { height: '3', index: 1 } },
            { key: 'lost', fate: 'absent' },
            { key: 'reused', fate: 'key-reused', position: { height: '4', index: 0 } },
            { fate: 'unknown' },
          ],
        },
      },
    ],
  });
  expect(await compare('--on', 'r1')).toMatchObject(expected('stream'));
  for (const order of ['r1,r2', 'r2,r1'])
    expect((await seq('stream', 'diff', '--on', order, '--to', '2')).differences).toEqual([
      { height: '2', kind: 'other', node: 'r1', has: writer.blocks[1]!.hash, wanted: winner.hash },
    ]);
  const { comparisons } = await seq('repair', 'plan');
  expect(comparisons).toMatchObject([expected('stream')]);
  expect(JSON.stringify(comparisons)).not.toMatch(/"preview"|"content"/);

  await repair();
  expect(await compare()).toMatchObject(expected('superseded'));
  const bundle = await exportBundle();
  expect(await compare(...bundle)).toEqual(await compare());
  const raw = await run('stream', 'inspect', '--height', '2', '--raw', 'B', ...bundle);
  expect(raw.stdout).toBe(Buffer.from(writer.blocks[1]!.data).toString());
  expect((await run('stream', 'inspect', '--height', '2', '--raw', 'C')).code).toBe(64);
  const { versions } = await compare(...(await exportBundle('--no-payloads')));
  expect([versions[1].difference.payload, versions[1].fates]).toEqual([null, undefined]);
});

test('after a repair → the row names the leader that wrote the block, and an orphan has its own age', async () => {
  await diverge('lost=1', ['won=1', 'later=1']);
  await repair();
  const { heights } = await seq('stream', 'inspect', '--height', '2');
  expect(heights).toMatchObject([{ epoch: '2', writer: 'seq-b' }]);
  // The test's blocks are stamped in 1970, and the repair has only just superseded this one.
  const [, age] = (await run('stream', 'orphans', '--fields', 'age')).stdout.split('\n');
  expect(Number.parseFloat(age!)).toBeGreaterThan(365 * 86_400);
});

test('blocks that nobody has any more: a key that is not found is unknown, and not absent', async () => {
  await diverge('lost=1 again=2', ['a=0', 'b=0', 'again=2', 'c=0'], 3);
  expect((await compare()).versions[0].fates.items).toMatchObject([
    { key: 'lost', fate: 'unknown' },
    { key: 'again', fate: 'committed', position: { height: '4' } },
  ]);
});

test('a flipped bit: a damaged copy, which is set aside by the repair', async () => {
  await writer.write(items('pay=1000'));
  await writer.write(items('last=1'));
  await stop(writer);
  const redis = new Redis(servers[1]!.port, '127.0.0.1');
  const entries = await redis.xrangeBuffer('seq:block:stream', '-', '+');
  const fields = entries[1]![1];
  const data = fields[fields.findIndex((name) => String(name) === 'data') + 1]!;
  data[data.length - 4]! ^= 8;
  await redis.del('seq:block:stream');
  for (const [id, values] of entries) await redis.xadd('seq:block:stream', id, ...values);
  redis.disconnect();
  const expected = (place: string) => ({
    state: 'damaged',
    copyOf: 'A',
    holders: [{ name: 'r2', place }],
    difference: {
      header: [],
      payload: {
        flippedBit: { offset: data.length - 4, bit: 3 },
        items: [{ key: 'pay', content: { changes: [{ base: '1000', other: '9000' }] } }],
      },
    },
  });
  for (const place of ['stream', 'set-aside']) {
    if (place === 'set-aside') await repair();
    expect((await compare()).versions[1]).toMatchObject(expected(place));
    expect((await compare(...(await exportBundle()))).versions[1]).toMatchObject(expected(place));
  }
});

test('a conflict prefers neither block, and the one that is discarded may have been acknowledged', async () => {
  const one = await writer.write(items('both=1 one=2'), [nodes[0]!]);
  Object.assign(writer.chain, { height: 1, hash: writer.blocks[0]!.hash });
  await writer.write(items('both=1 two=3'), [nodes[1]!]);
  await stop(writer);
  const undecided = { state: 'undecided', acknowledged: { answer: 'unknown' }, fates: { counts: { undecided: 2 } } };
  const expected = { committed: null, versions: [undecided, undecided] };
  expect(await compare()).toMatchObject(expected);
  expect((await seq('repair', 'plan')).comparisons).toMatchObject([expected]);
  expect((await seq('stream', 'diff', '--on', 'r1,r2')).differences).toMatchObject([{ wanted: null }]);

  await repair('--choose-block', one.hash, '--without-store', 'seq-a');
  expect((await compare()).versions).toMatchObject([
    { state: 'committed', hash: one.hash },
    { acknowledged: { answer: 'unknown' }, fates: { items: [{ fate: 'committed' }, { fate: 'absent' }] } },
  ]);
});

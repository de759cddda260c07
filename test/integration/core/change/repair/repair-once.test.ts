// @module-tag slow
// One plan, one apply: whatever plan is applied without interference, the next plan is empty. On real servers whose
// data was damaged in several ways at once, while nobody leads.
import * as fc from 'fast-check';
import type { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { systemClock, systemRandom } from '../../../../../src/core/base/system-clock.js';
import { bootstrap } from '../../../../../src/core/change/init/bootstrap.js';
import { RedisNode } from '../../../../../src/adapters/redis/node.js';
import { applyRepair, plannedRepair, type RepairOptions } from '../../../../../src/core/change/repair/repair.js';
import { plainClient } from '../../../../lua/fixture.js';
import { ChainWriter } from '../../../../support/store/chain-writer.js';
import '../../../../support/fuzz-seed.js';
import { startRedis, type RedisServer } from '../../../../support/servers/redis-server.js';

const CLUSTER = 'c0ffee00c0ffee00.1';
const STREAM = 'seq:block:stream';
const RECORD = 'seq:node:admission';
const EPOCH = 'seq:epoch:token';
const BLOCKS = 5;
const LIMIT_MS = 5000;

const headOf = async (redis: Redis): Promise<number> => Number(await redis.hget(RECORD, 'head'));
const addAbove = async (redis: Redis, fields: (string | Buffer)[]) =>
  redis.xadd(STREAM, `${(await headOf(redis)) + 1}-1`, ...fields);
const lastFields = async (redis: Redis) => (await redis.xrevrangeBuffer(STREAM, '+', '-', 'COUNT', 1))[0]![1];
const raiseHead = (redis: Redis) => redis.hincrby(RECORD, 'head', 1);

const DAMAGE = {
  'nothing by hand': () => Promise.resolve(),
  'an entry above the head': (redis) => addAbove(redis, ['data', 'x']),
  'an entry above the head, and the head raised': (redis) =>
    addAbove(redis, ['data', 'x']).then(() => raiseHead(redis)),
  'a copy of the head above it, and the head raised': async (redis) =>
    addAbove(redis, await lastFields(redis)).then(() => raiseHead(redis)),
  'two entries above the head, and the head raised': async (redis) => {
    for (const _ of [1, 2]) await addAbove(redis, ['data', 'x']).then(() => raiseHead(redis));
  },
  'the head raised': raiseHead,
  'another hash in the record': (redis) => redis.hset(RECORD, 'head_hash', 'ab'.repeat(32)),
  'a hole': (redis) => redis.xdel(STREAM, '2-1'),
  'no stream': (redis) => redis.del(STREAM),
  'a higher epoch': (redis) => redis.incrby(EPOCH, 5),
  'no epoch': (redis) => redis.del(EPOCH),
  'another incarnation': (redis) => redis.hset(RECORD, 'incarnation', 'other'),
  restarted: (redis) => redis.hset(RECORD, 'run', 'a+b'),
  wiped: (redis) => redis.flushall(),
} satisfies Record<string, (redis: Redis) => Promise<unknown>>;
type Damage = keyof typeof DAMAGE;

interface Scene {
  /** For each node: how many of the newest blocks it lacks, and what happens to it then. */
  nodes: [lacks: number, damage: Damage][];
}

let servers: RedisServer[] = [];
let clients: Redis[] = [];
beforeAll(async () => {
  servers = await Promise.all([1, 2, 3, 4, 5].map(() => startRedis()));
  clients = servers.map(plainClient);
});
afterAll(async () => {
  for (const client of clients) client.disconnect();
  await Promise.all(servers.map((server) => server.stop()));
});

async function arrange(scene: Scene, nodes: RedisNode[]): Promise<void> {
  await Promise.all(clients.map((client) => client.flushall()));
  await bootstrap({ nodes, cluster: CLUSTER, limitMs: LIMIT_MS, clock: systemClock, random: systemRandom });
  const writer = new ChainWriter(nodes, CLUSTER);
  writer.config = (await clients[0]!.hget(RECORD, 'config'))!;
  await writer.lead();
  for (let height = 1; height <= BLOCKS; height++) {
    const reached = nodes.filter((_, at) => height <= BLOCKS - scene.nodes[at]![0]);
    await writer.write([{ data: Buffer.from(`item ${height}`) }], reached);
    // A leader proposes nothing above a block that no quorum has.
    if (reached.length * 2 < nodes.length) break;
  }
  await Promise.all(nodes.map((node) => node.call({ script: 'release_lock', owner: writer.owner }, LIMIT_MS)));
  await writer.leave();
  for (const [at, [, damage]] of scene.nodes.entries()) await DAMAGE[damage](clients[at]!);
}

function optionsFor(nodes: RedisNode[]): RepairOptions {
  const nothing = (): void => undefined;
  return {
    nodes,
    lane: '',
    limitMs: LIMIT_MS,
    clock: systemClock,
    random: systemRandom,
    expectedCluster: CLUSTER,
    choose: [],
    reason: 'test',
    host: 'here',
    expect: {},
    dryRun: false,
    timeoutMs: 60_000,
    progress: nothing,
    changing: nothing,
    unchanged: nothing,
    step: nothing,
    confirm: () => Promise.resolve(),
    operator: { by: 'ops@here', host: 'here', command: 'seq repair apply' },
  };
}

function nodesOf(scene: Scene): RedisNode[] {
  const identity = { cluster: CLUSTER, lane: '' };
  return scene.nodes.map((_, at) => new RedisNode({ id: `r${at + 1}`, url: servers[at]!.url, identity }));
}

/** The steps that are left after one apply. null: there was no plan that anybody may apply. */
async function leftAfterApply(scene: Scene): Promise<string[] | null> {
  const nodes = nodesOf(scene);
  const options = optionsFor(nodes);
  try {
    await arrange(scene, nodes);
    const { plan } = await plannedRepair(options);
    if (plan.hand.by === 'nobody' || plan.steps.length === 0) return null;
    await applyRepair(options);
    return (await plannedRepair(options)).plan.steps.map(({ node, kind }) => `${node} ${kind}`);
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
}

const SOUND: Scene['nodes'][number] = [0, 'nothing by hand'];
const DAMAGES = Object.keys(DAMAGE) as Damage[];

test.each(DAMAGES.filter((damage) => damage !== 'a higher epoch' && damage !== 'nothing by hand'))(
  'repair: %s on one node of three → one apply leaves nothing to do',
  async (damage) => expect(await leftAfterApply({ nodes: [SOUND, SOUND, [0, damage]] })).toEqual([]),
  60_000,
);

test('repair: any damage on three or five nodes → the plan after an apply is empty', async () => {
  const damage = fc.oneof(fc.constant<Damage>('nothing by hand'), fc.constantFrom(...DAMAGES));
  const node = fc.tuple(fc.constantFrom(0, 0, 1, 2), damage);
  const nodes = fc.constantFrom(3, 5).chain((length) => fc.array(node, { minLength: length, maxLength: length }));
  await fc.assert(
    fc.property(fc.record({ nodes }), async (scene) => {
      const left = await leftAfterApply(scene);
      fc.pre(left !== null);
      expect(left).toEqual([]);
    }),
    { numRuns: Number(process.env['SEQ_RUNS'] ?? 40), endOnFailure: true },
  );
}, 300_000);

test('repair: a head is settled before a node is admitted again → the term comes back to that node', async () => {
  expect(await leftAfterApply({ nodes: [SOUND, [2, 'no stream'], [2, 'nothing by hand']] })).toEqual([]);
}, 60_000);

test('repair: several nodes need a new incarnation, and others have higher epochs → one apply is enough', async () => {
  const nodes: Scene['nodes'] = [
    SOUND,
    [1, 'another hash in the record'],
    [0, 'a higher epoch'],
    [0, 'wiped'],
    [2, 'a higher epoch'],
  ];
  expect(await leftAfterApply({ nodes })).toEqual([]);
}, 60_000);

test('repair: the quorum needs a node with a higher epoch that lacks the head → one apply is enough', async () => {
  const nodes: Scene['nodes'] = [
    [2, 'a higher epoch'],
    [1, 'nothing by hand'],
    [0, 'restarted'],
  ];
  expect(await leftAfterApply({ nodes })).toEqual([]);
}, 60_000);

test('repair: a killed repair left a head pending, and its locks stand → the next one does not say that all is done', async () => {
  const scene: Scene = { nodes: [[1, 'nothing by hand'], SOUND, [1, 'nothing by hand']] };
  const nodes = nodesOf(scene);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  await arrange(scene, nodes);
  const killed = new ChainWriter(nodes, CLUSTER, '', 'repair.there');
  killed.config = (await clients[0]!.hget(RECORD, 'config'))!;
  killed.epoch = 1;
  await killed.lead();
  await killed.leave();
  await expect.poll(() => Promise.all(clients.map((one) => one.exists('seq:sequencer:repair.there')))).not.toContain(1);

  const { plan, evidence } = await plannedRepair(optionsFor(nodes));
  expect(evidence.view.leader?.id).toBe('repair.there');
  expect(plan.steps.map(({ node, kind }) => `${node} ${kind}`)).toEqual(['r1 backfill', 'r2 settle', 'r3 backfill']);
  await expect(applyRepair(optionsFor(nodes))).rejects.toMatchObject({ code: 'LOCKS_HELD' });
}, 60_000);

// @module-tag slow
// No value is fatal: a number that somebody wrote by hand on one node of three stops nobody, for every number that the
// protocol carries. Either the leader takes the node back by itself, or status and doctor name the node and a command
// that ends it. The rows for the epoch are in memory-identity.test.ts. On real servers and processes.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import type { Redis } from 'ioredis';
import { afterAll, expect, test } from 'vitest';
import { blockHash } from '../../../../src/core/format/chain/block.js';
import {
  afterTest,
  client,
  endAll,
  endAllAfterEach,
  flagsOf,
  initialise,
  redis,
  start,
  view,
  type LiveSequencer,
} from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

/** A row that leaves the cluster healthy passes it on to the next one. */
let shared: { a: LiveSequencer; nodes: Three } | undefined;
let row = 0;
endAllAfterEach(() => shared !== undefined);
afterAll(endAll);

const RECORD = 'seq:node:admission';
const STREAM = 'seq:block:stream';
const END = '9007199254740991'; // 2^53 − 1
const CEILING = '281474976710656'; // 2^48, the greatest number that a script takes

type Three = Record<'r1' | 'r2' | 'r3', RedisServer>;

/** Returns when nothing is under way any more that would write over an edit, or make it that of an older state. */
async function led(more: string[] = []): Promise<{ a: LiveSequencer; nodes: Three }> {
  await endAll();
  const nodes = { r1: await redis(), r2: await redis(), r3: await redis() };
  await initialise(nodes);
  const a = await start('a', nodes, more);
  // The first leader closes the open settings with a new configuration, and renews its term for that.
  await until('the settings to be closed', async () => !(await view(nodes.r1)).config.includes(' open=') || undefined);
  await settle(a, nodes);
  return { a, nodes };
}

async function settle(a: LiveSequencer, nodes: Three): Promise<void> {
  await until('a key to be sequenced', () => a.submit(`first-${row}`));
  await until('r2 to be in step', () => inStep({ ...nodes, r3: nodes.r2 }));
  await until('r3 to be in step', () => inStep(nodes));
}

async function sharedCluster(): ReturnType<typeof led> {
  row += 1;
  if (shared === undefined) shared = await led();
  else await settle(shared.a, shared.nodes);
  afterTest(() => (shared = undefined));
  return shared;
}

/** Kills the sequencer of the shared cluster, and starts another one with an empty store. */
async function replaceLeader(): Promise<LiveSequencer> {
  shared!.a.child.kill('SIGKILL');
  return (shared!.a = await start(`b${row}`, shared!.nodes));
}

/** r3 counts, has what the others have, and knows the same configuration. */
async function inStep({ r1, r3 }: Three): Promise<true | undefined> {
  const one = await view(r1);
  const three = await view(r3);
  const same = three.epoch === one.epoch && three.head >= one.head && three.config === one.config;
  return three.admission === 'admitted' && same && three.incarnation !== '' ? true : undefined;
}

const REPAIRED: [string, (r3: Redis) => Promise<unknown>][] = [
  ['the height of the head: 2^53-1', (r3) => r3.hset(RECORD, 'head', END)],
  ['the height of an entry: 2^53-1', (r3) => r3.xadd(STREAM, `${END}-1`, 'height', END, 'epoch', '1')],
  ['the floor: 2^53-1', (r3) => r3.hset(RECORD, 'floor', END)],
  ['the floor: 2^48', (r3) => r3.hset(RECORD, 'floor', CEILING)],
  ['the epoch of the head: 2^53-1', (r3) => r3.hset(RECORD, 'head_epoch', END)],
];

test.each(REPAIRED)(
  '%s → damage: the leader takes the node back by itself',
  async (_, write) => {
    const { a, nodes } = await sharedCluster();
    const { incarnation } = await view(nodes.r3);
    await write(client(nodes.r3));
    await until('r3 to have a new incarnation', async () =>
      (await inStep(nodes)) && (await view(nodes.r3)).incarnation !== incarnation ? true : undefined,
    );
    await until('a key to be sequenced all the same', () => a.submit(`second-${row}`));
  },
  180_000,
);

test.each([`${END}.0`, `${CEILING}.999999`, '1.9999999'])(
  'the version of the configuration: %s → nobody follows it; the command that is named ends it',
  async (version) => {
    const { a, nodes } = await sharedCluster();
    const r3 = client(nodes.r3);
    const text = (await r3.hget(RECORD, 'config')) ?? '';
    await r3.hset(RECORD, 'config', text.replace(/^\S+/, version));
    await until('a key to be sequenced all the same', () => a.submit(`second-${row}`));
    const way = `redis-cli -u ${nodes.r3.url} hdel seq:node:admission config`;
    for (const words of [['status'], ['doctor'], ['repair', 'plan']]) {
      const ran = await runSeq(newHome(), [...words, ...flagsOf(nodes), '--node-timeout', '2s', '--json']);
      expect(ran.stdout, words.join(' ')).toContain(way);
      expect(ran.stdout, words.join(' ')).toContain(`its membership record has version ${version}`);
      expect(ran.stdout, 'what a leader cannot do').not.toContain('repair apply');
    }
    // Another term is not stopped by it, and does not take it over.
    const b = await replaceLeader();
    await until('b to lead', b.leads);
    await until('a key to be sequenced by b', () => b.submit(`third-${row}`));
    expect((await view(nodes.r1)).config).not.toContain(version);
    const [command = '', ...args] = way.split(' ');
    expect(spawnSync(command, args, { encoding: 'utf8' })).toMatchObject({ status: 0 });
    await until('r3 to be in step', () => inStep(nodes));
  },
  180_000,
);

test('another configuration of the same version → nobody follows it; the command that is named ends it', async () => {
  const { a, nodes } = await sharedCluster();
  const r1 = client(nodes.r1);
  const r3 = client(nodes.r3);
  const text = (await r3.hget(RECORD, 'config')) ?? '';
  // Whoever counted by it would count two of these two, and one of them may be a stranger.
  const rival = text.replace(/ r2=\S+/, '');
  await r3.hset(RECORD, 'config', rival);
  await until('a key to be sequenced all the same', () => a.submit(`second-${row}`));
  const way = `redis-cli -u ${nodes.r3.url} hdel seq:node:admission config`;
  for (const words of [['status'], ['doctor'], ['repair', 'plan']]) {
    const ran = await runSeq(newHome(), [...words, ...flagsOf(nodes), '--node-timeout', '2s', '--json']);
    expect(ran.stdout, words.join(' ')).toContain(way);
    expect(ran.stdout, words.join(' ')).toContain('has the same version as on the other nodes, but different content');
  }
  const b = await replaceLeader();
  await until('b to lead', b.leads);
  await until('a key to be sequenced by b', () => b.submit(`third-${row}`));
  expect([await r1.hget(RECORD, 'config'), await r3.hget(RECORD, 'config')]).toEqual([text, rival]);
  const [command = '', ...args] = way.split(' ');
  expect(spawnSync(command, args, { encoding: 'utf8' })).toMatchObject({ status: 0 });
  await until('r3 to be in step', () => inStep(nodes));
}, 180_000);

const generation = (is: string) => (text: string) => text.replace(/\.\d+$/, is);
const setting = (name: string, is: string) => (text: string) =>
  text.replace(new RegExp(`${name}=\\S+`), `${name}=${is}`);
/** What is edited in the record, how, and whether a node alone of three is the one that is right afterwards. */
const IN_RECORDS: [string, 'cluster' | 'config', (text: string) => string][] = [
  ['a generation of 2^53-1', 'cluster', generation(`.${END}`)],
  ['a generation of 2^31 + 1', 'cluster', generation('.2147483649')],
  ['a negative generation', 'cluster', generation('.-1')],
  ['a generation of letters', 'cluster', generation('.abc')],
  ['no generation', 'cluster', generation('')],
  ['a window of letters', 'config', setting('dedup-ms', 'abc')],
  ['a negative window', 'config', setting('dedup-ms', '-5')],
  ['a number of keys above the end', 'config', setting('dedup-items', END)],
  ['a largest block of nothing', 'config', setting('max-block', '0')],
  ['a largest block of 2^60', 'config', setting('max-block', '1152921504606846976')],
  ['a configuration without members', 'config', (text) => text.replace(/ \| .*/, ' |')],
];

/** Runs what `seq status` says, as somebody would who knows nothing else, until it names no command of redis-cli. */
async function obeyStatus(nodes: Three): Promise<string[]> {
  const ran: string[] = [];
  for (let round = 0; round < 5; round++) {
    const { stdout } = await runSeq(newHome(), ['status', ...flagsOf(nodes), '--node-timeout', '2s', '--json']);
    const { findings } = (JSON.parse(stdout) as { data: { findings: { next: string[] }[] } }).data;
    const commands = findings.flatMap(({ next }) => next).filter((line) => line.startsWith('redis-cli'));
    if (commands.length === 0) return ran;
    for (const line of commands) {
      const [command = '', ...args] = line.split(' ');
      expect(spawnSync(command, args, { encoding: 'utf8' }), line).toMatchObject({ status: 0 });
    }
    ran.push(...commands);
  }
  throw new Error(`status names commands without end: ${ran.join('\n')}`);
}

test.each([['a generation of 7', 'cluster', generation('.7')] as const, ...IN_RECORDS])(
  '%s on one node → the others go on, also under a new leader; what status names ends it',
  async (_, field, edit) => {
    const { a, nodes } = await sharedCluster();
    const r3 = client(nodes.r3);
    await r3.hset(RECORD, field, edit((await r3.hget(RECORD, field)) ?? ''));
    await until('a key to be sequenced all the same', () => a.submit(`second-${row}`));
    const b = await replaceLeader();
    await until('a key to be sequenced by b', () => b.submit(`third-${row}`));
    expect(await obeyStatus(nodes)).not.toEqual([]);
    await until('r3 to be in step', () => inStep(nodes));
  },
  180_000,
);

test.each(IN_RECORDS)(
  '%s on two nodes → nobody leads; what status names undoes it, and nothing is lost',
  async (_, field, edit) => {
    const { a, nodes } = await sharedCluster();
    const receipt = await until('a receipt', () => a.submit(`second-${row}`));
    for (const node of [nodes.r2, nodes.r3]) {
      const one = client(node);
      await one.hset(RECORD, field, edit((await one.hget(RECORD, field)) ?? ''));
    }
    const b = await replaceLeader();
    expect(await obeyStatus(nodes)).not.toEqual([]);
    expect(await until('the key to be known', () => b.submit(`second-${row}`))).toMatchObject({
      height: receipt.height,
    });
    await until('r3 to be in step', () => inStep(nodes));
  },
  180_000,
);

test('an epoch just below the ceiling on two nodes → no block bears it; status names the way back', async () => {
  const { a, nodes } = await led();
  const receipt = await until('a receipt', () => a.submit('second'));
  for (const node of [nodes.r2, nodes.r3]) await client(node).set('seq:epoch:token', Number(CEILING) - 1);
  await until('a to lose its term', async () => ((await a.leads()) ? undefined : true));
  expect(new Set(await obeyStatus(nodes)).size).toBe(2);
  const recover = ['cluster', 'recover', ...flagsOf(nodes), '--node-timeout', '2s', '--accept-possible-loss', '--json'];
  await until('the recovery', async () => {
    const { data } = JSON.parse((await runSeq(newHome(), [...recover, '--dry-run'])).stdout) as {
      data: { digest: string };
    };
    return (await runSeq(newHome(), [...recover, '--confirm', data.digest])).code === 0 || undefined;
  });
  const b = await start('b', nodes);
  expect(await until('the key to be known', () => b.submit('second'))).toMatchObject({ height: receipt.height });
  expect((await view(nodes.r3)).epoch).toBeLessThan(1000);
}, 180_000);

test('a generation of 7 on two nodes → as after a recovery: the sequencers end, and go on in it', async () => {
  const { a, nodes } = await led();
  const receipt = await until('a receipt', () => a.submit('second'));
  for (const node of [nodes.r2, nodes.r3]) {
    const one = client(node);
    await one.hset(RECORD, 'cluster', generation('.7')((await one.hget(RECORD, 'cluster')) ?? ''));
  }
  await until('a to end', async () => a.ended() ?? undefined);
  const b = await start('b', nodes);
  expect(await until('the key to be known', () => b.submit('second'))).toMatchObject({ height: receipt.height });
  const asked = [...flagsOf(nodes), '--node-timeout', '2s', '--json'];
  const status = await runSeq(newHome(), ['status', ...asked]);
  expect(JSON.parse(status.stdout).data.findings).toContainEqual(
    expect.objectContaining({ code: 'NODE_FOREIGN', next: [expect.stringMatching(/^seq cluster recover --dry-run/)] }),
  );
  const recovered = await runSeq(newHome(), ['cluster', 'recover', ...asked]);
  expect(JSON.parse(recovered.stdout).data).toMatchObject({ rejoined: ['r1'] });
  await until('r1 to be in step', () => inStep({ ...nodes, r1: nodes.r3, r3: nodes.r1 }));
}, 180_000);

test.each([END, CEILING])(
  'the timestamp of a pending block: %s → the next leader goes on',
  async (timestamp) => {
    // It makes no empty blocks. Otherwise r3 may lack the last one, and the entry below would contradict that.
    const { a, nodes } = await led(['--rest']);
    a.child.kill('SIGKILL');
    await once(a.child, 'exit');
    const r3 = client(nodes.r3);
    const { head, headHash, epoch, cluster } = await view(nodes.r3);
    const block = { height: head + 1, parent: headHash, timestamp: Number(timestamp), data: Buffer.from('') };
    const entry = { ...block, data: '', epoch, hash: blockHash(block), owner: 'a/x' };
    expect(cluster).not.toBe('');
    await r3.xadd(
      STREAM,
      `${head + 1}-${epoch}`,
      ...Object.entries(entry).flatMap(([key, value]) => [key, `${value}`]),
    );
    await r3.hset(RECORD, 'head', head + 1, 'head_hash', entry.hash, 'head_epoch', epoch);
    const b = await start('b', nodes);
    await until('b to lead', b.leads);
    await until('a key to be sequenced', () => b.submit('second'));
    await until('r3 to be in step', () => inStep(nodes));
  },
  180_000,
);

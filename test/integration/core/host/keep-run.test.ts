// @module-tag slow
// `seq run --keep` on real servers: sequencers that join trimmed peers, and readers below the first block.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SequencerClient } from '../../../../src/index.js';
import {
  afterTest,
  client,
  endAllAfterEach,
  flagsOf,
  initialise,
  redis,
  start,
  type LiveSequencer,
  type Nodes,
} from '../../../support/live-sequencers.js';
import { eventually, until } from '../../../support/patience.js';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import { newHome, root, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

const RETAIN = ['--retain-uncopied=0', '--retain-blocks', '4', '--rest'];
const KEEP = [...RETAIN, '--keep', '10'];
const ask = async (...args: string[]) => JSON.parse((await runSeq(newHome(), [...args, '-o', 'json'])).stdout);

async function cluster(): Promise<Nodes> {
  const nodes = { r1: await redis(), r2: await redis(), r3: await redis() };
  await initialise(nodes, ['--dedup-items', '8']);
  return nodes;
}

type Status = { firstHeight: number; height: number; ready: boolean };
const statusWhen = (one: LiveSequencer, holds: (status: Status) => boolean, path = '/v1'): Promise<Status> =>
  until(`${holds} at ${one.id}`, async () => {
    const status = await one.get<Status>(`${path}/status`);
    return status && holds(status) ? status : undefined;
  });
const trimmed = (one: LiveSequencer) => statusWhen(one, ({ firstHeight, height }) => height - firstHeight === 9);
const logged = (one: LiveSequencer, words: RegExp) =>
  until(`${words}`, async () => one.log.find((line) => words.test(line)));

/** One block for each key. Returns the last receipt. */
async function submit(to: LiveSequencer, prefix: string, count: number) {
  for (let at = 1; ; at++) {
    const receipt = await until('a receipt', () => to.submit(`${prefix}${at}`));
    if (at === count) return receipt;
  }
}

async function kill({ child }: LiveSequencer, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
  await new Promise((ended) => child.once('exit', ended).kill(signal));
}

test('keep: an empty store joins a trimmed peer → it leads with the same keys; readers are told', async () => {
  const nodes = await cluster();
  const a = await start('a', nodes, KEEP);
  const last = await submit(a, 'k', 30);
  const { firstHeight } = await trimmed(a);

  for (const path of ['/v1/blocks/1', '/v1/blocks?from=1']) {
    const answer = await fetch(a.url + path);
    expect([answer.status, await answer.json()]).toMatchObject([
      404,
      { error: { code: 'BLOCK_TRIMMED', firstHeight } },
    ]);
  }
  const told = { code: 'BLOCK_TRIMMED', message: expect.stringContaining(`begins at height ${firstHeight}`) };
  expect((await ask('stream', 'tail', ...flagsOf(nodes), '--from', '1')).error).toMatchObject(told);
  const reader = new SequencerClient({ urls: [a.url] });
  afterTest(() => reader.close());
  await expect(reader.follow({ from: 1 })[Symbol.asyncIterator]().next()).rejects.toMatchObject(told);

  const b = await start('b', nodes, RETAIN);
  expect(await statusWhen(b, ({ ready }) => ready)).toMatchObject({ firstHeight });
  await kill(a);
  expect(await until('a receipt', () => b.submit('k30'))).toMatchObject({ height: last.height, index: last.index });
});

test('history: terms that the nodes have trimmed → they come from the stores, with their leaders', async () => {
  const nodes = await cluster();
  const store = join(newHome(), 'store');
  const a = await start('a', nodes, RETAIN, store);
  const ofA = await submit(a, 'k', 6);
  await kill(a);
  const ofB = await submit(await start('b', nodes, RETAIN, store), 'l', 10);
  const { terms } = (await ask('history', ...flagsOf(nodes))).data;
  expect(terms[0]).toMatchObject({ leader: 'b', epoch: String(ofB.epoch), trimmed: false, current: true });
  expect(terms).toContainEqual(expect.objectContaining({ leader: 'a', epoch: String(ofA.epoch), trimmed: false }));
  expect(terms.at(-1)).toMatchObject({ leader: 'a', heightFrom: '1', current: false });
});

test('keep: the peers were trimmed beyond a stopped store → it says so, and begins anew only with --keep', async () => {
  const nodes = await cluster();
  const store = join(newHome(), 'store');
  const a = await start('a', nodes, KEEP);
  await submit(a, 'k', 2);
  const before = await start('b', nodes, RETAIN, store);
  await statusWhen(before, ({ ready, height }) => ready && height > 0);
  await kill(before);
  await submit(a, 'l', 30);
  const { firstHeight } = await trimmed(a);
  const unbounded = await start('b', nodes, RETAIN, store);
  await logged(unbounded, new RegExp(`the oldest available block is ${firstHeight}: .*an empty --store`));
  expect(await unbounded.get('/v1/status')).toMatchObject({ firstHeight: 1, ready: false });
  const stranded = /sequencers have trimmed the blocks that it needs; restart it with a --backup .* with --keep/;
  await until('the finding', async () => stranded.exec(JSON.stringify(await ask('status', ...flagsOf(nodes))))?.[0]);
  await kill(unbounded);
  const bounded = await start('b', nodes, KEEP, store);
  expect(await statusWhen(bounded, ({ ready }) => ready)).toMatchObject({ firstHeight });
});

test('keep: with a backup → feeds, a new child and a new store get the old blocks from it', async () => {
  const nodes = await cluster();
  const store = join(newHome(), 'store');
  const backup = ['--backup', join(newHome(), 'backup'), '--backup-every', '1s'];
  const a = await start('a', nodes, [...KEEP, ...backup], store);
  const { height } = await submit(a, 'k', 30);
  await trimmed(a);
  const feed = await (await fetch(`${a.url}/v1/blocks?from=1&to=${height}`)).text();
  const heights = feed
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).height);
  expect(heights).toEqual(Array.from({ length: height }, (_, at) => at + 1));
  expect(await a.block(2)).toMatchObject({ height: 2 });
  const tail = await runSeq(newHome(), ['stream', 'tail', ...flagsOf(nodes), '--from', '1', '--raw']);
  expect(tail.stdout.trim().split('\n')).toEqual(Array.from({ length: 30 }, (_, at) => `k${at + 1}`));
  await until('the head in the backup', async () =>
    Number((await ask('backup', 'ls', backup[1]!)).data.lanes[0].height) >= height ? true : undefined,
  );
  await kill(a);

  const child = ['--apply', '--', process.execPath, join(root, 'examples/tally.mjs')];
  const starved = await start('a', nodes, [...KEEP, ...child], store);
  await logged(starved, /the child process needs block 1: .*which now begins at height/);
  await kill(starved);
  const fed = await start('a', nodes, [...KEEP, ...backup, ...child], store);
  await until('a leader whose child has every block', fed.leads);
  await kill(fed);

  const alone = await start('b', nodes, [...RETAIN, ...backup]);
  expect(await until('a receipt', () => alone.submit('k30'))).toMatchObject({ height });
  // It leads before it has backfilled the older blocks.
  expect(await statusWhen(alone, (status) => !('backfillTo' in status))).toMatchObject({ firstHeight: 1 });
});

test('keep: all is lost, and the restore ends just above the first block → every step warns of missing keys', async () => {
  const nodes = await cluster();
  const home = newHome();
  const [store, backup, restored] = ['store', 'backup', 'restored'].map((name) => join(home, name)) as [
    string,
    string,
    string,
  ];
  const a = await start('a', nodes, KEEP, store);
  await submit(a, 'k', 20);
  await trimmed(a);
  // The status shows a trim before it is on disk, so a crash could undo it.
  await kill(a, 'SIGTERM');
  await ask('backup', 'create', backup, '--store', store);
  const { heightFrom } = (await ask('backup', 'ls', backup)).data.lanes[0];
  expect(Number(heightFrom)).toBeGreaterThan(1);
  const restore = ['backup', 'restore', backup, '--to-height', String(Number(heightFrom) + 1), '--store'];
  expect((await ask(...restore, join(home, 'refused'))).error).toMatchObject({ code: 'KEYS_MISSING' });
  expect(await ask(...restore, restored, '--accept-missing-keys')).toMatchObject({
    error: null,
    warnings: [expect.stringContaining('sequenced twice')],
  });

  for (const node of Object.values(nodes)) await client(node as RedisServer).flushall();
  const gone = ['--old-server-is-gone', 'r1,r2,r3', '--node-timeout', '2s'];
  const recover = ['cluster', 'recover', ...flagsOf(nodes), ...gone, '--store', restored];
  const planned = await ask(...recover, '--dry-run');
  expect(JSON.stringify(planned)).toContain('may lack de-duplication keys');
  expect(await ask(...recover, '--accept-possible-loss', '--confirm', planned.data.digest)).toMatchObject({ ok: true });
  await logged(await start('a', nodes, KEEP, restored), /ALARM KEYS_MISSING/);
});

test('keep: only one store has the old blocks → its drain warns, and that of the other does not', async () => {
  const nodes = await cluster();
  const flags = [...flagsOf(nodes), '--node-timeout', '2s'];
  await ask('lane', 'add', 'x', ...flags);
  const [a] = await Promise.all([
    start('a', nodes, ['--lanes', '*', '--retain-uncopied=0', '--retain-blocks', '12']),
    start('b', nodes, ['--lanes', '*', '--retain-uncopied=0', '--retain-blocks', '12', '--keep', '2']),
  ]);
  const post = () => fetch(`${a.url}/v1/lanes/x/submit`, { method: 'POST', body: 'x' });
  for (let at = 0; at < 20; at++)
    await until('a receipt', async () => (await post().catch(() => undefined))?.ok || undefined);
  const drain = (id: string) => ask('lane', 'drain', id, '--dry-run', ...flags);
  await eventually(async () => {
    expect(JSON.stringify(await drain('a'))).toMatch(/a has the only known copy of blocks 1 to \d+ of lane x/);
    expect(await drain('b')).toMatchObject({ ok: true, warnings: [] });
  });
});

test('keep: a fleet → one size for all lanes; what cannot go is named in the log, status and metrics', async () => {
  const nodes = await cluster();
  expect(await ask('lane', 'add', 'old', 'new', ...flagsOf(nodes), '--node-timeout', '2s')).toMatchObject({ ok: true });
  const a = await start('a', nodes, ['--lanes', '*', '--retain-uncopied=0', '--retain-blocks', '20', '--keep', '2MiB']);
  const write = async (lane: string, count: number, bytes: number): Promise<void> => {
    const post = () => fetch(`${a.url}/v1/lanes/${lane}/submit`, { method: 'POST', body: Buffer.alloc(bytes, 'x') });
    for (let at = 0; at < count; at++)
      await until('a receipt', async () => (await post().catch(() => undefined))?.ok || undefined);
  };
  await write('old', 60, 20_000);
  const { height: idle } = await statusWhen(a, () => true, '/v1/lanes/new');
  await write('new', 60, 20_000);
  await statusWhen(a, ({ firstHeight }) => firstHeight > 1, '/v1/lanes/old');
  expect((await statusWhen(a, () => true, '/v1/lanes/new')).firstHeight).toBeLessThanOrEqual(idle + 1);

  await write('new', 20, 200_000);
  await logged(a, /STORE_OVER_BOUND.*the nodes still retain them|the nodes still retain them.*STORE_OVER_BOUND/);
  await until(
    'the finding',
    async () =>
      JSON.stringify(await ask('status', '--lanes', '*', ...flagsOf(nodes))).includes('STORE_OVER_BOUND') || undefined,
  );
  expect(await (await fetch(`${a.url}/metrics`)).text()).toMatch(/^seq_store_over_bound\S* 1$/m);
  await write('new', 25, 10);
  await logged(a, /within --keep 2MiB again/);
});

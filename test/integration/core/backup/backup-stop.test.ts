// @module-tag slow
// What `seq run --backup` does for its backup at a stop, after a purge, and when the flag or the target is lost.
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { readCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { headOf } from '../../../../src/core/backup/catalog/holdings.js';
import {
  endAllAfterEach,
  flagsOf,
  initialise,
  redis,
  start,
  type LiveSequencer,
  type Nodes,
} from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

async function cluster(flags: string[] = []): Promise<{ nodes: Nodes; target: string; store: string }> {
  const nodes = { r1: await redis(), r2: await redis(), r3: await redis() };
  await initialise(nodes, flags);
  return { nodes, target: join(newHome(), 'backup'), store: join(newHome(), 'store') };
}

const submit = (to: LiveSequencer, key: string) => until(`a receipt for ${key}`, () => to.submit(key));
const logged = (one: LiveSequencer, words: RegExp) =>
  until(`${words}`, async () => one.log.find((line) => words.test(line)));
const savedTo = async (target: string): Promise<number> =>
  Math.max(0, ...(await readCatalog(folderTarget(target), {})).chains.map(headOf));
const firstRound = (target: string) => until('a round', async () => (await savedTo(target)) > 0 || undefined);

async function terminate({ child }: LiveSequencer): Promise<unknown> {
  child.kill('SIGTERM');
  return (await once(child, 'exit'))[0];
}

test('stop: items came after the last round → the backup has them', async () => {
  const { nodes, target } = await cluster();
  const a = await start('a', nodes, ['--backup', target]);
  await submit(a, 'early');
  await firstRound(target);
  const { height } = await submit(a, 'late');
  expect(await terminate(a)).toBe(0);
  expect(await savedTo(target)).toBeGreaterThanOrEqual(Number(height));
});

test.each([
  ['only this store has an item', 74, { hasItem: true, hasStandby: false }],
  ['the blocks are empty', 0, { hasItem: false, hasStandby: false }],
  ['a standby has the item', 0, { hasItem: true, hasStandby: true }],
])('stop: the target cannot be written, and %s → exit code %i', async (_, code, { hasItem, hasStandby }) => {
  const { nodes, target } = await cluster();
  writeFileSync(target, 'a file is in the way');
  const a = await start('a', nodes, ['--backup', target]);
  await logged(a, /ENOTDIR/);
  const b = hasStandby ? await start('b', nodes, []) : undefined;
  if (hasItem) await submit(b ?? a, 'item');
  expect(await terminate(a)).toBe(code);
});

test('start: the target has become empty meanwhile → no new backup begins there', async () => {
  const { nodes, target, store } = await cluster();
  const flags = ['--backup', target, '--backup-every', '1s'];
  const a = await start('a', nodes, flags, store);
  await until('a mark', async () => (await a.submit('item')) && ((await savedTo(target)) > 0 || undefined));
  await terminate(a);
  renameSync(target, `${target}.unmounted`);
  await logged(await start('a', nodes, flags, store), /BACKUP_UNREACHABLE/);
  expect(existsSync(target)).toBe(false);
});

test('keep: --backup is dropped → nothing is deleted until that is stated to be intended', async () => {
  const { nodes, target, store } = await cluster(['--dedup-items', '2']);
  const keep = ['--retain-uncopied=0', '--retain-blocks', '4', '--keep', '6'];
  const firstHeight = async (one: LiveSequencer) => (await one.get<{ firstHeight: number }>('/v1/status'))?.firstHeight;
  const first = await start('a', nodes, ['--backup', target], store);
  await submit(first, 'saved');
  await terminate(first);
  const dropped = await start('a', nodes, keep, store);
  for (let at = 0; at < 20; at++) await submit(dropped, `k${at}`);
  await logged(dropped, /"neededBy":"dropped-backup"/);
  expect(await firstHeight(dropped)).toBe(1);
  await terminate(dropped);
  const intended = await start('a', nodes, [...keep, '--intended', 'backup'], store);
  await until('a trim', async () => ((await firstHeight(intended)) ?? 0) > 1 || undefined);
});

const ask = async (...args: string[]) => JSON.parse((await runSeq(newHome(), [...args, '-o', 'json'])).stdout);

/** The lanes t-1 and t-2 have an item each, and files of their own in the backup. Then t-2 is purged. */
async function purgedFleet({ nodes, target, store }: Awaited<ReturnType<typeof cluster>>): Promise<LiveSequencer> {
  await ask('lane', 'add', 't-1', 't-2', ...flagsOf(nodes));
  const a = await start('a', nodes, ['--lanes', 't-*'], store);
  await until('the HTTP server', () => a.get('/v1/lanes/t-1/status'));
  for (const lane of ['t-1', 't-2'])
    await until(
      'a receipt',
      async () => (await fetch(`${a.url}/v1/lanes/${lane}/submit`, { method: 'POST', body: 'item' })).ok || undefined,
    );
  await ask('backup', 'create', target, '--store', store);
  expect(lanesIn(target)).toEqual(['t-1', 't-2']);
  const purge = ['lane', 'rm', 't-2', '--purge', ...flagsOf(nodes)];
  const { stdout, stderr } = await runSeq(newHome(), [...purge, '--dry-run', '-o', 'table']);
  await ask(...purge, '--confirm', /--confirm (\w+)/.exec(stdout + stderr)![1]!);
  return a;
}

function lanesIn(target: string): string[] {
  return readdirSync(join(target, 'seq-backup-1')).flatMap((name) => /^t-\d/.exec(name) ?? []);
}

test('purge: seq backup create alone writes the backup → it deletes the lane', async () => {
  const site = await cluster();
  await purgedFleet(site);
  const { warnings } = await ask('backup', 'create', site.target, '--store', site.store);
  expect([lanesIn(site.target), warnings]).toEqual([['t-1'], []]);
});

test('purge: the sequencer cannot delete → it is unfinished work until it can', async () => {
  const site = await cluster();
  const { nodes, target, store } = site;
  await terminate(await purgedFleet(site));
  // A prune begins by writing and deleting this file.
  const obstacle = join(target, 'seq-backup-1/_registry/may-be-deleted');
  mkdirSync(join(obstacle, 'in-the-way'), { recursive: true });
  await start('a', nodes, ['--lanes', 't-*', '--backup', target, '--backup-every', '1s'], store);
  const unfinished = async (): Promise<string> =>
    ((await ask('status', ...flagsOf(nodes))).data.report.unfinished ?? [])
      .map(({ kind }: { kind: string }) => kind)
      .join();
  await until('unfinished work', async () => (await unfinished()) === 'purge' || undefined);
  expect(lanesIn(target)).toEqual(['t-1', 't-2']);
  rmSync(obstacle, { recursive: true });
  await until('no unfinished work', async () => (await unfinished()) === '' || undefined);
  expect(lanesIn(target)).toEqual(['t-1']);
});

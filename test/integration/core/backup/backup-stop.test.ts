// @module-tag slow
// What `seq run --backup` does for its backup at a stop, after a purge, and when the flag or the target is lost.
import { once } from 'node:events';
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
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

test('purge: seq backup create alone writes the backup → it deletes the lane', async () => {
  const { nodes, target, store } = await cluster();
  const ask = async (...args: string[]) => JSON.parse((await runSeq(newHome(), [...args, '-o', 'json'])).stdout);
  const lanes = () =>
    readdirSync(join(target, 'seq-backup-1'))
      .filter((name) => name.startsWith('t-'))
      .map((name) => name.slice(0, 3));
  await ask('lane', 'add', 't-1', 't-2', ...flagsOf(nodes));
  const a = await start('a', nodes, ['--lanes', 't-*'], store);
  await until('the HTTP server', () => a.get('/v1/lanes/t-1/status'));
  for (const lane of ['t-1', 't-2'])
    await until(
      'a receipt',
      async () => (await fetch(`${a.url}/v1/lanes/${lane}/submit`, { method: 'POST', body: 'item' })).ok || undefined,
    );
  await ask('backup', 'create', target, '--store', store);
  expect(lanes()).toEqual(['t-1', 't-2']);
  const purge = ['lane', 'rm', 't-2', '--purge', ...flagsOf(nodes)];
  const [, digest] = /--confirm (\w+)/.exec(JSON.stringify(await ask(...purge, '--dry-run')))!;
  await ask(...purge, '--confirm', digest!);
  const { warnings } = await ask('backup', 'create', target, '--store', store);
  expect([lanes(), warnings]).toEqual([['t-1'], []]);
});

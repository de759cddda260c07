// @module-tag slow
// `seq run --backup` on real servers: through a change of leader, the loss of everything, and a target that fails.
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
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
import { newHome, root, runSeq } from '../../../support/spawn-seq.js';
import { runUnderAclRule } from '../../../support/servers/under-acl-rule.js';

runUnderAclRule();

endAllAfterEach();

const threeServers = async (): Promise<Nodes> => ({ r1: await redis(), r2: await redis(), r3: await redis() });
const ask = async (...args: string[]) => JSON.parse((await runSeq(newHome(), [...args, '-o', 'json'])).stdout);

const submit = (to: LiveSequencer, key: string) => until(`a receipt for ${key}`, () => to.submit(key));

test('backup: two writers, a failover, the loss of everything → the restored cluster knows every key', async () => {
  const home = newHome();
  const nodes = await threeServers();
  const target = join(home, 'backup');
  const store = join(home, 'restored');
  const flags = ['--backup', target, '--backup-every', '1s', '--rest'];
  const backedUp = (height: number) =>
    until(`block ${height} in the backup`, async () => {
      const { data } = await ask('backup', 'ls', target);
      return Number(data?.lanes[0].height) >= height || undefined;
    });
  await initialise(nodes, ['--dedup-window', '168h']);
  const a = await start('a', nodes, flags);
  const first = await submit(a, 'first');
  const b = await start('b', nodes, flags);
  await backedUp(first.height);
  a.child.kill('SIGKILL');
  const second = await submit(b, 'second');
  await backedUp(second.height);
  expect(await ask('backup', 'create', join(home, 'by-http'), '--http', b.url)).toMatchObject({ ok: true });
  b.child.kill('SIGKILL');
  for (const each of [target, join(home, 'by-http')])
    expect((await runSeq(newHome(), ['stream', 'tail', '--backup', each, '--raw'])).stdout).toBe('first\nsecond\n');

  const fresh = await threeServers();
  expect(await ask('backup', 'restore', target, '--store', store)).toMatchObject({ ok: true });
  const recover = ['cluster', 'recover', ...flagsOf(fresh), '--store', store, '--old-server-is-gone', 'r1,r2,r3'];
  const { digest } = (await ask(...recover, '--dry-run')).data;
  expect(await ask(...recover, '--accept-possible-loss', '--confirm', digest)).toMatchObject({ error: null });
  const c = await start('c', fresh, [...flags, '--dedup-window', '168h'], store);
  for (const [key, { height, index }] of Object.entries({ first, second }))
    expect(await submit(c, key)).toMatchObject({ height, index });
  await backedUp((await submit(c, 'third')).height);
  expect((await ask('backup', 'verify', target)).data.damages).toEqual([]);
});

test('backup: --backup-keep without a child → old blocks are given up, and the rest is restored', async () => {
  const home = newHome();
  const target = join(home, 'backup');
  const nodes = await threeServers();
  await initialise(nodes, ['--dedup-items', '2']);
  const flags = ['--backup', target, '--backup-every', '1s', '--backup-keep', '1s', '--dedup-items', '2', '--rest'];
  const a = await start('a', nodes, flags);
  for (const key of ['k1', 'k2', 'k3', 'k4']) await submit(a, key);
  const first = await until('a first block above 1', async () => {
    const { data } = await ask('backup', 'ls', target);
    return Number(data?.lanes[0].heightFrom) > 1 ? data.lanes[0].heightFrom : undefined;
  });
  const { data } = await ask('backup', 'restore', target, '--store', join(home, 'restored'));
  expect(Number(data.lanes[0].heightFrom)).toBeGreaterThanOrEqual(Number(first));
  expect((await ask('backup', 'verify', target)).data.damages).toEqual([]);
});

test('backup: only a sequencer without --backup has a child → the writer records it, and every block stays', async () => {
  const target = join(newHome(), 'backup');
  const nodes = await threeServers();
  await initialise(nodes, ['--dedup-items', '2']);
  const a = await start('a', nodes, ['--backup', target, '--backup-every', '1s', '--rest']);
  for (const key of ['k1', 'k2', 'k3', 'k4']) await submit(a, key);
  const planned = (keptFor: string) =>
    until(`a lane that is kept for ${keptFor}`, async () => {
      const { data } = await ask('backup', 'prune', target, '--keep', '1s', '--dry-run');
      return data?.lanes[0].keptFor === keptFor ? data.lanes[0] : undefined;
    });
  await planned('keys');
  const tally = join(root, 'examples/tally.mjs');
  await start('b', nodes, ['--rest', '--snapshot-every', 'never', '--apply', '--', process.execPath, tally]);
  expect(await planned('child')).toMatchObject({ heightFrom: '1', expiredBlocks: 0 });
});

test('backup: a fleet with children → its default lane is known to have none, and status names a lost target', async () => {
  const target = join(newHome(), 'backup');
  const nodes = await threeServers();
  await initialise(nodes);
  await ask('lane', 'add', 't-1', ...flagsOf(nodes));
  writeFileSync(target, 'a file is in the way');
  const child = ['--snapshot-every', 'never', '--apply', '--', process.execPath, join(root, 'examples/tally.mjs')];
  const flags = ['--lanes', 't-*', '--backup', target, '--backup-every', '1s', '--rest', ...child];
  await start('a', nodes, flags);
  const b = await start('b', nodes, flags);
  await until(
    'a standby',
    async () => (await ask('status', '--lanes', 't-*', ...flagsOf(nodes))).data?.lanes[0].sequencers === 2 || undefined,
  );
  b.child.kill('SIGKILL');
  const { data, warnings } = await until('BACKUP_BEHIND behind another finding', async () => {
    const answer = await ask('status', '--lanes', 't-*', ...flagsOf(nodes));
    return answer.data?.reasonCode === 'NO_STANDBY' && /BACKUP_BEHIND/.test(answer.warnings) ? answer : undefined;
  });
  expect(warnings).toContainEqual(expect.stringMatching(/^BACKUP_BEHIND in t-1: a has written no backup/));
  expect(data.findings).toContainEqual(expect.objectContaining({ reasonCode: 'BACKUP_BEHIND', lanes: 1 }));
  rmSync(target);
  await until('a record of both lanes', async () => {
    const { chains } = await readCatalog(folderTarget(target));
    return chains.map(({ lane, child }) => `${lane}:${child}`).join() === ':no,t-1:yes' || undefined;
  });
});

test('backup: the target cannot be written → commits go on, status says why, and it recovers by itself', async () => {
  const target = join(newHome(), 'backup');
  const nodes = await threeServers();
  writeFileSync(target, 'a file is in the way');
  await initialise(nodes);
  const a = await start('a', nodes, ['--backup', target, '--backup-every', '1s', '--rest']);
  const finding = async () =>
    (await ask('status', ...flagsOf(nodes))).data.findings.find(
      ({ code }: { code: string }) => code === 'BACKUP_BEHIND',
    );
  await until('the cause in status', async () => /ENOTDIR/.test((await finding())?.reason ?? '') || undefined);
  await submit(a, 'meanwhile');
  expect(await (await fetch(`${a.url}/metrics`)).text()).toMatch(/^seq_backup_lag_seconds\S* \d\d/m);
  rmSync(target);
  await until('no finding', async () => (await finding()) === undefined || undefined);
});

test('backup: its directory is deleted → status offers a new backup, and that command ends the finding', async () => {
  const home = newHome();
  const target = join(home, 'backup');
  const store = join(home, 'store');
  const nodes = await threeServers();
  await initialise(nodes);
  const a = await start('a', nodes, ['--backup', target, '--backup-every', '1s', '--rest'], store);
  const lateBackup = async () =>
    (await ask('status', ...flagsOf(nodes))).data.report.findings.find(
      ({ code }: { code: string }) => code === 'BACKUP_BEHIND',
    );
  const { height } = await submit(a, 'first');
  await until('a backup', async () => Number((await ask('backup', 'ls', target)).data?.lanes[0].height) >= height);
  renameSync(target, `${target}.gone`);
  const { advice } = await until('BACKUP_BEHIND', lateBackup);
  expect(advice).toContainEqual(expect.stringContaining(`: seq backup create ${target} --store ${store}`));
  expect(await ask('backup', 'create', target, '--store', store)).toMatchObject({ ok: true });
  await until('the finding to end', async () => (await lateBackup()) === undefined);
});

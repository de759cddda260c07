// The places and retentions that a first start refuses, and that a start with existing data reports.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { checkData, checkRestoredStore, checkServiceData } from '../../../../src/cli/run/data-checks.js';
import { findAmbiguousRetention } from '../../../../src/cli/support/flags/ambiguous-retention.js';
import { isMisleadingTarget } from '../../../../src/cli/support/flags/backup-target.js';
import { findVolatileDisk } from '../../../../src/core/base/volatile-disk.js';
import { targetFailed } from '../../../../src/core/backup/target.js';
import { memoryTarget } from '../../../support/states/backups.js';

const hasShm = findVolatileDisk('/dev/shm') === 'memory';
const home = mkdtempSync(join(tmpdir(), 'seq-data-checks-'));
const memory = hasShm ? mkdtempSync('/dev/shm/seq-data-checks-') : home;
afterAll(() => [home, memory].forEach((dir) => rmSync(dir, { recursive: true, force: true })));

function existingStore(parent: string): string {
  mkdirSync(join(parent, 'old'), { recursive: true });
  writeFileSync(join(parent, 'old', 'lanes.mdb'), '');
  return join(parent, 'old');
}

const sourcesOf = (flags: Record<string, string>) => ({ flags, env: {}, config: null, configPath: '', context: null });

/** The code of the refusal, or the names of the risks. */
async function outcomeOf(flags: Record<string, string>, store: string, backup = 'empty') {
  const target = memoryTarget();
  if (backup === 'filled') await target.write('seq-backup-2/round', Buffer.from('x'));
  if (backup === 'unreadable')
    target.list = () => {
      throw targetFailed('s3://bucket', 'read', new Error('down'));
    };
  return checkData({ sources: sourcesOf(flags), store, cluster: undefined, openTarget: () => target }).then(
    (risks) => Object.entries(risks).flatMap(([name, value]) => (value ? name : [])),
    (error: { code: string }) => error.code,
  );
}

test.each([
  ['0', 'all to keep every block'],
  ['0d', 'all to keep every block'],
  ['6m', '180d for months, or --keep 360s'],
  ['1.5m', '45d for months, or --keep 90s'],
  ...['1s', '1h30m', '12h', '180d', '6000ms', '10GiB', '1000', 'all'].map((text) => [text, undefined]),
])('the retention %s → the remedy has %s', (text, remedy) => {
  expect(findAmbiguousRetention('--keep', text)?.remedy).toEqual(remedy && expect.stringContaining(remedy));
});

test.each([
  ...String.raw`s3:b/p gs:b nas:backups 10.0.0.5:/srv my_nas:/srv [::1]:/srv me@nas remote: \\nas\share //nas/share s3//b
    b.s3.amazonaws.com/p`
    .split(/\s+/)
    .map((name) => [name, true] as const),
  ...'s3://bucket/p ./s3:b ../s3:b /srv/s3:b backups a/b:c //usr/backup backup-2027-01-08T12:00:00+01:00'
    .split(' ')
    .map((name) => [name, false] as const),
])('the target %s → misleading: %s', (name, expected) => expect(isMisleadingTarget(name)).toBe(expected));

test.each([
  [{ backup: '/b', 'backup-keep': '0' }, 'empty', 'BAD_RETENTION'],
  [{ backup: '/b', 'backup-keep': '0' }, 'filled', ['ignoredRetention']],
  [{ backup: 's3://bucket', 'backup-keep': '6m' }, 'empty', 'BAD_RETENTION'],
  [{ backup: 's3://bucket', 'backup-keep': '6m' }, 'unreadable', ['ignoredRetention']],
  [{ backup: '/b', 'backup-keep': '90d' }, 'empty', []],
  [{ backup: 's3:bucket' }, 'empty', 'BAD_VALUE'],
  [{ backup: 's3:bucket' }, 'filled', ['backupMisplaced']],
  [{ backup: './s3:bucket' }, 'empty', []],
])('%j, and the target is %s → %j', async (flags, backup, expected) => {
  expect(await outcomeOf({ ...flags, 'volatile-store': 'ignore' }, home, backup)).toEqual(expected);
});

test('--keep 6m → refused for a new store and in a service, and reported for an existing store', async () => {
  const flags = { keep: '6m', 'volatile-store': 'ignore' };
  expect(await outcomeOf(flags, join(home, 'new'))).toBe('BAD_RETENTION');
  expect(await outcomeOf(flags, existingStore(home))).toEqual(['ignoredRetention']);
  expect(() => checkServiceData(sourcesOf(flags))).toThrow('--keep 6m');
});

describe.skipIf(!hasShm)('in memory', () => {
  test.each([
    ['refuse', 'STORE_VOLATILE', ['storeVolatile']],
    ['warn', ['storeVolatile'], ['storeVolatile']],
    ['ignore', [], []],
  ])('--volatile-store %s → a new store: %j, an existing one: %j', async (policy, ...expected) => {
    const stores = [join(memory, 'a', 'new'), existingStore(memory)];
    expect(await Promise.all(stores.map((one) => outcomeOf({ 'volatile-store': policy }, one)))).toEqual(expected);
  });

  test('a store behind a link, a restored store and a new backup → refused', async () => {
    symlinkSync(memory, join(home, 'link'));
    expect(await outcomeOf({}, join(home, 'link', 'new'))).toBe('STORE_VOLATILE');
    expect(() => checkRestoredStore(sourcesOf({}), join(memory, 'new'))).toThrow('in memory');
    const flags = { backup: join(memory, 'backup') };
    expect(() => checkServiceData(sourcesOf(flags))).toThrow('in memory');
    expect(await outcomeOf(flags, existingStore(home))).toBe('STORE_VOLATILE');
    expect(await outcomeOf(flags, existingStore(home), 'filled')).toContain('backupMisplaced');
  });
});

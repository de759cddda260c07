// What the store's library says is told in words for an operator; its own words stay in the cause.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cannotBeMade, readFailed, writeFailed } from '../../../../src/adapters/store/store-errors.js';
import { commitReason } from '../../../../src/adapters/store/chain-file.js';

const PAGE_WRITE = 'Attempting to write page at position 8192, size 40960, blocks 1, buffer sizes 40960 4096 0';

test.each([
  [`No space left on device: ${PAGE_WRITE}`, "no space is left on the store's disk"],
  [`Disk quota exceeded: ${PAGE_WRITE}`, "no space is left on the store's disk"],
  [`Input/output error: ${PAGE_WRITE}`, 'reports I/O errors'],
  [`Read-only file system: ${PAGE_WRITE}`, 'is read-only'],
  [`File too large: ${PAGE_WRITE}`, 'size limit'],
  ['MDB_MAP_FULL: Environment mapsize limit reached', "no space is left on the store's disk"],
  ['No space left on device', "no space is left on the store's disk"],
  ['Read-only file system', "the store's file system is read-only"],
  ['Input/output error', "the store's disk reports I/O errors, or is full"],
  ['EACCES: permission denied', 'this user lacks read or write permission for the store'],
  ['MDB_CORRUPTED: Located page was wrong type', 'the database file is damaged'],
  ['something new 17', '--trace shows it'],
])('store: the library says "%s" → "%s"', (says, means) => {
  const cause = new Error(says);
  for (const error of [writeFailed('/store', cause), readFailed('/store', cause)]) {
    expect(error.why).toContain(means);
    expect(`${error.message} ${error.why} ${error.next.join(' ')}`).not.toContain(says);
    expect(error.cause).toBe(cause);
  }
});

test.each([
  ['ENOSPC: no space left on device, write', /^free up disk space for \/store/],
  ['EDQUOT: disk quota exceeded, write', /^free up disk space for \/store/],
  ['EROFS: read-only file system, open', /^make the file system of \/store writable/],
  ['EIO: i/o error, read', /^check the disk of \/store/],
  ['EACCES: permission denied, open', /^give this user read and write permission for \/store/],
])('store: "%s" at the start → the advice fits the cause, and the store is not moved aside', (says, advice) => {
  for (const error of [readFailed('/store', new Error(says)), cannotBeMade('/store', new Error(says))]) {
    expect(error.next[0]).toMatch(advice);
    expect(error.next.join(' ')).not.toMatch(/mv |mkdir/);
  }
});

test.each(['/store', '/store/', '/store/.'])('store: a damaged file in %s → it is moved aside', (dir) => {
  const { next } = readFailed(dir, new Error('MDB_CORRUPTED: Located page was wrong type'));
  expect(next.join(' ')).toContain('mv /store /store.damaged');
});

test('store: a failure that proves no damage → nothing is moved aside', () => {
  expect(readFailed('/store', new Error('something new 17')).next.join(' ')).not.toMatch(/mv /);
});

test('a commit fails, and lmdb never tells why → the failure is reported all the same', async () => {
  const failure = Object.assign(new Error('Commit failed'), { commitError: new Promise(() => {}) });
  expect(await commitReason(failure)).toBe(failure);
});

test.each([
  [['lanes.mdb', 'lanes.mdb-lock', 'journal', 'writer.lock'], true],
  [['lanes.mdb', 'shop.db'], false],
])('store: a damaged file among %j → the directory is renamed: %s', (names, isRenamed) => {
  const dir = mkdtempSync(join(tmpdir(), 'seq-store-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const name of names) writeFileSync(join(dir, name), '');
  const { next } = readFailed(dir, new Error('MDB_CORRUPTED: Located page was wrong type'));
  expect(next.some((line) => line.startsWith('mv '))).toBe(isRenamed);
});

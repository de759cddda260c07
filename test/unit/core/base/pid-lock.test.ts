import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { PidLock, type HolderState } from '../../../../src/core/base/pid-lock.js';

let folder: string;
let path: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'seq-pid-lock-'));
  path = join(folder, 'lock');
});
afterEach(() => rmSync(folder, { recursive: true }));

const checkHolder = (text: string): HolderState => (text === '' ? 'unnamed' : text === 'ended' ? 'dead' : 'alive');

test.each([
  { holder: 'other', ageSeconds: 3600, isTaken: false },
  { holder: 'ended', ageSeconds: 0, isTaken: true },
  { holder: '', ageSeconds: 0, isTaken: false },
  { holder: '', ageSeconds: 3600, isTaken: true },
])('the lock of $holder, $ageSeconds s old, is taken: $isTaken', ({ holder, ageSeconds, isTaken }) => {
  writeFileSync(path, holder);
  const madeAt = Date.now() / 1000 - ageSeconds;
  utimesSync(path, madeAt, madeAt);
  const lock = new PidLock(path, 'own', checkHolder);
  expect(lock.tryTake()).toBe(isTaken ? undefined : holder);
  expect(lock.isHeld()).toBe(isTaken);
  lock.release();
  expect(readdirSync(folder)).toEqual(isTaken ? [] : ['lock']);
});

test('a lock that a third process took during a takeover is put back', () => {
  writeFileSync(path, 'ended');
  const lock = new PidLock(path, 'own', (text) => {
    writeFileSync(path, 'third');
    return checkHolder(text);
  });
  expect(lock.tryTake()).toBe('third');
  expect(readFileSync(path, 'utf8')).toBe('third');
  expect(readdirSync(folder)).toEqual(['lock']);
});

test('a dangling link in place of the lock does not cause an endless loop', () => {
  symlinkSync(join(folder, 'missing'), path);
  expect(new PidLock(path, 'own', checkHolder).tryTake()).toBe('');
});

// A password reaches the server with the bytes that were saved, or is refused.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { addressOf } from '../../../../src/cli/cluster/address.js';

const home = mkdtempSync(join(tmpdir(), 'seq-password-bytes-'));
afterAll(() => rmSync(home, { recursive: true }));

const passwordOf = (refs: object, env = {}) =>
  addressOf({ id: 'r1', url: 'redis://127.0.0.1:1', ...refs }, 'r1', env).then(
    ({ password }) => password,
    (error: { code: string }) => error.code,
  );

test.each([
  ['utf8', 'café'],
  ['latin1', 'SECRET_UNREADABLE'],
] as const)('café in %s, from a file and from a command → %s', async (encoding, expected) => {
  const passwordFile = join(home, encoding);
  writeFileSync(passwordFile, 'café\n', encoding);
  expect(await passwordOf({ passwordFile })).toBe(expected);
  expect(await passwordOf({ passwordCommand: `cat ${passwordFile}` })).toBe(expected);
});

test('a variable whose bytes were replaced → refused', async () => {
  expect(await passwordOf({ passwordEnv: 'PASSWORD' }, { PASSWORD: 'caf\ufffd' })).toBe('SECRET_UNREADABLE');
});

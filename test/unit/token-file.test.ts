// The steps of a rotation follow each other without a pause, so a token file counts from the moment it is written.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TokenFile } from '../../src/core/serve/tokens.js';

test('token file: a change counts at once; an empty file in between, as cp makes it, changes nothing', () => {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'token');
  writeFileSync(path, 'token-of-old\n');
  const file = new TokenFile(path);
  const after = (text: string): string[] => {
    writeFileSync(path, text);
    return file.current().map(({ token }) => token);
  };
  expect(after('token-of-old\ntoken-of-new\n')).toEqual(['token-of-old', 'token-of-new']);
  expect(after('')).toEqual(['token-of-old', 'token-of-new']);
  expect(after('token-of-new\n')).toEqual(['token-of-new']);
});

// The token rotation of docs/KUBERNETES.md, on token files as editors save them.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readTokenFile, TokenFile } from '../../../../src/adapters/http-server/auth/tokens.js';
import { blocksIn } from '../../../support/manual/guide-blocks.js';
import { newHome } from '../../../support/spawn-seq.js';

const STEPS = blocksIn('docs/KUBERNETES.md').filter(({ heading }) => heading === 'Rotate secrets');

test.each([
  ['no final newline', 'old-token\nscoped-token metrics'],
  ['CRLF and a blank line', '# tokens\r\n\r\nold-token\r\nscoped-token metrics\r\n'],
  ['a BOM before a comment', '\uFEFF# tokens\nold-token\nscoped-token metrics\n'],
  ['a BOM before the token', '\uFEFFold-token\nscoped-token metrics\n'],
  ['indented lines', '  # tokens\n  old-token\nscoped-token metrics\n'],
])('a token file with %s → each step accepts exactly its tokens', (_name, text) => {
  const cwd = newHome();
  const file = join(cwd, 'secrets/http-token');
  mkdirSync(join(cwd, 'secrets'));
  writeFileSync(file, text);
  writeFileSync(join(cwd, 'secrets/redis-password'), 'password');
  const tokensAfter = (step: number) => {
    execFileSync('bash', ['-ec', STEPS[step]!.body], { cwd });
    return new TokenFile(file).current().map(({ token }) => token);
  };

  const accepted = tokensAfter(1);
  const newToken = readTokenFile(join(cwd, 'new/http-token'));
  expect(accepted).toEqual(['old-token', 'scoped-token', newToken]);
  expect(tokensAfter(2)).toEqual([newToken, 'old-token', 'scoped-token']);
  expect(tokensAfter(3)).toEqual([newToken, 'scoped-token']);
});

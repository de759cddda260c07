// @module-tag slow
// All short spaces of the model. model.test.ts explores two of them.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const script = fileURLToPath(new URL('../../scripts/model.mjs', import.meta.url));

it('model: every interleaving within the short bounds → no invariant breaks, a lone leader makes progress (n=3)', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [script, '--short']);
  const lines = stdout.trim().split('\n');
  expect(lines.at(-1)).toMatch(/^\d+ states$/);
  expect(Number.parseInt(lines.at(-1)!, 10)).toBeGreaterThan(700_000);
  // This space has no bound on losses and late calls, so its size depends on the protocol alone.
  expect(stdout).toMatch(/^pair: 39862 states \(all\)/m);
  expect(stdout).not.toContain('VIOLATION');
});

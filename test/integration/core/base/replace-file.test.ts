import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { root } from '../../../support/spawn-seq.js';

test('a write that is cut short fails, keeps the old file, and leaves no draft', () => {
  const folder = mkdtempSync(join(tmpdir(), 'seq-replace-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const contents = `
    import { replaceFile } from './src/core/base/replace-file.ts';
    replaceFile('state', 'x'.repeat(100_000), { mode: 0o600, flush: true });`;
  const outfile = join(folder, 'writer.cjs');
  buildSync({ stdin: { contents, resolveDir: root }, bundle: true, platform: 'node', outfile });
  writeFileSync(join(folder, 'state'), 'old');
  const script = 'ulimit -f 8 && exec "$0" writer.cjs';
  const { stderr } = spawnSync('sh', ['-c', script, process.execPath], { cwd: folder, encoding: 'utf8' });
  expect(stderr).toContain('EFBIG');
  expect(readFileSync(join(folder, 'state'), 'utf8')).toBe('old');
  expect(readdirSync(folder).sort()).toEqual(['state', 'writer.cjs']);
});

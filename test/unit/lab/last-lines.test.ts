import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { lastLines } from '../../../src/lab/processes.js';

const LINE = 'x'.repeat(999);

test.each([
  ['a short log → every line', 3, 3],
  ['a log above 1 MiB → only the complete lines of its last MiB', 2000, 1048],
])('%s', (_, written, read) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'seq-log-'));
  const file = join(directory.path, 'log');
  writeFileSync(file, `${LINE}\n`.repeat(written));
  expect(lastLines(file, written)).toEqual(Array(read).fill(LINE));
});

// The progress bar, on a stderr that claims to be a terminal.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { writeErr } from '../../../../src/cli/support/terminal/output.js';
import { ProgressBar } from '../../../../src/cli/support/terminal/progress-bar.js';

const CLEAR_LINE = '\x1b[2K';
const { isTTY } = process.stderr;
let written = '';

beforeEach(() => {
  written = '';
  process.stderr.isTTY = true;
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => Boolean((written += String(text))));
});

afterEach(() => {
  process.stderr.isTTY = isTTY;
  vi.restoreAllMocks();
});

test('progress: the work ends while the library loads → no bar is drawn', async () => {
  const bar = new ProgressBar('{value} items', 8);
  bar.update(31, 31);
  bar.end();
  await vi.dynamicImportSettled();
  expect(written).toBe('');
});

test('progress: the first frame has the newest values, and other output erases it', async () => {
  const bar = new ProgressBar('{value} items', 8);
  bar.update(1, 31);
  bar.update(7, 31);
  await vi.dynamicImportSettled();
  writeErr('verdict');
  bar.end();
  expect(written.match(/\d+ items/g)).toEqual(['7 items']);
  expect(written.endsWith(`${CLEAR_LINE}verdict`)).toBe(true);
});

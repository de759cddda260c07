// The README and the benchmarks page show the results of bench/latest.json. `-u` rewrites them without measuring.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import type { Recording } from '../../../bench/harness/recording.js';
import { boldIfLoss, Cells, formatValue, NOT_MEASURED } from '../../../bench/pages/cells.js';
import { renderPages } from '../../../bench/pages/pages.js';

const recording = JSON.parse(readFileSync('bench/latest.json', 'utf8')) as Recording;

test('the recorded results → each table is followed by its release, commit, processors and command', () => {
  const page = new Map(renderPages(recording)).get('docs/BENCHMARKS.md') ?? '';
  const captions = recording.outcomes.map(
    ({ processors, build, command }) => `Release ${build} on ${processors}: \`${command}\``,
  );
  const tables = [...page.matchAll(/<!-- bench: .+ -->\n\n(?:\|.*\n)+\n(.*)/g)];
  expect(tables).not.toEqual([]);
  for (const [, caption] of tables) expect(captions).toContain(caption);
  for (const { build } of recording.outcomes) expect(build).toMatch(/^[\d.]+ \(commit [0-9a-f]{8}/);
});

test.each(renderPages(recording))('%s → shows the recorded results, and lacks none', async (path, content) => {
  await expect(content).toMatchFileSnapshot(resolve(path));
  expect(content.split('\n').filter((line) => line.includes(NOT_MEASURED))).toEqual([]);
});

test('a recording without results → every file says so', () => {
  for (const [, content] of renderPages({ ...recording, outcomes: [] })) expect(content).toContain(NOT_MEASURED);
});

test.each([
  ['copy', '1 s'],
  ['copy*p99', '3 s'],
  ['copy, p', NOT_MEASURED],
  ['p99', NOT_MEASURED],
])('the figure %s → %s', (pattern, expected) => {
  const figures = ['copy', 'copy, p50', 'copy, p99'].map((what, at) => ({
    what,
    value: at + 1,
    unit: 's' as const,
    goal: null,
  }));
  const outcomes = [{ ...recording.outcomes[0]!, name: 'a', figures }];
  expect(new Cells({ ...recording, outcomes }, 'a').figure(pattern)).toBe(expected);
});

test.each([
  [0.594, '×', '**0.59**'],
  [2.04, '×', '2.0'],
  [18_046, '', '18,000'],
  [1946, 'ms', '1.9 s'],
  [null, 'ms', NOT_MEASURED],
] as const)('the value %s %s → %s', (value, unit, expected) => {
  expect(boldIfLoss(formatValue(value, unit))).toBe(expected);
});

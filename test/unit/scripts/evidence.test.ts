// The table of docs/PROOF.md says what was run on which commit, and an interrupted renewal resumes.
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { pendingSteps, tableRow, withTable } from '../../../scripts/evidence/results.mjs';
import { CHECKED_PATHS, RUNS } from '../../../scripts/evidence/runs.mjs';

const read = (path: string) => readFileSync(resolve(import.meta.dirname, '../../..', path), 'utf8');
const build = { release: '2', commit: 'new' };
const run = { name: 'x', title: 'X', steps: ['a', 'b'], count: () => ({}) };
const result = { ...build, passed: true, counts: { seeds: 600 }, node: '20', load: 1 };

test.each([
  ['passed', {}, [], '2 of 2 | 1,200 seeds'],
  ['found an anomaly', { passed: false }, [], '2 of 2 | **Failed.** 1,200 seeds'],
  ['is of other code', { commit: 'old' }, ['b'], 'commit new and old'],
  ['is of an earlier release', { release: '1' }, [], '1,200 seeds | 2 and 1, commit new'],
])('evidence: the second step %s → what remains, and what the table says', (_, second, pending, text) => {
  const results = { a: result, b: { ...result, ...second } };
  expect(pendingSteps(run, results, (commit) => commit === 'old')).toEqual(pending);
  expect(tableRow(run, results)).toContain(text);
});

test('evidence: the paths that make a run due → all exist', () => {
  expect(CHECKED_PATHS.filter((path) => !existsSync(path))).toEqual([]);
});

test.each(RUNS)('evidence: $name ends without its total → no result', ({ count }) => {
  expect(() => count('up to seed 100: 0 failed\n')).toThrow();
});

test('evidence: the page shows the recorded results (`npm run evidence -- --table` writes them)', () => {
  const rows = RUNS.map((one) => tableRow(one, JSON.parse(read('test/evidence.json'))));
  expect(read('docs/PROOF.md')).toBe(withTable(read('docs/PROOF.md'), rows));
});

// No test is forgotten, and `npm test` needs no history.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { IMPORT_RULES, listTestFiles, projectOf, selectShard } from '../../../scripts/test-projects.mjs';

/** In two parts, because vitest would find the tag in this file. */
const TAG = ['//', '@module-tag slow\n'].join(' ');
const files = listTestFiles();
const quick = files.filter(({ project }) => !/slow|long/.test(project)).map(({ file }) => file);

test.each([
  ['test/unit/a.test.ts', '', 'virtual'],
  ['test/unit/a.test.ts', "vi.mock('b');", 'virtual-mocked'],
  ['test/sim/lanes/a.test.ts', TAG, 'virtual-slow'],
  ['test/new-folder/a.test.ts', '', 'real'],
  ['test/cli/a.test.ts', TAG, 'real-slow'],
  ['test/long/a.test.ts', TAG, 'long'],
])('%s with %j → %s', (file, text, project) => {
  expect(projectOf(file, text)).toBe(project);
});

test.each([1, 2, 3])('%i shards → a slow file is in one of them, and any other file in all', (count) => {
  const all = Array.from({ length: count }, (_, at) => selectShard(files, at + 1, count)).flat();
  for (const one of files.filter(({ file }) => file !== IMPORT_RULES))
    expect(
      all.filter((other) => other === one),
      one.file,
    ).toHaveLength(one.project.endsWith('-slow') ? 1 : count);
});

test('the import rules → every CI run checks them, and no shard repeats that', () => {
  expect(files.map(({ file }) => file)).toContain(IMPORT_RULES);
  expect(readFileSync('.ci/run', 'utf8')).toContain(`vitest run ${IMPORT_RULES}`);
  expect(selectShard(files, 1, 1).map(({ file }) => file)).not.toContain(IMPORT_RULES);
});

test('npm test → has real servers, a simulation, a terminal and the model', () => {
  for (const kept of ['integration/core/lane/run-faults', 'sim/sim', 'terminal/watch', 'model/model', 'cli/contract'])
    expect(quick).toContain(`test/${kept}.test.ts`);
});

test('npm test → builds no release, so it runs in a shallow clone and in a source archive', () => {
  const building = quick.filter((file) => /\b(builtRelease|releasedBin)\(/.test(readFileSync(file, 'utf8')));
  expect(building, `these files need the line ${TAG}`).toEqual([]);
});

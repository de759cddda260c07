// The SQL that docs/HTTP.md gives a consumer and docs/LOCKS.md a writer, tried: an old write changes no row.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';

const updateIn = (page: string) =>
  /^UPDATE .*$/m.exec(readFileSync(resolve(import.meta.dirname, '../../../docs', page), 'utf8'))![0];
const cursor = updateIn('HTTP.md');
const fence = updateIn('LOCKS.md');

/** Changed rows, one number for each statement. */
function changes(setup: string, statements: string[]): string[] {
  const script = [setup, ...statements.map((line) => `${line}\nSELECT changes();`)].join('\n');
  const { stdout, stderr, error } = spawnSync('sqlite3', [':memory:'], { input: script, encoding: 'utf8' });
  if (error !== undefined) throw error;
  expect(stderr).toBe('');
  return stdout.trim().split('\n');
}
const filled = (line: string, values: Record<string, string>) =>
  line.replace(/:(\w+)/g, (_, name: string) => `'${values[name]}'`);

const sqlite = spawnSync('sqlite3', ['-version']).error === undefined;

test('fencing: an item, the same again, the next one, one after a gap, an old one → 1, 0, 1, 0, 0', (context) => {
  if (!sqlite) return context.skip('sqlite3 is not installed: apt-get install sqlite3');
  const step = (previous: string, next: string) => filled(cursor, { previous, cursor: next });
  expect(
    changes("CREATE TABLE consumer (cursor TEXT); INSERT INTO consumer VALUES ('');", [
      step('', 'a'),
      step('', 'a'),
      step('a', 'b'),
      step('c', 'd'),
      step('', 'a'),
    ]),
  ).toEqual(['1', '0', '1', '0', '0']);
});

test('fencing: a fence, the same again, a later one, the old one → 1, 1, 1, 0', (context) => {
  if (!sqlite) return context.skip('sqlite3 is not installed: apt-get install sqlite3');
  expect(
    changes(
      "CREATE TABLE fences (name TEXT, fence BIGINT NOT NULL); INSERT INTO fences VALUES ('job', 0);",
      [3, 3, 5, 3].map((last) => filled(fence, { name: 'job', fence: `900000000000000000${last}` })),
    ),
  ).toEqual(['1', '1', '1', '0']);
});

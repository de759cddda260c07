// Which names of --fields a command refuses before it runs.
import { expect, test } from 'vitest';
import { checkFieldsEarly } from '../../../../src/cli/command/early-fields.js';
import type { Kind } from '../../../../src/cli/output/outputs.js';
import { requireDeclaredFields } from '../../../../src/cli/support/flags/declared-fields.js';
import type { OutputFormat } from '../../../../src/cli/support/flags/flags.js';

function outcomeOf(check: () => unknown): unknown {
  try {
    return check();
  } catch (error) {
    return (error as { exit?: number }).exit;
  }
}

test.each<[Kind, OutputFormat, string, Record<string, unknown>, boolean | 64]>([
  ['lane.add', 'csv', 'how', {}, true],
  ['lane.add', 'csv', 'nope', {}, 64],
  ['lane.add', 'json', 'lanes.name', {}, true],
  ['lane.add', 'json', 'lanes.nope', {}, 64],
  ['lane.add', 'json', 'constructor', {}, 64],
  ['lane.add', 'ndjson', 'name', {}, true],
  ['lane.add', 'ndjson', 'lanes', {}, 64],
  ['lane.add', 'csv', 'nope', { 'dry-run': true }, false],
  ['epoch.heal', 'plain', 'code', {}, 64],
  ['epoch.heal', 'plain', 'code', { lanes: '*' }, true],
  ['submit', 'plain', 'items', {}, true],
  ['submit', 'plain', 'items', { results: true }, 64],
  ['submit', 'ndjson', 'result.total', { results: true }, true],
  ['submit', 'ndjson', 'key.nope', { results: true }, 64],
  ['run', 'json', 'height', {}, 64],
  ['lab.logs', 'json', 'lines', {}, true],
  ['lab.logs', 'ndjson', 'lines', { follow: true }, 64],
  ['lab.scenario', 'plain', 'summary', {}, false],
  ['lab.scenario', 'plain', 'summary', { name: 'diverged' }, 64],
  ['status', 'json', 'nope', {}, false],
])('%s -o %s --fields %s with %j → %s', (kind, format, field, given, expected) => {
  expect(outcomeOf(() => checkFieldsEarly(kind, [field], format, given))).toBe(expected);
});

test('a misspelt path → the names at that level', () => {
  expect(() => requireDeclaredFields(['contexts.nmae'], ['context.ls'], 'data')).toThrow(
    expect.objectContaining({ next: [expect.stringContaining('contexts.name')] }),
  );
});

// A program that validates output with the schemas of one release must accept the output of every later one.
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { schemaFiles } from '../../../../src/cli/output/json-schemas.js';
import { openApiText } from '../../../../src/core/format/http/openapi.js';
import { outputProblems } from '../../../support/declared-output.js';
import { publishedProblems } from '../../../support/schemas.js';

const folder = resolve(import.meta.dirname, '../../../../schemas');

function closedObjects(value: unknown, path: string): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    /^(additional|unevaluated)Properties$/.test(key) && inner === false ? path : closedObjects(inner, `${path}/${key}`),
  );
}

test('schemas: only the body of a request forbids added fields', () => {
  const closed = readdirSync(folder).flatMap((name) =>
    closedObjects(JSON.parse(readFileSync(join(folder, name), 'utf8')), name),
  );
  expect(closed).toEqual(['openapi.json/components/schemas/NewItem']);
});

test('schemas: the files are those that `npm run build` generates from the declarations', () => {
  const generated = schemaFiles().set('openapi.json', openApiText());
  const names = readdirSync(folder);
  expect(names.sort()).toEqual([...generated.keys()].sort());
  expect(names.filter((name) => readFileSync(join(folder, name), 'utf8') !== generated.get(name))).toEqual([]);
});

const META = { context: null, at: '2026-01-01T00:00:00Z', durationMs: 1, nodesAsked: 0, nodesAnswered: 0, quorum: 0 };
const documentOf = (kind: string, data: unknown): string =>
  JSON.stringify({ apiVersion: 'seq/v1', kind, ok: true, data, warnings: [], error: null, meta: META });

test.each([
  ['status', ['$defs', 'load'], 'latency'],
  ['submit', ['definitions', 'receipt'], 'height'],
])('schemas: %s keeps its released definition %s', (kind, pointer, field) => {
  const file = JSON.parse(readFileSync(`schemas/${kind}.json`, 'utf8'));
  expect(file).toHaveProperty([...pointer, 'properties', field]);
});

test('schemas: users must accept an added field, but the tests reject it', () => {
  const data = { height: '1', answer: null, added: true };
  expect(publishedProblems('query', data)).toEqual([]);
  expect(outputProblems(['query'], documentOf('query', data))).toEqual([expect.stringContaining('"added"')]);
});

test.each([
  ['a declared document', 'query', documentOf('query', { height: '1', answer: { any: 1 } }), 0],
  ['a wrong type', 'query', documentOf('query', { height: 1, answer: null }), 1],
  ['an unknown kind', 'query', documentOf('question', {}), 1],
  ['the second of two documents', 'query', `${documentOf('run', null)}\n${documentOf('run', 1)}\n`, 1],
  ['declared lines', 'lab scenario -o ndjson', '{"name":"a","summary":"b"}\n{"name":"c","summary":"d"}\n', 0],
  ['a line with an added field', 'lab scenario -o ndjson', '{"name":"a","summary":"b","added":1}\n', 1],
  ['selected fields', 'lab scenario -o ndjson --fields name', '{"name":"a"}\n', 0],
])('schemas: the check of the fixtures, for %s', (_, command, stdout, problems) => {
  expect(outputProblems(command.split(' '), stdout)).toHaveLength(problems);
});

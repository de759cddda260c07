// A program that validates output with the schemas of one release must accept the output of every later one.
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { readStrictSchema } from '../support/schemas.js';

const folder = resolve(import.meta.dirname, '../../schemas');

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

test('schemas: the tests still reject a field that this release does not describe', () => {
  expect(closedObjects(readStrictSchema('envelope'), '')).toHaveLength(3);
});

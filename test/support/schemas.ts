// Does a command's JSON fit the published schemas, and the closed form of its declaration?
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Ajv, type ValidateFunction } from 'ajv';
import { Ajv2020 } from 'ajv/dist/2020.js';
import addFormats from 'ajv-formats';
import { documentProblems } from './declared-output.js';

const folder = resolve(import.meta.dirname, '../../schemas');
const newest = new Ajv2020({ allErrors: true, strict: false });
const draft7 = new Ajv({ allErrors: true, strict: false });
for (const ajv of [newest, draft7]) (addFormats as unknown as (instance: Ajv) => void)(ajv);
const compiled = new Map<string, ValidateFunction>();

function validator(name: string): ValidateFunction {
  let found = compiled.get(name);
  if (!found) {
    const schema = JSON.parse(readFileSync(join(folder, `${name}.json`), 'utf8')) as { $schema: string };
    found = (schema.$schema.includes('draft-07') ? draft7 : newest).compile(schema);
    compiled.set(name, found);
  }
  return found;
}

/** One line for each violation of schemas/NAME.json. */
export function publishedProblems(name: string, value: unknown): string[] {
  const validate = validator(name);
  if (validate(value)) return [];
  return (validate.errors ?? []).map(
    (error) => `${name}${error.instancePath}: ${error.message ?? ''} ${JSON.stringify(error.params)}`,
  );
}

/** One line for each violation. On failure, `data` may be null. */
export function schemaProblems(document: unknown): string[] {
  const own = [...publishedProblems('envelope', document), ...documentProblems(document)];
  if (own.length > 0) return own;
  const { kind, data, ok } = document as { kind: string; data: unknown; ok: boolean };
  return !ok && data === null ? [] : publishedProblems(kind, data);
}

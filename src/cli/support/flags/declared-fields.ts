// Which names --fields may select in the JSON of a kind. The declaration decides, and not the data at hand, so that an
// empty list does not hide a misspelt name, and an optional field that is absent is not an error.
import { createRequire } from 'node:module';
import type { Kind } from '../../output/outputs.js';
import { unknownFieldsError } from './known-fields.js';

interface Schema {
  type?: string | string[];
  anyOf?: Schema[];
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
  items?: Schema;
}

type SchemaFile = Schema & Partial<Record<'definitions' | '$defs', { line?: Schema }>>;

/** `data` of the envelope, or one line of `-o ndjson`. */
export type JsonPart = 'data' | 'line';

/** Throws a usage error for a path that none of the kinds declares. */
export function requireDeclaredFields(fields: readonly string[], kinds: readonly Kind[], part: JsonPart): void {
  const schemas = kinds.flatMap((kind) => schemaOf(kind, part) ?? []);
  const unknown = fields.filter((field) => !declares(schemas, field.split('.')));
  if (unknown.length > 0) throw unknownFieldsError(unknown, choicesNear(schemas, unknown[0]!.split('.')));
}

function schemaOf(kind: Kind, part: JsonPart): Schema | undefined {
  const file = createRequire(import.meta.url)(`seqctl/schemas/${kind}.json`) as SchemaFile;
  return part === 'data' ? file : (file.definitions ?? file.$defs)?.line;
}

function declares(schemas: readonly Schema[], [name, ...rest]: readonly string[]): boolean {
  if (name === undefined || schemas.length === 0) return schemas.length > 0;
  return declares(membersOf(schemas, name), rest);
}

/** The names at the level where the path goes wrong. */
function choicesNear(schemas: readonly Schema[], [name = '', ...rest]: readonly string[]): string[] {
  const members = membersOf(schemas, name);
  const inner = members.length > 0 && rest.length > 0 ? choicesNear(members, rest) : [];
  if (inner.length > 0) return inner.map((choice) => `${name}.${choice}`);
  return [...new Set(schemas.flatMap(formsOf).flatMap(({ properties = {} }) => Object.keys(properties)))];
}

/** A dictionary and a value of any type have every name. */
function membersOf(schemas: readonly Schema[], name: string): Schema[] {
  return schemas.flatMap(formsOf).flatMap(({ type = 'object', properties, additionalProperties: other }) => {
    if (properties) return Object.hasOwn(properties, name) ? properties[name]! : [];
    if (typeof other === 'object') return other;
    return type.includes('object') ? {} : [];
  });
}

/** A path passes through lists. */
function formsOf(schema: Schema): Schema[] {
  return schema.anyOf?.flatMap(formsOf) ?? (schema.items ? formsOf(schema.items) : [schema]);
}

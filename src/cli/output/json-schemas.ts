// Makes the files in schemas/ from the declarations. Each file is self-contained, and open to added fields.
import { z } from 'zod';
import type { Output } from './declare.js';
import { envelope } from './envelope.js';
import { OUTPUTS } from './outputs.js';

type Schema = z.core.JSONSchema.JSONSchema;

const DRAFTS = {
  7: { uri: 'http://json-schema.org/draft-07/schema#', idPrefix: 'seq/v1/', definitions: 'definitions' },
  2020: { uri: 'https://json-schema.org/draft/2020-12/schema', idPrefix: 'urn:seq:schemas:', definitions: '$defs' },
};

const ENVELOPE: Output = {
  draft: 2020,
  title: 'What every command prints under -o json, on success and on failure',
  data: envelope,
};

/** The text of each file, by its name. */
export function schemaFiles(): Map<string, string> {
  const files = Object.entries<Output>({ ...OUTPUTS, envelope: ENVELOPE }).flatMap(([kind, output]) => {
    // The first release called the fuel dialect `foreign`, and programs may still import those files.
    const oldKind = kind.replace(/^fuel\./, 'foreign.');
    const notice = { deprecated: true, description: `Deprecated: use ${kind}.json` };
    return [schemaFile(kind, output), ...(oldKind === kind ? [] : [schemaFile(oldKind, output, notice)])];
  });
  return new Map(files);
}

function schemaFile(kind: string, { draft, title, data, line }: Output, notice: Schema = {}): [string, string] {
  const { uri, idPrefix, definitions } = DRAFTS[draft];
  const schema = {
    $schema: uri,
    $id: `${idPrefix}${kind}`,
    $comment: 'Generated from src/cli/output by `npm run build`. Later releases may add fields.',
    title,
    ...jsonSchema(data),
    ...notice,
    ...(line && { [definitions]: { line: jsonSchema(line) } }),
  };
  return [`${kind}.json`, `${JSON.stringify(schema, null, 2)}\n`];
}

/** The keywords that it uses mean the same in both drafts. */
function jsonSchema(declaration: z.ZodType): Schema {
  const { $schema: _, ...schema } = z.toJSONSchema(declaration);
  return published(schema);
}

/** Removes the constraints that are meant for the tests, or that only zod has. */
function published({ propertyNames: _, isKeyed, ...schema }: Schema): Schema {
  const { properties, items, anyOf, additionalProperties } = schema;
  if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum;
  if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum;
  if (schema.examples) delete schema.enum;
  if (items) schema.items = published(items as Schema);
  if (properties) {
    const named = Object.entries(properties).map(([name, field]) => [name, published(field as Schema)] as const);
    schema.properties = Object.fromEntries(named);
    schema.additionalProperties = isKeyed ? named[0]![1] : true;
    if (named.length === 0) delete schema.properties;
  } else if (additionalProperties) schema.additionalProperties = published(additionalProperties as Schema);
  if (anyOf === undefined) return schema;
  schema.anyOf = anyOf.map(published);
  return withNullInType(schema);
}

/** Writes a nullable scalar as `type: [T, 'null']`, which is shorter and gives validators a better message. */
function withNullInType(schema: Schema): Schema {
  const { anyOf: [value, last, ...more] = [], ...annotations } = schema;
  if (last?.type !== 'null' || more.length > 0 || typeof value?.type !== 'string') return schema;
  if (value.type === 'object' || value.type === 'array' || 'const' in value) return schema;
  const type = [value.type, 'null'] as unknown as Schema['type'];
  return { ...value, type, ...(value.enum && { enum: [...value.enum, null] }), ...annotations };
}

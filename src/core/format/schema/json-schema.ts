// Converts a declaration to the JSON Schema that is published, which is open to added fields.
import * as z from 'zod';

export type Schema = z.core.JSONSchema.JSONSchema;

/** The keywords that it uses mean the same in the drafts 7 and 2020. */
export function jsonSchema(declaration: z.ZodType): Schema {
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

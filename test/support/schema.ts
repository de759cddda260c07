// Does a command's JSON answer fit the schema in the package? schemas/<kind>.json describes `data`.
import { Ajv } from 'ajv';
import { readStrictSchema } from './schemas.js';

/** What does not fit, or ''. */
export function schemaProblems(document: { kind: string; data: unknown }): string {
  const ajv = new Ajv({ allErrors: true, allowUnionTypes: true, strict: false });
  return ajv.validate(readStrictSchema(document.kind), document.data) ? '' : ajv.errorsText();
}

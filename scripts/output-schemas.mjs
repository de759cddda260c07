// Generates schemas/ from the declarations in src/cli/output. schemas/openapi.json comes from the route table instead.
import { join } from 'node:path';
import { importSource } from './import-source.mjs';

/**
 * @param {string} folder
 * @returns {Promise<[path: string, text: string][]>}
 */
export async function outputSchemas(folder) {
  const { schemaFiles } = await importSource('src/cli/output/json-schemas.ts');
  return [...schemaFiles()].map(([name, text]) => [join(folder, name), text]);
}

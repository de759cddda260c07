// Generates schemas/ from the declarations in src/cli/output, and schemas/openapi.json from src/core/format/http.
import { join } from 'node:path';
import { importSource } from './import-source.mjs';

/**
 * @param {string} folder
 * @returns {Promise<[path: string, text: string][]>}
 */
export async function outputSchemas(folder) {
  const { schemaFiles } = await importSource('src/cli/output/json-schemas.ts');
  const { openApiText } = await importSource('src/core/format/http/openapi.ts');
  return [...schemaFiles(), ['openapi.json', openApiText()]].map(([name, text]) => [join(folder, name), text]);
}

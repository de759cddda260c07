// Searches the bytes of stores and backups.
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

export const fileContains = (name: string, bytes: Buffer, text: string): boolean =>
  (name.endsWith('.gz') ? gunzipSync(bytes) : bytes).includes(text);

export function filesContaining(dir: string, text: string): string[] {
  return readdirSync(dir, { recursive: true, encoding: 'utf8' }).filter(
    (name) => statSync(join(dir, name)).isFile() && fileContains(name, readFileSync(join(dir, name)), text),
  );
}

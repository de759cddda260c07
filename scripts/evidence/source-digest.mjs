import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../paths.mjs';

/**
 * A digest of the Lua scripts and of every file that the entry points import. A change elsewhere therefore does not
 * repeat a run that takes hours.
 * @param {string[]} entryPoints
 */
export async function digestSource(entryPoints) {
  // Loaded late, because a new clone has no packages before its bootstrap.
  const { build } = await import('esbuild');
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    metafile: true,
    write: false,
    outdir: 'unused',
    logLevel: 'error',
  });
  const scripts = readdirSync(join(root, 'lua'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.lua'))
    .map((file) => `lua/${file}`);
  const hash = createHash('sha256');
  for (const file of [...scripts, ...Object.keys(metafile.inputs)].sort()) hash.update(readFileSync(join(root, file)));
  return hash.digest('hex').slice(0, 8);
}

// Writes the scripts of lua/ as Redis gets them, with their shared passages expanded.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'esbuild';
import { root } from './paths.mjs';

/** @param {string} dist */
export async function wholeScripts(dist) {
  // The program's own expander, so that the package has the bytes that the tests of the sources send.
  const { outputFiles } = await build({
    entryPoints: [join(root, 'src/adapters/redis/lua-files.ts')],
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
  });
  const { wholeScript } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
  const sources = join(root, 'lua');
  mkdirSync(join(dist, 'lua'));
  for (const file of readdirSync(sources).filter((name) => name.endsWith('.lua')))
    writeFileSync(join(dist, 'lua', file), wholeScript(basename(file, '.lua'), sources));
}

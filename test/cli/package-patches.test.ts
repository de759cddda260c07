// @module-tag slow
// The build's changes to bundled packages: they draw the same screen, and cannot stop applying unnoticed.
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build, type Plugin } from 'esbuild';
import { expect, test } from 'vitest';
import { applyPatches, packagePatches, requireAllPatched } from '../../scripts/package-patches.mjs';
import { newHome, root } from '../support/spawn-seq.js';

async function draw(plugins: Plugin[]): Promise<{ code: string; frames: string[]; widths: string }> {
  const outdir = newHome();
  await build({
    entryPoints: [join(root, 'test/support/terminal/watch-frames.mjs')],
    outdir,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    jsx: 'automatic',
    external: ['react-devtools-core'],
    define: { 'process.env.NODE_ENV': '"production"' },
    banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
    plugins,
  });
  const program = join(outdir, 'watch-frames.mjs');
  const { stdout } = await promisify(execFile)(process.execPath, [program], { env: { FORCE_COLOR: '1' } });
  return { code: readFileSync(program, 'utf8'), ...JSON.parse(stdout) };
}

test('patched and unpatched Ink draw the same frames, and measure every character alike', async () => {
  const [patched, original] = await Promise.all([draw([packagePatches]), draw([])]);
  expect([patched, original].map(({ code }) => code.includes('NO_STYLES'))).toEqual([true, false]);
  expect(new Set(original.frames).size).toBeGreaterThan(12);
  expect(original.frames.join()).toContain('\u001b[3');
  expect(patched.frames).toEqual(original.frames);
  expect(patched.widths).toBe(original.widths);
});

test.each([
  ['is gone', (text: string) => text.replace('cache.set(', 'cache.put(')],
  ['occurs twice', (text: string) => `${text} cache.set(`],
])('a patched passage %s → the build fails', (_, change) => {
  const name = 'ink/build/measure-text.js';
  const text = readFileSync(join(root, 'node_modules', name), 'utf8');
  expect(applyPatches(name, text)).not.toBe(text);
  expect(() => applyPatches(name, change(text))).toThrow(`${name} has changed`);
});

test('a patched file has moved → the build fails, and names it', () => {
  const { resolve } = createRequire(import.meta.url);
  const inInk = (name: string): string => join(resolve('ink'), '..', name);
  expect(() => requireAllPatched([inInk('render/output.js')])).toThrow('ink/build/output.js');
  expect(() => requireAllPatched([inInk('output.js')])).not.toThrow('ink/build/output.js');
});

test('every deferred package loads without node_modules', async () => {
  const folder = join(root, 'dist/deferred');
  const files = readdirSync(folder).filter((name) => name.endsWith('.cjs'));
  expect(files).not.toEqual([]);
  const script =
    'for (const file of process.argv.slice(1)) require(file);' +
    'console.log(Object.keys(require.cache).filter((file) => !process.argv.includes(file)).join())';
  const paths = files.map((name) => join(folder, name));
  expect((await promisify(execFile)(process.execPath, ['-e', script, ...paths])).stdout).toBe('\n');
});

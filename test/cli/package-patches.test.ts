// The bounds on Ink's caches cannot stop applying unnoticed. test/long/watch-heap.test.ts measures their effect.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { applyPatches, requireAllPatched } from '../../scripts/package-patches.mjs';
import { root } from '../support/spawn-seq.js';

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
  expect(() => requireAllPatched([inInk('render/wrap-text.js')])).toThrow('ink/build/wrap-text.js');
  expect(() => requireAllPatched([inInk('wrap-text.js')])).not.toThrow('ink/build/wrap-text.js');
});

// Ink 6.8 keeps every text that it has ever measured or truncated, so a live screen would leak memory. Ink 8 bounds
// both caches, but needs Node.js 22. This esbuild plugin bounds them in the bundle.
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';

const MAX_ENTRIES = 2000;

/** @type {Record<string, [original: string, replacement: string][]>} */
const PATCHES = {
  'measure-text.js': [['cache.set(', `if (cache.size >= ${MAX_ENTRIES}) cache.clear(); cache.set(`]],
  'wrap-text.js': [
    ['const cache = {};', 'const cache = new Map();'],
    ['= cache[cacheKey];', '= cache.get(cacheKey);'],
    [
      'cache[cacheKey] = wrappedText;',
      `if (cache.size >= ${MAX_ENTRIES}) cache.clear(); cache.set(cacheKey, wrappedText);`,
    ],
  ],
};

/** @type {import('esbuild').Plugin} */
export const inkCaches = {
  name: 'ink-caches',
  setup(esbuild) {
    esbuild.onLoad({ filter: /[\\/]ink[\\/]build[\\/][\w-]+\.js$/ }, ({ path }) => {
      let contents = readFileSync(path, 'utf8');
      for (const [original, replacement] of PATCHES[basename(path)] ?? []) {
        if (!contents.includes(original)) throw new Error(`${path} has changed; update scripts/ink-caches.mjs`);
        contents = contents.replace(original, replacement);
      }
      return { contents };
    });
  },
};

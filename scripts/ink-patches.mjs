// Patches for Ink 6.8, which the bundle and the tests apply. None of them changes a complete frame.
// Ink 8 has bounded caches, but needs Node.js 22.
import { readFileSync } from 'node:fs';

const EVICT = 'if (cache.size >= 2000) cache.clear();';

/** @type {Record<string, [original: string, replacement: string][]>} */
const PATCHES = {
  // Ink keeps every text that it has ever measured or truncated, so a live screen would leak memory.
  'ink/build/measure-text.js': [['cache.set(', `${EVICT} cache.set(`]],
  'ink/build/wrap-text.js': [
    ['const cache = {};', 'const cache = new Map();'],
    ['= cache[cacheKey];', '= cache.get(cacheKey);'],
    ['cache[cacheKey] = wrappedText;', `${EVICT} cache.set(cacheKey, wrappedText);`],
  ],
  // A panel is measured before it is filled, so one update has several commits. Only the last one is painted.
  'ink/build/ink.js': [
    [
      'this.rootNode.onRender = this.onRender;',
      `let commits = 0;
      this.rootNode.onRender = () => {
        const commit = ++commits;
        queueMicrotask(() => commit === commits && this.onRender());
      };`,
    ],
  ],
  // Most texts were already parsed for the previous frame.
  'ink/build/output.js': [
    ['class OutputCaches {', 'const NO_STYLES = []; let previousFrame = new Map(); class OutputCaches {'],
    ['cached = styledCharsFromTokens(', 'cached = previousFrame.get(line) ?? styledCharsFromTokens('],
    ['const generatedOutput =', 'previousFrame = this.caches.styledChars; const generatedOutput ='],
    ['styles: [],', 'styles: NO_STYLES,'],
  ],
  // Neighbouring cells share their styles, which then need no comparison.
  '@alcalzone/ansi-tokenize/build/styledChars.js': [
    ['...token,', 'type: token.type, value: token.value, fullWidth: token.fullWidth,'],
    ['styles: [...codes],', 'styles: codes,'],
    ['else {', 'else if (chars[i - 1].styles !== char.styles) {'],
  ],
};

export const PATCHED_PACKAGES = /node_modules[\\/](ink|@alcalzone[\\/]ansi-tokenize)[\\/]build[\\/]/;

/**
 * Returns undefined for a file of another package.
 * @param {string} path
 */
export function readPatched(path) {
  if (!PATCHED_PACKAGES.test(path)) return undefined;
  const patches = PATCHES[path.replaceAll('\\', '/').replace(/.*node_modules\//, '')] ?? [];
  return patches.reduce(
    (contents, [original, replacement]) => {
      if (contents.split(original).length !== 2) throw new Error(`${path} has changed; update scripts/ink-patches.mjs`);
      return contents.replace(original, replacement);
    },
    readFileSync(path, 'utf8'),
  );
}

/** @type {import('esbuild').Plugin} */
export const inkPatches = {
  name: 'ink-patches',
  setup(esbuild) {
    esbuild.onLoad({ filter: PATCHED_PACKAGES }, ({ path }) => ({ contents: readPatched(path) }));
  },
};

// The changes that the build makes to bundled packages. None of them changes what `seq` prints. The build fails if a
// patched file is no longer bundled, or if a passage does not occur exactly once in it.
import { readFileSync, realpathSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { root } from './paths.mjs';

const PACKAGES = realpathSync(join(root, 'node_modules'));

/** @typedef {Record<string, [original: string | RegExp, replacement: string][]>} Patches by path in node_modules */

const EVICT = 'if (cache.size >= 2000) cache.clear();';

/**
 * Ink 6.8 and the packages that it draws with. Ink 8 has bounded caches, but needs Node.js 22.
 * @type {Patches}
 */
const INK = {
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
  // Compiling the expression of all emoji takes longer than drawing a frame. A single code unit, such as a line of a
  // box, is an emoji exactly if it is presented as one.
  'string-width/index.js': [
    [
      'const rgiEmojiRegex = /^\\p{RGI_Emoji}$/v;',
      `let sequences;
      const rgiEmojiRegex = {
        test: (segment) =>
          segment.length === 1
            ? /\\p{Emoji_Presentation}/u.test(segment)
            : (sequences ??= new RegExp('^\\\\p{RGI_Emoji}$', 'v')).test(segment),
      };`,
    ],
  ],
  // Yoga reads its WebAssembly from a data: URL with fetch(), which loads Node's whole HTTP client.
  'yoga-layout/dist/binaries/yoga-wasm-base64-esm.js': [
    ['function ya(){', 'function ya(){return Promise.resolve(Buffer.from(H.slice(H.indexOf(",")+1),"base64"));'],
  ],
};

/**
 * The entry point of a CommonJS package loads all of it. These become ES modules that export only what `seq` imports, so
 * the build fails when the source imports another name.
 * @type {Patches}
 */
const ENTRY_POINTS = {
  '@oclif/core/lib/index.js': [
    [/^[^]*?(?=function checkCWD)/, ''],
    [
      /function checkNodeVersion[^]*/,
      `checkCWD();
      export * as Args from './args.js';
      export { Command } from './command.js';
      export { Config, Plugin } from './config/index.js';
      export * as Flags from './flags.js';`,
    ],
  ],
  'ioredis/built/index.js': [
    [/^[^]*\nexports = module.exports = require\("\.\/Redis"\)[^]*/, "export { default as Redis } from './Redis.js';"],
  ],
};

/**
 * Work that no command needs for its start.
 * @type {Patches}
 */
const START_UP = {
  // Both load the help renderer. `seq` has its own error handler and --help. A command that calls Flags.help() fails the
  // build, which loads every command for the manifest.
  '@oclif/core/lib/errors/index.js': [[/var handle_1 = .*\n.*"handle".*/, '']],
  '@oclif/core/lib/flags.js': [
    ['const help_1 = require("./help");', ''],
    [/const help = [^]*?exports\.help = help;/, ''],
  ],
  // `seq` starts no spinner.
  '@oclif/core/lib/ux/index.js': [
    ['const spinner_1 = __importDefault(require("./action/spinner"));', ''],
    ["ACTION_TYPE === 'spinner' ? new spinner_1.default() : ", ''],
  ],
  '@oclif/core/lib/util/os.js': [
    [
      "return (await import('wsl-utils')).isWsl",
      "return (process.env.WSL_DISTRO_NAME || /microsoft/i.test(node_os_1.release())) && (await import('wsl-utils')).isWsl",
    ],
  ],
  // Redis Cluster is not supported.
  'ioredis/built/Redis.js': [
    ['const cluster_1 = require("./cluster");', ''],
    ['Redis.Cluster = cluster_1.default;', ''],
  ],
  // V8 needs quadratic time to add 900 methods to a class's prototype. They go into a dictionary behind it.
  'ioredis/built/utils/Commander.js': [
    ['commands.push("sentinel");', 'commands.push("sentinel"); const methods = Object.create(null);'],
    ['Commander.prototype[commandName] =', 'methods[commandName] ='],
    ['Commander.prototype[commandName + "Buffer"] =', 'methods[commandName + "Buffer"] ='],
    [
      'Commander.prototype.call =',
      'Object.setPrototypeOf(Commander.prototype, Object.setPrototypeOf(methods, Object.prototype)); Commander.prototype.call =',
    ],
  ],
  // Only a route with a schema needs these compilers (see deferred-packages.mjs).
  'fastify/lib/schema-controller.js': [
    ["'use strict'", "'use strict'; const onFirstCall = (make, made) => (...args) => (made ??= make())(...args)"],
    ['= ValidatorSelector()', '= onFirstCall(ValidatorSelector)'],
    ['= SerializerSelector()', '= onFirstCall(SerializerSelector)'],
  ],
};

/** @type {Patches} */
const PATCHES = { ...INK, ...ENTRY_POINTS, ...START_UP };

/** The packages that vitest patches too, so that the tests of the screen draw as the program does. */
export const INK_PACKAGES = /node_modules[\\/](ink|@alcalzone[\\/]ansi-tokenize|string-width|yoga-layout)[\\/]/;

/**
 * Another version of a package, inside the folder of a third, has another name and is not patched.
 * @param {string} path
 */
const nameOf = (path) => relative(PACKAGES, resolve(root, path)).replaceAll('\\', '/');

/**
 * @param {string} name the file's path in node_modules
 * @param {string} text
 */
export function applyPatches(name, text) {
  return (PATCHES[name] ?? []).reduce((contents, [original, replacement]) => {
    const parts = contents.split(original);
    if (parts.length !== 2) throw new Error(`${name} has changed; update scripts/package-patches.mjs`);
    return parts.join(replacement);
  }, text);
}

/**
 * Returns undefined for a file that has no patch.
 * @param {string} path
 */
export function readPatched(path) {
  const name = nameOf(path);
  return Object.hasOwn(PATCHES, name) ? applyPatches(name, readFileSync(path, 'utf8')) : undefined;
}

/** @type {import('esbuild').Plugin} */
export const packagePatches = {
  name: 'package-patches',
  setup(esbuild) {
    const names = Object.keys(PATCHES).map((name) => name.replaceAll(/[./]/g, '.'));
    esbuild.onLoad({ filter: new RegExp(`node_modules.(${names.join('|')})$`) }, ({ path }) => {
      const contents = readPatched(path);
      return contents === undefined ? undefined : { contents };
    });
  },
};

/**
 * Otherwise a patch would silently stop applying when its file moves.
 * @param {string[]} bundled the paths of all files that the bundler has read
 */
export function requireAllPatched(bundled) {
  const names = new Set(bundled.map(nameOf));
  const missing = Object.keys(PATCHES).filter((name) => !names.has(name));
  if (missing.length > 0)
    throw new Error(`${missing.join(', ')}: patched, but not bundled; update scripts/package-patches.mjs`);
}

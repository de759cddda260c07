// Builds dist/, man/, oclif.manifest.json, docs/COMMANDS.md, docs/CODES.md, the glossary of docs/CONCEPTS.md,
// test/cli/interface.txt and "man" in package.json. dist/ is bundled by esbuild, so that a command loads two or
// three files instead of hundreds.
// `--check`: builds nothing. Fails when a committed file differs from the commands in dist/.
// `--bundle-only`: does not touch an existing manifest. Setting up a clone then cannot hide a stale committed manifest.
// `--dev`: builds into .dev/, for bin/dev.js, and changes no file that git tracks.
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { clientBundle, clientTypes } from './client-package.mjs';
import { codePages } from './code-reference.mjs';
import { commandReference, interfaceList } from './command-reference.mjs';
import { inkPatches } from './ink-patches.mjs';
import { writeLicences } from './licences.mjs';
import { wholeScripts } from './lua.mjs';
import { manPages, manPaths } from './man-pages.mjs';
import { root } from './paths.mjs';

const check = process.argv.includes('--check');
const bundleOnly = process.argv.includes('--bundle-only');
const dev = process.argv.includes('--dev');
/** The folder that holds package.json; dist/ is built inside it. */
const home = dev ? join(root, '.dev') : root;
const manifestPath = join(home, 'oclif.manifest.json');

// Every other package is bundled, so users run the versions that were tested, whatever their installer resolves. It is
// also faster: Ink and React from packages cost 700 ms of processor time to load, as one chunk 140 ms.
const NATIVE = ['lmdb', 'fs-native-extensions'];
const aboutPath = join(root, 'package.json');
const about = JSON.parse(readFileSync(aboutPath, 'utf8'));
const { oclif } = about;

function sources(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name) && !entry.name.endsWith('.d.ts'))
    .map((entry) => join(entry.parentPath ?? entry.path, entry.name));
}

// CommonJS packages expect these names, and a source file expects to find its unbundled location. Each output file
// keeps only the lines that it uses.
/** @type {[uses: RegExp, line: string][]} */
const BANNER = [
  [
    /\brequire\b/,
    "import { createRequire as seqRequire } from 'node:module'; const require = seqRequire(import.meta.url);",
  ],
  [
    /\b__(file|dir)name\b/,
    "import { fileURLToPath as seqPath } from 'node:url'; const __filename = " +
      "seqPath(import.meta.url), __dirname = seqPath(new URL('.', import.meta.url));",
  ],
  [
    /\bseqPlace\b/,
    'const seqPlace = (file) => ' +
      'import.meta.url.replace(/\\/dist\\/(?:commands|cli|chunks)(?:\\/.*)?$/, ' +
      '`/dist/${file}`);',
  ],
];
const WHOLE_BANNER = BANNER.map(([, line]) => line).join('\n');

// What (nearly) every command loads. esbuild groups code by the entry points that reach it. Every entry point reaches
// these modules first, so they become one file. Otherwise they would be twenty small files, and each file costs half a
// millisecond at start.
const SHELL = [
  'start/command-index',
  'command/base-command',
  'cluster/settings',
  'compose/open-cluster',
  'compose/fuel-nodes',
  'present/text',
  'support/suggest',
]
  .map((name) => `import ${JSON.stringify(join(root, 'src', 'cli', `${name}.ts`))};`)
  .join('\n');
const starts = new Set([join(root, 'src', 'cli', 'start', 'main.ts'), ...sources(join(root, 'src', 'commands'))]);
for (const file of sources(join(root, 'src'))) {
  for (const [, target] of readFileSync(file, 'utf8').matchAll(/\bimport\('(\.[^']+)\.js'\)/g)) {
    for (const type of ['.ts', '.tsx']) starts.add(join(dirname(file), `${target}${type}`));
  }
}

/** `new URL('../../schemas/x.json', import.meta.url)` must resolve to the same file in a chunk as in its source file. */
const keepPlaces = {
  name: 'keep-places',
  setup(esbuild) {
    esbuild.onResolve({ filter: /^seq-shell$/ }, () => ({ path: 'shell', namespace: 'shell' }));
    esbuild.onLoad({ filter: /.*/, namespace: 'shell' }, () => ({ contents: SHELL, resolveDir: root, loader: 'js' }));
    esbuild.onLoad({ filter: /\.tsx?$/ }, async ({ path }) => {
      const place = relative(join(root, 'src'), path);
      if (place.startsWith('..')) return undefined;
      const source = readFileSync(path, 'utf8');
      const text = source.replaceAll('import.meta.url', `seqPlace(${JSON.stringify(place.replace(/\.tsx?$/, '.js'))})`);
      return {
        contents: starts.has(path) ? `import 'seq-shell'; ${text}` : text,
        loader: path.endsWith('x') ? 'tsx' : 'ts',
      };
    });
  },
};

/**
 * A CommonJS module that is the target of an `import()` becomes a chunk with only a default export. Our own code knows
 * that. A package that takes names from it would fail when it gets there, as the S3 library does for credentials.
 * @param {import('esbuild').Metafile} metafile
 */
function refuseLazyCommonJs({ inputs }) {
  for (const [importer, { imports }] of Object.entries(inputs))
    for (const { path, kind } of imports)
      if (kind === 'dynamic-import' && importer.includes('node_modules/') && inputs[path]?.format === 'cjs')
        throw new Error(`${importer} imports the CommonJS module ${path} lazily, which a bundle cannot do`);
}

async function bundle(outdir) {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [
      join(root, 'src/cli/start/main.ts'),
      join(root, 'src/core/adapters/lock/guard.ts'),
      ...sources(join(root, 'src/commands')),
    ],
    outdir,
    outbase: join(root, 'src'),
    chunkNames: 'chunks/[name]-[hash]',
    plugins: [keepPlaces, inkPatches],
    // The ES modules of the S3 library can be split and shaken.
    mainFields: ['module', 'main'],
    metafile: true,
    // Names are kept, so that a stack trace can be read. Unused code is removed, so that it need not be parsed.
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    jsx: 'automatic',
    sourcemap: 'linked',
    sourcesContent: false,
    external: [...NATIVE, 'react-devtools-core', 'typescript', 'ts-node', 'tsx'],
    banner: { js: WHOLE_BANNER },
    logLevel: 'warning',
  });
  refuseLazyCommonJs(metafile);
  writeLicences(metafile, outdir);
  // Replaces line by line, so that the source maps stay correct.
  for (const file of readdirSync(outdir, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.js'))
    .map((name) => join(outdir, name))) {
    const body = readFileSync(file, 'utf8').slice(WHOLE_BANNER.length);
    writeFileSync(file, BANNER.map(([uses, line]) => (uses.test(body) ? line : '')).join('\n') + body);
  }
}

/** The manifest of the commands in `dist`, in a stable order. */
async function manifest() {
  process.env.NODE_ENV = 'production';
  const { Plugin } = await import('@oclif/core');
  const plugin = new Plugin({
    root: home,
    type: 'core',
    ignoreManifest: true,
    errorOnManifestCreate: true,
    respectNoCacheDefault: true,
  });
  await plugin.load();
  const { version, commands } = plugin.manifest;
  // Flags that many commands share name others that they exclude; a usage line shows those that the command has.
  for (const { flags } of Object.values(commands))
    for (const flag of Object.values(flags))
      if (flag.exclusive) flag.exclusive = flag.exclusive.filter((name) => Object.hasOwn(flags, name));
  // The commands share the flag --timeout, but not its default.
  for (const { flags, deadline, ownTimeoutMs } of Object.values(commands)) {
    if (typeof ownTimeoutMs === 'number')
      flags.timeout.description = `how long the command waits (default: ${ownTimeoutMs / 1000}s)`;
    else if (deadline === false && !flags.timeout.hidden)
      flags.timeout.description = 'timeout of the whole command (default: none)';
  }
  // One command a line: a diff shows which ones changed.
  const lines = Object.entries(commands)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([id, command]) => `${JSON.stringify(id)}: ${JSON.stringify(command)}`);
  return `{\n"commands": {\n${lines.join(',\n')}\n},\n"version": ${JSON.stringify(version)}\n}\n`;
}

/** The index that src/cli/start/command-index.ts reads instead of the manifest. */
function commandIndex() {
  const { version, commands } = JSON.parse(readFileSync(manifestPath, 'utf8'));
  const kept = [
    'id',
    'aliases',
    'hiddenAliases',
    'hidden',
    'isESM',
    'relativePath',
    'pluginName',
    'pluginAlias',
    'pluginType',
  ];
  const index = Object.fromEntries(
    Object.entries(commands).map(([id, command]) => [
      id,
      Object.fromEntries(kept.map((name) => [name, command[name]])),
    ]),
  );
  writeFileSync(join(dist, 'commands.json'), JSON.stringify({ version, commands: index }));
}

/**
 * `seq --help` as the framework draws it for a pipe (80 columns) and for a terminal of 100 columns or more. bin/run.js
 * shows it before anything is loaded.
 */
function helpPages() {
  const { name, version } = about;
  const own = `${name}/${version} ${process.platform}-${process.arch} node-${process.version}`;
  const kept = Object.fromEntries(
    Object.entries(process.env).filter(([each]) => !/^(NO_COLOR|FORCE_COLOR|TERM|DEBUG|SEQ_.*|OCLIF_.*)$/.test(each)),
  );
  const pages = join(dist, 'help');
  const fresh = mkdtempSync(join(root, '.dist-'));
  chmodSync(fresh, 0o777 & ~process.umask());
  for (const columns of [80, 100]) {
    const script =
      `import(${JSON.stringify(pathToFileURL(join(dist, 'cli', 'start', 'main.js')).href)}).then(({ main }) => ` +
      `main({ argv: ['--help'], root: ${JSON.stringify(`${root}/`)}, end() {} }))`;
    const { status, stdout, stderr } = spawnSync(process.execPath, ['-e', script], {
      encoding: 'utf8',
      env: { ...kept, NODE_ENV: 'production', FORCE_COLOR: '1', OCLIF_COLUMNS: String(columns) },
    });
    if (status !== 0 || !stdout.includes(own))
      throw new Error(`the help page could not be made: ${stderr}${stdout.slice(0, 200)}`);
    writeFileSync(join(fresh, `${columns}.txt`), stdout.replace(own, 'VERSION-OF-THIS'));
  }
  rmSync(pages, { recursive: true, force: true });
  try {
    renameSync(fresh, pages);
  } catch {
    rmSync(fresh, { recursive: true, force: true });
  } // another build was faster
}

/** The pages of `man seq`. Those of commands that are gone are removed. */
function manual() {
  const folder = join(root, 'man');
  const pages = manPages(JSON.parse(readFileSync(manifestPath, 'utf8')), oclif.topics, about);
  mkdirSync(folder, { recursive: true });
  for (const [path, page] of pages) writeFileSync(join(root, path), page);
  for (const name of readdirSync(folder)) if (!pages.has(`man/${name}`)) rmSync(join(folder, name));
}

/** Two builds at the same time must not make each other fail: the later one wins. */
function swap(from, to) {
  for (let attempt = 1; ; attempt += 1) {
    const old = `${from}-old${attempt}`;
    try {
      renameSync(to, old);
    } catch (error) {
      if (error.code !== 'ENOENT') throw error;
    }
    try {
      renameSync(from, to);
      return;
    } catch (error) {
      if (attempt === 5 || (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST')) throw error;
    } finally {
      rmSync(old, { recursive: true, force: true });
    }
  }
}

/** Links the files that the program expects beside its dist/, as in a clone. */
function prepareDev() {
  mkdirSync(home, { recursive: true });
  copyFileSync(join(root, 'package.json'), join(home, 'package.json'));
  for (const name of ['schemas', 'docs', 'node_modules'])
    if (!existsSync(join(home, name))) symlinkSync(join('..', name), join(home, name));
  // Copied, not linked: the lab starts this program again, and it must find this dist/ beside it.
  mkdirSync(join(home, 'bin'), { recursive: true });
  for (const name of ['run.js', 'hand-over.js', 'descriptors.js'])
    copyFileSync(join(root, 'bin', name), join(home, 'bin', name));
}

// Builds beside dist and then swaps. A command that runs meanwhile finds either all old files or all new ones.
if (dev) prepareDev();
const fresh = mkdtempSync(join(root, '.dist-'));
const dist = join(home, 'dist');
// A temporary folder is for its maker alone; other users run what root has built.
chmodSync(fresh, 0o777 & ~process.umask());
try {
  if (!check) {
    await bundle(fresh);
    await wholeScripts(fresh);
    if (!dev) {
      await clientBundle(fresh);
      clientTypes(fresh);
    }
    swap(fresh, dist);
  }
} finally {
  rmSync(fresh, { recursive: true, force: true });
}

const text = bundleOnly && existsSync(manifestPath) ? '' : await manifest();
if (text !== '') {
  const reference = join(root, 'docs', 'COMMANDS.md');
  const list = join(root, 'test', 'cli', 'interface.txt');
  const made = [[manifestPath, text], ...(dev ? [] : [[reference, commandReference(JSON.parse(text))]])];
  if (!dev) made.push(...(await codePages()));
  // npm installs the manual pages that package.json names.
  if (!dev) made.push([aboutPath, `${JSON.stringify({ ...about, man: manPaths(JSON.parse(text)) }, null, 2)}\n`]);
  // A published package has no tests.
  if (!dev && existsSync(join(root, 'test')))
    made.push([list, interfaceList(JSON.parse(text), existsSync(list) ? readFileSync(list, 'utf8') : '')]);
  for (const [path, content] of made) {
    if (!check) {
      writeFileSync(path, content);
      continue;
    }
    let committed = '';
    try {
      committed = readFileSync(path, 'utf8');
    } catch {
      /* there is none: stale */
    }
    if (committed === content) continue;
    process.stderr.write(`${relative(process.cwd(), path)} is stale: run npm run build and commit it\n`);
    process.exitCode = 1;
  }
}
if (!check) {
  commandIndex();
  if (!dev) {
    helpPages();
    manual();
  }
}

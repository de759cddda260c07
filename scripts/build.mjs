// Builds dist/, man/, schemas/, oclif.manifest.json, docs/COMMANDS.md, docs/CODES.md, the glossary of docs/CONCEPTS.md,
// test/cli/interface.txt and "man" in package.json. bundle.mjs bundles the program itself.
// `--check`: builds nothing. Fails when a committed file differs from the commands in dist/.
// `--bundle-only`: does not touch an existing manifest. Setting up a clone then cannot hide a stale committed manifest.
// `--dev`: builds into .dev/, for bin/dev.js, and changes no file that git tracks.
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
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
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { bundle } from './bundle.mjs';
import { clientBundle, clientTypes } from './client-package.mjs';
import { codePages } from './code-reference.mjs';
import { commandReference, interfaceList } from './command-reference.mjs';
import { wholeScripts } from './lua.mjs';
import { manPages, manPaths } from './man-pages.mjs';
import { outputSchemas } from './output-schemas.mjs';
import { root } from './paths.mjs';

const check = process.argv.includes('--check');
const bundleOnly = process.argv.includes('--bundle-only');
const dev = process.argv.includes('--dev');
/** The folder that holds package.json; dist/ is built inside it. */
const home = dev ? join(root, '.dev') : root;
const manifestPath = join(home, 'oclif.manifest.json');

const aboutPath = join(root, 'package.json');
const about = JSON.parse(readFileSync(aboutPath, 'utf8'));
const { oclif } = about;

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
    .map(([id, command]) => `${JSON.stringify(id)}: ${JSON.stringify(command)}`)
    // Every command reads the whole file, and Node.js decodes and parses pure ASCII faster.
    .map((line) =>
      line.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
    );
  return `{\n"commands": {\n${lines.join(',\n')}\n},\n"version": ${JSON.stringify(version)}\n}\n`;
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
  // Commands read the schemas, so .dev/ gets those of its own source. Removing a link leaves its target alone.
  rmSync(join(home, 'schemas'), { recursive: true, force: true });
  cpSync(join(root, 'schemas'), join(home, 'schemas'), { recursive: true });
  for (const name of ['docs', 'node_modules'])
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
  made.push(...(await outputSchemas(join(home, 'schemas'))));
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
if (!check && !dev) {
  helpPages();
  manual();
}

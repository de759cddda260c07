// Prepares a fresh clone: npm packages, dist/ and a redis-server. It does only what is missing. It uses Node built-ins
// alone, because no package may be installed yet. npm run lab, npm test and .ci/run call it; `node
// scripts/bootstrap.mjs` does the same.
import { spawnSync } from 'node:child_process';
import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createHash } from 'node:crypto';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { root } from './paths.mjs';

const NODE_LEAST = '26';
const say = (text) => process.stderr.write(`bootstrap: ${text}\n`);

export class BootstrapError extends Error {}

export function bootstrap() {
  if (process.versions.node.localeCompare(NODE_LEAST, 'en', { numeric: true }) < 0)
    throw new BootstrapError(
      `Node ${NODE_LEAST} or newer is needed, this is ${process.version}: install it from https://nodejs.org`,
    );
  // First, so that nobody waits for the build only to learn that Redis is missing.
  const redis = ensureRedis();
  installPackages();
  build();
  return redis;
}

/** Builds the program for a package. A global install from git gives this script no build tools, so it fetches them. */
export function prepare() {
  if (!['esbuild', 'typescript'].every((tool) => existsSync(join(root, 'node_modules', tool)))) installFromLock();
  build();
}

function run(command, args, { quiet = false, env = {} } = {}) {
  const done = spawnSync(command, args, {
    cwd: root,
    stdio: quiet ? ['ignore', 'pipe', 'pipe'] : ['ignore', 2, 2],
    encoding: 'utf8',
    env: { ...process.env, ...env },
  });
  return {
    ok: done.status === 0,
    output: `${done.stdout ?? ''}${done.stderr ?? ''}`,
    missing: /** @type {NodeJS.ErrnoException | undefined} */ (done.error)?.code === 'ENOENT',
  };
}

const isLink = (path) => lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ?? false;
const digest = (path) => createHash('sha256').update(readFileSync(path)).digest('hex');

/** The digest of the lock file is stored after an install. While the digest is the same there is nothing to do. */
function installPackages() {
  const lock = join(root, 'package-lock.json');
  const note = join(root, 'node_modules', '.seq-lock-digest');
  const wanted = digest(lock);
  if (existsSync(note) && readFileSync(note, 'utf8') === wanted) return;
  if (
    existsSync(join(root, 'node_modules', '.package-lock.json')) &&
    run('npm', ['ls', '--all', '--silent'], { quiet: true }).ok
  ) {
    writeFileSync(note, wanted);
    return;
  }
  installFromLock();
  writeFileSync(note, wanted);
}

function installFromLock() {
  if (isLink(join(root, 'node_modules')))
    throw new BootstrapError(
      'node_modules is a link, and its packages are not those of package-lock.json: npm ci would empty the folder it ' +
        'points to. Run npm ci there, or remove the link',
    );
  say('installing npm packages (npm ci)');
  // An npm that runs this script passes its own settings on, also `--global` and `--dry-run`.
  const here = ['--global=false', '--location=project', '--prefix', root, '--include=dev', '--dry-run=false'];
  const done = run('npm', ['ci', ...here, '--no-audit', '--no-fund', '--prefer-offline']);
  if (!done.ok)
    throw new BootstrapError(
      done.missing
        ? `npm is not on PATH: install Node ${NODE_LEAST} with npm`
        : 'npm ci failed (see above): check the network and the registry, then run it again',
    );
}

function newest(path) {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (!stat) return 0;
  if (!stat.isDirectory()) return stat.mtimeMs;
  return Math.max(stat.mtimeMs, ...readdirSync(path).map((name) => newest(join(path, name))));
}

function build() {
  const built = newest(join(root, 'dist', 'cli', 'start', 'main.js'));
  if (
    existsSync(join(root, 'oclif.manifest.json')) &&
    built >= Math.max(newest(join(root, 'src')), newest(join(root, 'scripts')), newest(join(root, 'package.json')))
  )
    return;
  say('building (npm run build)');
  if (!run(process.execPath, [join(root, 'scripts', 'build.mjs'), '--bundle-only']).ok)
    throw new BootstrapError('the build failed (see above)');
}

export function onPath(name) {
  for (const folder of (process.env.PATH ?? '').split(delimiter)) {
    const path = join(folder || '.', name);
    try {
      accessSync(path, constants.X_OK);
      if (statSync(path).isFile()) return path;
    } catch {
      /* not here */
    }
  }
  return null;
}

/** Installs on Debian as root, and on macOS with brew. On other systems a person must install. */
function install(deb, brew) {
  if (onPath('apt-get') && process.getuid?.() === 0) {
    say(`installing ${deb} (apt-get)`);
    const env = { DEBIAN_FRONTEND: 'noninteractive', RUNLEVEL: '1' };
    // RUNLEVEL=1 keeps init from starting the packaged server on the default port.
    if (!run('apt-get', ['install', '-y', '-q', '--no-install-recommends', deb], { env }).ok) {
      run('apt-get', ['update', '-q'], { env });
      run('apt-get', ['install', '-y', '-q', '--no-install-recommends', deb], { env });
    }
  } else if (onPath('brew')) {
    say(`installing ${brew} (brew)`);
    run('brew', ['install', brew]);
  }
}

/** Returns the path of a redis-server (or valkey-server). Installs one when there is none. */
function ensureRedis() {
  const found = () => onPath('redis-server') ?? onPath('valkey-server');
  if (!found()) install('redis-server', 'redis');
  const path = found();
  if (path) return path;
  throw new BootstrapError(
    'there is no redis-server on PATH and it could not be installed: install Redis 6.2 or newer ' +
      '(Debian, Ubuntu: sudo apt-get install redis-server; macOS: brew install redis), then run this again',
  );
}

/** What only tests need, as program: package. `npm test` drives a terminal, makes certificates and runs SQL. */
const TEST_TOOLS = { tmux: 'tmux', openssl: 'openssl', sqlite3: 'sqlite3' };
/** The longer suites also run alerts, services and runbooks, make disks hang, and press Tab in other shells. */
const LONG_TEST_TOOLS = {
  promtool: 'prometheus',
  'prometheus-alertmanager': 'prometheus-alertmanager',
  'systemd-notify': 'systemd',
  'systemd-nspawn': 'systemd-container',
  strace: 'strace',
  jq: 'jq',
  haproxy: 'haproxy',
  python3: 'python3',
  zsh: 'zsh',
  fish: 'fish',
  go: 'golang-go',
  pg_ctlcluster: 'postgresql',
};

/** Installs what is missing of them, where it can. */
export function ensureTestTools({ long = false } = {}) {
  for (const [tool, packaged] of Object.entries({ ...TEST_TOOLS, ...(long && LONG_TEST_TOOLS) }))
    if (!onPath(tool)) install(packaged, packaged);
}

export const bootstrapOrEnd = () => orEnd(bootstrap);

/** Runs a step of the set-up and turns its failure into one line and exit code 1. */
export function orEnd(step) {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof BootstrapError)) throw error;
    say(error.message);
    process.exit(1);
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) bootstrapOrEnd();

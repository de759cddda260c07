// Bundles the rehearsal (test/rehearsal/run.ts) with every command of src/commands, and runs it in one process.
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { FAULTS } from '../test/rehearsal/faults.mjs';
import { REHEARSED_COMMANDS as files } from './rehearsed-commands.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const ids = files.map((file) => file.replace(/(\/index)?\.ts$/, '').replaceAll('/', ':'));
const MODES = {
  '--purges': 'scenarios/purges/stories',
  '--cordons': 'scenarios/cordons/stories',
  '--refusals': 'scenarios/refusals/stories',
  '--gaps': 'scenarios/gaps/stories',
  '--transitions': 'scenarios/transitions/stories',
  '--copies': 'rehearsal/copies/stories',
  '--damage': 'rehearsal/damage/stories',
  '--everyday': 'rehearsal/everyday/stories',
  '--settings': 'scenarios/settings/stories',
  '--scrub': 'scenarios/scrub/stories',
};
const stories = Object.entries(MODES).find(([flag]) => process.argv.includes(flag))?.[1] ?? 'rehearsal/run';
const contents = [
  `import { rehearse } from './test/${stories}.ts';`,
  ...files.map((file, at) => `import command${at} from './src/commands/${file}';`),
  `process.exit(await rehearse(process.argv.slice(2), { ${ids.map((id, at) => `'${id}': command${at}`).join()} }));`,
].join('\n');

const args = process.argv.slice(2);
const fault = args.includes('--fault') ? (args.splice(args.indexOf('--fault'), 2)[1] ?? '') : undefined;
const edits = fault === undefined ? [] : FAULTS[fault];
if (edits === undefined) {
  console.error(`--fault takes one of ${Object.keys(FAULTS).join(', ')}`);
  process.exit(64);
}
/** @type {import('esbuild').Plugin} */
const putBack = {
  name: 'fault',
  setup: (bundler) =>
    bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const own = edits.filter(([file = '']) => path === join(root, 'src/core', file));
      if (own.length === 0) return undefined;
      const edited = own.reduce((text, [, from = '', to = '']) => text.replace(from, to), readFileSync(path, 'utf8'));
      return { contents: edited, loader: 'ts' };
    }),
};

/**
 * The fixtures find the project's files by their own location.
 * @type {import('esbuild').Plugin}
 */
const keepLocations = {
  name: 'locations',
  setup: (bundler) =>
    bundler.onLoad({ filter: /test.support.*\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replaceAll('import.meta.dirname', JSON.stringify(dirname(path))),
      loader: 'ts',
    })),
};

// Below the project, so that the bundle finds the packages.
mkdirSync(join(root, '.cache'), { recursive: true });
const dir = mkdtempSync(join(root, '.cache', 'rehearsal-'));
const outfile = join(dir, 'rehearsal.mjs');
await build({
  stdin: { contents, resolveDir: root },
  outfile,
  bundle: true,
  packages: 'external',
  platform: 'node',
  format: 'esm',
  target: 'node26',
  logLevel: 'error',
  plugins: [putBack, keepLocations],
});
// Nearly everything that a story makes is garbage at its end: a large young generation saves copying it.
const flags = ['--min-semi-space-size=32', '--max-semi-space-size=32', '--single-threaded-gc'];
// Settings of the shell must not reach the commands of a story.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^SEQ_(?!REDIS_SERVER)/.test(name)));
const child = spawn(process.execPath, [...flags, ...process.execArgv, outfile, ...args], {
  stdio: 'inherit',
  env,
});
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM'])) process.on(signal, () => child.kill(signal));
child.on('exit', (code) => {
  rmSync(dir, { recursive: true, force: true });
  process.exit(code ?? 1);
});

// Bundles the rehearsal (test/rehearsal/run.ts) with every command of src/commands, and runs it in one process.
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
/** These need a terminal, or real processes of their own. */
const LEFT_OUT = /^(lab|completion|watch|chaos|bench)\b/;

const files = readdirSync(join(root, 'src/commands'), { recursive: true })
  .map(String)
  .filter((file) => file.endsWith('.ts') && !LEFT_OUT.test(file));
const ids = files.map((file) => file.replace(/(\/index)?\.ts$/, '').replaceAll('/', ':'));
const contents = [
  `import { rehearse } from './test/rehearsal/run.ts';`,
  ...files.map((file, at) => `import command${at} from './src/commands/${file}';`),
  `process.exit(await rehearse(process.argv.slice(2), { ${ids.map((id, at) => `'${id}': command${at}`).join()} }));`,
].join('\n');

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
  target: 'node20',
  logLevel: 'error',
});
// Nearly everything that a story makes is garbage at its end: a large young generation saves copying it.
const flags = ['--min-semi-space-size=32', '--max-semi-space-size=32', '--single-threaded-gc'];
// Settings of the shell must not reach the commands of a story.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^SEQ_(?!REDIS_SERVER)/.test(name)));
const child = spawn(process.execPath, [...flags, ...process.execArgv, outfile, ...process.argv.slice(2)], {
  stdio: 'inherit',
  env,
});
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM'])) process.on(signal, () => child.kill(signal));
child.on('exit', (code) => {
  rmSync(dir, { recursive: true, force: true });
  process.exit(code ?? 1);
});

// Runs one command after another through the entry point that bin/run.js uses. command-pool.ts sends the commands, and
// reads their output from this process's own stdout and stderr.
import { readdirSync, readlinkSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const DEFAULTS = { NODE_ENV: 'production', SHELL: '/bin/sh' };
/** A socket that the command has ended needs a few turns of the event loop to close. */
const SETTLE_DELAYS_MS = [1, 2, 5, 10];

function listOpenFiles() {
  return readdirSync('/proc/self/fd').flatMap((descriptor) => {
    try {
      const target = readlinkSync(`/proc/self/fd/${descriptor}`);
      // libuv opens these on demand, and keeps them.
      return /^(anon_inode:|pipe:|\/dev\/null$)/.test(target) ? [] : [target];
    } catch {
      return [];
    }
  });
}

const ownFiles = listOpenFiles();
const hasLeftovers = () =>
  process.getActiveResourcesInfo().some((kind) => kind !== 'PipeWrap') ||
  listOpenFiles().some((file) => !ownFiles.includes(file)) ||
  process.stdin.destroyed;

async function run({ argv, env, cwd, endMark }) {
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, DEFAULTS, env);
  process.chdir(cwd);
  process.exitCode = undefined;
  const { main } = await import('../../dist/cli/start/main.js');
  const defaulted = Object.keys(DEFAULTS).filter((name) => !(name in env));
  await main({ argv, root, defaulted, end: (code) => process.exit(code) });
  for (const ms of SETTLE_DELAYS_MS) if (hasLeftovers()) await delay(ms).then(() => new Promise(setImmediate));
  // A command may rely on its exit to close a store, a socket or a timer. It then gets that exit.
  if (hasLeftovers()) process.exit();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1']) process.removeAllListeners(name);
  process.chdir('/');
  process.stdout.write(endMark);
  process.stderr.write(endMark);
  process.send(Number(process.exitCode ?? 0));
}

process.setMaxListeners(0);
process.on('message', (command) => void run(command));
process.on('disconnect', () => process.exit());

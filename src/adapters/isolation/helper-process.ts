// Starts the Node.js processes that work for a sequencer. They have few threads, and none outlives the sequencer.
import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import type { Socket } from 'node:net';
import { nodeExecutable } from './installation.js';

const GUARD_RESTART_MS = 1000;

/**
 * A helper ends by itself when its channel closes, unless it is stopped or hangs. This shell reads the current process
 * ids, one list per line, until the sequencer is gone. It then gives them 3 s, in which the log writes its last lines.
 */
const GUARD = `
trap '' HUP INT QUIT TERM USR1 USR2
while read -r line; do pids=$line; done
turns=30
while [ -n "$pids" ] && [ $((turns -= 1)) -ge 0 ]; do
  sleep 0.1
  left=
  for pid in $pids; do kill -s CONT "$pid" && left="$left $pid"; done
  pids=$left
done
[ -z "$pids" ] || kill -s KILL $pids
`;

const helpers = new Set<number>();
let guard: ChildProcess | undefined;

/** `args` begins with the script. */
export function spawnHelper(args: readonly string[], options: SpawnOptions): ChildProcess {
  // The guard comes first, so that a limit of tasks leaves no helper without one.
  updateGuard();
  const child = spawn(nodeExecutable(), ['--v8-pool-size=1', ...args], { argv0: process.execPath, ...options });
  const { pid } = child;
  if (pid === undefined) return child;
  helpers.add(pid);
  updateGuard();
  child.once('exit', () => {
    helpers.delete(pid);
    updateGuard();
  });
  return child;
}

function updateGuard(): void {
  try {
    guard ??= startGuard();
    guard.stdin?.write(`${[...helpers].join(' ')}\n`);
  } catch {
    // `spawn` throws if memory is short. The next update tries again.
  }
}

function startGuard(): ChildProcess {
  const shell = spawn('/bin/sh', ['-c', GUARD, 'seq-helper-guard'], {
    stdio: ['pipe', 'ignore', 'ignore'],
    env: { PATH: process.env['PATH'] } as NodeJS.ProcessEnv,
    detached: true,
  });
  const replace = (): void => {
    guard = undefined;
    if (helpers.size > 0) setTimeout(updateGuard, GUARD_RESTART_MS).unref();
  };
  shell.on('error', replace).on('exit', replace).unref();
  (shell.stdin as Socket | null)?.on('error', () => undefined).unref();
  return shell;
}

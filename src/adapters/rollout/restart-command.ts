// Runs the operator's command for one target so that nothing that happens to `seq` reaches it. Its own session keeps
// the terminal's signals from it and from a server that it starts. Its output goes through a deleted file, because a
// pipe would kill it with SIGPIPE after `seq` has exited, and an inherited pipe would keep the caller of `seq` waiting.
import { spawn } from 'node:child_process';
import { closeSync, mkdtempDisposableSync, openSync, readSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { bootId, kill, statOf } from '../../core/base/processes.js';
import type { CommandProcess } from '../../core/format/node-records/rollout-record.js';

const RELAY_MS = 100;
const CHUNK_BYTES = 1 << 20;

/** `ended` resolves with '' after exit code 0, and otherwise with the failure. */
export function startRestartCommand(
  [program, ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  onOutput: (text: string) => void,
): { process: CommandProcess | undefined; ended: Promise<string> } {
  const output = openDeletedFile();
  const child = spawn(program!, args, { env, detached: true, stdio: ['ignore', output, output] });
  child.unref();
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  const decoder = new StringDecoder();
  let position = 0;
  const relay = (): void => {
    const length = readSync(output, chunk, { position });
    position += length;
    if (length > 0) onOutput(decoder.write(chunk.subarray(0, length)));
  };
  const timer = setInterval(relay, RELAY_MS).unref();
  const ended = new Promise<string>((resolve) => {
    child.once('error', (error: NodeJS.ErrnoException) => resolve(`could not be started (${whyNotStarted(error)})`));
    child.once('exit', (code, signal) =>
      resolve(signal ? `was killed by ${signal}` : code ? `exited with ${code}` : ''),
    );
  }).finally(() => {
    clearInterval(timer);
    relay();
    closeSync(output);
  });
  const { pid } = child;
  return { process: pid === undefined ? undefined : { host: hostname(), pid, identity: identityOf(pid) }, ended };
}

/** Null for a process on another host. */
export function isCommandRunning({ host, pid, identity }: CommandProcess): boolean | null {
  if (host !== hostname()) return null;
  return kill(pid, 0) && !statOf(pid)?.isDead && identityOf(pid) === identity;
}

function identityOf(pid: number): string {
  return `${bootId()} ${statOf(pid)?.startedAt ?? ''}`;
}

function openDeletedFile(): number {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'seq-rollout-'));
  return openSync(join(folder.path, 'output'), 'a+', 0o600);
}

function whyNotStarted({ code, path, message }: NodeJS.ErrnoException): string {
  return code === 'ENOENT' ? `${path} was not found` : code === 'EACCES' ? `${path} is not executable` : message;
}

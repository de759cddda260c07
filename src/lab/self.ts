// Runs this program's own commands as processes, as an operator would. So the lab shows what the commands really do.
// stdout and stderr are kept whole up to 64 MiB. At the limit the child is ended with SIGKILL, with an error.
import { spawn } from 'node:child_process';
import { advice, program, shellLine } from '../core/errors/steps.js';
import { SeqError } from '../core/errors/errors.js';
import { SELF } from './plan.js';

export interface Ended {
  /** Exit code. Null when a signal ended the process. */
  code: number | null;
  signal: NodeJS.Signals | null;
  stdout: Buffer;
  stderr: string;
}

export interface SelfOptions {
  env?: NodeJS.ProcessEnv;
  limitMs: number;
  signal?: AbortSignal;
}

export type RunCommand = (args: readonly string[], options: SelfOptions) => Promise<Ended>;

const MOST_OUTPUT = 64 * 1024 * 1024;

export function runSelf(args: readonly string[], options: SelfOptions): Promise<Ended> {
  const child = spawn(process.execPath, [SELF, ...args], {
    env: options.env ?? process.env,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const chunks: Buffer[] = [];
  const errors: Buffer[] = [];
  let size = 0;
  const keep = (into: Buffer[]) => (chunk: Buffer) => {
    size += chunk.length;
    if (size > MOST_OUTPUT) child.kill('SIGKILL');
    else into.push(chunk);
  };
  child.stdout.on('data', keep(chunks));
  child.stderr.on('data', keep(errors));
  const onAbort = (): void => void child.kill('SIGTERM');
  options.signal?.addEventListener('abort', onAbort, { once: true });
  return new Promise<Ended>((resolve, reject) => {
    const timer = setTimeout(() => child.kill('SIGKILL'), options.limitMs);
    child.once('error', (error) => {
      clearTimeout(timer);
      reject(error);
    });
    child.once('close', (code, signal) => {
      clearTimeout(timer);
      options.signal?.removeEventListener('abort', onAbort);
      resolve({ code, signal, stdout: Buffer.concat(chunks), stderr: Buffer.concat(errors).toString('utf8') });
    });
  });
}

/** Runs a command on this terminal, as if it had been typed. Resolves with its exit code. */
export function attachSelf(args: readonly string[]): Promise<number | null> {
  const child = spawn(process.execPath, [SELF, ...args], { stdio: 'inherit' });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve(code));
  });
}

/** Runs a command with `-o json` and returns the `data` of its envelope. Throws the error of the envelope unchanged. */
export async function askSelf(
  args: readonly string[],
  options: SelfOptions,
  run: RunCommand = runSelf,
): Promise<unknown> {
  const { code, signal, stdout, stderr } = await run([...args, '-o', 'json'], options);
  let document: { ok?: boolean; data?: unknown; error?: WrittenError | null };
  try {
    document = JSON.parse(stdout.toString('utf8')) as typeof document;
  } catch {
    throw new SeqError({
      code: 'COMMAND_FAILED',
      message: `seq ${args.join(' ')} exited with ${code ?? signal} and printed no JSON`,
      why: stderr.trim().split('\n').slice(-3).join(' | ') || 'nothing on stderr',
      changed: 'unknown',
      next: [program('seq', ...args)],
    });
  }
  if (document.error == null) return document.data;
  const { next, advice: sentences = [], ...parts } = document.error;
  throw new SeqError({
    ...parts,
    next: [...next.map((line) => shellLine(line)), ...sentences.map((one) => advice(one))],
  });
}

/** An error as JSON has it: its steps are lines already. */
type WrittenError = Pick<SeqError, 'code' | 'exit' | 'message' | 'why' | 'changed' | 'next'> & { advice?: string[] };

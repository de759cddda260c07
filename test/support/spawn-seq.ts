// Runs the built program as a process, with its own home folder, and returns everything that it wrote.
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { disposableStoreVariables } from '../../src/lab/environment.js';
import { canReuseProcess, runInReusedProcess } from './command-pool.js';
import { checkNext } from './manual/next-lines.js';
import { STANDSTILL_MS } from './patience.js';

export const root = resolve(import.meta.dirname, '../..');
export const bin = join(root, 'bin', 'run.js');

if (!existsSync(join(root, 'dist', 'cli', 'start', 'main.js'))) throw new Error('dist/ is missing: npm run build');

export interface Ran {
  code: number | null;
  signal: NodeJS.Signals | null;
  stdout: string;
  stderr: string;
  ms: number;
}
export interface RunOptions {
  /** Another program than today's: `bin/run.js` of a release (scripts/releases.mjs). */
  bin?: string;
  env?: Record<string, string | undefined>;
  input?: string;
  cwd?: string;
  limitMs?: number;
  /** Starts a new process even if one could be reused (command-pool.ts). `input` and `during` imply it. */
  ownProcess?: boolean;
  /** Called while the program runs. */
  during?: (child: ChildProcess) => void | Promise<void>;
}

const homes: string[] = [];
process.on('exit', () => {
  for (const home of homes) rmSync(home, { recursive: true, force: true });
});

/** A new empty home folder. */
export function newHome(): string {
  const home = mkdtempSync(join(tmpdir(), 'seq-cli-'));
  homes.push(home);
  return home;
}

/** The tests keep their stores in the temporary folder, also where that is a tmpfs or a container's layer. */
const STORES_IN_TMP = disposableStoreVariables(tmpdir());

/** The environment for a home folder: without the variables of this process, colour rules and outside settings. */
export function environment(home: string, more: Record<string, string | undefined> = {}): NodeJS.ProcessEnv {
  const { PATH, LANG } = process.env;
  return {
    PATH,
    LANG,
    HOME: home,
    XDG_CONFIG_HOME: join(home, 'config'),
    XDG_STATE_HOME: join(home, 'state'),
    ...STORES_IN_TMP,
    ...more,
  } as unknown as NodeJS.ProcessEnv;
}

export async function runSeq(home: string, args: string[], options: RunOptions = {}): Promise<Ran> {
  const ran = await runUnchecked(home, args, options);
  // What a release advises cannot be mended any more.
  if (options.bin !== undefined) return ran;
  await checkOutput(args, ran.stdout);
  const { env, cwd } = options;
  await checkNext(args, ran, (argv) =>
    runUnchecked(home, argv, { ...(env === undefined ? {} : { env }), ...(cwd === undefined ? {} : { cwd }) }),
  );
  return ran;
}

/** Throws if the command printed JSON that its declaration does not allow. */
export async function checkOutput(args: readonly string[], stdout: string): Promise<void> {
  // Only the test files that get JSON load the declarations.
  if (!/^[{"]/.test(stdout)) return;
  const problems = (await import('./declared-output.js')).outputProblems(args, stdout);
  if (problems.length > 0)
    throw new Error(`seq ${args.join(' ')} printed undeclared output:\n${problems.slice(0, 20).join('\n')}`);
}

/** As `runSeq`, without the checks of the output. */
export async function runUnchecked(home: string, args: string[], options: RunOptions = {}): Promise<Ran> {
  const startedAt = performance.now();
  const { bin: program = bin, cwd = home, limitMs: timeoutMs = STANDSTILL_MS } = options;
  const env = environment(home, options.env);
  const invocation = { argv: args, env, cwd, timeoutMs };
  if (program === bin && !(options.ownProcess || options.input || options.during) && canReuseProcess(invocation)) {
    const ran = await runInReusedProcess(invocation);
    return { ...ran, stdout: ran.stdout.toString(), ms: performance.now() - startedAt };
  }
  const child = spawn(process.execPath, [program, ...args], { env, cwd, stdio: ['pipe', 'pipe', 'pipe'] });
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  child.stdin.on('error', () => undefined);
  child.stdin.end(options.input ?? '');
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  const ended = new Promise<Ran>((resolve) =>
    child.on('close', (code, signal) => resolve({ code, signal, stdout, stderr, ms: performance.now() - startedAt })),
  );
  await options.during?.(child);
  const ran = await ended;
  clearTimeout(timer);
  return ran;
}

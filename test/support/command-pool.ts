// Runs commands in reused child processes, because starting the program costs more than most commands do. A child runs
// one command at a time. SEQ_TEST_SPAWN=1 turns the reuse off.
import { spawn, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join, resolve } from 'node:path';
import type { Ended } from '../../src/lab/self.js';

export interface Invocation {
  argv: readonly string[];
  env: NodeJS.ProcessEnv;
  cwd: string;
  timeoutMs: number;
}

/** bin/run.js handles these command lines itself, or they take over the signals and streams of their process. */
const NEEDS_OWN_PROCESS = /^(?![a-z])|^(help|inf|infinity|nan|run|lock|rollout|watch|chaos|bench|replay|lab demo)( |$)/;
/** A process caches secrets, certificates and TLS sessions, which would hide a changed file from the next command. */
const CACHED_BY_PROCESS = /password|tls|rediss:|https:|s3:/i;
/** Each command reads these anew. Libraries may read any other variable once, when they are loaded. */
const PER_COMMAND_VARIABLE = /^(HOME$|XDG_|SEQ_)/;
const MAX_IDLE_CHILDREN = 4;

const idle: { child: ChildProcess; startEnv: string }[] = [];

function readConfig({ env, cwd }: Invocation): string {
  const folder = env['XDG_CONFIG_HOME'] ?? `${env['HOME']}/.config`;
  const path = resolve(cwd, env['SEQ_CONFIG'] ?? join(folder, 'seq/config.yaml'));
  try {
    return statSync(path).isFile() ? readFileSync(path, 'utf8') : '';
  } catch {
    return '';
  }
}

export function canReuseProcess(invocation: Invocation): boolean {
  const { argv, env, cwd } = invocation;
  // Benchmarks use these fixtures too, and must measure real starts.
  if (process.env['VITEST'] === undefined) return false;
  if (process.env['SEQ_TEST_SPAWN'] === '1' || process.platform !== 'linux' || !existsSync(cwd)) return false;
  if (env['HOME'] === undefined || env['NODE_OPTIONS'] || env['NODE_V8_COVERAGE']) return false;
  const settings = Object.entries(env).filter(([name]) => name.startsWith('SEQ_'));
  return (
    !NEEDS_OWN_PROCESS.test(argv.join(' ')) && !CACHED_BY_PROCESS.test([argv, settings, readConfig(invocation)].join())
  );
}

function takeChild(startEnv: string, env: NodeJS.ProcessEnv): ChildProcess {
  const at = idle.findIndex((one) => one.startEnv === startEnv && one.child.connected);
  if (at >= 0) return idle.splice(at, 1)[0]!.child;
  const program = join(import.meta.dirname, 'command-child.mjs');
  const child = spawn(process.execPath, [program], { env, stdio: ['pipe', 'pipe', 'pipe', 'ipc'] });
  child.stdin!.on('error', () => undefined).end();
  // An idle child must not keep this process alive. The timeout of a running command does that.
  for (const handle of [child, child.channel, child.stdout as Socket, child.stderr as Socket]) handle?.unref();
  return child;
}

export function runInReusedProcess({ argv, env, cwd, timeoutMs }: Invocation): Promise<Ended> {
  const startEnv = JSON.stringify(Object.entries(env).filter(([name]) => !PER_COMMAND_VARIABLE.test(name)));
  const child = takeChild(startEnv, env);
  const endMark = randomUUID();
  const outputs = [child.stdout!, child.stderr!].map((stream) => ({ stream, chunks: [] as Buffer[], tail: '' }));
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  return new Promise((settle) => {
    let exitCode: number | undefined;
    const finish = (code: number | null, signal: NodeJS.Signals | null): void => {
      clearTimeout(timer);
      child.off('close', finish);
      const [stdout, stderr] = outputs.map(({ stream, chunks, tail }) => {
        stream.removeAllListeners('data');
        return Buffer.concat(chunks).subarray(0, tail === endMark ? -endMark.length : undefined);
      });
      settle({ code, signal, stdout: stdout!, stderr: stderr!.toString() });
    };
    // The exit code and the two streams arrive in any order.
    const finishIfComplete = (): void => {
      if (exitCode === undefined || child.killed || outputs.some(({ tail }) => tail !== endMark)) return;
      finish(exitCode, null);
      if (idle.push({ child, startEnv }) > MAX_IDLE_CHILDREN) idle.shift()!.child.kill('SIGKILL');
    };
    for (const output of outputs)
      output.stream.on('data', (chunk: Buffer) => {
        output.chunks.push(chunk);
        output.tail = (output.tail + chunk.toString('latin1')).slice(-endMark.length);
        finishIfComplete();
      });
    child.once('close', finish).once('message', (code: number) => {
      exitCode = code;
      finishIfComplete();
    });
    child.send({ argv, env, cwd, endMark }, () => undefined);
  });
}

// `seq lock` as a process on real servers, for tests and benchmarks. It runs without a terminal, wherever the test runs.
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve as fromRoot } from 'node:path';

/** Tests and benchmarks start in the root of the package. A benchmark is bundled, so this file's place says nothing. */
const bin = fromRoot('bin/run.js');
const NO_SETTINGS = { PATH: process.env['PATH'], XDG_CONFIG_HOME: '/nonexistent', XDG_STATE_HOME: '/nonexistent' };

export class LockRun {
  stdout = '';
  stderr = '';
  readonly child: ChildProcessWithoutNullStreams;
  /** The exit code of `seq`, or its signal. */
  readonly ended: Promise<number | string>;
  /** As `ended`, once all output was read. A command that outlives `seq` keeps the pipes open. */
  readonly closed: Promise<number | string>;

  /** `args`: all that follows `seq lock`. */
  constructor(args: readonly string[], env: Record<string, string> = {}) {
    const options = { env: { ...NO_SETTINGS, ...env }, detached: true };
    this.child = spawn(process.execPath, [bin, 'lock', ...args], options);
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => (this.stdout += text));
    this.child.stderr.setEncoding('utf8').on('data', (text: string) => (this.stderr += text));
    this.child.stdin.on('error', () => undefined);
    const end = (event: string): Promise<number | string> =>
      new Promise((resolve) =>
        this.child.once(event, (code: number | null, signal: string) => resolve(code ?? signal)),
      );
    this.ended = end('exit');
    this.closed = end('close');
  }

  /** Resolves with the first match in that stream. Rejects when the output ends without one. */
  says(pattern: RegExp, stream: 'stdout' | 'stderr' = 'stdout'): Promise<RegExpExecArray> {
    return new Promise((resolve, reject) => {
      const look = (): void => {
        const found = pattern.exec(this[stream]);
        if (found !== null) resolve(found);
      };
      this.child[stream].on('data', look);
      look();
      void this.closed.then((end) => reject(new Error(`no ${pattern} before ${end}: ${this.stdout}${this.stderr}`)));
    });
  }

  /** Its guard, and its command. */
  children(): { guards: number[]; commands: number[] } {
    const { pid } = this.child;
    const all = readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').split(' ').filter(isAlive).map(Number);
    const guards = all.filter((one) => readFileSync(`/proc/${one}/cmdline`, 'latin1').includes('guard.js'));
    return { guards, commands: all.filter((one) => !guards.includes(one)) };
  }

  /** As if its machine were paused. The returned function lets the command run on, and `seq` when that has resolved. */
  pauseAll(): (meanwhile: () => Promise<unknown>) => Promise<void> {
    this.kill('SIGSTOP');
    const { guards, commands } = this.children();
    const groups = commands.map((pid) => -pid);
    for (const target of [...guards, ...groups]) process.kill(target, 'SIGSTOP');
    return async (meanwhile) => {
      for (const group of groups) process.kill(group, 'SIGCONT');
      try {
        await meanwhile();
      } finally {
        for (const guard of guards) process.kill(guard, 'SIGCONT');
        this.kill('SIGCONT');
      }
    };
  }

  kill(signal: NodeJS.Signals = 'SIGKILL'): void {
    this.child.kill(signal);
  }
}

/** False for a process that is gone, or that only waits for its parent to notice. */
export function isAlive(pid: number | string): boolean {
  try {
    return pid !== '' && !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  } catch {
    return false;
  }
}

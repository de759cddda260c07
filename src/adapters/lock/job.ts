// Runs the command of `seq lock` as if `seq` were not there, and ends it before its lease can have ended. On a terminal
// the command stays in the process group of `seq`: a group of its own would need a session of its own in Node, and so
// lose /dev/tty, Ctrl-C and Ctrl-Z.
import { spawn, type ChildProcess, type StdioOptions } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { closeSync, constants as files, openSync } from 'node:fs';
import { constants } from 'node:os';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ancestors, processIds, readProc, statOf } from '../../core/base/processes.js';
import type { GuardOrder } from './guard.js';
import { isInForeground, JobProcesses, send, systemTime, type Deadlines } from './job-processes.js';

/** `code` is as a shell gives it: 128 + the number of `signal`, where the command died of one. */
interface Exit {
  outcome: 'exited';
  code: number;
  signal?: NodeJS.Signals;
  /** The command was interrupted, and processes that it had left behind were stopped. */
  hasStoppedLeftovers?: boolean;
}

export type JobEnd = Exit | { outcome: 'lost' } | { outcome: 'not-started'; error: Error };

export interface JobCommand {
  words: readonly string[];
  env: NodeJS.ProcessEnv;
  /** The file descriptors above standard error that the command inherits. */
  descriptors: readonly number[];
  /** The owner token of the lease. */
  owner: string;
  /** Called once, if the command has exited and its other processes take a while to end. */
  onWait(processes: string[]): void;
}

const MARK = 'SEQUENCER_JOB_';
const GUARD = fileURLToPath(new URL('./guard.js', import.meta.url));
const GUARD_AGAIN_MS = 100;
/** What an interrupted command has left behind gets this long between SIGTERM and SIGKILL. */
const LEFTOVER_MS = 2000;
/** A filter of the output, as in `exec > >(logger)`, ends within this time, and is not worth a message. */
const SILENT_WAIT_MS = 1000;
/** A terminal sends these to its whole foreground group, so the command has got them already. */
const FROM_TERMINAL: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT', 'SIGWINCH'];
/** These ask a command to end. However it then exits, its steps may have been left unfinished. */
const ENDING: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'];
/** The exit code of timeout(1) when it has ended its command. */
const TIMED_OUT = 124;
/** A shell exits with 128 + the number of the signal that has ended its last step. Linux has 64 signals. */
const BY_SIGNAL = { least: 129, most: 192 };

export class Job {
  readonly ended: Promise<JobEnd>;
  private readonly processes: JobProcesses;
  private readonly owner: string;
  private guard: ChildProcess | undefined;
  private deadlines: Deadlines;
  private timer: NodeJS.Timeout | undefined;
  private isLost = false;
  private isOver = false;
  private hasExited = false;
  private readonly received = new Set<NodeJS.Signals>();

  constructor(command: JobCommand, deadlines: Deadlines) {
    const mark = `${MARK}${randomBytes(8).toString('hex').toUpperCase()}`;
    this.processes = new JobProcesses({ mark, pid: 0, hasGroup: !hasTerminal() });
    this.owner = command.owner;
    this.deadlines = deadlines;
    this.ended = this.run(command).finally(() => {
      this.isOver = true;
      clearTimeout(this.timer);
      this.guard?.kill('SIGKILL');
    });
  }

  /** The lease was renewed. */
  extend(deadlines: Deadlines): void {
    if (this.isLost || this.isOver) return;
    this.deadlines = deadlines;
    this.watch();
  }

  /** Passes on a signal that `seq` has got. */
  forward(signal: NodeJS.Signals): void {
    const { pid, hasGroup } = this.processes.identity;
    if (signal !== 'SIGWINCH') this.received.add(signal);
    // Once the command has exited, a signal would only kill the processes that are finishing its work.
    if (pid === 0 || this.hasExited || this.isOver) return;
    if (signal !== 'SIGWINCH') this.processes.remember();
    if (!this.isFromTerminal(signal)) return send([hasGroup ? -pid : pid], signal);
    // A command that makes a process group of its own, as timeout(1) does, gets nothing from the terminal.
    if (statOf(pid)?.group === pid) send([-pid], signal);
  }

  isFromTerminal(signal: NodeJS.Signals): boolean {
    return !this.processes.identity.hasGroup && FROM_TERMINAL.includes(signal) && isInForeground();
  }

  private async run({ words: [command, ...args], env, descriptors, owner, onWait }: JobCommand): Promise<JobEnd> {
    const { identity } = this.processes;
    let exit: Exit;
    try {
      // The guard comes first, so that the command is never without one.
      const guard = this.startGuard();
      if (guard.pid === undefined) await exitOf(guard);
      // A Ctrl-C from before the command's start never reaches it.
      await readSignals();
      const [early] = this.received;
      if (early !== undefined) return deathBy(early);
      if (this.hasLostLease()) return { outcome: 'lost' };
      const child = spawn(command!, args, {
        stdio: stdioWith(descriptors),
        detached: identity.hasGroup,
        env: { ...env, [identity.mark]: owner },
      });
      identity.pid = child.pid ?? 0;
      this.watch();
      exit = await exitOf(child);
    } catch (error) {
      return { outcome: 'not-started', error: error as Error };
    }
    this.hasExited = true;
    return this.finish(exit, onWait);
  }

  /** Waits for the job's processes, except for those under setsid. An interrupted job is stopped with all of them. */
  private async finish(exit: Exit, onWait: JobCommand['onWait']): Promise<JobEnd> {
    const isCutOff = wasCutOff(exit.code, this.received);
    const endingSignal = (): NodeJS.Signals | undefined => ENDING.find((signal) => this.received.has(signal));
    if (!isCutOff) await this.waitForSession(() => this.hasLostLease() || endingSignal() !== undefined, onWait);
    else if (exit.code === 0) {
      // The command has handled the signal, and its group has got that signal too, so it may still end by itself.
      const until = systemTime() + LEFTOVER_MS;
      await this.processes.waitForSession(() => this.hasLostLease() || systemTime() >= until);
    }
    const isLost = this.hasLostLease();
    const signal = endingSignal();
    if (!isLost && !isCutOff && signal === undefined) return exit;
    const killAt = systemTime() + LEFTOVER_MS;
    const hasStoppedLeftovers = await this.processes.end(() => Math.min(killAt, this.deadlines.killAt));
    if (isLost) return { outcome: 'lost' };
    // A signal to the terminal's whole group may have killed the awaited processes before `end` could.
    const isUnfinished = exit.code === 0 && signal !== undefined && (hasStoppedLeftovers || !isCutOff);
    return { ...(isUnfinished ? deathBy(signal) : exit), hasStoppedLeftovers };
  }

  private async waitForSession(givesUp: () => boolean, onWait: JobCommand['onWait']): Promise<void> {
    const silentUntil = systemTime() + SILENT_WAIT_MS;
    const left = await this.processes.waitForSession(() => givesUp() || systemTime() >= silentUntil);
    if (left.length > 0 && !givesUp()) {
      onWait(left.map((pid) => `${readProc(`${pid}/comm`).trim() || 'process'} (${pid})`));
      await this.processes.waitForSession(givesUp);
    }
    // The processes may have ended because of the guard or a signal, of which this process has not read yet.
    await readSignals();
  }

  private hasLostLease(): boolean {
    return this.isLost || systemTime() >= this.deadlines.stopAt;
  }

  private watch(): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.lose(), Math.max(0, this.deadlines.stopAt - systemTime()));
    this.tellGuard();
  }

  private tellGuard(): void {
    this.guard?.stdin?.write(`${this.orderText()}\n`);
  }

  private orderText(): string {
    const order: GuardOrder = { ...this.processes.identity, ...this.deadlines };
    return JSON.stringify(order);
  }

  /** The guard sends the signals, so that the command gets each once. This is for a guard that is gone or stopped. */
  private lose(): void {
    this.isLost = true;
    clearTimeout(this.timer);
    const { stopAt, killAt } = this.deadlines;
    const end = (): void => void this.processes.end(() => killAt);
    this.timer = setTimeout(end, Math.max(0, (stopAt + killAt) / 2 - systemTime()));
  }

  private startGuard(): ChildProcess {
    // No variable of the caller, such as NODE_OPTIONS or the mark of an outer lock, is meant for the guard.
    const words = [GUARD, guardNameOf(this.owner, process.pid)];
    const env = { FIRST_ORDER: this.orderText() };
    const guard = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'ignore'], detached: true, env });
    this.guard = guard;
    guard.on('error', () => undefined);
    guard.stdin?.on('error', () => undefined);
    guard.stdout?.once('data', () => {
      this.isLost = true;
      this.processes.wasAskedToEnd = true;
      if (!this.isOver) void this.processes.end(() => this.deadlines.killAt);
    });
    guard.once('exit', () => setTimeout(() => this.isOver || this.isLost || this.startGuard(), GUARD_AGAIN_MS).unref());
    return guard;
  }
}

/**
 * True when this process is a part of the command that runs under the lease of `owner`. One that was detached from that
 * command is not: the command does not wait for it. On Linux the holder is known by its guard, because `sudo` and
 * `env -i` drop the mark from the environment.
 */
export function runsUnder(owner: string, env: NodeJS.ProcessEnv): boolean {
  const above = ancestors();
  if (above.length === 0) return Object.entries(env).some(([name, value]) => name.startsWith(MARK) && value === owner);
  const names = above.map((pid) => guardNameOf(owner, pid));
  return processIds().some((pid) => {
    const [, , name = ''] = readProc(`${pid}/cmdline`).split('\0');
    return names.includes(name);
  });
}

/** Whether a signal has ended the command, also one that came from another process than `seq`. */
function wasCutOff(code: number, received: ReadonlySet<NodeJS.Signals>): boolean {
  if (code === TIMED_OUT || (code >= BY_SIGNAL.least && code <= BY_SIGNAL.most)) return true;
  return code === 0 ? ENDING.some((signal) => received.has(signal)) : received.size > 0;
}

/** A digest, because every user can read the arguments of a process. */
function guardNameOf(owner: string, holderPid: number): string {
  return createHash('sha256').update(`${holderPid} ${owner}`).digest('hex').slice(0, 32);
}

function stdioWith(descriptors: readonly number[]): StdioOptions {
  const length = Math.max(2, ...descriptors) + 1;
  return Array.from({ length }, (_, number) => (number <= 2 || descriptors.includes(number) ? number : 'ignore'));
}

/** Node reads signals once in each turn of its event loop. The turn that is under way may have done so already. */
async function readSignals(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

function deathBy(signal: NodeJS.Signals): Exit {
  return { outcome: 'exited', code: 128 + constants.signals[signal], signal };
}

function exitOf(child: ChildProcess): Promise<Exit> {
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code, signal) => resolve(code === null ? deathBy(signal!) : { outcome: 'exited', code }));
  });
}

function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', files.O_RDONLY | files.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

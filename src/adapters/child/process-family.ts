// Tracks all descendants of one exec child. They must not survive the child or `seq`, because they would write to the
// same state as the next child. The child leads a process group, and every descendant inherits a mark in its
// environment, also one that left the group (setsid). Linux shows the marks in /proc without privileges. A descendant
// of another user, or one with an empty environment outside of the group, cannot be found: EXEC.md says so.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Clock } from '../../core/ports/ports.js';
import { isGroupAlive, kill, processIds, readProc, statOf } from '../../core/base/processes.js';

/** The name of the mark. */
const MARK = 'SEQUENCER_CHILD';
const CHECK_EVERY_MS = 50;
/** A zombie looks alive to a successor that checks a pid file, so an init process gets this long to reap it. */
const REAP_WAIT_MS = process.pid === 1 ? 0 : 3000;

/**
 * A shell that waits until `seq` is gone, however it ended, and then ends the family. It reads the child's pid, and a
 * further line sends it away. It has a session of its own, so that nothing that is meant for the family reaches it.
 */
const GUARD = `
trap '' TERM INT HUP USR1 USR2
read -r group || exit 0
read -r word && exit 0
set -- "$group" "$1"
marked() {
  for file in /proc/[0-9]*/environ; do
    if grep -qsa "${MARK}=$2" "$file"; then pid=\${file#/proc/}; kill -s "$1" "\${pid%/environ}"; fi
  done
}
kill -s TERM -- "-$1"
marked TERM "$2"
sleep 1
kill -s KILL -- "-$1"
marked KILL "$2"
`;

export class ProcessFamily {
  private readonly mark = randomBytes(8).toString('hex');
  private pid: number | undefined;
  /** A zombie has no environment, so its mark is gone. */
  private readonly signalled = new Set<number>();
  private guardInput: Socket | undefined;

  /** What the child's environment gets. */
  get environment(): Record<string, string> {
    return { [MARK]: this.mark };
  }

  /**
   * Call it before the child is started, whose threads may use up the limit of tasks. `unguarded` is called when
   * nothing ends the family if `seq` is killed.
   */
  startGuard(unguarded: (why: string) => void): void {
    const warn = ({ message }: Error): void =>
      unguarded(`processes started by the child process may outlive seq: ${message}`);
    try {
      const guard = spawn('/bin/sh', ['-c', GUARD, 'seq-guard', this.mark], {
        stdio: ['pipe', 'ignore', 'ignore'],
        detached: true,
      });
      guard.on('error', warn).unref();
      guard.on('exit', (_code, signal) => {
        if (signal !== null && this.guardInput !== undefined) this.startGuard(unguarded);
      });
      // Without free file descriptors it has no pipe.
      if (guard.pid === undefined) return;
      this.guardInput = guard.stdin as Socket;
      this.guardInput.on('error', () => {}).unref();
      if (this.pid !== undefined) this.began(this.pid);
    } catch (error) {
      warn(error as Error);
    }
  }

  /** `pid` is undefined if the child could not be started. */
  began(pid: number | undefined): void {
    this.pid = pid;
    if (pid === undefined) this.dismiss();
    else this.guardInput?.write(`${pid}\n`);
  }

  signal(signal: NodeJS.Signals): void {
    if (this.pid !== undefined) kill(-this.pid, signal);
    for (const pid of this.marked()) {
      this.signalled.add(pid);
      kill(pid, signal);
    }
  }

  /**
   * Ends who is left of the family once the child itself is gone, at `from`: SIGTERM, then SIGKILL. Resolves when
   * nobody is left. `stuck` is called once, with the processes that do not end.
   */
  async gone(clock: Clock, from: number, killAfterMs: number, stuck: (why: string) => void): Promise<void> {
    let sent: NodeJS.Signals | null = null;
    let told = false;
    while (this.livesOn()) {
      const due = clock.now() - from >= killAfterMs ? 'SIGKILL' : 'SIGTERM';
      if (due !== sent || due === 'SIGKILL') this.signal(due);
      sent = due;
      if (!told && clock.now() - from > 2 * killAfterMs) {
        told = true;
        stuck(`process ${this.marked().join(', ') || `group ${this.pid}`} of the previous child process does not exit`);
      }
      await new Promise<void>((done) => clock.after(CHECK_EVERY_MS, done));
    }
    this.dismiss();
    const reapedBy = clock.now() + REAP_WAIT_MS;
    while (this.hasZombies() && clock.now() < reapedBy)
      await new Promise<void>((done) => clock.after(CHECK_EVERY_MS, done));
  }

  private dismiss(): void {
    this.guardInput?.end(this.pid === undefined ? '' : 'done\n');
    this.guardInput = undefined;
  }

  /** For when nobody is alive any more. */
  private hasZombies(): boolean {
    return (this.pid !== undefined && kill(-this.pid, 0)) || [...this.signalled].some((pid) => statOf(pid)?.isDead);
  }

  private livesOn(): boolean {
    return (this.pid !== undefined && isGroupAlive(this.pid)) || this.marked().length > 0;
  }

  /** The living processes that bear the mark. [] where there is no /proc. */
  private marked(): number[] {
    return processIds().filter((pid) => {
      const environment = readProc(`${pid}/environ`);
      return environment.split('\0').includes(`${MARK}=${this.mark}`) && !statOf(pid)?.isDead;
    });
  }
}

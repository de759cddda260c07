// The processes of the command that `seq lock` runs, and their end at a deadline. `seq` and its guard each have one of
// these, so the command ends in time while either of them runs. Without a terminal the command leads a process group.
// On Linux, its session, its descendants and whoever inherited its mark are found too, also outside of that group.
import { kill, processIds, readProc, statOf, type ProcessStat } from '../../core/base/processes.js';

export interface JobIdentity {
  /** The name of a variable in the command's environment. Each lock has its own, so that locks can be nested. */
  mark: string;
  /** 0 while the command is being started: then only the mark finds it. */
  pid: number;
  /** False on a terminal, where the command shares the process group of `seq`. */
  hasGroup: boolean;
}

/** In ms of `systemTime`. */
export interface Deadlines {
  stopAt: number;
  killAt: number;
}

type Member = Pick<ProcessStat, 'pid' | 'session'>;

const CHECK_MS = 10;
const SESSION_CHECK_MS = 25;
/** A process in an uninterruptible wait dies when that wait ends. It runs no more code of its own. */
const DYING_MS = 1000;

/** The monotonic clock of the machine, in ms. Unlike `performance.now()`, it is the same in all processes. */
export function systemTime(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}

export class JobProcesses {
  /** Another process has sent SIGTERM. Many programs take a second one as the order to skip their clean-up. */
  wasAskedToEnd = false;
  /** A descendant stays known after the death of its parent. */
  private readonly known = new Map<number, string>();
  private ending: Promise<boolean> | undefined;

  constructor(readonly identity: JobIdentity) {}

  /** Notes the descendants while their parents live: one that has cleared its environment has no other tie. */
  remember(): void {
    this.targets();
  }

  /** Waits until the job has no process in its session, or `givesUp()`. Returns the ids of those that are left. */
  async waitForSession(givesUp: () => boolean): Promise<number[]> {
    for (;;) {
      // A scan misses a process that is forked during it by a parent that then exits, so an empty one is repeated.
      const scanned = this.sessionMembers();
      const members = scanned.length > 0 ? scanned : this.sessionMembers();
      if (members.length === 0 || givesUp()) return members.map(({ pid }) => pid);
      // The wait may take hours, so only one member is polled, instead of all of /proc.
      do await new Promise((done) => setTimeout(done, SESSION_CHECK_MS));
      while (isStillMember(members[0]!) && !givesUp());
    }
  }

  /** The process group is not enough, because a step such as timeout(1) makes its own. Without /proc, it must do. */
  private sessionMembers(): Member[] {
    const { pid, hasGroup } = this.identity;
    const all = livingProcesses();
    if (all.length === 0) return hasGroup && kill(-pid, 0) ? [{ pid, session: pid }] : [];
    // On a terminal, the job shares the session of `seq` with strangers.
    const ownSession = statOf(process.pid)?.session;
    const shared = hasGroup ? [] : this.familyAmong(all).filter(({ session }) => session === ownSession);
    return [...new Set([...shared, ...all.filter(({ session, group }) => session === pid || group === pid)])];
  }

  /**
   * SIGTERM now, and SIGKILL at `killAt()`. Resolves when no process is left, with false if there was none. A second
   * call joins the first.
   */
  end(killAt: () => number): Promise<boolean> {
    return (this.ending ??= this.endNow(killAt));
  }

  private async endNow(killAt: () => number): Promise<boolean> {
    let targets = this.targets();
    if (targets.length === 0) return false;
    // A stopped process handles SIGTERM only once it runs again.
    if (!this.wasAskedToEnd) for (const signal of ['SIGTERM', 'SIGCONT'] as const) send(targets, signal);
    for (let killedAt = Infinity; targets.length > 0 && systemTime() < killedAt + DYING_MS;) {
      if (systemTime() >= killAt()) {
        send(targets, 'SIGKILL');
        killedAt = Math.min(killedAt, systemTime());
      }
      await new Promise((done) => setTimeout(done, CHECK_MS));
      targets = this.targets();
    }
    return true;
  }

  /** Ids for `kill`, each process once: a negative one is a process group. */
  private targets(): number[] {
    const { pid, hasGroup } = this.identity;
    const isAlive = pid > 0 && kill(hasGroup ? -pid : pid, 0);
    const all = livingProcesses();
    if (all.length === 0) return isAlive ? [hasGroup ? -pid : pid] : [];
    const family = this.familyAmong(all);
    if (!hasGroup) return family.map((one) => one.pid);
    const outside = family.filter((one) => one.group !== pid).map((one) => one.pid);
    return family.length > outside.length ? [-pid, ...outside] : outside;
  }

  private familyAmong(all: readonly ProcessStat[]): ProcessStat[] {
    const { pid, hasGroup, mark } = this.identity;
    const family = new Set(
      all.filter(
        (one) =>
          (pid > 0 && (hasGroup ? one.session : one.pid) === pid) ||
          this.known.get(one.pid) === one.startedAt ||
          readProc(`${one.pid}/environ`).includes(`${mark}=`),
      ),
    );
    for (const member of family) {
      this.known.set(member.pid, member.startedAt);
      for (const one of all) if (one.parent === member.pid) family.add(one);
    }
    return [...family];
  }
}

function livingProcesses(): ProcessStat[] {
  return processIds()
    .flatMap((id) => statOf(id) ?? [])
    .filter(({ isDead }) => !isDead);
}

function isStillMember({ pid, session }: Member): boolean {
  const now = statOf(pid);
  return now !== null && !now.isDead && now.session === session;
}

/** True when keys such as Ctrl-C reach this process's group. Without /proc, that is assumed. */
export function isInForeground(): boolean {
  const own = statOf(process.pid);
  return own === null || own.foreground === own.group;
}

export function send(targets: readonly number[], signal: NodeJS.Signals): void {
  for (const target of targets) kill(target, signal);
}

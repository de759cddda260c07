// What Linux shows of processes in /proc. Nothing here throws: a process that is gone, one that this user may not see,
// and a system without /proc all show nothing.
import { readdirSync, readFileSync } from 'node:fs';

export interface ProcessStat {
  pid: number;
  /** The state as `ps` shows it: R, S, D, T, Z, … */
  letter: string;
  /** It has ended, and only waits for its parent to ask for its exit status. */
  isDead: boolean;
  parent: number;
  group: number;
  session: number;
  /** The foreground process group of its terminal; -1 without a terminal. */
  foreground: number;
  /** In ticks since boot. It tells the process from a later one with the same id. */
  startedAt: string;
}

/** A file below /proc; '' when it cannot be read. */
export function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'latin1');
  } catch {
    return '';
  }
}

export function processIds(): number[] {
  try {
    return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? [Number(name)] : []));
  } catch {
    return [];
  }
}

export function statOf(pid: number): ProcessStat | null {
  const stat = readProc(`${pid}/stat`);
  if (stat === '') return null;
  // The command in parentheses may hold anything. Behind the last parenthesis are the fields 3… of proc(5).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const letter = fields[0] ?? 'X';
  // The letter is that of the main thread. Files, locks and ports are held until the last thread has ended.
  const isDead = ['Z', 'X', 'x'].includes(letter) && Number(fields[17] ?? 0) <= 1;
  return {
    pid,
    letter,
    isDead,
    parent: Number(fields[1]),
    group: Number(fields[2]),
    session: Number(fields[3]),
    foreground: Number(fields[5]),
    startedAt: fields[19] ?? '',
  };
}

/** The parent of this process, its parent, and so on. */
export function ancestors(): number[] {
  const found: number[] = [];
  for (let one = statOf(process.ppid); one !== null && !found.includes(one.pid); one = statOf(one.parent))
    found.push(one.pid);
  return found;
}

export function bootId(): string {
  return readProc('sys/kernel/random/boot_id').trim();
}

/** Zombies do not count, because they stay in their group for ever if process 1 does not reap them. */
export function isGroupAlive(group: number): boolean {
  if (!kill(-group, 0)) return false;
  const members = processIds()
    .flatMap((pid) => statOf(pid) ?? [])
    .filter((one) => one.group === group);
  // The group exists, so no members means that /proc does not show them.
  return members.length === 0 || members.some(({ isDead }) => !isDead);
}

/** A negative `target` is a process group. False: there is nobody to be signalled. One of another user counts. */
export function kill(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

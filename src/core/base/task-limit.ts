// Explains why a process did not start or died early. Linux counts threads as tasks, and Node.js aborts or hangs
// without a usable error if it cannot create one.
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { processIds, readProc } from './processes.js';

/** A Node.js process has 11 tasks by default. */
const MIN_FREE_TASKS = 12;
const REMEMBERED_MS = 60_000;

export interface TaskLimit {
  source: 'ulimit -u' | 'pids.max';
  max: number;
  used: number;
}

let lastShortage: { text: string; at: number } | undefined;

/** The limit with the least room. Undefined if there is room for another process, or if that is unknown. */
export function findTightLimit(): TaskLimit | undefined {
  return [...userLimit(), ...cgroupLimits()]
    .filter(({ max, used }) => max - used < MIN_FREE_TASKS)
    .sort((a, b) => a.max - a.used - (b.max - b.used))[0];
}

/** Appends the limit to the description of a process's failure if it is a likely cause, and remembers it. */
export function noteProcessFailure(failure: string, limit: TaskLimit | undefined = findTightLimit()): string {
  if (limit === undefined) return failure;
  const text = `${limit.used} of ${limit.max} allowed tasks are in use (${limit.source})`;
  lastShortage = { text, at: performance.now() };
  return `${failure}, and ${text}`;
}

/** The limit that was noted with a failure in the last minute, in words. */
export function recentTaskShortage(): string | undefined {
  return lastShortage && performance.now() - lastShortage.at < REMEMBERED_MS ? lastShortage.text : undefined;
}

function userLimit(): TaskLimit[] {
  const max = Number(/^Max processes +(\d+)/m.exec(readProc('self/limits'))?.[1] ?? Infinity);
  const tasksOfHost = Number(/\/(\d+)/.exec(readProc('loadavg'))?.[1] ?? 0);
  const user = process.getuid?.();
  // The limit does not apply to root. The total saves reading every process on most hosts.
  if (user === 0 || max - tasksOfHost >= MIN_FREE_TASKS) return [];
  let used = 0;
  for (const pid of processIds()) {
    const [, owner, threads] = /^Uid:\s+(\d+).*^Threads:\s+(\d+)/ms.exec(readProc(`${pid}/status`)) ?? [];
    if (Number(owner) === user) used += Number(threads);
  }
  return [{ source: 'ulimit -u', max, used }];
}

/** Any ancestor may have the limit. A container of cgroup v1 has its own cgroup at the root of the mount. */
function cgroupLimits(): TaskLimit[] {
  const cgroups = readProc('self/cgroup');
  const legacyPath = /^\d+:pids:(\/.*)$/m.exec(cgroups)?.[1];
  const mount = legacyPath === undefined ? '/sys/fs/cgroup' : '/sys/fs/cgroup/pids';
  const limits: TaskLimit[] = [];
  for (let path = legacyPath ?? /^0::(\/.*)$/m.exec(cgroups)?.[1] ?? '/'; ; path = dirname(path)) {
    const folder = `${mount}${path}`;
    limits.push({
      source: 'pids.max',
      max: readCount(`${folder}/pids.max`),
      used: readCount(`${folder}/pids.current`),
    });
    if (path === '/') return limits;
  }
}

/** NaN for `max` and for a file that cannot be read, so that such a limit is never tight. */
function readCount(path: string): number {
  try {
    return Number.parseInt(readFileSync(path, 'latin1'), 10);
  } catch {
    return NaN;
  }
}

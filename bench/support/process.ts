// Processor time and memory of any process, from /proc. Linux only; 0 elsewhere.
import { readdirSync, readFileSync } from 'node:fs';

const MB = 1024 * 1024;

/** utime + stime in ms, and resident memory in MB. */
export function usage(pid: number): { cpuMs: number; rssMb: number } {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ');
    return { cpuMs: (Number(fields[11]) + Number(fields[12])) * 10, rssMb: (Number(fields[21]) * 4096) / MB };
  } catch {
    return { cpuMs: 0, rssMb: 0 };
  }
}

/** The processor time of all its threads. `usage` counts in steps of 10 ms, which is too coarse for a single call. */
export function exactCpuMs(pid: number): number {
  try {
    const tasks = `/proc/${pid}/task`;
    const times = readdirSync(tasks).map((task) => parseInt(readFileSync(`${tasks}/${task}/schedstat`, 'utf8')));
    return times.reduce((sum, ns) => sum + ns, 0) / 1e6;
  } catch {
    return usage(pid).cpuMs;
  }
}

/** The process's peak resident memory, MB. */
export function peakMb(pid: number): number {
  try {
    return Number(/VmHWM:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024;
  } catch {
    return 0;
  }
}

import { getPriority, setPriority } from 'node:os';

const NICENESS = 10;

/** For a process that keeps a core busy, often on a sequencer's host, where commits come first. */
export function lowerPriority(pid: number): void {
  try {
    setPriority(pid, Math.max(getPriority(pid), NICENESS));
  } catch {
    // The process has ended, or a sandbox forbids the call.
  }
}

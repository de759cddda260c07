// Ctrl-Z for a terminal in raw mode, where the kernel does not send SIGTSTP itself.
import { constants } from 'node:os';
import { ancestors, readProc, statOf } from '../../core/base/processes.js';

const OWN_GROUP = 0;

/**
 * False if nobody would continue a stopped job, as under `ssh -t` or a container's init, or if a wrapper would not stop
 * with it. Without /proc it is true, and the kernel's rule has to do: SIGTSTP does not stop an orphaned process group.
 */
export function canSuspendJob(): boolean {
  const own = statOf(process.pid);
  if (own === null) return true;
  for (const pid of ancestors()) {
    const ancestor = statOf(pid);
    // A shell with job control keeps SIGTSTP from stopping itself.
    if (ancestor?.group !== own.group)
      return ancestor?.session === own.session && (listsSigtstp(pid, 'SigIgn') || listsSigtstp(pid, 'SigCgt'));
    if (listsSigtstp(pid, 'SigIgn')) return false;
  }
  return true;
}

/**
 * Returns when the process runs again. Nobody may listen to SIGTSTP meanwhile. The `job` includes wrappers such as npx,
 * because the shell shows its prompt only when its own child has stopped.
 */
export function suspend(target: 'job' | 'process'): void {
  process.kill(target === 'job' ? OWN_GROUP : process.pid, 'SIGTSTP');
}

function listsSigtstp(pid: number, mask: 'SigIgn' | 'SigCgt'): boolean {
  const [, hex = '0'] = new RegExp(`^${mask}:\\s*([0-9a-f]+)`, 'm').exec(readProc(`${pid}/status`)) ?? [];
  return ((BigInt(`0x${hex}`) >> BigInt(constants.signals.SIGTSTP - 1)) & 1n) === 1n;
}

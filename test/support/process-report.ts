// Shows where processes wait, for the message of a test that has hung. Linux only.
import { existsSync, readdirSync, readFileSync } from 'node:fs';

const list = (folder: string): string[] => (existsSync(folder) ? readdirSync(folder) : []);

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8').replace(/[\0\n]/g, ' ');
  } catch {
    return '';
  }
}

/** Each process with this `NAME=value` in its environment, and the kernel stack of each thread. */
export function describeProcessesWith(variable: string): string {
  return list('/proc')
    .filter((pid) => read(`/proc/${pid}/environ`).includes(variable))
    .flatMap((pid) => [
      `${pid} ${read(`/proc/${pid}/cmdline`)}`,
      ...list(`/proc/${pid}/task`).map(
        (id) => `  ${['comm', 'wchan', 'stack'].map((file) => read(`/proc/${pid}/task/${id}/${file}`)).join(' ')}`,
      ),
    ])
    .join('\n');
}

// Gives log lines their priority in systemd's journal, which removes the prefix again (sd-daemon(3)).
import { fstatSync } from 'node:fs';

const PRIORITIES: Record<string, number> = { fatal: 2, error: 3, warn: 4, info: 6, debug: 7, trace: 7 };
/** The logger writes the level first. */
const LEVEL = /^\{"level":"(\w+)"/;

/** Every descendant of a service inherits JOURNAL_STREAM, so the variable counts only if it names this descriptor. */
export function isJournal(fd: number, env: NodeJS.ProcessEnv): boolean {
  if (!env['JOURNAL_STREAM']) return false;
  try {
    const { dev, ino } = fstatSync(fd, { bigint: true });
    return env['JOURNAL_STREAM'] === `${dev}:${ino}`;
  } catch {
    return false;
  }
}

export function withPriority(line: string): string {
  return `<${PRIORITIES[LEVEL.exec(line)?.[1] ?? 'info']}>${line}`;
}

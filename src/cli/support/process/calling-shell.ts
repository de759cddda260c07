// Tells whether a shell waits for this process. A shell shows 130 both for that exit code and for death by SIGINT, but
// gives up its script only after the second. Any other program can tell the two apart, and is promised the exit code.
import { basename } from 'node:path';
import { isatty } from 'node:tty';
import { ancestors, readProc, statOf } from '../../../core/base/processes.js';

const SHELL = /^-?(r?ba|da|a|z|[mo]?k|ya|fi|t?c)?sh[\d.-]*$/;
/** These end as their command has ended, so their own caller decides. */
const WRAPPER = /^(sudo|doas|timeout|xargs|g?make|npm|npx)$/;

export function isCalledByShell(): boolean {
  const names = ancestors().map((pid) => basename(readProc(`${pid}/cmdline`).split(/[\0 ]/)[0]!));
  // Without /proc, a terminal is the best sign.
  if (names.length === 0) return [0, 1, 2].some((descriptor) => isatty(descriptor));
  return SHELL.test(names.find((name) => !WRAPPER.test(name)) ?? '');
}

/** A script shares its process group with its commands. An interactive shell gives each command a group of its own. */
export function sharesGroupWithParent(): boolean {
  const own = statOf(process.pid);
  return own !== null && own.group === statOf(own.parent)?.group;
}

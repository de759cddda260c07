// The child's command as `seq status` and `/readyz` show it, in a failure and its `seq replay` line.
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { withoutPasswords } from '../../core/text/url-password.js';

const MOST_LENGTH = 1000;
/** A flag or a variable whose value may be a secret. */
const SECRET_NAME = /^(?:--?[\w-]*(?:pass|secret|token|key|auth|jwt)|\w*(?:pass|secret|token|key|auth|jwt)\w*=)/i;

/** Files get their full paths, so that the line runs in any directory. Undefined: it must not be shown. */
export function shownCommand(words: readonly string[]): string[] | undefined {
  // The script of `sh -c` is one word with words of its own.
  const parts = words.flatMap((word) => [word, ...word.split(/[\s;&|"']+/)]);
  if (parts.some((part) => SECRET_NAME.test(part) || withoutPasswords(part) !== part)) return undefined;
  const shown = words.map((word, at) => ((at === 0 ? /\// : /[./]/).test(word) && isFile(word) ? resolve(word) : word));
  return shown.join(' ').length > MOST_LENGTH ? undefined : shown;
}

/** A command line in quotes, or a variable before the program, reaches `spawn` as the program's name. */
export function shownSpawnError({ message }: Error, command: string): string {
  return message.replace(command, () => command.replace(/([\s=]).*/s, '$1...'));
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

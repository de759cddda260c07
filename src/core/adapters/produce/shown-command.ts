// The child's command as `seq status` and `/readyz` show it, in the `seq replay` line of a failure.
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { withoutPasswords } from '../../base/url-password.js';

const MOST_LENGTH = 1000;
/** A flag or a variable whose value may be a secret. */
const SECRET_NAME = /^(?:--?[\w-]*(?:pass|secret|token|key|auth|jwt)|\w*(?:pass|secret|token|key|auth|jwt)\w*=)/i;

/** Files get their full paths, so that the line runs in any directory. Undefined: it must not be shown. */
export function shownCommand(words: readonly string[]): string[] | undefined {
  if (words.some((word) => SECRET_NAME.test(word) || withoutPasswords(word) !== word)) return undefined;
  const shown = words.map((word, at) => ((at === 0 ? /\// : /[./]/).test(word) && isFile(word) ? resolve(word) : word));
  return shown.join(' ').length > MOST_LENGTH ? undefined : shown;
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

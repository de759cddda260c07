// Node.js replaces the bytes of arguments and variables that are not UTF-8 with U+FFFD, and cannot pass such bytes on.
// The changed text would name another file, key or password, so it is refused.
import { isUtf8 } from 'node:buffer';
import { readProc } from '../../../core/base/processes.js';
import { advice } from '../../../core/errors/steps.js';
import { usageError } from '../terminal/failure.js';

/** A shell sets these by itself, and replaces a value that is wrong. */
const SHELL_VARIABLES = ['PWD', 'OLDPWD', '_'];
const WHY = 'seq would have to replace its invalid bytes, and a changed value means something else';

/** Linux shows the original bytes, which tell a replacement from a U+FFFD that was typed. */
function wasReplaced(text: string, origin: 'cmdline' | 'environ'): boolean {
  if (!text.includes('\ufffd')) return false;
  const originals = readProc(`self/${origin}`)
    .split('\0')
    .map((entry) => Buffer.from(entry, 'latin1'))
    .filter((bytes) => bytes.toString() === text);
  return originals.length === 0 || !originals.every((bytes) => isUtf8(bytes));
}

export function hasInvalidBytes(env: NodeJS.ProcessEnv, name: string): boolean {
  return wasReplaced(`${name}=${env[name] ?? ''}`, 'environ');
}

/** Throws BAD_VALUE (64). The argument is not repeated, because it may be a secret. */
export function requireUtf8Arguments(argv: readonly string[]): void {
  const at = argv.findIndex((word) => wasReplaced(word, 'cmdline'));
  if (at < 0) return;
  const next = [advice('convert or rename it to UTF-8; for a command after --, you can also put it into a script')];
  throw usageError(`argument ${at + 1} is not valid UTF-8`, next, 'BAD_VALUE', WHY);
}

/** For a command that inherits the variables. Throws BAD_VALUE (64). */
export function requireUtf8Environment(env: NodeJS.ProcessEnv): void {
  const name = Object.keys(env).find((one) => !SHELL_VARIABLES.includes(one) && hasInvalidBytes(env, one));
  if (name === undefined) return;
  const next = [advice(`unset ${name}, and set it in the command's script if that needs it`)];
  throw usageError(`the variable ${name} is not valid UTF-8`, next, 'BAD_VALUE', WHY);
}

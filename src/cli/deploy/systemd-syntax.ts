// Quotes text for a unit file, so that systemd reads it back unchanged.
import { printable } from '../../core/text/printable.js';

/** `%` begins a specifier, and quotes hold white space together. */
export function unitWord(text: string): string {
  const plain = text.replaceAll('%', '%%');
  return /^[\w@%+=:,./-]+$/.test(plain) ? plain : `"${printable(plain.replace(/[\\"]/g, '\\$&'))}"`;
}

/** The value of an `Exec` directive, in which `$` also has a meaning. */
export function unitCommand(words: readonly string[]): string {
  return words.map(unitWord).join(' ').replaceAll('$', '$$$$');
}

/** For a directive without quoting. A final backslash would continue the line, and final spaces are dropped. */
export function isPlainPath(path: string): boolean {
  return printable(path) === path && !/[\\ ]$/.test(path);
}

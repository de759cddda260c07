// Reads the `# name:` comments of a token file. A comment never makes a file invalid.
import { blanked } from '../../../core/text/printable.js';

const MAX_NAME_LENGTH = 64;

const NAME_COMMENT = /^#\s*name:(.*)$/i;
const COMMENTED_OUT_TOKEN = /^#\s*\S{8,}(\s+(submit|read|metrics|lanes)\S*)?$/;

/** One short line, without half of a surrogate pair at its end. */
export function limitName(name: string): string {
  return blanked(name.length > MAX_NAME_LENGTH ? [...name].slice(0, MAX_NAME_LENGTH).join('') : name);
}

/** By line number. A name belongs to the next token, even if that token is commented out. */
export function readTokenNames(text: string): Map<number, string> {
  const lines = text.split('\n').map((line) => line.trim());
  const tokens = lines.map((line) => (line.startsWith('#') ? '' : line.split(/\s/, 1)[0]!));
  const secrets = new Set(tokens.filter(Boolean));
  const names = new Map<number, string>();
  let name = '';
  for (const [at, line] of lines.entries()) {
    const token = tokens[at]!;
    if (token === '') {
      name = NAME_COMMENT.exec(line)?.[1]!.trim() ?? (line === '' || COMMENTED_OUT_TOKEN.test(line) ? '' : name);
      continue;
    }
    const revealsSecret = name.includes(token) || name.split(/[\s,;()"']/).some((word) => secrets.has(word));
    if (name !== '' && !revealsSecret) names.set(at + 1, limitName(name));
    name = '';
  }
  return names;
}

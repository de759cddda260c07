// Checks the name of a file or directory. A config file, an environment file or a quoted argument passes through no
// shell, so `~/seq` would create a directory named `~`. Such a name is refused instead of expanded, because data may
// already be in the literal place, below a working directory that this process cannot know.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { EXIT, SeqError } from '../../../core/errors/errors.js';
import { advice } from '../../../core/errors/steps.js';
import { masked } from '../../../core/text/redact.js';
import { isSpelledAsRemote } from './remote-spelling.js';
import { shownSecretFile } from './secret-file.js';
import { badValue } from './units.js';

const MISREADINGS: readonly [pattern: RegExp, problem: string][] = [
  [/^~/, 'begins with ~, which only a shell expands'],
  [/(^|\/)\$[A-Za-z_]|\$[{(]|^%[A-Za-z]|\{\{/, 'has a variable that was not expanded'],
  [/^["'`‘’“”„]|["`”]$/, 'includes its quotes'],
  [/^\s|\s$/, 'begins or ends with white space'],
  [/\s#(\s|$)/, 'includes a comment'],
  [/[\p{Cc}\ufffd]/u, 'has a control character, or bytes that are not UTF-8'],
];

const WHY = 'a path is taken literally, so it names another place than the one that was meant';

function findMisreading(path: string): string | undefined {
  return MISREADINGS.find(([pattern]) => pattern.test(path))?.[1];
}

/** For a place that holds data. `what` names the flag, variable or key. Returns `path`, or throws BAD_VALUE. */
export function checkPath(path: string, what: string): string {
  const problem = findMisreading(path);
  if (problem === undefined) return path;
  const hasData = existsSync(path);
  throw new SeqError({
    code: 'BAD_VALUE',
    exit: EXIT.usage,
    message:
      `${what}: ${JSON.stringify(masked(path))} ${problem}` +
      (hasData ? `, and ${JSON.stringify(resolve(path))} already exists` : ''),
    why: WHY,
    changed: 'nothing',
    next: [
      advice(`give ${what} as a plain absolute path`),
      advice(
        hasData
          ? 'before that, stop whatever writes to the existing directory, and move it to that path'
          : 'if seq has run with this value, first move its directory to that path; a relative one is below the ' +
              'working directory of that run',
      ),
    ],
  });
}

/** The same for a name that must be on this host. */
export function checkDirectory(path: string, what: string): string {
  const isUrl = /^[a-z][a-z0-9+]*:\/\//i.test(path);
  if (!isUrl && isSpelledAsRemote(path) && !existsSync(path))
    throw badValue(what, path, 'a local directory; begin the name of one with ./ or /');
  if (!isUrl) return checkPath(path, what);
  // The value is not repeated, because a URL may have a secret in it.
  throw new SeqError({
    code: 'BAD_VALUE',
    exit: EXIT.usage,
    message: `${what} is a URL, but must be a local directory`,
    why: 'seq would create a directory that is named after the scheme of the URL',
    changed: 'nothing',
    next: [advice(`give ${what} as an absolute path, and move the directory there if seq has run with this value`)],
  });
}

/** The same for a single file. The value may be a secret that was given in place of its file. */
export function checkFile(path: string, what: string): string {
  // Several lines are the content of a file, for which its reader has better advice.
  const problem = /\n./.test(path) ? undefined : findMisreading(path);
  if (problem === undefined) return path;
  throw new SeqError({
    code: 'BAD_VALUE',
    exit: EXIT.usage,
    message: `${what}: ${JSON.stringify(masked(shownSecretFile(path)))} ${problem}`,
    why: WHY,
    changed: 'nothing',
    next: [advice(`give ${what} as a plain absolute path`)],
  });
}

/** Checks the parsed flags whose placeholder in the help says that they name a file, a directory or a backup. */
export function checkPathFlags(declared: Record<string, object>, given: Record<string, unknown>): void {
  for (const [name, flag] of Object.entries(declared)) {
    const { helpValue } = flag as { helpValue?: unknown };
    for (const value of [given[name]].flat()) {
      if (typeof value !== 'string') continue;
      if (helpValue === 'FILE') checkFile(value, `--${name}`);
      if (helpValue === 'TARGET') checkPath(value, `--${name}`);
      if (helpValue !== 'DIR') continue;
      // A blank shell variable must not select the default directory.
      if (value === '') throw badValue(`--${name}`, value, 'the name of a directory');
      checkDirectory(value, `--${name}`);
    }
  }
}

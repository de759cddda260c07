// The lanes that the arguments of a lane command name.
import { readFileSync } from 'node:fs';
import { advice, blank, seq, type NextStep } from '../../core/errors/steps.js';
import { decodeSavedLines } from '../../core/text/saved-text.js';
import { asLane } from '../support/flags/setting-types.js';
import { usageError } from '../support/terminal/failure.js';

/** The names of the command line and of a file, each once. Throws for a name that no lane can have. */
export function laneNames(
  given: readonly string[],
  file: string | undefined,
  next: readonly NextStep[] = [
    seq('lane add', blank('NAME')),
    advice('or read the names from a file with --from-file FILE'),
  ],
): string[] {
  const names = [...given, ...(file === undefined ? [] : namesIn(file))];
  if (names.length === 0) throw usageError('no lane was given', next);
  for (const name of names)
    if (asLane(name, 'LANE') === '') throw usageError('a lane name cannot be empty', [seq('lane ls')]);
  return [...new Set(names)];
}

/** One name a line. Empty lines and lines that begin with # are left out. */
function namesIn(path: string): string[] {
  let text: string;
  try {
    text = decodeSavedLines(readFileSync(path === '-' ? 0 : path));
  } catch (error) {
    throw usageError(`--from-file: ${path} cannot be read: ${(error as Error).message}`, [
      advice('pass a readable file with one lane name per line'),
    ]);
  }
  return text
    .split(/\r?\n/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
}

/** The lane commands are about all lanes: one lane of the flags means nothing to them. */
export function refuseLaneFlag(flags: { lane?: string | undefined }): void {
  if (flags.lane !== undefined)
    throw usageError('this command takes lanes as arguments, not as --lane', [seq('lane ls')]);
}

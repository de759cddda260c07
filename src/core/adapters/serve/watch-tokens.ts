// Tells the log when the token file cannot be used. Its last good content stays in force, so whoever has just removed a
// token must learn that it still works.
import type { SeqError } from '../../base/errors.js';
import type { HostLog } from '../../base/log.js';
import type { TokenFile } from './tokens.js';

const LOOK_MS = 1000;
/** The warning is repeated after this many looks. */
const LOOKS_A_WARNING = 60;

/** Returns a function that stops it. */
export function watchTokens(file: TokenFile, log: Pick<HostLog, 'line'>): () => void {
  /** In a row. The first one may have met the file while it was being written. */
  let badLooks = 0;
  let warnedOf: string | undefined;
  const warn = ({ code, message, why }: SeqError): void =>
    log.line(
      'warn',
      `${message} (${why}). The previously loaded tokens remain valid, including any that were removed from the file`,
      { code },
    );
  const timer = setInterval(() => {
    const problem = file.problem();
    if (problem === undefined && badLooks > 1) log.line('info', 'the token file is valid again, and has been loaded');
    badLooks = problem === undefined ? 0 : badLooks + 1;
    if (problem === undefined || badLooks < 2) return;
    if (badLooks % LOOKS_A_WARNING === 2 || problem.message !== warnedOf) warn(problem);
    warnedOf = problem.message;
  }, LOOK_MS).unref();
  return () => clearInterval(timer);
}

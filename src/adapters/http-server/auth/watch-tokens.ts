// Logs the changes of the token file, and when it cannot be used. Its last good content then stays in force, so whoever
// has just removed a token must learn that it still works.
import type { SeqError } from '../../../core/errors/errors.js';
import type { HostLog } from '../../../core/ports/log.js';
import type { HostFacts } from '../../../core/format/heartbeat/presence.js';
import { resemblesPlaceholder } from './token-placeholders.js';
import type { HttpToken, TokenFile } from './tokens.js';

const LOOK_MS = 1000;
/** The warning is repeated after this many looks. */
const LOOKS_A_WARNING = 60;
const MAX_NAMED_LINES = 10;

/** Returns a function that stops it. */
export function watchTokens(file: TokenFile, log: Pick<HostLog, 'line'>, facts: HostFacts = {}): () => void {
  /** In a row. The first one may have met the file while it was being written. */
  let badLooks = 0;
  let warnedOf: string | undefined;
  const warn = ({ code, message, why }: SeqError): void =>
    log.line(
      'warn',
      `${message} (${why}). The previously loaded tokens remain valid, including any that were removed from the file`,
      { code },
    );
  let logged = file.current();
  warnOfPlaceholders(logged, log);
  const timer = setInterval(() => {
    const problem = file.problem();
    const tokens = file.current();
    const hasChanged = tokens !== logged && rightsOf(tokens) !== rightsOf(logged);
    const isCorrected = problem === undefined && badLooks > 1;
    logged = tokens;
    if (hasChanged || isCorrected) {
      const what = isCorrected ? 'is valid again, and has been loaded' : 'has changed, and was reloaded';
      const count = `${tokens.length} token${tokens.length === 1 ? '' : 's'}`;
      log.line('info', `the token file ${what}: ${count}`, { event: 'tokens', count: tokens.length });
    }
    if (hasChanged) warnOfPlaceholders(tokens, log);
    badLooks = problem === undefined ? 0 : badLooks + 1;
    facts.tokenFileProblem = badLooks < 2 ? undefined : problem?.message;
    if (problem === undefined || badLooks < 2) return;
    if (badLooks % LOOKS_A_WARNING === 2 || problem.message !== warnedOf) warn(problem);
    warnedOf = problem.message;
  }, LOOK_MS).unref();
  return () => clearInterval(timer);
}

function rightsOf(tokens: readonly HttpToken[]): string {
  return JSON.stringify(tokens.map(({ token, scopes, laneScopes }) => [token, scopes, laneScopes]));
}

function warnOfPlaceholders(tokens: readonly HttpToken[], log: Pick<HostLog, 'line'>): void {
  const lines = tokens.filter(({ token }) => resemblesPlaceholder(token)).map(({ line }) => line);
  if (lines.length === 0) return;
  const named = lines.slice(0, MAX_NAMED_LINES).join(', ') + (lines.length > MAX_NAMED_LINES ? ' and more' : '');
  log.line(
    'warn',
    `the token file has what looks like an unexpanded template variable in line ${named}. ` +
      'That text is accepted as a token, so replace it if it can be guessed',
    { event: 'tokens' },
  );
}

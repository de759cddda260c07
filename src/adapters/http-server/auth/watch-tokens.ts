// Logs the changes of the token file, and when it is invalid. It then revokes tokens, but grants none.
import type { SeqError } from '../../../core/errors/errors.js';
import type { HostLog } from '../../../core/ports/log.js';
import type { HostFacts } from '../../../core/format/heartbeat/presence.js';
import { resemblesPlaceholder } from './token-placeholders.js';
import type { HttpToken, TokenFile } from './tokens.js';

const LOOK_MS = 1000;
/** The warning is repeated after this many looks. */
const LOOKS_A_WARNING = 60;
const MAX_NAMED_LINES = 10;

export const INVALID_FILE_EFFECT =
  'Until the file is corrected, new tokens are refused, and so are those whose line was changed or removed';

/** Returns a function that stops it. */
export function watchTokens(file: TokenFile, log: Pick<HostLog, 'line'>, facts: HostFacts = {}): () => void {
  /** In a row. The first one may have met the file while it was being written. */
  let badLooks = 0;
  let warnedOf: string | undefined;
  const warn = ({ code, message, why }: SeqError): void =>
    log.line('warn', `${message} (${why}). ${INVALID_FILE_EFFECT}`, { code });
  let logged = file.current();
  warnOfPlaceholders(logged, log);
  const timer = setInterval(() => {
    const problem = file.problem();
    const tokens = file.current();
    const hasChanged = tokens !== logged && rightsOf(tokens) !== rightsOf(logged);
    const isCorrected = problem === undefined && badLooks > 1;
    logged = tokens;
    const count = `${tokens.length} token${tokens.length === 1 ? '' : 's'}`;
    if (hasChanged && problem !== undefined) {
      const left = tokens.length === 0 ? 'no token is left, so every caller is refused' : `${count} left`;
      log.line('warn', `the invalid token file has revoked tokens: ${left}`, { event: 'tokens', count: tokens.length });
    } else if (hasChanged || isCorrected) {
      const what = isCorrected ? 'is valid again, and has been loaded' : 'has changed, and was reloaded';
      log.line('info', `the token file ${what}: ${count}`, { event: 'tokens', count: tokens.length });
    }
    if (hasChanged && problem === undefined) warnOfPlaceholders(tokens, log);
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

// Decides which answers a caller may get after an attempt that may have been accepted (I10). Most refusals say only
// that the latest attempt added nothing. The caller would take one for the outcome of its items, and would give them
// up, or retry without the age of the first attempt. A follower and a relay answer OUTCOME_UNKNOWN instead. Pure.
import type { ErrorCode } from '../errors/error-codes.js';
import { parseObject, sequencerErrorOf, type Answered } from '../net/http-answer.js';
import type { SubmitOutcome } from '../ports/ports.js';
import { failureOf, HttpError, outcomeUnknown } from './envelope.js';

/** Add a code only if the leader sends it after it has looked the item's key up, or if it claims no outcome. */
const TRUSTED_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  'ITEM_REFUSED',
  'ITEM_SET_ASIDE',
  'KEY_CONFLICT',
  'OUTCOME_UNKNOWN',
]);

/**
 * Throws OUTCOME_UNKNOWN unless every error in another sequencer's answer also holds for the earlier attempt.
 * `doubt` says why the outcome of that attempt is unknown.
 */
export function requireTrustedAnswer({ status, body }: Answered, doubt: string): void {
  if (status === 200) return;
  // A full inbox refuses the rest of a batch without a lookup, so a receipt does not vouch for the other lines.
  for (const line of body.toString('utf8').trimEnd().split('\n')) {
    const value = parseObject(line);
    if (Number.isSafeInteger(value?.['height'])) continue;
    requireTrustedError(sequencerErrorOf(value) ?? { code: `${status}`, message: 'an unreadable line' }, doubt);
  }
}

/** The same as `requireTrustedAnswer`, for the outcomes that this sequencer gave as the leader. */
export function requireTrustedOutcomes(outcomes: readonly SubmitOutcome[], doubt: string): void {
  for (const one of outcomes) if (one.outcome === 'refused') requireTrustedError(failureOf(one, true), doubt);
}

function requireTrustedError({ code, message }: { code: string; message: string }, doubt: string): void {
  if (TRUSTED_CODES.has(code)) return;
  throw new HttpError(outcomeUnknown(`${doubt}; the next attempt got ${code} (${message})`, true));
}

// Why a source did not supply a block, for the log and `seq status`.
import { SeqError } from '../../errors/errors.js';

/** A cause may quote a peer. */
const MAX_CAUSE_CHARACTERS = 300;

export function describeCause(error: Error): string {
  const text = error instanceof SeqError ? `${error.message} (${error.why})` : error.message;
  return text.length <= MAX_CAUSE_CHARACTERS ? text : `${text.slice(0, MAX_CAUSE_CHARACTERS - 1)}…`;
}

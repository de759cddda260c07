// The errors that the readers of open and of removed lanes share.
import { EXIT, SeqError } from '../core/errors/errors.js';
import type { SequencerError } from '../core/net/http-answer.js';
import { advice } from '../core/errors/steps.js';
import type { Height } from '../core/protocol/types.js';
import type { Range } from './arguments.js';

export function aboveHead({ seen, after }: Range, head: Height): SeqError {
  return new SeqError({
    code: 'NO_BLOCK',
    message:
      `${seen > 0 ? `after refers to block ${seen}` : `from is ${after.height + 1}`}, but the newest ` +
      `block is at height ${head}`,
    why:
      'the start position may belong to another cluster or lane, or a cluster recovery may have ' +
      'discarded its block',
    changed: 'nothing',
    next: [
      advice('compare the start position with the result of head()'),
      advice('when resuming from a saved position, set `cluster` and `lane` to the chain that it came from'),
    ],
    retryable: seen === 0,
  });
}

export function notForReading(url: string, { message, why }: SequencerError): SeqError {
  const said = `${message} (${why})`;
  const parts = { message: `${url} rejected the token`, why: said, next: [] };
  return new SeqError({ code: 'TOKEN_SCOPE', exit: EXIT.denied, changed: 'nothing', ...parts });
}

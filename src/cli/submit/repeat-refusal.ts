// The error of `seq submit` for an input whose lines an earlier run has committed under keys that do not protect them.
import { SeqError } from '../../core/errors/errors.js';
import { advice, seq, type NextStep } from '../../core/errors/steps.js';
import type { ResumeState } from '../../core/submit/state-files.js';
import { callerFlags, type HttpFlags } from './http-steps.js';

interface Repeat {
  earlier: ResumeState;
  hasSameKeys: boolean;
  /** Lines that the application refused have changed, so --resume would not accept the input. */
  isCorrected: boolean;
  /** The --key-prefix with which --resume finds the earlier run, if it needs one. */
  resumePrefix: string | undefined;
}

export type RepeatFlags = HttpFlags & { binary?: boolean; text?: boolean; results?: boolean };

/** `file` is undefined for a pipe. */
export function repeatRefusal(repeat: Repeat, file: string | undefined, flags: RepeatFlags): SeqError {
  const { earlier, hasSameKeys, isCorrected, resumePrefix } = repeat;
  const { binary, text, results } = flags;
  const noun = binary ? 'frame' : 'line';
  const run = `an earlier run (${earlier.path || 'from a pipe'})`;
  const lines = earlier.items === 1 ? noun : `${earlier.items} ${noun}s`;
  const resume = { resume: true, 'key-prefix': resumePrefix, binary, text, results, ...callerFlags(flags) };
  const proceed: NextStep = isCorrected
    ? advice(`submit only the corrected ${noun}s, because --resume continues only after unchanged ones`)
    : file === undefined
      ? advice(`to submit only the rest, send the same input with --resume --key-prefix ${earlier.keyPrefix}`)
      : seq('submit', file, resume);
  return new SeqError({
    code: 'ALREADY_SUBMITTED',
    message: isCorrected
      ? `${run} has committed the ${noun}s of this input that the application did not refuse`
      : earlier.items === 0
        ? `${run} may have committed the first ${noun}s of this input`
        : `${run} has committed the first ${lines} of this input`,
    why:
      (hasSameKeys
        ? 'their idempotency keys have left the de-duplication window'
        : 'this run would give them other idempotency keys') + ', so they would be committed a second time',
    changed: 'nothing',
    next: [proceed, advice('to commit the whole input as new items on purpose, use a new --key-prefix')],
  });
}

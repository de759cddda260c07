// The error of `seq submit` for an input whose lines an earlier run has committed under keys that do not protect them.
import { SeqError } from '../../core/errors/errors.js';
import { advice, seq, type NextStep } from '../../core/errors/steps.js';
import type { Repeat } from './find-repeat.js';
import { callerFlags, type HttpFlags } from './http-steps.js';

interface KeyedRepeat extends Repeat {
  hasSameKeys: boolean;
  /** The --key-prefix with which --resume finds the earlier run, if it needs one. */
  resumePrefix: string | undefined;
}

export type RepeatFlags = HttpFlags & { binary?: boolean; text?: boolean; results?: boolean };

/** `file` is undefined for a pipe. */
export function repeatRefusal(repeat: KeyedRepeat, file: string | undefined, flags: RepeatFlags): SeqError {
  return new SeqError({
    code: 'ALREADY_SUBMITTED',
    message: `an earlier run (${repeat.earlier.path || 'from stdin'}) ${describeRepeat(repeat, flags)}`,
    why:
      (repeat.hasSameKeys
        ? 'their idempotency keys have left the de-duplication window'
        : 'this run would give them other idempotency keys') + ', so they would be committed a second time',
    changed: 'nothing',
    next: [
      remainderStep(repeat, file, flags),
      advice('to commit the whole input as new items on purpose, use a new --key-prefix'),
    ],
  });
}

/** Continues a run that had these flags. `file` is undefined for a pipe, which needs a `keyPrefix`. */
export function resumeStep(file: string | undefined, keyPrefix: string | undefined, flags: RepeatFlags): NextStep {
  const { binary, text, results } = flags;
  if (file !== undefined)
    return seq('submit', file, { resume: true, 'key-prefix': keyPrefix, binary, text, results, ...callerFlags(flags) });
  const form = binary ? ' --binary' : text ? ' --text' : '';
  return advice(`to submit only the rest, send the whole input with --resume --key-prefix ${keyPrefix}${form}`);
}

function describeRepeat({ relation, items }: Repeat, { binary, text }: RepeatFlags): string {
  const noun = binary ? 'frame' : 'line';
  const first = `the first ${items === 1 ? noun : `${items} ${noun}s`} of this input`;
  const committed = items === 0 ? `may have committed the first ${noun}s of this input` : `has committed ${first}`;
  switch (relation) {
    case 'prefix':
      return committed;
    case 'other-reading':
      return `${committed}, ${text ? 'without' : 'with'} --text`;
    case 'grown-line':
      return `${committed}, and the part of line ${items + 1} that was written by then`;
    case 'corrected':
      return `has committed the ${noun}s of this input that the application did not refuse`;
    case 'common-start':
      return `has committed at least ${first}`;
    case 'edited':
      return `has committed at least ${items} ${noun}s of this input`;
  }
}

function remainderStep(repeat: KeyedRepeat, file: string | undefined, flags: RepeatFlags): NextStep {
  const { relation, items, earlier, resumePrefix } = repeat;
  const noun = flags.binary ? 'frame' : 'line';
  const keyPrefix = file === undefined ? earlier.keyPrefix : resumePrefix;
  const submitOnly = (which: string): NextStep =>
    advice(`submit only ${which}, because --resume continues only after unchanged ones`);
  switch (relation) {
    case 'prefix':
      return resumeStep(file, keyPrefix, flags);
    case 'other-reading':
      return resumeStep(file, keyPrefix, { ...flags, text: !flags.text });
    case 'grown-line':
      return submitOnly(`the lines from line ${items + 1} on (tail -n +${items + 1})`);
    case 'corrected':
      return submitOnly(`the corrected ${noun}s`);
    case 'common-start':
    case 'edited':
      return submitOnly(`the ${noun}s that are changed or new`);
  }
}

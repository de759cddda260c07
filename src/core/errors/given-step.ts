// Changes to the operator's own command line, before it is shown as a next step. Pure.
import { flagWords } from './step-lines.js';
import type { GivenStep, StepFlags, Word } from './steps.js';

/** The same command with these flags more. They stand before a `--`, because every word after it is an argument. */
export function withFlags(step: GivenStep, flags: StepFlags): GivenStep {
  return { ...step, words: step.words.toSpliced(endOfFlags(step), 0, ...flagWords(flags)) };
}

/** The same command without these flags, each of which takes one value. */
export function withoutFlags(step: GivenStep, names: readonly string[]): GivenStep {
  const end = endOfFlags(step);
  const isDropped = (word: Word, before: Word | undefined): boolean =>
    names.some((name) => before === `--${name}` || (typeof word === 'string' && word.split('=')[0] === `--${name}`));
  return { ...step, words: step.words.filter((word, at) => at >= end || !isDropped(word, step.words[at - 1])) };
}

export function asDryRun(step: GivenStep): GivenStep {
  return withFlags(step, { 'dry-run': true });
}

/** The same command without the confirmation of an earlier plan. */
export function unconfirmed(step: GivenStep): GivenStep {
  const end = endOfFlags(step);
  const words = step.words.filter((word, at) => at >= end || !isConfirmation(word, step.words[at - 1]));
  return { ...step, words };
}

function isConfirmation(word: Word, before: Word | undefined): boolean {
  return before === '--confirm' || (typeof word === 'string' && /^(-y|--yes|--confirm(=.*)?)$/.test(word));
}

function endOfFlags({ words }: GivenStep): number {
  return words.includes('--') ? words.indexOf('--') : words.length;
}

// The facts that a finding states. Their times stay numbers until the planner has merged the lanes. Pure.
import { duration } from '../../../text/duration.js';
import type { Mention, Statement, StatedTime } from '../cluster-view.js';
import type { FaultId } from './fault-id.js';
import { latencyText } from '../sequencers/lane-load.js';
import { inWords } from '../sequencers/lease.js';

const FORMATS: Record<StatedTime['kind'], (ms: number) => string> = {
  exact: inWords,
  rounded: duration,
  seconds: (ms) => `${Math.ceil(ms / 1000)} s`,
  peak: latencyText,
};

/** Lanes are read a moment apart, so their times may differ by this much for one event. */
const READ_SKEW_MS = 2000;

export function time(ms: number, kind: StatedTime['kind'] = 'exact'): Statement {
  return [{ ms, kind }];
}

/** The template tag for a statement that contains a `time` or another statement. */
export function fact(words: TemplateStringsArray, ...values: Statement[]): Statement {
  return words.flatMap((word, at) => [word, values[at] ?? []].flat());
}

/** A terminal leaves `text` out where another line describes these faults. It must be the end of its statement. */
export function mention(faults: readonly FaultId[], text: Statement): Statement {
  return faults.length === 0 ? text : [{ faults }, ...[text].flat()];
}

export function mentionedFaults(statement: Statement): FaultId[] {
  return [statement].flat().flatMap((part) => (isMention(part) ? part.faults : []));
}

export function withoutMention(statement: Statement): Statement {
  const end = [statement].flat().findIndex(isMention);
  return end < 0 ? statement : statement.slice(0, end);
}

function joinStatements(statements: readonly Statement[]): Statement {
  return statements.flatMap((one, at) => (at === 0 ? one : fact`; ${one}`));
}

/** Whether two statements differ at most in their times. */
export function isSameFact(a: Statement, b: Statement): boolean {
  if (typeof a === 'string' || typeof b === 'string') return a === b;
  return a.length === b.length && a.every((part, at) => wordsOf(part) === wordsOf(b[at]!));
}

/** The same for statements that differ at most in their times. */
export function factKey(statement: Statement): string {
  return JSON.stringify([statement].flat().map(wordsOf));
}

/** `inOtherLanes` must be the same fact. The text then holds for all of them, so a time may become a range. */
export function statementText(statement: Statement, inOtherLanes: readonly Statement[] = []): string {
  if (typeof statement === 'string') return statement;
  const texts = statement.map((part, at) => {
    if (!isTime(part)) return wordsOf(part);
    const format = FORMATS[part.kind];
    const times = [part, ...inOtherLanes.map((other) => other[at]).filter(isTime)].map(({ ms }) => ms);
    const min = Math.min(...times);
    const max = Math.max(...times);
    if (part.kind === 'peak' || format(min) === format(max)) return format(max);
    return max - min <= READ_SKEW_MS ? format(part.ms) : `${format(min)} to ${format(max)}`;
  });
  return texts.join('');
}

export function reasonText(statements: readonly Statement[]): string {
  return statementText(joinStatements(statements));
}

function isTime(part: Statement[number] | undefined): part is StatedTime {
  return typeof part === 'object' && 'ms' in part;
}

function isMention(part: Statement[number]): part is Mention {
  return typeof part === 'object' && 'faults' in part;
}

function wordsOf(part: Statement[number]): string | undefined {
  if (typeof part === 'string') return part;
  return isTime(part) ? undefined : '';
}

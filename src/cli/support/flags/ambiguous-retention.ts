// Finds a retention that may be meant as far longer than it reads. Many tools take 0 for "no limit", and 6m for six
// months, so no block is ever deleted on the strength of such a value.
import { EXIT, SeqError } from '../../../core/errors/errors.js';
import { advice } from '../../../core/errors/steps.js';
import { tryParseDuration } from '../../../core/text/time-text.js';

export interface AmbiguousRetention {
  /** Such as `--keep 6m can mean 6 minutes or 6 months`. */
  problem: string;
  /** The unambiguous spelling of each meaning. */
  remedy: string;
}

/** `text` is a valid value of `flag`. */
export function findAmbiguousRetention(flag: string, text: string | undefined): AmbiguousRetention | undefined {
  if (text === undefined) return undefined;
  const ms = text === '0' ? 0 : tryParseDuration(text);
  if (ms === 0)
    return {
      problem: `${flag} ${text} can mean "no limit" or "only the newest state"`,
      remedy: `write ${flag} all to keep every block, or ${flag} 1s to keep only the newest state`,
    };
  if (ms === undefined || !/^[\d.]+m$/.test(text)) return undefined;
  const count = Number.parseFloat(text);
  return {
    problem: `${flag} ${text} can mean minutes or months`,
    remedy: `write ${flag} ${Math.ceil(count * 30)}d for months, or ${flag} ${ms / 1000}s for minutes`,
  };
}

export function ambiguousRetentionError({ problem, remedy }: AmbiguousRetention): SeqError {
  return new SeqError({
    code: 'BAD_RETENTION',
    exit: EXIT.usage,
    message: problem,
    why: 'the shorter meaning would delete blocks that the longer one keeps',
    changed: 'nothing',
    next: [advice(remedy)],
  });
}

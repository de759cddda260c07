// A reading in a few words. Pure.
import { stepLines } from '../../core/errors/step-lines.js';
import { age, plural } from '../text.js';
import { staleAgeMs, type Reading } from './reading.js';

export function marginText({ margin, reasonCode, fleet }: Reading): string {
  if (fleet && margin !== null && margin >= 0) return `${plural(margin, 'node')} can fail`;
  if (margin === null || margin >= 0) return `${margin ?? '?'} can fail`;
  // A watch that is locked out or cut off cannot tell whether the leader has a quorum.
  return reasonCode === 'NODES_UNREACHED' || reasonCode === 'NODE_DENIED' ? 'quorum unknown' : 'no quorum';
}

export function leaderText({ fleet, cluster: { leader, leaderKnown } }: Reading): string {
  if (fleet)
    return fleet.sequencers.flatMap(({ id, led }) => (led > 0 ? `${id} ${led}` : [])).join(', ') || 'none known';
  if (leader) return `${leader.id}, epoch ${leader.epoch}`;
  return leaderKnown ? 'none' : 'unknown';
}

/** The verdict, the leader and the next step. */
export function summaryLines(reading: Reading, now = reading.at): string[] {
  const ageMs = staleAgeMs(reading, now);
  const [step] = stepLines(reading.next, reading.aim);
  return [
    `${reading.verdict}  ${reading.reason}${ageMs === null ? '' : ` (${age(ageMs)} ago)`}`,
    `${reading.fleet ? 'leaders' : 'leader'}: ${leaderText(reading)}`,
    `${step?.label ?? 'next'}: ${step?.text ?? 'nothing to do'}`,
  ];
}

// The recent unplanned failovers in a term log. A sequencer publishes them with its heartbeat, so that `seq status` can
// report a flapping lane without reading the log. Pure.
import { FLAPPING } from '../../timings/flapping.js';
import { describeTermEnd, recordedTerms } from '../../format/node-records/recorded-terms.js';
import type { TermRecord } from '../../format/node-records/term-record.js';

export interface RecentFailovers {
  /** The time of each successor's first block, oldest first. */
  times: number[];
  /** How the term before the latest failover ended. The code is '' if its leader recorded no end. */
  code: string;
  cause: string;
}

const MAX_CAUSE_LENGTH = 120;

/** Undefined when there are too few to report. */
export function recentFailovers(records: readonly TermRecord[], nowMs: number): RecentFailovers | undefined {
  const terms = recordedTerms(records);
  const failovers = terms.flatMap(({ cluster, firstAt }, at) => {
    const previous = terms[at - 1];
    if (previous?.cluster !== cluster || nowMs - firstAt > FLAPPING.windowMs) return [];
    const { cause } = describeTermEnd(previous.end);
    return cause === 'failure' || cause === 'lost' ? { firstAt, previous } : [];
  });
  if (failovers.length < FLAPPING.minFailovers) return undefined;
  const { leader, end } = failovers.at(-1)!.previous;
  const subject = end?.code.startsWith('PRODUCER_') ? `the child process of ${leader}` : leader;
  const cause = end ? `${subject}: ${end.detail || end.reason}` : `${leader} crashed, was paused or lost contact`;
  return {
    times: failovers.slice(-FLAPPING.maxFailovers).map(({ firstAt }) => firstAt),
    code: end?.code ?? '',
    cause: cause.length > MAX_CAUSE_LENGTH ? `${cause.slice(0, MAX_CAUSE_LENGTH)}...` : cause,
  };
}

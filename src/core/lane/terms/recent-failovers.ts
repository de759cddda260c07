// The recent unplanned failovers in a term log. A sequencer publishes them with its heartbeat, so that `seq status` can
// report a flapping lane without reading the log. Pure.
import { FLAPPING } from '../../base/flapping.js';
import { describeTermEnd, recordedTerms } from '../../format/recorded-terms.js';
import type { TermRecord } from '../../format/term-record.js';

/** The time of each successor's first block, oldest first. Undefined when there are too few to report. */
export function recentFailovers(records: readonly TermRecord[], nowMs: number): number[] | undefined {
  const terms = recordedTerms(records);
  const times = terms.flatMap(({ cluster, firstAt }, at) => {
    const previous = terms[at - 1];
    if (previous?.cluster !== cluster || nowMs - firstAt > FLAPPING.windowMs) return [];
    const { cause } = describeTermEnd(previous.end);
    return cause === 'failure' || cause === 'lost' ? firstAt : [];
  });
  return times.length < FLAPPING.minFailovers ? undefined : times.slice(-FLAPPING.maxFailovers);
}

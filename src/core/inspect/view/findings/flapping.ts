// Repeated unplanned failovers. They are over, so they change no verdict. Pure.
import { duration } from '../../../base/duration.js';
import { FLAPPING } from '../../../base/flapping.js';
import { seq } from '../../../base/steps.js';
import { formatDuration } from '../../../base/units.js';
import type { Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

const WINDOW = duration(FLAPPING.windowMs);
const SINCE = formatDuration(FLAPPING.windowMs);

const FINDINGS = {
  LEADER_FLAPPING: {
    kind: 'notice',
    explanation: {
      meaning:
        `The lane has lost its leader at least ${FLAPPING.minFailovers} times in the last ${WINDOW}, not counting ` +
        'stepdowns and shutdowns. This notice does not change the verdict.',
      causes: [
        'sequencers crash, or are paused for longer than the lease',
        'the leader loses its connections to a quorum of the nodes, or they reject its writes',
        "the leader's disk hangs, or its child process fails",
      ],
      todo: [`seq history --since ${SINCE}`, 'raise --ttl if short pauses cannot be avoided'],
    },
  },
} satisfies Declarations;

export const FAILOVERS: Topic<typeof FINDINGS> = { findings: FINDINGS, rule: ({ facts }) => flappingNotices(facts) };

function flappingNotices({ sequencers }: Facts): Observation[] {
  // A sequencer that has just started or resumed knows fewer failovers than the others.
  const ages = sequencers
    .map(({ failoverAgesMs = [] }) => failoverAgesMs.filter((ageMs) => ageMs <= FLAPPING.windowMs))
    .reduce((longest, one) => (one.length > longest.length ? one : longest), []);
  if (ages.length < FLAPPING.minFailovers) return [];
  const count = `${ages.length}${ages.length < FLAPPING.maxFailovers ? '' : ' or more'}`;
  const reason = `${count} unplanned failovers in the last ${WINDOW}, the latest ${duration(Math.min(...ages))} ago`;
  return [observed('LEADER_FLAPPING', reason, [], [seq('history', { since: SINCE })])];
}

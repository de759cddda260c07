// Repeated unplanned failovers. They change the verdict only while a child process keeps causing them. Pure.
import { duration } from '../../../text/duration.js';
import { FLAPPING } from '../../../timings/flapping.js';
import { seq } from '../../../errors/steps.js';
import { formatDuration } from '../../../text/units.js';
import { blameOtherLane, childFaults } from './children.js';
import type { Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';
import { fact, mention, time } from '../text/statements.js';
import { lastingFailure } from '../../../format/heartbeat/child-report.js';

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
  PRODUCER_FLAPPING: {
    impact: 'callers',
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'Flapping' },
    explanation: {
      meaning:
        'The lane keeps losing its leader, most recently because the child process failed. Callers wait during each ' +
        'failover. The finding clears at most 20 s after the last one.',
      causes: ['the child process crashes or times out on some items', 'a service that it needs is unreliable'],
      todo: [`seq history --since ${SINCE}`, "read the child's stderr in the log of the sequencer"],
    },
  },
} satisfies Declarations;

export const FAILOVERS: Topic<typeof FINDINGS> = { findings: FINDINGS, rule: ({ facts }) => repeatedFailovers(facts) };

const ONGOING = { failovers: 3, withinMs: 60_000, maxQuietMs: 20_000 };

function repeatedFailovers({ sequencers }: Facts): Observation[] {
  // A sequencer that has just started or resumed knows fewer failovers than the others.
  const [best] = sequencers
    .map(({ failoverAgesMs = [], lastFailover }) => ({
      ages: failoverAgesMs.filter((ageMs) => ageMs <= FLAPPING.windowMs).sort((a, b) => a - b),
      lastFailover,
    }))
    .sort((a, b) => b.ages.length - a.ages.length || (a.ages[0] ?? 0) - (b.ages[0] ?? 0));
  if (best === undefined || best.ages.length < FLAPPING.minFailovers) return [];
  const { ages, lastFailover } = best;
  const count = `${ages.length}${ages.length < FLAPPING.maxFailovers ? '' : ' or more'}`;
  const { code, cause } = lastFailover ?? {};
  const failed = sequencers.filter(({ alive, child }) => code === 'PRODUCER_FAILED' && alive && child?.failure);
  const failing = failed.filter(({ child }) => lastingFailure(child));
  const resultOf = blameOtherLane(failed, 'other lanes had failovers too');
  const faults = resultOf ? [resultOf.fault] : childFaults(failing.length > 0 ? failing : failed);
  const why = cause ? mention(faults, ` (${cause})`) : '';
  const latest = fact`${time(ages[0]!, 'rounded')} ago${why}`;
  const reason = [fact`${count} unplanned failovers in the last ${WINDOW}, the latest ${latest}`];
  const isHarmful = code?.startsWith('PRODUCER_') && isOngoing(ages);
  const next = [seq('history', { since: SINCE })];
  return [{ ...observed(isHarmful ? 'PRODUCER_FLAPPING' : 'LEADER_FLAPPING', reason, [], next), resultOf }];
}

/** The series goes on until it has paused for twice its recent interval. `ages`: the newest first. */
function isOngoing(ages: readonly number[]): boolean {
  const newestMs = ages[0]!;
  const oldestMs = ages[ONGOING.failovers - 1] ?? Infinity;
  return oldestMs <= ONGOING.withinMs && newestMs <= Math.min(ONGOING.maxQuietMs, oldestMs - newestMs);
}

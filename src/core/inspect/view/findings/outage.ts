// Callers get no receipts, although there is a leader. Each sequencer measures for how long its submissions have failed
// (base/failure-streak.ts). Pure.
import { MIN_OUTAGE_MS } from '../../../base/failure-streak.js';
import { seq } from '../../../errors/steps.js';
import type { ReasonCode } from '../cluster-view.js';
import { activeLeader } from '../nodes/leader-view.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import { fact, time } from '../text/statements.js';
import { idsOf, list } from './facts.js';
import { failingRelay } from './host-settings.js';
import { observed, type Declarations, type LaneContext, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  OUTAGE: {
    kind: 'service',
    severity: 'CRIT',
    check: 'leader',
    alert: { runbook: 'Callers have an outage' },
    explanation: {
      meaning:
        "Submissions have failed or hung for 15 s, and the leader has committed nobody's items meanwhile. It may " +
        'still commit empty blocks.',
      causes: [
        "the other sequencers cannot reach the leader's HTTP address, or the leader rejects their token",
        "the leader's child process hangs or keeps failing",
        'the leader is out of file descriptors',
      ],
      todo: [
        'follow the first step of `seq status`, which names the cause if it is known',
        'otherwise read the field `why` of the error that the callers get',
      ],
    },
  },
} satisfies Declarations;

export const OUTAGE: Topic<typeof FINDINGS> = { findings: FINDINGS, rule: findOutage };

/** The findings that can keep all items from a leader, the most specific first. */
const CAUSES: readonly ReasonCode[] = [
  'LEADER_STALLED',
  'OUT_OF_DESCRIPTORS',
  'CERTIFICATE_EXPIRED',
  'CERTIFICATE_UNTRUSTED',
  'SAME_ADDRESS',
  'FORWARDING_DEGRADED',
  'RELAY_FAILING',
  'LEADER_UNREACHED',
  'PRODUCER_FAILED',
  'PRODUCER_UNAVAILABLE',
  'PRODUCER_SLOW',
  'NODES_SLOW',
];

const ALSO_OF_STANDBYS: readonly ReasonCode[] = ['PRODUCER_FAILED', 'PRODUCER_UNAVAILABLE'];

function findOutage({ facts, options: { hosts = [] } }: LaneContext): Observation[] {
  const ifFailing = (one: SequencerRow, forMs = 0): { id: string; forMs: number }[] =>
    forMs >= MIN_OUTAGE_MS && isRunning(one) ? [{ id: one.id, forMs }] : [];
  const failing = [
    ...facts.sequencers.flatMap((one) => ifFailing(one, one.load?.failingForMs)),
    ...hosts.flatMap((one) => ifFailing(one, one.failingLanes?.find(({ lane }) => lane === facts.lane)?.forMs)),
  ];
  if (failing.length === 0) return [];
  const leader = activeLeader(facts);
  // A relay, or a follower that has stopped following, does not see the items of other callers.
  if (leader === undefined || facts.freeze?.remainingMs || leader.load?.itemsPerSecond) return [];
  const ageMs = Math.max(...failing.map(({ forMs }) => forMs));
  const reason = [
    fact`callers have had no receipt for at least ${time(ageMs, 'seconds')}`,
    `submissions to ${list([...new Set(idsOf(failing))])} fail or hang, and the leader ${leader.id} commits no items`,
  ];
  // A relay reports the groups that it cannot reach only in the default lane.
  const ofRelays = hosts
    .filter(({ id }) => idsOf(failing).includes(id))
    .flatMap(({ unreachedGroups = [], ...relay }) => {
      const ofLane = unreachedGroups.filter(({ id }) => idsOf(facts.sequencers).includes(id));
      return failingRelay({ ...relay, unreachedGroups: ofLane });
    });
  const outage = observed('OUTAGE', reason, [], [seq('explain', 'OUTAGE')]);
  return [{ ...outage, ageMs, describes: ['outage'] }, ...ofRelays];
}

/** An outage outranks its cause, so it must take over the cause's reason and steps. */
export function withOutageCause(all: Observation[]): Observation[] {
  if (!all.some(({ code }) => code === 'OUTAGE')) return all;
  const harmful = all.filter(({ code, impact }) =>
    ALSO_OF_STANDBYS.includes(code) ? impact === 'callers' : impact !== 'margin',
  );
  const [cause] = CAUSES.flatMap((code) => harmful.filter((one) => one.code === code));
  return all.map((one) => (one === cause ? { ...one, explains: [...(one.explains ?? []), 'OUTAGE'] } : one));
}

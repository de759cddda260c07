// A lane had steady submissions, which are now refused. Each process measures that for its own callers. Pure.
import { seq } from '../../../errors/steps.js';
import { activeLeader } from '../nodes/leader-view.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import { fact, time } from '../text/statements.js';
import { list } from './facts.js';
import { OUTAGE } from './outage.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';
import { isFresh } from '../sequencers/summaries.js';

const FINDINGS = {
  CALLERS_REFUSED: {
    kind: 'service',
    severity: 'WARN',
    impact: 'callers',
    check: 'leader',
    alert: { runbook: 'Callers have an outage' },
    explanation: {
      meaning: 'A lane that had steady traffic has refused its submissions for 15 s or more, and commits no items.',
      causes: [
        'a token or a client CA was replaced before the callers had the new one',
        'a new version of the callers sends invalid requests, or the application refuses all items',
      ],
      todo: ['run `seq explain CODE` with the error code in the message', 'undo the latest rotation or deployment'],
    },
  },
} satisfies Declarations;

export const REFUSED_TRAFFIC: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: (context): Observation[] => {
    const { facts, options } = context;
    // A relay has no record in the lane. A sequencer outside a fleet has only this lane, however callers name it.
    const fleetIds = options.summaries?.flatMap((one) => (one.isFleet && isFresh(one) ? one.id : [])) ?? [];
    const relays = (options.hosts ?? []).filter((one) => one.lanes !== undefined || fleetIds.includes(one.id));
    const reporting = [...facts.sequencers, ...relays];
    const hasOneLane = (one: SequencerRow): boolean =>
      one.lanes === undefined && one.summary?.isFleet !== true && !relays.includes(one);
    const refused = reporting.flatMap((one) =>
      (one.refusedLanes ?? [])
        .filter(({ lane }) => isRunning(one) && (hasOneLane(one) || lane === facts.lane))
        .map((row) => ({ id: one.id, ...row })),
    );
    if (refused.length === 0) return [];
    const leader = activeLeader(facts);
    if (leader === undefined || facts.freeze?.remainingMs || leader.load?.itemsPerSecond) return [];
    if (OUTAGE.rule!(context).length > 0) return [];
    const distinct = (field: 'id' | 'code'): string[] => [...new Set(refused.map((one) => one[field]))];
    const ageMs = Math.max(...refused.map(({ forMs }) => forMs));
    const reason = [
      `steady submissions to ${list(distinct('id'))} are now refused with ${list(distinct('code'))}`,
      fact`no items have been committed for at least ${time(ageMs, 'seconds')}`,
    ];
    const next = distinct('code').map((code) => seq('explain', code));
    return [{ ...observed('CALLERS_REFUSED', reason, [], next), ageMs }];
  },
};

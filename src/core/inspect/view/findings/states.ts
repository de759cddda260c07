// Do the children of the sequencers have one state? Each sequencer judges its own (protocol/divergence.ts), and this
// finding tells what they say. Pure.
import { advice, seq } from '../../../base/steps.js';
import { describeVotes } from '../../../format/state-record.js';
import type { StateStanding, StateVote } from '../../../protocol/divergence.js';
import type { Finding } from '../cluster-view.js';
import { crit, list, warning, type Facts } from './facts.js';

const FINISH_DEPLOY =
  'or, if the new behaviour is intended, restart each sequencer that still runs the earlier build ' +
  'once with the new build and --trust-state; retries of old items then return the new results';

export function stateFindings({ sequencers, leader }: Facts): Finding[] {
  const disputes = sequencers.flatMap(({ id, dispute }) =>
    dispute === undefined || dispute.standing === 'trusted' ? [] : { id, ...dispute },
  );
  if (disputes.length === 0) return [];
  const height = Math.min(...disputes.map((one) => one.height));
  const votes = new Map<string, StateVote>();
  for (const vote of disputes.flatMap((one) => (one.height === height ? one.votes : [])))
    if (votes.get(vote.id)?.digest === undefined) votes.set(vote.id, vote);
  const those = (standing: StateStanding): string[] =>
    disputes.flatMap((one) => (one.standing === standing ? one.id : []));
  const outvoted = those('outvoted');
  const undecided = those('undecided');
  const differ = `the application states first differ at height ${height} (${describeVotes([...votes.values()])})`;
  const explain = seq('explain', 'STATE_DIVERGED');
  const rebuild = (who: string) =>
    advice(
      `fix the child process of ${who}, remove any state that the child process saves on its own, and ` +
        'restart that sequencer',
    );
  const versions = new Set(sequencers.flatMap(({ child }) => child?.version ?? []));
  const ofDeploy = versions.size > 1 ? [advice(FINISH_DEPLOY)] : [];
  if (outvoted.length === disputes.length) {
    const outcome = outvoted.length === 1 ? 'is in the minority, and does not' : 'are in the minority, and do not';
    const reason = `${differ}; ${list(outvoted)} ${outcome} lead or answer queries`;
    const copy = advice(
      `if the state differs again with the same build, run seq snapshot, and restart ${list(outvoted)} ` +
        'with a new, empty --store; its child process then loads the snapshot of another sequencer',
    );
    return [warning('STATE_DIVERGED', reason, [], rebuild(list(outvoted)), ...ofDeploy, copy, explain)];
  }
  const outcomes = [
    'there is no majority',
    ...(leader === null ? [] : [`${leader.id} continues to lead`]),
    ...(undecided.length === 0 ? [] : [`${list(undecided)} will not take over`]),
  ];
  return [
    crit(
      'STATE_DIVERGED',
      `${differ}; ${outcomes.join('; ')}`,
      [],
      [
        advice('start one more sequencer with an empty store; the application state that it computes breaks the tie'),
        ...ofDeploy,
        advice(
          'or, if you know which application state is right, restart the sequencer that has this state ' +
            'once with --trust-state',
        ),
        explain,
      ],
    ),
  ];
}

// Do the children of the sequencers have one state? Each sequencer judges its own (protocol/divergence.ts), and this
// finding tells what they say. Pure.
import { advice, seq, type NextStep } from '../../../errors/steps.js';
import { describeVotes } from '../../../format/heartbeat/state-record.js';
import type { StateStanding, StateVote } from '../../../protocol/divergence.js';
import { isRunning } from '../sequencers/presence.js';
import { fact, mention } from '../text/statements.js';
import { childFaults, restoreHistory } from './children.js';
import { idsOf, list, type Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  STATE_DIVERGED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'stream',
    alert: { runbook: 'A child process fails', perSeverity: true },
    explanation: {
      meaning:
        'The child processes of two sequencers reported different state digests (hashes of the ' +
        'application state) after the same block. The chain is intact. A sequencer whose digest differs ' +
        "from the majority's does not lead, answer queries or offer its snapshots. If no digest has a " +
        'majority, the leader continues and the other sequencers do not take over. This code is also ' +
        'used when a child process replays a block and gets a different digest or different results than ' +
        'were recorded. Its sequencer then returns no results for those blocks. If that child process ' +
        'reports a version, its sequencer also neither leads nor answers queries.',
      causes: [
        'the child process reads a clock, draws random numbers, or depends on the iteration order of a map',
        'two versions of the child process compute different states or digests',
        'disk or memory corruption',
      ],
      todo: [
        'run `seq status` to see the first height at which the state differs, and the state digests',
        'on the sequencer with the wrong state, fix the child process, remove any state that the child ' +
          'process saves on its own, and restart the sequencer',
        'if the sequencers are evenly split on the application state, start one more sequencer with an ' +
          'empty store and the build that you trust; the state that it computes breaks the tie',
        'or restart the sequencer that has the right state once with --trust-state, so that its ' +
          'application state overrules that of the other sequencers',
        'if a deployment changed the outcome of old blocks, go back to the earlier build of the ' +
          'application, and test the next build with `seq replay`',
        'if the new outcome of old blocks is intended, restart each sequencer once with --trust-state, ' +
          'which replaces the recorded state digests and results with the new ones',
        "if a sequencer's state differs again after it was rebuilt, give that sequencer an empty store, " +
          "so that it loads a snapshot of another sequencer's state",
      ],
    },
  },
} satisfies Declarations;

export const STATES: Topic<typeof FINDINGS> = { findings: FINDINGS, rule: ({ facts }) => stateFindings(facts) };

const EXPLAIN = seq('explain', 'STATE_DIVERGED');
const FINISH_DEPLOY =
  'or, if the new behaviour is intended, restart each sequencer that still runs the earlier build ' +
  'once with the new build and --trust-state; retries of old items then return the new results';

export function stateFindings({ sequencers, leader }: Facts): Observation[] {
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
  // The recorded history shows which side has changed, whatever the majority is.
  const changed = sequencers.filter((one) => isRunning(one) && one.child?.rewrite && votes.has(one.id));
  const digests = mention(childFaults(changed), ` (${describeVotes([...votes.values()])})`);
  const differ = fact`the application states first differ at height ${String(height)}${digests}`;
  const found = (outcomes: string[], next: NextStep[]): Observation => ({
    ...observed('STATE_DIVERGED', [differ, ...outcomes], [], [...restoreHistory(changed), ...next, EXPLAIN]),
    describes: [...outvoted, ...undecided].map((id) => `state ${id}` as const),
    ...(changed[0] && { resultOf: { fault: `child ${changed[0].id}`, text: outcomes.join(', ') } }),
  });
  const rebuild = (who: string) =>
    advice(
      `fix the child process of ${who}, remove any state that the child process saves on its own, and ` +
        'restart that sequencer',
    );
  const versions = new Set(sequencers.flatMap(({ child }) => child?.version ?? []));
  const ofDeploy = versions.size > 1 ? [advice(FINISH_DEPLOY)] : [];
  if (outvoted.length === disputes.length) {
    const outcome = outvoted.length === 1 ? 'is in the minority, and does not' : 'are in the minority, and do not';
    const copy = advice(
      `if the state differs again with the same build, run seq snapshot, and restart ${list(outvoted)} ` +
        'with a new, empty --store; its child process then loads the snapshot of another sequencer',
    );
    const isMinorityWrong = changed.length === 0 || outvoted.every((id) => idsOf(changed).includes(id));
    const next = isMinorityWrong ? [rebuild(list(outvoted)), ...ofDeploy, copy] : [];
    return [found([`${list(outvoted)} ${outcome} lead or answer queries`], next)];
  }
  const outcomes = [
    'there is no majority',
    ...(leader === null ? [] : [`${leader.id} continues to lead`]),
    ...(undecided.length === 0 ? [] : [`${list(undecided)} will not take over`]),
  ];
  const next = [
    advice('start one more sequencer with an empty store and the build that you trust; its state breaks the tie'),
    ...ofDeploy,
    advice(
      'or, if you know which application state is right, restart the sequencer that has this state ' +
        'once with --trust-state',
    ),
  ];
  return [{ ...found(outcomes, next), verdict: 'CRIT' }];
}

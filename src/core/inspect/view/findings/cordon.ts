// Reports the sequencers that an operator has cordoned. A cordon is planned, so it changes no verdict.
import { DEFAULT_LANE } from '../../../base/default-lane.js';
import { advice, isSeq, seq, type NextStep, type SeqStep } from '../../../base/steps.js';
import { describeCordon } from '../../../format/cordon.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { ReportedCordon } from '../cordons.js';
import type { SequencerRow } from '../presence.js';
import { IF_IT_RUNS } from '../why-unable.js';
import type { Facts } from './facts.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  CORDONED: {
    kind: 'notice',
    explanation: {
      meaning: 'A sequencer is cordoned, so it leads only when no other one can. This does not change the verdict.',
      causes: ['an operator ran `seq cordon ID`'],
      todo: ['after the maintenance, run `seq cordon ID --undo`'],
    },
  },
  CHANGE_UNFINISHED: {
    kind: 'notice',
    explanation: {
      meaning: 'A move between groups, a node replacement, a resize or an upgrade has not reached all of its lanes.',
      causes: ['the change is still running', 'the command was interrupted, or was limited with `--lanes`'],
      todo: ['run `seq status`, which shows the commands that continue and undo the change'],
    },
  },
} satisfies Declarations;

export const CORDON: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts: { cordons = [] } }) =>
    cordons.map((one) => {
      const effect = one.isDown ? 'it is not running' : 'it leads only if no other sequencer can';
      const reason = `${describeCordon(one.id, one)}; ${effect}`;
      return aboutSequencer(one.id, observed('CORDONED', reason, [], [uncordonStep(one)]));
    }),
};

function uncordonStep({ id, isOfFleet }: Pick<ReportedCordon, 'id' | 'isOfFleet'>): SeqStep {
  return { ...seq('cordon', id, { undo: true }), ...(isOfFleet && { lane: DEFAULT_LANE }) };
}

/**
 * Somebody is working on a host that is down under a cordon, so no step may start its sequencer or forget its store.
 * Such steps return once the cordon is undone.
 */
export function withoutCordonedHosts(finding: Observation, facts: Facts, options: SummarizeOptions): Observation {
  const down = facts.cordons?.filter(({ isDown }) => isDown) ?? [];
  if (down.length === 0) return finding;
  const isAbout = (step: NextStep, { id }: ReportedCordon): boolean =>
    sequencersOf(step, options).includes(id) ||
    (options.startSequencers?.(id) ?? []).some((start) => JSON.stringify(start) === JSON.stringify(step));
  const next = finding.next.filter((step) => !down.some((one) => isAbout(step, one)));
  if (next.length === finding.next.length) return finding;
  // The remarks on how to restart a sequencer make sense only beside a restart.
  const hasStart = next.some((step) => sequencersOf(step, options).length > 0);
  const isRemark = (step: NextStep): boolean =>
    step === IF_IT_RUNS || (step.kind === 'advice' && step.action?.type === 'start-sequencers');
  const afterwards = down
    .filter((one) => finding.next.some((step) => isAbout(step, one)))
    .map((one) => advice(`${one.id} is down for maintenance by ${one.by}; when that is over`, uncordonStep(one)));
  return { ...finding, next: [...next.filter((step) => hasStart || !isRemark(step)), ...afterwards] };
}

/** The sequencers that a step starts, or whose stores it forgets. */
function sequencersOf(step: NextStep, { roster, sharedRoster }: SummarizeOptions): readonly unknown[] {
  if (step.kind === 'advice' && step.action?.type === 'start-sequencers') return step.action.ids ?? [];
  const command = step.kind === 'advice' ? step.command : step;
  if (!isSeq(command)) return [];
  if (command.command === 'run') return [command.flags['id']];
  if (command.command !== 'store forget') return [];
  return command.args.map((store) => (roster ?? sharedRoster)?.roster.stores.get(String(store))?.name);
}

/** One step for each cordoned sequencer. The cordon of a fleet's process belongs to no single lane. */
export function uncordonSteps(sequencers: readonly SequencerRow[]): SeqStep[] {
  return sequencers.flatMap(({ id, cordoned, lanes }) =>
    cordoned ? uncordonStep({ id, isOfFleet: lanes === 'many' }) : [],
  );
}

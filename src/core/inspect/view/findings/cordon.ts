// Reports the sequencers that an operator has cordoned. A cordon is planned, so it changes no verdict.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { seq, type SeqStep } from '../../../errors/steps.js';
import { describeCordon } from '../../../format/heartbeat/cordon.js';
import type { ReportedCordon } from '../sequencers/cordons.js';
import type { SequencerRow } from '../sequencers/presence.js';
import { aboutSequencer, observed, type Declarations, type Topic } from './topic.js';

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
      meaning:
        'A move between groups, a node replacement, a resize or an upgrade has not reached all of its lanes, ' +
        'a purge has not reached the backup, or a rollout has not finished.',
      causes: [
        'the change is still running',
        'the command was interrupted, or was limited with `--lanes`',
        'the writer of the backup may not delete files',
      ],
      todo: ['run `seq status`, which shows the commands that continue and undo the change'],
    },
  },
} satisfies Declarations;

export const CORDON: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts: { cordons = [] } }) =>
    cordons.map((one) => {
      const effect = one.isDown ? 'it is not running' : 'it leads only if no other sequencer can';
      const reason = [describeCordon(one.id, one), effect];
      return aboutSequencer(one.id, observed('CORDONED', reason, [], [uncordonStep(one)]));
    }),
};

export function uncordonStep({ id, isOfFleet }: Pick<ReportedCordon, 'id' | 'isOfFleet'>): SeqStep {
  return { ...seq('cordon', id, { undo: true }), ...(isOfFleet && { lane: DEFAULT_LANE }) };
}

/** One step for each cordoned sequencer. The cordon of a fleet's process belongs to no single lane. */
export function uncordonSteps(sequencers: readonly SequencerRow[]): SeqStep[] {
  return sequencers.flatMap(({ id, cordoned, lanes }) =>
    cordoned ? uncordonStep({ id, isOfFleet: lanes === 'many' }) : [],
  );
}

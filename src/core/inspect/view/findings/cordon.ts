// Reports the sequencers that an operator has cordoned. A cordon is planned, so it changes no verdict.
import { DEFAULT_LANE } from '../../../base/default-lane.js';
import { seq, type SeqStep } from '../../../base/steps.js';
import { describeCordon } from '../../../format/cordon.js';
import type { SequencerRow } from '../presence.js';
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
} satisfies Declarations;

export const CORDON: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts: { sequencers } }) =>
    sequencers.flatMap((one) => {
      if (!one.cordoned) return [];
      const reason = `${describeCordon(one.id, one.cordoned)}; it leads only if no other sequencer can`;
      return aboutSequencer(one.id, observed('CORDONED', reason, [], uncordonSteps([one])));
    }),
};

/** One step for each cordoned sequencer. The cordon of a fleet's process belongs to no single lane. */
export function uncordonSteps(sequencers: readonly SequencerRow[]): SeqStep[] {
  return sequencers.flatMap(({ id, cordoned, lanes }) =>
    cordoned ? { ...seq('cordon', id, { undo: true }), ...(lanes && { lane: DEFAULT_LANE }) } : [],
  );
}

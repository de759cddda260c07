// Reports the sequencers that an operator has cordoned. A cordon is planned, so it changes no verdict.
import { seq } from '../../../base/steps.js';
import { describeCordon } from '../../../format/cordon.js';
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
    sequencers.flatMap(({ id, cordoned }) =>
      cordoned
        ? aboutSequencer(
            id,
            observed(
              'CORDONED',
              `${describeCordon(id, cordoned)}; it leads only if no other sequencer can`,
              [],
              [seq('cordon', id, { undo: true })],
            ),
          )
        : [],
    ),
};

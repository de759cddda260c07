// A freeze is planned maintenance, so it changes no verdict and has no alert. Pure.
import { seq } from '../../../errors/steps.js';
import { describeFreeze } from '../../../format/node-records/describe-freeze.js';
import { observed, type Declarations, type Topic } from './topic.js';

const FINDINGS = { LANE_FROZEN: { kind: 'notice', explanation: 'shared' } } satisfies Declarations;

export const FREEZE: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts: { freeze, leader, lane } }) => {
    if (freeze === undefined) return [];
    const effect =
      freeze.remainingMs === 0 && leader === null
        ? 'the freeze has expired, and the next leader ends it'
        : 'new items get 503 LANE_FROZEN';
    const undo = seq('lane freeze', ...(lane === '' ? [] : [lane]), { undo: true });
    return [observed('LANE_FROZEN', [describeFreeze(freeze), effect], [], [undo])];
  },
};

// A sequencer older than 1.0.0 does not refuse to join this release, so it is reported. The others keep running. Pure.
import { advice } from '../../../errors/steps.js';
import { isOlderRelease, UNSUPPORTED_PEER } from '../../../format/versions/older-sequencers.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  OLDER_SEQUENCER: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: 'shared',
  },
} satisfies Declarations;

export const OLDER_SEQUENCERS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts: { sequencers } }) =>
    sequencers.filter((one) => isRunning(one) && isOlderRelease(one)).map(olderSequencer),
};

function olderSequencer({ id, version }: SequencerRow): Observation {
  const reason = [
    `${id} runs seq ${version}`,
    UNSUPPORTED_PEER,
    `no sequencer of this release starts while ${id} runs`,
  ];
  const step = advice(`upgrade ${id} to 1.0.0, or to the release of the other sequencers if that is newer`);
  return aboutSequencer(id, observed('OLDER_SEQUENCER', reason, [], [step]));
}

// Findings about what a sequencer uses besides its store and the nodes: its backup, snapshots, secret files, log, host
// names and peers. Pure.
import { advice } from '../../../errors/steps.js';
import type { SequencerRow } from '../sequencers/presence.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  PART_UNRESPONSIVE: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: {
      meaning:
        'A sequencer has had no response for 3 s from its backup, its snapshot folder, a secret file, its log ' +
        'or a peer. Commits do not wait for these.',
      causes: ['a mount hangs', 'a server or a peer does not respond', 'nothing reads the log'],
      todo: ['restore the part that the message names; the sequencer needs no restart'],
    },
  },
  PART_DEGRADED: {
    kind: 'notice',
    explanation: {
      meaning:
        "In the last 10 s, a call to a sequencer's backup, snapshot folder, secret file, log, DNS or peer failed or " +
        'took more than a second. This does not change the verdict.',
      causes: ['a disk is full or overloaded', 'a file is missing', 'a server or a peer is slow or down'],
      todo: ['check the part that the message names'],
    },
  },
} satisfies Declarations;

export const OPTIONAL_PARTS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts }) => facts.sequencers.filter((one) => one.alive).flatMap(observe),
};

function observe({ id, unresponsiveParts, degradedParts }: SequencerRow): Observation[] {
  const found: Observation[] = [];
  if (unresponsiveParts) {
    const reason = [`${id} gets no response from ${unresponsiveParts}`, 'commits do not wait for it'];
    const fix = advice(`on the host of ${id}, check the mount, server or reader behind it; no restart is needed`);
    found.push(observed('PART_UNRESPONSIVE', reason, [], [fix]));
  }
  if (degradedParts) found.push(observed('PART_DEGRADED', `on ${id}, ${degradedParts}`, [], []));
  return found.map((one) => aboutSequencer(id, one));
}

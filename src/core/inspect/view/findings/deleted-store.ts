// A sequencer whose store was deleted keeps writing to the open files, so nothing else shows the loss. Pure.
import { advice, blank, manual, seq } from '../../../errors/steps.js';
import type { SequencerRow } from '../sequencers/presence.js';
import { canLead } from '../sequencers/why-unable.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  STORE_DELETED: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A failing disk' },
    explanation: {
      meaning:
        "The files of a running sequencer's store are no longer in their directory. The sequencer still reads and " +
        'writes them, but deleted files are lost when it exits.',
      causes: ['the directory was deleted, moved or replaced', 'another file system was mounted over it'],
      todo: [
        'if the directory was moved, move it back',
        'otherwise keep the sequencer running until another one has its blocks, and then restart it with all its flags',
      ],
    },
  },
} satisfies Declarations;

export const DELETED_STORE: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts: { sequencers } }) =>
    sequencers.flatMap((one) => (one.alive && one.storeDeleted ? deletedStore(one, sequencers) : [])),
};

function deletedStore(
  { id, url, lanes, launch, heightFrom = 1 }: SequencerRow,
  all: readonly SequencerRow[],
): Observation {
  const reason = [`the store of ${id} was deleted or moved`, `deleted blocks are lost from its disk when ${id} exits`];
  const peers = all.filter((one) => canLead(one) && !one.storeDeleted);
  // One lane does not show whether all lanes of a fleet's process have another copy.
  const hasCopy = lanes === undefined && peers.some((one) => (one.heightFrom ?? 1) <= heightFrom);
  const isByHand = launch === undefined || launch.by === 'command' || launch.by === 'lab';
  const restart = isByHand ? `restart ${id} with all its flags (not with --again)` : `restart ${id} by its service`;
  const step = hasCopy
    ? manual(
        { type: 'restart-running', id, keepsFlags: true },
        `move the directory back, or ${restart}, so that it copies the blocks of another sequencer`,
      )
    : advice(
        `keep ${id} running until its blocks have another copy, and only then ${restart}; to save them now`,
        seq('backup create', blank('TARGET'), { http: url || blank('URL') }),
      );
  return aboutSequencer(id, { ...observed('STORE_DELETED', reason, [], [step]), explains: ['BACKUP_BEHIND'] });
}

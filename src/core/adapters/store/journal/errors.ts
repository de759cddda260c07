// The errors of a store's journal.
import { join, resolve } from 'node:path';
import { SeqError } from '../../../base/errors.js';
import { advice, program } from '../../../base/steps.js';

/** An operator makes this file to open a store whose journal is damaged. The next writer removes it. */
export const acceptLossPath = (dir: string): string => join(dir, 'accept-journal-loss');

export function damagedJournal(dir: string, damage: string): SeqError {
  return new SeqError({
    code: 'STORE_UNREADABLE',
    message: `the journal of the store in ${dir} is damaged`,
    why: `${damage}, so the store may lack acknowledged blocks of its last seconds`,
    changed: 'nothing',
    next: [
      advice('if the store was copied or moved, bring the file journal along with lanes.mdb'),
      advice(
        'otherwise check the disk, and accept the loss: the sequencer fetches what the nodes or a peer have',
      ),
      program('touch', acceptLossPath(resolve(dir))),
    ],
  });
}

export function journalOutruns(dir: string): SeqError {
  return new SeqError({
    code: 'STORE_UNREADABLE',
    message: `the journal of the store in ${dir} cannot be read`,
    why: 'its sequencer writes faster than this process reads; the store is not damaged',
    changed: 'nothing',
    next: [advice('run the same command again')],
    retryable: true,
  });
}

// The errors and warnings of a store's journal.
import { join, resolve } from 'node:path';
import { SeqError } from '../../../core/errors/errors.js';
import { advice, program } from '../../../core/errors/steps.js';
import { StoreDamage } from '../../../core/ports/store-folder.js';
import { existsInStore } from '../store-errors.js';

/** An operator makes this file to open a store whose journal is damaged. The next writer removes it. */
export const acceptLossPath = (dir: string): string => join(dir, 'accept-journal-loss');

/** For whoever only reads a store. A writer uses the file up, and reports that itself. */
export function readerWarning(dir: string): string | undefined {
  const path = acceptLossPath(dir);
  if (!existsInStore(dir, path)) return undefined;
  return `${path} exists, so a damaged journal is read only up to the damage, and acknowledged blocks may be missing`;
}

export const lossAcceptedWarning = (dir: string): string =>
  `the store in ${dir} continues without its damaged journal, so automatic recovery treats it as a ` +
  'new store. If automatic recovery is on, this sequencer may be unable to lead until you run seq ' +
  "store forget with the store's old id, which seq status shows";

export const setAsideWarning = (dir: string, path: string): string =>
  `the journal in ${dir} does not match lanes.mdb and was moved to ${path}. If lanes.mdb was removed or ` +
  'replaced, the store is missing its newest blocks';

export function journalAlone(dir: string): SeqError {
  return new SeqError({
    code: 'STORE_NOT_FOUND',
    message: `there is no store in ${dir}`,
    why: 'the directory has a journal, but lanes.mdb is missing, and the journal cannot be read without it',
    changed: 'nothing',
    next: [advice('if the store was copied or moved, copy lanes.mdb together with the file named journal')],
  });
}

export function damagedJournal(dir: string, damage: string): SeqError {
  return new StoreDamage({
    code: 'STORE_UNREADABLE',
    message: `the journal of the store in ${dir} is damaged`,
    why: `${damage}, so the store may be missing its last few seconds of acknowledged blocks`,
    changed: 'nothing',
    next: [
      advice('if the store was copied or moved, copy the file named journal together with lanes.mdb'),
      advice(
        'otherwise check the disk and accept the loss of those blocks. The sequencer then fetches them ' +
          'again if the nodes or other sequencers have them, and a recovery can read them from another ' +
          'store that you specify',
      ),
      program('touch', acceptLossPath(resolve(dir))),
    ],
  });
}

export function journalOutruns(dir: string): SeqError {
  return new SeqError({
    code: 'STORE_UNREADABLE',
    message: `the journal of the store in ${dir} cannot be read`,
    why: "the store's sequencer is writing faster than this process can read; the store is not damaged",
    changed: 'nothing',
    next: [advice('run the same command again')],
    retryable: true,
  });
}

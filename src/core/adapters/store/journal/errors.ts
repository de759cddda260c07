// The errors and warnings of a store's journal.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { SeqError } from '../../../base/errors.js';
import { advice, program } from '../../../base/steps.js';

/** An operator makes this file to open a store whose journal is damaged. The next writer removes it. */
export const acceptLossPath = (dir: string): string => join(dir, 'accept-journal-loss');

/** For whoever only reads a store. A writer uses the file up, and reports that itself. */
export function readerWarning(dir: string): string | undefined {
  const path = acceptLossPath(dir);
  if (!existsSync(path)) return undefined;
  return `${path} exists: a damaged journal is read up to its damage, so acknowledged blocks may be missing`;
}

export const lossAcceptedWarning = (dir: string): string =>
  `the store in ${dir} goes on without its damaged journal, and is a new store to the roster: with automatic ` +
  'recovery, it may lead only after seq store forget for its old self, which seq status names';

export const setAsideWarning = (dir: string, path: string): string =>
  `the journal in ${dir} does not belong to its lanes.mdb, and is kept as ${path}: if lanes.mdb was removed or ` +
  'replaced, the store lacks its newest blocks';

export function journalAlone(dir: string): SeqError {
  return new SeqError({
    code: 'STORE_NOT_FOUND',
    message: `there is no store in ${dir}`,
    why: 'a journal is there, but its lanes.mdb is missing, and a journal cannot be read alone',
    changed: 'nothing',
    next: [advice('if the store was copied or moved, bring lanes.mdb along with the file journal')],
  });
}

export function damagedJournal(dir: string, damage: string): SeqError {
  return new SeqError({
    code: 'STORE_UNREADABLE',
    message: `the journal of the store in ${dir} is damaged`,
    why: `${damage}, so the store may lack acknowledged blocks of its last seconds`,
    changed: 'nothing',
    next: [
      advice('if the store was copied or moved, bring the file journal along with lanes.mdb'),
      advice(
        'otherwise check the disk, and accept the loss: the sequencer fetches what the nodes or a peer have, and a ' +
          'recovery takes those blocks from another store that it is given',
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

// Finds the stores that `seq store forget` can mark on this host, marks them, and shows the mark to a recovery.
import { accessSync, constants } from 'node:fs';
import { isMarkedForgotten, markForgotten } from '../../adapters/store/files/forgotten-mark.js';
import { closing } from '../../core/base/disposable.js';
import { isSystemError } from '../../core/base/missing-file.js';
import type { LocalStoreFolder } from '../../core/change/recovery/read-store.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { parseMembership, postText } from '../../core/format/node-records/roster-text.js';
import { describeRosterStore } from '../../core/nodes/records/roster-heartbeats.js';
import { leaving, type Seat } from '../../core/protocol/roster.js';
import { thisMachine } from './machine.js';

type RosterStore = Seat & { id: string };

/**
 * Those whose directory is writable here, and holds the store itself. A new store or a copy may have the same path,
 * and marking it would leave the original free to recover.
 */
export async function findMarkableStores(stores: readonly RosterStore[]): Promise<RosterStore[]> {
  const found: RosterStore[] = [];
  for (const store of stores) {
    try {
      accessSync(store.dir, constants.W_OK);
      const readStore = await thisMachine.storeReader();
      await using folder = closing(readStore(store.dir, { skipsPageCheck: true }));
      if (!folder.isCopy && parseMembership(folder.roster)?.post.id === store.id) found.push(store);
    } catch (error) {
      if (!(error instanceof SeqError) && !isSystemError(error)) throw error;
    }
  }
  return found;
}

/** Returns the stores that could not be marked after all, as on a full disk. */
export function markStores(stores: readonly RosterStore[]): RosterStore[] {
  return stores.filter(({ dir, id }) => {
    try {
      markForgotten(dir, id);
      return false;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return true;
    }
  });
}

/** A marked store no longer vouches that its roster is complete, so a plan that reads only it has an unknown risk. */
export function withForgottenMark(
  folder: LocalStoreFolder,
  dir: string,
  warn: (text: string) => void,
): LocalStoreFolder {
  const record = parseMembership(folder.roster);
  if (record === undefined || !isMarkedForgotten(dir, record.post.id)) return folder;
  warn(
    `${dir} was retired with seq store forget, so it lacks every block since then; start the store that has ` +
      'replaced it, or pass that one with --store',
  );
  return { ...folder, roster: postText(record.cluster, leaving(record.post, new Map())) };
}

export function markFailed(store: RosterStore, hasMarkedOthers: boolean): SeqError {
  return new SeqError({
    code: 'STORE_WRITE_FAILED',
    message: `${describeRosterStore(store)} could not be marked as forgotten`,
    why: 'without the mark, it could recover its outdated chain after a power cut, so it is still on the roster',
    changed: hasMarkedOthers ? 'some' : 'nothing',
    next: [
      advice(`check the disk of ${store.dir}, and run the same command again`),
      advice('or delete or archive the store, and add --never-runs-again'),
    ],
  });
}

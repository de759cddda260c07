// Finds the stores that a command can mark as forgotten on this host, marks them, and shows the mark to a recovery.
import { accessSync, constants } from 'node:fs';
import { isMarkedForgotten, markForgotten } from '../../adapters/store/files/forgotten-mark.js';
import { closing } from '../../core/base/disposable.js';
import { isSystemError } from '../../core/base/missing-file.js';
import type { LocalStoreFolder } from '../../core/change/recovery/read-store.js';
import type { RosterSeat, StoreMarks } from '../../core/change/roster/edit-roster.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { parseMembership, postText } from '../../core/format/node-records/roster-text.js';
import { areSameServers, lineageOf } from '../../core/nodes/records/lineage.js';
import { describeRosterStore } from '../../core/nodes/records/roster-heartbeats.js';
import { leaving, type Post } from '../../core/protocol/roster.js';
import { thisMachine } from './machine.js';

/**
 * For a command that forgets stores which the operator has not named. A restore drill forgets those of production, so
 * a store is marked only if it last ran on these servers.
 */
export function storeMarksFor(nodes: readonly { url: string }[]): StoreMarks {
  const urls = nodes.map(({ url }) => url);
  const ranHere = ({ roster }: Post): boolean => areSameServers(lineageOf(roster.home)?.urls ?? [], urls);
  return { findMarkable: (stores) => findMarkableStores(stores, ranHere), mark: markStores };
}

/**
 * Those whose directory is writable here, and holds the store itself. A new store or a copy may have the same path,
 * and marking it would leave the original free to recover.
 */
export async function findMarkableStores(
  stores: readonly RosterSeat[],
  isEligible: (post: Post) => boolean = () => true,
): Promise<RosterSeat[]> {
  const found: RosterSeat[] = [];
  for (const store of stores) {
    try {
      accessSync(store.dir, constants.W_OK);
      const readStore = await thisMachine.storeReader();
      await using folder = closing(readStore(store.dir, { skipsPageCheck: true }));
      const post = parseMembership(folder.roster)?.post;
      if (!folder.isCopy && post?.id === store.id && isEligible(post)) found.push(store);
    } catch (error) {
      if (!(error instanceof SeqError) && !isSystemError(error)) throw error;
    }
  }
  return found;
}

/** Returns the stores that could not be marked after all, as on a full disk. */
export function markStores(stores: readonly RosterSeat[]): RosterSeat[] {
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
    `${dir} was forgotten, so it lacks every block since then; start the store that has ` +
      'replaced it, or pass that one with --store',
  );
  return { ...folder, roster: postText(record.cluster, leaving(record.post, new Map())) };
}

export function markFailed(store: RosterSeat, hasMarkedOthers: boolean): SeqError {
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

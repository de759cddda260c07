// Moves the blocks of a journal that a writer has left behind into LMDB, and removes the journal. The checkpoint stays
// until LMDB has all of them, so this can be interrupted at any moment, and a full disk loses nothing.
import { closeSync, openSync, readSync, renameSync, rmSync } from 'node:fs';
import { syncPath } from '../../../core/base/descriptor.js';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { SeqError } from '../../../core/errors/errors.js';
import { exists } from '../../../core/base/missing-file.js';
import { lastHeight, readAboutOrDamage, readHeader } from '../chain-file.js';
import { Commits } from '../commits.js';
import { laneFile, type Environment } from '../lmdb/environment.js';
import { LmdbStore } from '../lmdb-store.js';
import { rebuildInvalid } from '../integrity/repair-metadata.js';
import { markAsCopy } from '../records/roster-record.js';
import { journalPath, journaledChains, readCheckpoint, removeCheckpoint } from './checkpoint.js';
import type { JournalEntry } from './entries.js';
import { acceptLossPath, damagedJournal } from './errors.js';
import { PAIR_BYTES, offsetOf } from './pages.js';
import { JournalReader, entriesAbove } from './reader.js';

export interface JournalWatcher {
  /** An operator has let the store open with as much of its journal as could be read. */
  lossAccepted?: () => void;
  /** A journal that `lanes.mdb` does not name has been moved to this path. */
  setAside?: (path: string) => void;
}

const setAsidePath = (dir: string): string => `${journalPath(dir)}.damaged`;

/**
 * For a journal without a checkpoint. Its `lanes.mdb` may have been moved or replaced by mistake, and then it is the
 * only place of the newest blocks. One that never had a block is removed.
 */
export function setAsideStray(dir: string, watcher: JournalWatcher): void {
  const path = journalPath(dir);
  if (!exists(path)) return;
  // The first frame is empty.
  const second = Buffer.alloc(PAIR_BYTES);
  const fd = openSync(path, 'r');
  try {
    readSync(fd, second, 0, PAIR_BYTES, offsetOf(1));
  } finally {
    closeSync(fd);
  }
  if (second.every((byte) => byte === 0)) return rmSync(path);
  renameSync(path, setAsidePath(dir));
  watcher.setAside?.(setAsidePath(dir));
}

/** The caller holds the writer's lock. Throws STORE_UNREADABLE or STORE_WRITE_FAILED. */
export async function replayJournal(environment: Environment, dir: string, watcher: JournalWatcher): Promise<void> {
  const path = journalPath(dir);
  const hasJournal = readCheckpoint(environment) !== undefined || journaledChains(environment).length > 0;
  const isAccepted = exists(acceptLossPath(dir));
  if (hasJournal) {
    const chains = readChains(environment, dir);
    // The other stores must not count on this one for what it has acknowledged.
    if (isAccepted) await markAsCopy(laneFile(environment, DEFAULT_LANE), dir);
    const commits = new Commits(environment, dir);
    const replays = chains.map((entries) => replay({ environment, dir, commits }, entries));
    // No write may be under way when the caller closes the file.
    await Promise.allSettled(replays);
    await Promise.all(replays);
    await removeCheckpoint(environment, dir);
  }
  if (isAccepted) {
    if (exists(path)) renameSync(path, setAsidePath(dir));
    rmSync(acceptLossPath(dir));
    syncPath(dir);
  }
  if (!hasJournal) return setAsideStray(dir, watcher);
  rmSync(path, { force: true });
  if (isAccepted) watcher.lossAccepted?.();
}

/** For each lane, the entries that LMDB lacks. */
function readChains(environment: Environment, dir: string): (readonly JournalEntry[])[] {
  const journal = new JournalReader(environment, dir);
  try {
    return journal.lanes
      .map((lane) => entriesAbove(laneFile(environment, lane), dir, journal.entriesOf(lane)))
      .filter((entries) => entries.length > 0);
  } finally {
    journal.close();
  }
}

/** The blocks are appended as they were the first time. The chain below them is checked when its lane is opened. */
async function replay(
  { environment, dir, commits }: { environment: Environment; dir: string; commits: Commits },
  entries: readonly JournalEntry[],
): Promise<void> {
  const { lane } = entries[0]!;
  const file = laneFile(environment, lane);
  const about = readAboutOrDamage(file, dir);
  if (about === undefined) throw damagedJournal(dir, 'the journal has blocks of a lane that is not in lanes.mdb');
  const head = readHeader(file, lastHeight(file));
  // Only block 1 needs the cluster's id. A damaged lane takes its later blocks, so that the other lanes can start.
  if (about instanceof SeqError && head === undefined) throw about;
  const cluster = about instanceof SeqError ? '' : about.cluster;
  await rebuildInvalid(file, dir, entries[0]!.limits);
  const store = new LmdbStore(file, commits, async () => {}, { dir, cluster, lane }, head);
  const appends = entries.map(async ({ block, limits }) => {
    store.keepKeys(limits);
    await store.append(block);
  });
  await Promise.all(appends).finally(() => store.close());
}

// Moves a chain from the `chain.mdb` of release 0.1.0 into `lanes.mdb`, and back (docs/UPGRADING.md). Records are
// copied as they are, so receipts stay the same. At every moment one of the two files holds the whole chain and the
// other is refused by every release, or both hold it. So `kill -9` loses nothing, and the next start goes on.
import { rmSync, statfsSync, statSync } from 'node:fs';
import type { Height } from '../../../core/protocol/types.js';
import {
  META,
  isMarker,
  lastHeight,
  mustBeOneChain,
  readAbout,
  readFirst,
  readHeader,
  syncDirectory,
  verifiedHead,
  writeMarker,
  written,
  type About,
  type ChainFile,
} from '../chain-file.js';
import { laneFile, lanesIn, lanesPath, openEnvironment, type Environment } from '../lmdb/environment.js';
import { chainPath, markFirstChain, openFirstChain, replaceFirstChain, type FirstChain } from './first-layout.js';
import { chainsIn, isOfFleet } from './fleet-mark.js';
import { noStore } from '../journal/checkpoint.js';
import { replayJournal, type JournalWatcher } from '../journal/replay-journal.js';
import { countBlocksToRebuild, rebuildLegacyTable } from '../keys/legacy-table.js';
import { FORMAT_VERSION, heightKey } from '../records/records.js';
import { rewriteCorrected } from '../integrity/repair-metadata.js';
import {
  absent,
  existsInStore,
  noRoom,
  noSuchLane,
  notForEarlier,
  ofFleet,
  readFailed,
  twoChains,
} from '../store-errors.js';
import { takeWriterLock } from '../files/writer-lock.js';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';

export interface MoveWatcher {
  /** Called before the first block is copied and after each transaction. */
  progress?: (at: { lane: string; done: Height; total: Height }) => void;
  /** Ends the move between two transactions. The next attempt goes on from there. */
  signal?: AbortSignal;
}

/** One transaction copies at most this much, so that memory does not grow with the chain. */
const AT_ONCE = { bytes: 16 * 1024 * 1024, records: 20_000 };
/** The keys of `lanes.mdb` are longer, and LMDB needs pages to copy into. */
const ROOM_FACTOR = 1.2;

/** The caller holds the writer's lock. `lanes` opens `lanes.mdb`: a store that is refused gets no new file. */
export async function migrate(
  dir: string,
  lanes: () => Environment,
  watcher: MoveWatcher & { afterCrash: boolean },
): Promise<void> {
  const first = openFirstChain(dir, { afterCrash: watcher.afterCrash });
  if (first === 'marker') return;
  if (first !== 'none') await moveIntoLanes(dir, first, lanes, watcher).finally(() => first.close());
  await markFirstChain(dir);
}

async function moveIntoLanes(
  dir: string,
  { file: source, about }: FirstChain,
  lanes: () => Environment,
  watcher: MoveWatcher,
): Promise<void> {
  const height = verifiedHead(source, dir, about)?.height ?? 0;
  const target = laneFile(lanes(), about.lane);
  const unfinished = isMarker(target);
  const there = unfinished ? undefined : readAbout(target, dir);
  if (there !== undefined && there.cluster !== about.cluster) throw twoChains(dir, about.lane);
  mustBeOneChain(source, target, dir, about.lane);
  const held = lastHeight(target);
  if (unfinished && held > height) throw twoChains(dir, about.lane);
  const merged = { ...about, ...there, generation: Math.max(about.generation, there?.generation ?? 0) };
  if (there === undefined || held < height) {
    mustHaveRoom(dir, (allocatedBytes(chainPath(dir)) * (height - held)) / Math.max(1, height));
    await writeMarker(target, dir, merged);
    await copyChain({ dir, source, target, about: merged }, watcher);
  } else await written(dir, target.meta.put(META.about, Buffer.from(JSON.stringify(merged))));
  verifiedHead(target, dir, merged);
  syncDirectory(dir);
}

export interface Downgrade {
  /**
   * `there`: the lane was in `chain.mdb` before. `fleet`: an earlier fleet reads every lane in `lanes.mdb`. `settled`:
   * the store has the legacy key table and no journal, which is all that releases from 0.2.0 on need.
   */
  outcome: 'moved' | 'there' | 'fleet' | 'settled';
  height: Height;
}

export interface Downgrading extends MoveWatcher, JournalWatcher {
  /** The release that is to open the store. Default: 0.1.0. */
  to?: string;
  /** The blocks of all lanes whose keys have been written into the legacy table. */
  keyProgress?: (at: { done: number; total: number }) => void;
}

/**
 * Checkpoints the journal, and writes the key table of earlier releases. For release 0.1.0 it then moves one lane into
 * `chain.mdb`, unless the store is a fleet's. Throws as `LaneStores.open` does, or STORE_NOT_FOUND (66), STORE_TRIMMED
 * or STORE_OF_FLEET (76).
 */
export async function downgrade(dir: string, lane: string, watcher: Downgrading = {}): Promise<Downgrade> {
  if (![lanesPath(dir), chainPath(dir)].some((path) => existsInStore(dir, path))) throw noStore(dir);
  const lock = takeWriterLock(dir);
  let environment: Environment | undefined;
  try {
    if (!existsInStore(dir, lanesPath(dir))) return await alreadyThere(dir, lane, []);
    const lanes = (environment = openEnvironment(dir, lanesPath(dir), { afterCrash: lock.afterCrash }));
    await rewriteCorrected(lanes, dir);
    await replayJournal(lanes, dir, watcher);
    if ((watcher.to ?? '0.1.0') !== '0.1.0') {
      await rebuildKeyTables(lanes, dir, lanesIn(lanes), watcher);
      return { outcome: 'settled', height: lastHeight(laneFile(lanes, lane)) };
    }
    // Only a fleet of release 0.1.0 leaves a store without `chain.mdb`.
    const isFleet = isOfFleet(lanes) || !existsInStore(dir, chainPath(dir));
    if (isFleet && lane !== DEFAULT_LANE) throw ofFleet(dir, lane);
    if (!isFleet && !chainsIn(lanes).includes(lane)) return await alreadyThere(dir, lane, chainsIn(lanes));
    // An interrupted move, or a store that an earlier release used both ways, becomes one file first.
    await migrate(dir, () => lanes, { ...watcher, afterCrash: lock.afterCrash });
    const source = laneFile(lanes, lane);
    if (isFleet) {
      for (const each of chainsIn(lanes)) aboutForEarlier(laneFile(lanes, each), dir);
      await rebuildKeyTables(lanes, dir, chainsIn(lanes), watcher);
      return { outcome: 'fleet', height: lastHeight(source) };
    }
    const names = lanesIn(lanes);
    const about = aboutForEarlier(source, dir);
    const height = verifiedHead(source, dir, about)?.height ?? 0;
    await rebuildKeyTables(lanes, dir, [lane], watcher);
    mustHaveRoom(dir, names.length === 1 ? allocatedBytes(lanesPath(dir)) : payloadBytes(source));
    await replaceFirstChain(dir, (target) => copyChain({ dir, source, target, about }, watcher));
    // Release 0.1.0 prefers `lanes.mdb` when it recovers, and would take the copy that grows stale there for the chain.
    await writeMarker(source, dir, about);
    if (names.length === 1) for (const end of ['', '-lock']) rmSync(`${lanesPath(dir)}${end}`, { force: true });
    return { outcome: 'moved', height };
  } catch (error) {
    throw error === watcher.signal?.reason ? error : readFailed(dir, error);
  } finally {
    await environment?.root.close();
    lock.release(!lock.afterCrash);
  }
}

async function rebuildKeyTables(
  environment: Environment,
  dir: string,
  lanes: readonly string[],
  { keyProgress, signal }: Downgrading,
): Promise<void> {
  const files = lanes.map((lane) => laneFile(environment, lane));
  const total = files.reduce((sum, file) => sum + countBlocksToRebuild(file), 0);
  let done = 0;
  for (const file of files)
    for await (const blocks of rebuildLegacyTable(file, dir)) {
      signal?.throwIfAborted();
      done += blocks;
      keyProgress?.({ done, total });
    }
}

function aboutForEarlier(file: ChainFile, dir: string): About {
  const about = readAbout(file, dir);
  if (about === undefined) throw absent(dir);
  if (about.format > FORMAT_VERSION) throw notForEarlier(dir, about.lane, readFirst(file));
  return about;
}

async function alreadyThere(dir: string, lane: string, others: string[]): Promise<Downgrade> {
  const first = openFirstChain(dir, {});
  if (typeof first === 'string') throw others.length === 0 ? noStore(dir) : noSuchLane(dir, lane, others);
  const height = lastHeight(first.file);
  await first.close();
  if (first.about.lane !== lane) throw noSuchLane(dir, lane, [first.about.lane, ...others]);
  return { outcome: 'there', height };
}

interface Copy {
  dir: string;
  source: ChainFile;
  target: ChainFile;
  about: About;
}

/** Copies the blocks that `target` lacks, and all keys. The last transaction makes `target` a chain that opens. */
async function copyChain({ dir, source, target, about }: Copy, { progress, signal }: MoveWatcher): Promise<void> {
  const transaction = (work: () => void): Promise<void> => {
    signal?.throwIfAborted();
    return written(dir, target.root.batch(work));
  };
  const total = lastHeight(source);
  let done = lastHeight(target);
  progress?.({ lane: about.lane, done, total });
  while (done < total) {
    const last = Math.min(total, done + AT_ONCE.records);
    await transaction(() => {
      for (let bytes = 0; done < last && bytes < AT_ONCE.bytes;) bytes += copyBlock(source, target, ++done);
    });
    progress?.({ lane: about.lane, done, total });
  }
  await target.keys.clearAsync();
  let keys = source.keys.entries(undefined, AT_ONCE.records);
  for (; keys.length > 0; keys = source.keys.entries(keys.at(-1)!.key, AT_ONCE.records))
    await transaction(() => keys.forEach(({ key, value }) => void target.keys.put(key, value)));
  await transaction(() => {
    for (const key of [META.head, META.window, META.rebuild]) {
      const value = source.meta.get(key);
      void (value === undefined ? target.meta.remove(key) : target.meta.put(key, value));
    }
    void target.meta.put(META.about, Buffer.from(JSON.stringify(about)));
  });
}

/** A damaged block is copied as it is: its sequencer finds it and repairs it. Returns the size of the payload. */
function copyBlock(source: ChainFile, target: ChainFile, height: Height): number {
  const key = heightKey(height);
  const header = source.headers.get(key);
  const data = source.blocks.get(key);
  if (header !== undefined) void target.headers.put(key, header);
  if (data !== undefined) void target.blocks.put(key, data);
  return data?.length ?? 0;
}

function mustHaveRoom(dir: string, bytes: number): void {
  const { bavail, bsize } = statfsSync(dir);
  const needed = Math.ceil(bytes * ROOM_FACTOR);
  if (bavail * bsize < needed) throw noRoom(dir, { needed, free: bavail * bsize });
}

/** Not the file's length: LMDB may leave holes. */
const allocatedBytes = (path: string): number => statSync(path).blocks * 512;

function payloadBytes(file: ChainFile): number {
  let bytes = 0;
  for (let height = lastHeight(file); height > 0; height--) bytes += readHeader(file, height)?.size ?? 0;
  return bytes;
}

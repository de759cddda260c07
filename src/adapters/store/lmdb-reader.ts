// Reads a store from another process while its sequencer writes. Every call sees the newest state, in LMDB and in the
// journal, and a head is given only when it is synced. The reader changes nothing.
import { SeqError } from '../../core/errors/errors.js';
import { exists } from '../../core/base/missing-file.js';
import { blockHash, genesisHash } from '../../core/format/chain/block.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { CommittedBlock, RegistryCopy } from '../../core/ports/ports.js';
import type { StoreFolder, StoreReader, StoreReadOptions } from '../../core/ports/store-folder.js';
import { BlockPending, expectedFrom } from '../../core/ports/store-backfill.js';
import { BlockTrimmed } from '../../core/ports/trimmed.js';
import { provenanceOf } from '../../core/protocol/provenance.js';
import type { Hash, Height } from '../../core/protocol/types.js';
import { readChunk } from './block-range.js';
import {
  META,
  isMarker,
  lastHeight,
  mustBeOneChain,
  readAbout,
  readAboutOrDamage,
  readBlock,
  readFirst,
  readHeader,
  readKeysWholeAt,
  type About,
  type ChainFile,
} from './chain-file.js';
import { readEarlierWindows } from './records/chain-notes.js';
import { readBackfill } from './records/backfill-record.js';
import { damagedChain } from './integrity/damaged-chain.js';
import { laneFile, lanesIn, lanesPath, openEnvironment, type Environment } from './lmdb/environment.js';
import { openFirstChain } from './migration/first-layout.js';
import { noStore } from './journal/checkpoint.js';
import type { JournalEntry } from './journal/entries.js';
import { acceptLossPath } from './journal/errors.js';
import { JournalReader, entriesAbove, type JournalTail } from './journal/reader.js';
import { ownerOf } from './records/owner-record.js';
import { readProof } from './records/proof-record.js';
import { readRecentRecords } from './records/recent-records.js';
import { RegistryRecords } from './records/registry-records.js';
import { readNodeList, readRosterRecord } from './records/roster-record.js';
import { damagedBlock, noSuchLane, readFailed, twoChains, unreadable } from './store-errors.js';
import { readMark, readRecord, readRecords, type BlockAt } from './records/stored-history.js';
import { findStartDamage } from './integrity/start-damage.js';
import { ProvenBlocks } from './integrity/proven.js';

export type { StoreFolder, StoreReader };

interface Chain {
  file: ChainFile;
  about: About;
  environment: Environment;
  journal?: JournalTail | undefined;
}

/** Throws SeqError STORE_NOT_FOUND (66), STORE_FOREIGN (76) or STORE_UNREADABLE (78). */
export function openStoreFolder(dir: string, options: StoreReadOptions = {}): StoreFolder {
  const chains = new Map<string, Chain>();
  const damaged = new Map<string, SeqError>();
  let registry: RegistryCopy | undefined;
  let tombstones: RegistryRecords | undefined;
  let record: ReturnType<typeof readRosterRecord>;
  let nodeList: StoreFolder['nodeList'];
  let owner: string | undefined;
  let restoredAtMs: number | undefined;
  const closers: (() => Promise<void>)[] = [];
  const close = async (): Promise<void> => void (await Promise.all(closers.map((closer) => closer())));
  try {
    // First the file that a migration replaces: what has left it by now is whole in the other one.
    const first = openFirstChain(dir, { readOnly: true });
    if (typeof first !== 'string') {
      closers.push(first.close);
      chains.set(first.about.lane, first);
    }
    if (exists(lanesPath(dir))) {
      const environment = openEnvironment(dir, lanesPath(dir), { ...options, readOnly: true });
      closers.push(() => environment.root.close());
      const journal = new JournalReader(environment, dir);
      closers.push(async () => journal.close());
      tombstones = new RegistryRecords(environment, dir);
      record = readRosterRecord(laneFile(environment, DEFAULT_LANE));
      nodeList = readNodeList(laneFile(environment, DEFAULT_LANE));
      owner = ownerOf(environment);
      restoredAtMs = Number(laneFile(environment, DEFAULT_LANE).meta.get(META.restored)?.toString()) || undefined;
      for (const lane of lanesIn(environment)) {
        if (tombstones.isPurged(lane)) continue;
        const file = laneFile(environment, lane);
        const other = chains.get(lane);
        const about = other && isMarker(file) ? undefined : readAboutOrDamage(file, dir);
        if (about instanceof SeqError) {
          damaged.set(lane, about);
          chains.delete(lane);
          continue;
        }
        const chain = about && { file, about, environment, journal };
        if (chain) chains.set(lane, other ? longerOf(other, chain, dir) : chain);
      }
      const [damage] = damaged.values();
      if (damage && chains.size === 0) throw damage;
      registry = tombstones.read([...chains.keys(), ...damaged.keys()]);
    } else if (chains.size === 0) throw noStore(dir);
  } catch (error) {
    void close();
    throw readFailed(dir, error);
  }
  const chainOf = (lane: string): Omit<StoreReader, 'close'> | undefined => {
    const damage = damaged.get(lane);
    if (damage) return damagedChain(lane, [...chains.values()][0]!.about.cluster, damage);
    const chain = chains.get(lane);
    try {
      return chain && reader(chain, dir);
    } catch (error) {
      throw readFailed(dir, error);
    }
  };
  const { text: roster, isCopy } = record ?? {};
  const lanes = [...chains.keys(), ...damaged.keys()];
  return { lanes, registry, tombstones, roster, isCopy, nodeList, owner, restoredAtMs, chainOf, close };
}

/** The same for the writer, whose file is open already. */
export function folderIn(
  environment: Environment,
  dir: string,
  journal?: JournalTail,
): Omit<StoreFolder, 'close' | 'roster'> {
  const tombstones = new RegistryRecords(environment, dir);
  const aboutOf = (lane: string): About | SeqError | undefined =>
    tombstones.isPurged(lane) ? undefined : readAboutOrDamage(laneFile(environment, lane), dir);
  const chainOf = (lane: string): Omit<StoreReader, 'close'> | undefined => {
    const file = laneFile(environment, lane);
    const about = aboutOf(lane);
    if (!(about instanceof SeqError)) return about && reader({ file, about, environment, journal }, dir);
    const intact = lanes.map(aboutOf).find((other): other is About => !(other instanceof SeqError));
    return damagedChain(lane, intact?.cluster ?? '', about);
  };
  const lanes = lanesIn(environment).filter(aboutOf);
  return { lanes, registry: tombstones.read(lanes), tombstones, owner: ownerOf(environment), chainOf };
}

/** A store that is not migrated may have a lane in both files, from a run alone and from one with `--lanes`. */
function longerOf(a: Chain, b: Chain, dir: string): Chain {
  if (a.about.cluster !== b.about.cluster) throw twoChains(dir, a.about.lane);
  mustBeOneChain(a.file, b.file, dir, a.about.lane);
  const generation = Math.max(a.about.generation, b.about.generation);
  return { ...(lastHeight(a.file) > lastHeight(b.file) ? a : b), about: { ...a.about, generation } };
}

/** The chain of `lane`. Without a lane, a store of a single lane gives that one. Throws as `openStoreFolder`. */
export function openStoreReader(dir: string, lane = DEFAULT_LANE, folder = openStoreFolder(dir)): StoreReader {
  const chain = folder.chainOf(lane === DEFAULT_LANE && folder.lanes.length === 1 ? folder.lanes[0]! : lane);
  if (chain !== undefined) return { ...chain, close: () => folder.close() };
  void folder.close();
  throw noSuchLane(dir, lane, folder.lanes);
}

function reader({ file, about, environment, journal }: Chain, dir: string): Omit<StoreReader, 'close'> {
  /** Begins with the newest transaction. One read may see a later one than the read before it (page-reader.ts). */
  const fresh = <T>(read: () => T): T => {
    file.root.resetReadTxn();
    try {
      return read();
    } catch (error) {
      throw readFailed(dir, error);
    } finally {
      file.root.resetReadTxn();
    }
  };
  /** The blocks above those of LMDB. It may begin a new read transaction, so LMDB is read after it. */
  const journaled = (): readonly JournalEntry[] => entriesAbove(file, dir, journal?.entriesOf(about.lane) ?? []);
  const topHeight = (): Height => journaled().at(-1)?.block.height ?? lastHeight(file);
  /** Reads at a height of LMDB, or else of the journal. The block may move from there into LMDB meanwhile. */
  const either = <T>(height: Height, stored: () => T | undefined): T | CommittedBlock | undefined => {
    const found = stored();
    if (found !== undefined) return found;
    const entries = journaled();
    return entries[height - (entries[0]?.block.height ?? 0)]?.block ?? stored();
  };
  const get = (height: Height): CommittedBlock | undefined =>
    fresh(() => {
      if (!Number.isSafeInteger(height)) return undefined;
      const block = either(height, () => (height >= readFirst(file) ? readBlock(file, height) : undefined));
      if (block !== undefined && blockHash(block) !== block.hash) throw damagedBlock(height, dir);
      return block;
    });
  const head = (): { height: Height; hash: Hash } =>
    fresh(() => {
      const newest = journaled().at(-1)?.block;
      if (newest !== undefined) return { height: newest.height, hash: newest.hash };
      // In this order, because the writer may go on between the two reads.
      const recorded = Number(file.meta.get(META.head)?.toString());
      const height = lastHeight(file);
      if (recorded > height)
        throw unreadable(
          dir,
          `the store's recorded newest height is ${recorded}, but its block headers end at height ${height}`,
        );
      if (height === 0) return { height, hash: genesisHash(about.cluster, about.lane) };
      const header = readHeader(file, height);
      if (header === undefined) throw unreadable(dir, `the header at height ${height} is damaged`);
      environment.syncRead?.();
      return { height, hash: header.hash };
    });
  const first = (): Height => fresh(() => readFirst(file));
  const backfillTo = (): Height | undefined => fresh(() => expectedFrom(readBackfill(file)));
  const belowFirst = (height: Height): SeqError => {
    const lowest = backfillTo() ?? first();
    const where = `the store ${dir}`;
    return height >= lowest ? new BlockPending(height, where, first()) : new BlockTrimmed(height, lowest, where);
  };
  const blockAt: BlockAt = (height) => either(height, () => readHeader(file, height));
  let recent: ReturnType<typeof readRecentRecords> | undefined;
  const recentAt = (height: Height): Buffer | undefined =>
    (recent ??= readRecentRecords(dir)).get(about.lane)?.get(height);
  const child = file.meta.get(META.child)?.toString();
  return {
    cluster: about.cluster,
    lane: about.lane,
    generation: about.generation,
    config: file.meta.get(META.config)?.toString(),
    earlierWindows: readEarlierWindows(file),
    hasChild: child === undefined ? undefined : child !== 'no',
    isLossAccepted: exists(acceptLossPath(dir)),
    history: {
      get: (height) => fresh(() => readRecord(file, height, readMark(file), blockAt, recentAt)),
      getRange: (from, to) => fresh(() => readRecords(file, { from, to }, blockAt, recentAt)),
      mark: () => fresh(() => readMark(file)),
    },
    provenance: () =>
      fresh(() => {
        const height = topHeight();
        const { generation } = isMarker(file) ? about : (readAbout(file, dir) ?? about);
        const recorded = { generation: Math.max(generation, about.generation), proof: readProof(file) };
        return provenanceOf({ ...recorded, height });
      }),
    first,
    backfillTo,
    isBackfillSuspended: () => fresh(() => readBackfill(file)?.isSuspended === true),
    keysWholeAt: () => fresh(() => readKeysWholeAt(file)),
    findStartDamage() {
      const isIntact = (height: Height): boolean => new ProvenBlocks(file).read(height) !== undefined;
      const find = (): string | undefined =>
        findStartDamage({ file, dir, storedHeight: fresh(() => lastHeight(file)), isIntact });
      // A running writer may commit between two reads of one attempt.
      return find() && find() && find();
    },
    head,
    get,
    *range(from, to = head().height) {
      // The head is read before the blocks and the first height after them, because both may rise meanwhile.
      const held = fresh(topHeight);
      for (let height = Math.max(1, from), limit = 1; height <= to;) {
        const last = Math.min(to, height + limit - 1);
        const chunk = fresh(() => (height >= readFirst(file) ? readChunk(file, height, last) : []));
        // Chunks grow by doubling, because many callers take only one block, and few large blocks fill a chunk.
        limit = Math.max(1, 2 * chunk.length);
        height += chunk.length;
        yield* chunk;
        if (chunk.length > 0) continue;
        const block = get(height);
        if (block === undefined && height < first()) throw belowFirst(height);
        if (block === undefined && height <= held) throw damagedBlock(height, dir, "the block's record is missing");
        if (block === undefined) return;
        yield block;
        height++;
      }
    },
  };
}

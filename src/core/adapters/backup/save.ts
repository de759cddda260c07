// Copies the blocks that a backup lacks from a sequencer's chains. Committed blocks never change, so a sequencer may
// run meanwhile. Segments appear in the order of their heights: an interrupted run leaves a shorter backup, never a
// gap.
import { SeqError } from '../../base/errors.js';
import type { SnapshotSource } from '../../base/snapshots.js';
import { BlockTrimmed } from '../../base/trimmed.js';
import {
  RECORD_BYTES,
  REGISTRY_FOLDER,
  SEGMENT_BYTES,
  chainFolder,
  encodeNote,
  encodeSegment,
  fileOf,
  segmentsFrom,
  shortHash,
  twinOf,
  type ChainNote,
  type NewFile,
} from './files.js';
import { clusterIdOf } from '../../format/generation.js';
import type { Clock, CommittedBlock, RegistryCopy } from '../../base/ports.js';
import type { Hash, Height } from '../../protocol/types.js';
import { beginsAt, gapsIn, headOf, isBehind, mergeRegistries, readCatalog } from './catalog.js';
import type { BackedChain, Catalog } from './catalog.js';
import { backupForeign, backupVanished, laneName, sourceEnded } from './errors.js';
import { readSegment } from './read.js';
import { holdsAny, type BackupTarget } from './target.js';
import type { Watcher } from './verify.js';

/** One chain of a store, or of a sequencer that is asked over HTTP. */
export interface SourceChain {
  note: ChainNote;
  first: Height;
  head: Height;
  /** A height at which the source has had all its remembered keys in blocks from `first` on. */
  keysWholeAt(first: Height): Height | Promise<Height>;
  snapshots?: SnapshotSource;
  /** Why not even its range can be read. */
  unreadable?: SeqError;
  /** Proven blocks, in order and all of them. Throws BLOCK_TRIMMED when the first block has moved above one. */
  read(from: Height, to: Height): AsyncIterable<CommittedBlock> | Iterable<CommittedBlock>;
}

export interface BackupSource {
  chains: SourceChain[];
  registry: RegistryCopy | undefined;
}

interface SavedChain {
  lane: string;
  /** The backup has the source's chain up to here. */
  height: Height;
  addedBlocks: number;
  addedBytes: number;
}

export interface SavedRound {
  lanes: SavedChain[];
  /** The lanes that could not be saved. */
  failures: { lane: string; error: SeqError }[];
  /** What had disappeared from the target, so that the writer has listed it anew. */
  losses: string[];
}

/** These concern one chain. Any other error would meet the next chain, too. */
const OF_ONE_CHAIN = ['BACKUP_FOREIGN', 'BLOCK_TRIMMED', 'STORE_DAMAGED', 'STORE_UNREADABLE'];

type Listed = Pick<Catalog, 'registry' | 'loneNotes'>;

/** What is known of a chain in the target. */
interface Known extends Pick<BackedChain, 'folder' | 'note' | 'begins' | 'segments'> {
  /** An earlier round has seen to every height up to here. */
  savedTo: Height;
  /** The segment that holds block `savedTo` begins here or above. */
  lastFrom: Height;
}

type Written = (blocks: number, bytes: number) => void;

const lacking = (known: Known, first: Height, head: Height): { from: Height; to: Height }[] =>
  gapsIn(known.segments, Math.max(first, known.savedTo + 1), head);

/** Each round after the first lists only what others may have added since, and only for chains that have grown. */
export class BackupWriter {
  private catalog: Listed | undefined;
  private readonly known = new Map<string, Known>();
  /** The folder of a chain that this writer has saved. Each round looks for its note, also when nothing has grown. */
  private savedIn: string | undefined;
  private readonly losses: string[] = [];

  constructor(private readonly clock: Pick<Clock, 'wall'>) {}

  /**
   * Progress is counted in blocks. Throws BACKUP_FOREIGN (76) or FORMAT_NEWER (78) before it writes anything, and
   * BACKUP_UNREACHABLE (74). A foreign or damaged chain stops no other one: its error is thrown only if none is saved.
   */
  async save(target: BackupTarget, source: BackupSource, watcher: Watcher): Promise<SavedRound> {
    if (this.catalog && this.savedIn && !(await holdsAny(target, `${this.savedIn}/note-`)))
      this.forget(`the notes in ${this.savedIn} had disappeared from ${target.name}`);
    const isListed = this.catalog === undefined;
    const catalog = (this.catalog ??= await this.begin(target, source));
    const failures: SavedRound['failures'] = [];
    const failed = ({ note }: SourceChain, error: unknown): void => {
      if (!(error instanceof SeqError) || !OF_ONE_CHAIN.includes(error.code)) throw error;
      failures.push({ lane: note.lane, error });
    };
    const work: { chain: SourceChain; known: Known }[] = [];
    for (const chain of source.chains) {
      const known = await this.compared(target, chain, isListed).catch((error: unknown) => failed(chain, error));
      if (known === 'gone') {
        // A sequencer trims what it believes to be saved. So files that are gone are written again while it has them.
        this.forget(`saved blocks of ${laneName(chain.note.lane)} had disappeared from ${target.name}`);
        return this.save(target, source, watcher);
      }
      if (known) work.push({ chain, known });
    }
    const gaps = work.flatMap(({ chain, known }) => lacking(known, chain.first, chain.head));
    const total = gaps.reduce((sum, { from, to }) => sum + to - from + 1, 0);
    let done = 0;
    const lanes: SavedChain[] = [];
    for (const { chain, known } of work) {
      const added = { lane: chain.note.lane, height: chain.head, addedBlocks: 0, addedBytes: 0 };
      await this.saveChain(target, chain, known, (blocks, bytes) => {
        added.addedBlocks += blocks;
        added.addedBytes += bytes;
        watcher.progress((done += blocks), total);
        watcher.signal.throwIfAborted();
      }).then(
        () => lanes.push(added),
        (error: unknown) => failed(chain, error),
      );
    }
    if (lanes.length === 0 && failures[0]) throw failures[0].error;
    const registry = mergeRegistries(catalog.registry, source.registry);
    if (registry && registry !== catalog.registry) await this.writeNote(target, REGISTRY_FOLDER, registry);
    catalog.registry = registry;
    for (const name of catalog.loneNotes.splice(0)) await target.write(twinOf(name), await target.read(name));
    return { lanes, failures, losses: this.losses.splice(0) };
  }

  private async saveChain(target: BackupTarget, chain: SourceChain, known: Known, written: Written): Promise<void> {
    const { note, first, head } = chain;
    const isAboveGap = first > 1 && lacking(known, first - 1, first - 1).length > 0 && !beginsAt(known, first);
    if (isAboveGap) {
      const keysWholeAt = await chain.keysWholeAt(first);
      await this.writeNote(target, known.folder, { ...note, begins: first, keysWholeAt });
      known.begins.push({ first, keysWholeAt });
    } else if (!isSame(note, known.note) && !isBehind(note, known.note))
      await this.writeNote(target, known.folder, note);
    known.note = note;
    this.savedIn = known.folder;
    const gaps = lacking(known, first, head);
    try {
      for (const { from, to } of gaps) {
        const last = (await writeSegments(target, known.folder, chain.read(from, to), written)) ?? from - 1;
        if (last < to) throw sourceEnded(note.lane, last + 1);
      }
    } catch (error) {
      // A sequencer with --keep and without --backup does not wait for this reader.
      if (!(error instanceof BlockTrimmed) || error.firstHeight <= first || error.firstHeight > head) throw error;
      return this.saveChain(target, { ...chain, first: error.firstHeight }, known, written);
    }
    if (head === known.savedTo) return;
    known.lastFrom = [...gaps, ...known.segments].find(({ from, to }) => from <= head && to >= head)?.from ?? 1;
    known.savedTo = head;
    known.segments = known.segments.filter((segment) => segment.to > head);
  }

  private forget(loss: string): void {
    this.losses.push(`${loss}; what the backup lacks is written again, as far as the source has it`);
    this.catalog = undefined;
    this.known.clear();
  }

  private async begin(target: BackupTarget, source: BackupSource): Promise<Listed> {
    const { chains, registry, loneNotes } = await readCatalog(target);
    // A directory whose disk is not mounted looks empty. A new backup in it would fill the sequencer's own disk.
    if (chains.length === 0 && this.savedIn !== undefined) throw backupVanished(target.name);
    const [own, theirs] = [source.chains, chains].map((all) =>
      all.flatMap(({ note }) => (note ? clusterIdOf(note.cluster) : [])),
    );
    const stranger = theirs!.find((cluster) => !own!.includes(cluster));
    if (stranger !== undefined && own!.length > 0)
      throw backupForeign(target.name, `it holds cluster ${stranger}, and this is cluster ${own![0]}`);
    for (const chain of chains) this.known.set(chain.folder, { ...chain, savedTo: 0, lastFrom: 1 });
    return { registry, loneNotes };
  }

  /**
   * Learns what other writers have added to a chain, and refuses a backup that holds other blocks than the source.
   * `isListed`: this round has listed the whole target. 'gone': the newest block that an earlier round has saved is.
   */
  private async compared(target: BackupTarget, chain: SourceChain, isListed: boolean): Promise<Known | 'gone'> {
    if (chain.unreadable) throw chain.unreadable;
    const folder = chainFolder(chain.note);
    const known: Known = this.known.get(folder) ?? {
      folder,
      note: undefined,
      begins: [],
      segments: [],
      savedTo: 0,
      lastFrom: 1,
    };
    this.known.set(folder, known);
    if (chain.head === known.savedTo) return known;
    if (!isListed) {
      known.segments = [];
      for await (const listed of target.list(`${folder}/0`, segmentsFrom(folder, known.lastFrom))) {
        const file = fileOf(listed);
        if (file?.kind === 'segment') known.segments.push(file);
      }
      if (known.savedTo > 0 && gapsIn(known.segments, known.savedTo, known.savedTo).length > 0) return 'gone';
    }
    await mustBeOneChain(target, chain, known);
    return known;
  }

  private async writeNote(target: BackupTarget, folder: string, note: ChainNote | RegistryCopy): Promise<void> {
    const { name, bytes } = await encodeNote(folder, note, Math.floor(this.clock.wall()));
    for (const each of [name, twinOf(name)]) await target.write(each, bytes);
  }
}

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/**
 * A hash covers the blocks below it, but none beyond a gap. So the highest block that both have is compared, and the
 * block below each range that is to be written. Throws BACKUP_FOREIGN (76).
 */
async function mustBeOneChain(target: BackupTarget, chain: SourceChain, known: Known): Promise<void> {
  const beyond = known.segments.find(({ from, to }) => from <= chain.head && to > chain.head);
  const inside = beyond && (await readSegment(target, beyond));
  const below = known.segments.filter(({ to }) => to <= chain.head);
  const highest = beyond ? chain.head : headOf({ segments: below });
  for (const height of new Set([highest, ...lacking(known, chain.first, chain.head).map(({ from }) => from - 1)])) {
    const theirs =
      height === highest && Array.isArray(inside)
        ? inside[height - beyond!.from]!.hash
        : below.find(({ to }) => to === height)?.ends;
    if (theirs === undefined || height < chain.first - 1) continue;
    const own = await hashAt(chain, height);
    if (own === undefined || shortHash(own) === shortHash(theirs)) continue;
    throw backupForeign(
      target.name,
      `its block ${height} of ${laneName(chain.note.lane)} is not this sequencer's: a recovery has lost blocks since`,
    );
  }
}

/** The block below the first one is known as a parent. Undefined: it has been trimmed meanwhile. */
async function hashAt(chain: SourceChain, height: Height): Promise<Hash | undefined> {
  const at = Math.max(height, chain.first);
  try {
    for await (const { hash, parent } of chain.read(at, at)) return at === height ? hash : parent;
  } catch (error) {
    if (!(error instanceof BlockTrimmed)) throw error;
  }
  return undefined;
}

/** One segment is compressed and written while the next is read. Resolves with the last height that is written. */
async function writeSegments(
  target: BackupTarget,
  folder: string,
  source: ReturnType<SourceChain['read']>,
  written: Written,
): Promise<Height | undefined> {
  let last: Height | undefined;
  let before: Promise<void> = Promise.resolve();
  const write = async (blocks: CommittedBlock[]): Promise<void> => {
    const [count, to, earlier] = [blocks.length, blocks.at(-1)!.height, before];
    before = Promise.all([encodeSegment(folder, blocks), earlier]).then(async ([{ name, bytes }]: [NewFile, void]) => {
      await target.write(name, bytes);
      last = to;
      written(count, bytes.length);
    });
    // Its failure is thrown where it is awaited, below or with the next segment.
    before.catch(() => undefined);
    await earlier;
  };
  let [blocks, bytes]: [CommittedBlock[], number] = [[], 0];
  try {
    for await (const block of source) {
      blocks.push(block);
      // Empty blocks count for what they take in memory.
      bytes += block.data.length + 16 * RECORD_BYTES;
      if (bytes < SEGMENT_BYTES) continue;
      await write(blocks);
      [blocks, bytes] = [[], 0];
    }
    if (blocks.length > 0) await write(blocks);
  } finally {
    await before;
  }
  return last;
}

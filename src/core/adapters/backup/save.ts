// Adds to a backup what it lacks of a sequencer's chains. Committed blocks never change, so a sequencer may run
// meanwhile. Segments appear in the order of their heights: an interrupted run leaves a shorter backup, never a gap.
import type { SeqError } from '../../base/errors.js';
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
  type ChainNote,
  type NewFile,
  type SegmentFile,
} from './files.js';
import { clusterIdOf } from '../../format/generation.js';
import type { Clock, CommittedBlock, RegistryCopy } from '../../base/ports.js';
import type { Height } from '../../protocol/types.js';
import { gapsIn, headOf, isBehind, readCatalog, type BackedChain, type Catalog } from './catalog.js';
import { backupForeign, laneName } from './errors.js';
import { readSegment } from './read.js';
import type { BackupTarget } from './target.js';
import type { Watcher } from './verify.js';

/** One chain of a store, or of a sequencer that is asked over HTTP. */
export interface SourceChain {
  note: ChainNote;
  head: Height;
  /** Proven blocks, in order and all of them. */
  read(from: Height, to: Height): AsyncIterable<CommittedBlock> | Iterable<CommittedBlock>;
}

export interface BackupSource {
  chains: SourceChain[];
  registry: RegistryCopy | undefined;
}

export interface SavedChain {
  lane: string;
  /** The backup has the source's chain up to here. */
  height: Height;
  addedBlocks: number;
  addedBytes: number;
}

/** What is known of a chain in the target. */
interface Known extends Pick<BackedChain, 'folder' | 'note' | 'segments'> {
  /** An earlier round has seen to every height up to here. */
  savedTo: Height;
}

/** Each round after the first lists only what others may have added since, and only for chains that have grown. */
export class BackupWriter {
  private catalog: Pick<Catalog, 'registry'> | undefined;
  private readonly known = new Map<string, Known>();

  constructor(private readonly clock: Pick<Clock, 'wall'>) {}

  /**
   * Progress is counted in blocks. Throws BACKUP_FOREIGN (76) or FORMAT_NEWER (78) before it writes anything, and
   * BACKUP_UNREACHABLE (74).
   */
  async save(target: BackupTarget, source: BackupSource, watcher: Watcher): Promise<SavedChain[]> {
    const catalog = (this.catalog ??= await this.begin(target, source));
    const work: { chain: SourceChain; known: Known; gaps: { from: Height; to: Height }[] }[] = [];
    for (const chain of source.chains) {
      const known = await this.compared(target, chain);
      work.push({ chain, known, gaps: gapsIn(known.segments, known.savedTo + 1, chain.head) });
    }
    const total = work.flatMap(({ gaps }) => gaps).reduce((sum, { from, to }) => sum + to - from + 1, 0);
    let done = 0;
    const saved: SavedChain[] = [];
    for (const { chain, known, gaps } of work) {
      const { note, head } = chain;
      if (!isSame(note, known.note) && !isBehind(note, known.note)) await this.writeNote(target, known.folder, note);
      known.note = note;
      const added = { lane: note.lane, height: head, addedBlocks: 0, addedBytes: 0 };
      for (const { from, to } of gaps)
        await writeSegments(target, known.folder, chain.read(from, to), (blocks, bytes) => {
          added.addedBlocks += blocks;
          added.addedBytes += bytes;
          watcher.progress((done += blocks), total);
          watcher.signal.throwIfAborted();
        });
      known.savedTo = head;
      known.segments = known.segments.filter((segment) => segment.to > head);
      saved.push(added);
    }
    const { registry } = source;
    if (registry && !isSame(registry, catalog.registry)) await this.writeNote(target, REGISTRY_FOLDER, registry);
    catalog.registry = registry;
    return saved;
  }

  private async begin(target: BackupTarget, source: BackupSource): Promise<Pick<Catalog, 'registry'>> {
    const { chains, registry } = await readCatalog(target);
    const [own, theirs] = [source.chains, chains].map((all) =>
      all.flatMap(({ note }) => (note ? clusterIdOf(note.cluster) : [])),
    );
    const stranger = theirs!.find((cluster) => !own!.includes(cluster));
    if (stranger !== undefined && own!.length > 0)
      throw backupForeign(target.name, `it holds cluster ${stranger}, and this is cluster ${own![0]}`);
    for (const chain of chains) this.known.set(chain.folder, { ...chain, savedTo: 0 });
    return { registry };
  }

  /** Learns what other writers have added to a chain, and refuses a backup that holds other blocks than the source. */
  private async compared(target: BackupTarget, chain: SourceChain): Promise<Known> {
    const folder = chainFolder(chain.note);
    const known: Known = this.known.get(folder) ?? { folder, note: undefined, segments: [], savedTo: 0 };
    this.known.set(folder, known);
    if (chain.head === known.savedTo) return known;
    if (known.savedTo > 0) {
      const names = new Set(known.segments.map(({ name }) => name));
      for await (const listed of target.list(`${folder}/0`, segmentsFrom(folder, known.savedTo + 1))) {
        const file = fileOf(listed);
        if (file?.kind === 'segment' && !names.has(file.name)) known.segments.push(file);
      }
      known.segments.sort((a, b) => a.from - b.from);
    }
    const refusal = await differs(target, chain, known.segments);
    if (refusal) throw refusal;
    return known;
  }

  private async writeNote(target: BackupTarget, folder: string, note: ChainNote | RegistryCopy): Promise<void> {
    const { name, bytes } = await encodeNote(folder, note, Math.floor(this.clock.wall()));
    await target.write(name, bytes);
  }
}

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/** A hash covers all blocks below it, so the highest block that both have decides. */
async function differs(target: BackupTarget, chain: SourceChain, all: SegmentFile[]): Promise<SeqError | undefined> {
  const beyond = all.find(({ from, to }) => from <= chain.head && to > chain.head);
  const below = all.filter(({ to }) => to <= chain.head);
  const height = beyond ? chain.head : headOf({ segments: below });
  if (height === 0) return undefined;
  const inside = beyond && (await readSegment(target, beyond));
  const theirs = Array.isArray(inside)
    ? inside[height - beyond!.from]!.hash
    : below.find(({ to }) => to === height)?.ends;
  for await (const { hash } of chain.read(height, height))
    if (theirs !== undefined && shortHash(hash) !== shortHash(theirs))
      return backupForeign(
        target.name,
        `its block ${height} of ${laneName(chain.note.lane)} is not this sequencer's: a recovery has lost blocks since`,
      );
  return undefined;
}

/** One segment is compressed and written while the next is read. */
async function writeSegments(
  target: BackupTarget,
  folder: string,
  source: ReturnType<SourceChain['read']>,
  written: (blocks: number, bytes: number) => void,
): Promise<void> {
  let before: Promise<void> = Promise.resolve();
  const write = async (blocks: CommittedBlock[]): Promise<void> => {
    const [count, earlier] = [blocks.length, before];
    before = Promise.all([encodeSegment(folder, blocks), earlier]).then(async ([{ name, bytes }]: [NewFile, void]) => {
      await target.write(name, bytes);
      written(count, bytes.length);
    });
    // Its failure is thrown where it is awaited, below or with the next segment.
    before.catch(() => undefined);
    await earlier;
  };
  let [blocks, bytes]: [CommittedBlock[], number] = [[], 0];
  for await (const block of source) {
    blocks.push(block);
    // Empty blocks count for what they take in memory.
    bytes += block.data.length + 16 * RECORD_BYTES;
    if (bytes < SEGMENT_BYTES) continue;
    await write(blocks);
    [blocks, bytes] = [[], 0];
  }
  if (blocks.length > 0) await write(blocks);
  await before;
}

// The last step of a prune: it removes each lane's files below its floor, and merges the small ones that are left.
//
// Segments rank by the floor at which they were cut, then by their number of blocks, and then by name. A segment that
// was cut is marked, and never merged into one that begins lower. Otherwise a prune that does not know the floor yet
// could remove it for the very file from which it was cut. History files rank by their entries, their range and their
// name.
import { heightOfSnapshot } from '../../format/chain/snapshot.js';
import type { Hash, Height } from '../../protocol/types.js';
import { readAhead } from '../ahead.js';
import { floorOf } from '../layout/chain-state.js';
import {
  ROOT,
  fileOf,
  unpack,
  type HistoryFile,
  type NewFile,
  type SegmentFile,
  type SnapshotPart,
} from '../layout/files.js';
import { NewestEntries, decodeEntries, encodeEntries, historyFile, spanOf } from '../layout/history.js';
import type { BackedChain } from '../catalog/holdings.js';
import type { Pruning } from './pruning.js';
import { BLOCK_WEIGHT, BlockRun, MERGED_BYTES, decodeSegment, hashIn, isCut } from '../layout/segments.js';
import type { BackupTarget } from '../target.js';

/** The names that wait for a removal, or for a merge that no size limits. */
const FILES_AT_ONCE = 5000;
/** Segments that were expected to be larger than this when unpacked would never be looked at. */
const MOST_RATIO = 50;

type OwnFile = SegmentFile | HistoryFile | SnapshotPart;

/** Whether the floor has given it up. */
export function isExpired({ floor, snapshot }: Pick<BackedChain, 'floor' | 'snapshot'>, file: OwnFile): boolean {
  if (file.kind !== 'snapshot') return file.to < floorOf({ floor });
  const kept = floor?.snapshot;
  return kept !== undefined && heightOfSnapshot(file.id) < heightOfSnapshot(kept) && file.id !== snapshot?.id;
}

/** The files of these chains, each chain's together. */
export async function* ownFiles(
  target: BackupTarget,
  chains: readonly BackedChain[],
): AsyncGenerator<{ chain: BackedChain; file: OwnFile }> {
  const byFolder = new Map(chains.map((chain) => [chain.folder, chain]));
  for await (const listed of target.list(`${ROOT}/`)) {
    const file = fileOf(listed);
    const chain = file && byFolder.get(file.folder);
    if (chain && file.kind !== 'note') yield { chain, file };
  }
}

export async function mergeOwnFiles(chains: readonly BackedChain[], pruning: Pruning): Promise<void> {
  let lane: LaneMerger | undefined;
  for await (const { chain, file } of ownFiles(pruning.target, chains)) {
    if (lane?.chain !== chain) {
      await lane?.finish();
      lane = new LaneMerger(chain, pruning);
    }
    await lane.add(file);
  }
  await lane?.finish();
}

class LaneMerger {
  private expired: OwnFile[] = [];
  /** They follow or overlap each other, and are expected to fit into one segment. */
  private segments: SegmentFile[] = [];
  private segmentsTo: Height = 0;
  private weight = 0;
  /** Names give only the packed size. This is how much larger the payloads were in the files that were read last. */
  private ratio = 1;
  private histories: HistoryFile[] = [];
  private historiesTo: Height = 0;

  constructor(
    readonly chain: BackedChain,
    private readonly pruning: Pruning,
  ) {}

  async add(file: OwnFile): Promise<void> {
    if (isExpired(this.chain, file)) {
      if (this.expired.push(file) >= FILES_AT_ONCE && (file.kind !== 'snapshot' || file.isIndex))
        await this.removeExpired();
    } else if (file.kind === 'segment') {
      while (!this.fits(file)) await this.mergeSegments();
      this.enqueue(file);
    } else if (file.kind === 'history') {
      const [first] = this.histories;
      const isApart = first && file.from > Math.min(this.historiesTo + 1, spanOf(first.from).to);
      if (isApart || this.histories.length >= FILES_AT_ONCE) await this.mergeHistories();
      this.historiesTo = Math.max(this.histories.length === 0 ? 0 : this.historiesTo, file.to);
      this.histories.push(file);
    }
  }

  async finish(): Promise<void> {
    await this.removeExpired();
    while (this.segments.length > 0) await this.mergeSegments();
    await this.mergeHistories();
  }

  /** A snapshot without its index is none, so no reader finds half of one. */
  private async removeExpired(): Promise<void> {
    const isIndex = (file: OwnFile): boolean => file.kind === 'snapshot' && file.isIndex;
    await this.pruning.remove(this.expired.filter(isIndex));
    await this.pruning.remove(this.expired.filter((file) => !isIndex(file)));
    this.expired = [];
  }

  /** Of the blocks that it adds to those that wait. */
  private addedWeight({ from, to, bytes }: SegmentFile): number {
    const added = Math.max(0, to - Math.max(from - 1, this.segments.length === 0 ? 0 : this.segmentsTo));
    return added * (BLOCK_WEIGHT + (bytes * this.ratio) / (to - from + 1));
  }

  private fits(file: SegmentFile): boolean {
    const [first] = this.segments;
    if (first === undefined || file.from <= Math.max(first.from, floorOf(this.chain)) || file.to <= this.segmentsTo)
      return true;
    return file.from <= this.segmentsTo + 1 && this.weight + this.addedWeight(file) <= MERGED_BYTES;
  }

  private enqueue(file: SegmentFile): void {
    this.weight += this.addedWeight(file);
    this.segmentsTo = Math.max(this.segments.length === 0 ? 0 : this.segmentsTo, file.to);
    this.segments.push(file);
  }

  /** Makes one segment of the first files that wait. The others are looked at again. */
  private async mergeSegments(): Promise<void> {
    const waiting = this.segments;
    const isAlone = waiting.length === 1 && waiting[0]!.from >= floorOf(this.chain);
    const used = isAlone ? 1 : await this.mergeFirst(waiting);
    this.segments = [];
    this.weight = 0;
    for (const file of waiting.slice(used)) await this.add(file);
  }

  /** Resolves with the number of files that it is done with. */
  private async mergeFirst(files: readonly SegmentFile[]): Promise<number> {
    const { pruning, chain } = this;
    const floor = floorOf(chain);
    const members: SegmentFile[] = [];
    const hashes: Hash[] = [];
    let run: BlockRun | undefined;
    let cut = false;
    /** A member that is all that the merged segment would be. */
    let whole: (NewFile & { to: Height; cut: boolean }) | undefined;
    for await (const { file, bytes } of readAhead(pruning.target, files)) {
      pruning.step();
      const read = bytes && (await decodeSegment(file, bytes));
      if (typeof read === 'string' && run === undefined)
        pruning.damages.push({ lane: chain.lane, range: { from: file.from, to: file.to }, file: file.name, why: read });
      if (bytes === undefined || !Array.isArray(read)) break;
      const blocks = read.slice(Math.max(0, floor - file.from));
      const from = blocks[0]!.height;
      run ??= new BlockRun(chain.folder, blocks[0]!);
      const common = Math.min(run.to, file.to);
      const added = blocks.slice(run.to + 1 - from);
      const weight = added.reduce((sum, { data }) => sum + data.length + BLOCK_WEIGHT, run.weight);
      this.ratio = Math.min(MOST_RATIO, read.reduce((sum, { data }) => sum + data.length, 0) / bytes.length);
      if (hashIn(blocks, common) !== (hashes[common - run.from] ?? run.hash)) break;
      if (from > run.from && (isCut(bytes) || (added.length > 0 && weight > MERGED_BYTES))) break;
      for (const block of added) {
        run.add(block);
        hashes.push(block.hash);
      }
      members.push(file);
      cut ||= file.from < from || isCut(bytes);
      const ranksHigher = !whole || file.to > whole.to || Number(isCut(bytes)) >= Number(whole.cut);
      if (file.from === run.from && ranksHigher) whole = { name: file.name, bytes, to: file.to, cut: isCut(bytes) };
    }
    if (run === undefined) return 1;
    const kept = whole?.to === run.to && whole.cut === cut ? whole : undefined;
    if (kept && members.length === 1) return 1;
    // One that is there is written again, too: its writer may not have synced it yet.
    const merged = kept ?? (await run.segment({ cut }));
    await pruning.write(merged);
    await pruning.remove(members.filter(({ name }) => name !== merged.name));
    return members.length;
  }

  private async mergeHistories(): Promise<void> {
    const { pruning, chain, histories: files, historiesTo: to } = this;
    this.histories = [];
    if (files.length < 2) return;
    const newest = new NewestEntries();
    const wholes: (NewFile & { plain: Buffer })[] = [];
    for await (const { file, bytes } of readAhead(pruning.target, files)) {
      pruning.step();
      const plain = bytes && (await unpack(file.name, bytes));
      const range = { from: file.from, to: file.to };
      if (typeof plain === 'string')
        pruning.damages.push({ lane: chain.lane, of: 'history', range, file: file.name, why: plain });
      if (bytes === undefined || !Buffer.isBuffer(plain)) return;
      newest.add(decodeEntries(plain));
      if (file.from === files[0]!.from && file.to === to) wholes.push({ name: file.name, bytes, plain });
    }
    const plain = encodeEntries(newest.sorted());
    const merged =
      wholes.findLast((one) => one.plain.equals(plain)) ??
      (await historyFile(chain.folder, { from: files[0]!.from, to }, plain));
    await pruning.write(merged);
    await pruning.remove(files.filter(({ name }) => name !== merged.name));
  }
}

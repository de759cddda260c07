// One verified source of committed blocks over several copies: stores, peers, backups and nodes (docs/PROTOCOL.md
// section 7). No copy is trusted. When a copy cannot supply a block, the next copy continues at that height.
import type { Clock, CommittedBlock } from '../ports/ports.js';
import { BlockPending } from '../ports/store-backfill.js';
import { BelowBackup, BlockTrimmed } from '../ports/trimmed.js';
import { blockHash } from '../format/chain/block.js';
import type { Hash, Height } from '../protocol/types.js';
import { OpenReads, SILENCE_MS } from './open-reads.js';

export interface BlockCopy {
  /** For messages: `the store DIR`, `seq-b at URL`. */
  readonly name: string;
  /** Yields the blocks `from` to `to` in order, and may end early or throw. Every wait must be bounded. */
  read(from: Height, to: Height, signal?: AbortSignal): AsyncIterable<CommittedBlock> | Iterable<CommittedBlock>;
}

/** A copy may throw this when its chain ends below the requested height. */
export class NotReached extends Error {}

/** Why one copy did not supply one block. */
export interface CopyFault {
  copy: BlockCopy;
  height: Height;
  /**
   * - `absent`: the block is outside the range of the copy, which is normal.
   * - `failed`: the copy is damaged or unreachable.
   * - `conflict`: the copy has a valid block of a different chain.
   */
  kind: 'absent' | 'failed' | 'conflict';
  error: Error;
}

/** No copy has supplied the block at `height`. `faults` has one entry for each copy. */
export class BlockUnavailable extends Error {
  constructor(
    readonly height: Height,
    readonly faults: readonly CopyFault[],
    /** The block was available during the first of two reads. */
    readonly wasVerified: boolean = false,
  ) {
    super(faults.map(({ copy, error }) => `${copy.name}: ${error.message}`).join('; ') || 'no copy is known');
  }

  /** Present if the block is on its way into one of the copies. */
  get pending(): BlockPending | undefined {
    return this.faults.flatMap(({ error }) => [error, error.cause]).find((error) => error instanceof BlockPending);
  }

  /** Names the lowest first block of the trimmed copies, and the backup if that lacks the block too. */
  get trimmed(): BlockTrimmed | undefined {
    if (this.pending) return undefined;
    const errors = this.faults.map(({ error }) => error).filter((error) => error instanceof BlockTrimmed);
    const [lowest] = errors.sort((a, b) => a.firstHeight - b.firstHeight);
    const backup = errors.find((error) => error instanceof BelowBackup);
    return lowest && backup?.height === lowest.height
      ? new BelowBackup(lowest.height, lowest.firstHeight, backup.target)
      : lowest;
  }
}

export interface BlockSourceOptions {
  /** After an abort, reads throw the signal's reason. */
  signal?: AbortSignal | undefined;
  /** With it, the next copy is asked while one is silent, and the first that supplies the block continues. */
  silenceClock?: Clock | undefined;
  /** Called when a copy has failed or conflicts, and another copy continues. The message may quote a peer. */
  onFailover?: ((message: string, fault: CopyFault) => void) | undefined;
}

export interface AnchoredRange {
  from: Height;
  to: Height;
  /** The trusted hash of block `to`. */
  anchor: Hash;
  /** The last block to yield. The default is `to`. */
  last?: Height;
  /** Limits the blocks that are held in memory. */
  chunkBytes?: number;
  /** Whether to continue at `first` when every copy has trimmed the blocks below it during the read. */
  maySkipTo?(first: Height, failure: BlockUnavailable): boolean;
  /** Called at each read of a block, before the anchor has proven it. An error ends the read. */
  onRead?: ((block: CommittedBlock) => Promise<void> | undefined) | undefined;
}

/** The trusted hash at a height, if there is one. */
type HashLookup = (height: Height) => Hash | undefined;

export interface SuppliedBlock {
  block: CommittedBlock;
  copy: BlockCopy;
}

/** The blocks of a range that fits into one chunk, or else the verified hash at the end of each chunk. */
type VerifiedRange = { blocks: CommittedBlock[] } | { chunkEnds: Map<Height, Hash> };

const CHUNK_BYTES = 32 * 1024 * 1024;
const BLOCK_OVERHEAD_BYTES = 512;
const MAX_REPORTED_FAILOVERS = 20;
const MAX_CAUSE_CHARACTERS = 300;

export class BlockSource {
  /** The copy that supplied a block most recently comes first, so an unreachable copy rarely costs a second timeout. */
  private preferred: readonly BlockCopy[];
  private readonly reported = new Set<string>();

  constructor(
    private readonly copies: readonly BlockCopy[],
    private readonly options: BlockSourceOptions = {},
  ) {
    this.preferred = copies;
  }

  /**
   * Yields a block only after the chain has been followed from that block up to the anchor. A long range is read twice,
   * so that memory use does not grow with the range. Throws BlockUnavailable.
   */
  async *readAnchored(range: AnchoredRange): AsyncGenerator<CommittedBlock> {
    const verified = await this.verify(range);
    if ('blocks' in verified) return yield* verified.blocks;
    const { chunkBytes = CHUNK_BYTES, onRead } = range;
    let { from } = range;
    for (const [to, anchor] of verified.chunkEnds) {
      while (from <= to) {
        try {
          // No request stays open while the caller consumes a chunk, because a peer drops a slow reader.
          yield* this.readAnchored({ from, to, anchor, chunkBytes, onRead });
          from = to + 1;
        } catch (error) {
          if (!(error instanceof BlockUnavailable)) throw error;
          const first = error.trimmed?.firstHeight ?? 0;
          if (first <= from || first > range.to || !range.maySkipTo?.(first, error))
            throw new BlockUnavailable(error.height, error.faults, true);
          from = first;
        }
      }
    }
  }

  /** Reads a range once, for a caller that has a trusted hash for every block. Throws BlockUnavailable. */
  async *readKnown(from: Height, to: Height, hashAt: (height: Height) => Hash): AsyncGenerator<CommittedBlock> {
    for await (const { block } of this.readLinked({ from, to, hashAt }, [])) yield block;
  }

  /** An intact block, which may belong to a different chain. Throws BlockUnavailable. */
  async readUnanchored(height: Height): Promise<CommittedBlock> {
    for await (const { block } of this.readLinked({ from: height, to: height, hashAt: () => undefined }, []))
      return block;
    throw new BlockUnavailable(height, []);
  }

  /** The first intact block at this height that the caller accepts. The caller compares it with a trusted hash. */
  async find(
    height: Height,
    accept: (block: CommittedBlock) => boolean | Promise<boolean>,
  ): Promise<SuppliedBlock | undefined> {
    const rejected: CopyFault[] = [];
    try {
      // Each pass returns, rejects one more copy, or throws because no copy is left.
      for (;;) {
        for await (const found of this.readLinked({ from: height, to: height, hashAt: () => undefined }, rejected)) {
          if (await accept(found.block)) return found;
          rejected.push(faultOf(found.copy, height, 'conflict', `its block ${height} is not the committed block`));
        }
      }
    } catch (error) {
      if (error instanceof BlockUnavailable) return undefined;
      throw error;
    }
  }

  /**
   * A copy of a different chain is only recognized above the fork, when its blocks lead to neither the anchor nor the
   * next block of another copy. The range is then read again without that copy.
   */
  private async verify(range: AnchoredRange): Promise<VerifiedRange> {
    const { from, to, anchor, last = to, chunkBytes = CHUNK_BYTES } = range;
    const hashAt: HashLookup = (height) => (height === to ? anchor : undefined);
    const excluded: CopyFault[] = [];
    for (;;) {
      const chunkEnds = new Map<Height, Hash>();
      let blocks: CommittedBlock[] | undefined = [];
      let bytes = 0;
      let supplier: BlockCopy | undefined;
      try {
        for await (const { block, copy } of this.readLinked({ from, to, hashAt }, excluded)) {
          supplier = copy;
          const waiting = range.onRead?.(block);
          if (waiting) await waiting;
          if (block.height > last) continue;
          blocks?.push(block);
          bytes += block.data.length + BLOCK_OVERHEAD_BYTES;
          if (bytes < chunkBytes && block.height < last) continue;
          chunkEnds.set(block.height, block.hash);
          bytes = 0;
          if (block.height < last) blocks = undefined;
        }
      } catch (error) {
        const faults = error instanceof BlockUnavailable ? error.faults.filter((one) => !excluded.includes(one)) : [];
        const suspect = faults.find(({ copy }) => copy === supplier);
        if (suspect === undefined || !faults.some(({ kind }) => kind === 'conflict')) throw error;
        excluded.push(suspect);
        continue;
      }
      for (const { copy, height } of excluded)
        this.report(faultOf(copy, height, 'conflict', 'its blocks belong to a different chain'), supplier!);
      return blocks ? { blocks } : { chunkEnds };
    }
  }

  /** Yields intact blocks that link to each other. Each copy is asked at most once for each height. */
  private async *readLinked(
    { from, to, hashAt }: { from: Height; to: Height; hashAt: HashLookup },
    excluded: readonly CopyFault[],
  ): AsyncGenerator<SuppliedBlock> {
    const { signal, silenceClock } = this.options;
    const reads = new OpenReads<BlockCopy>();
    let height = from;
    let parent: Hash | undefined;
    let faults: CopyFault[] = [];
    const faultFor = (copy: BlockCopy): CopyFault | undefined =>
      [...excluded, ...faults].find((fault) => fault.copy === copy);
    /** The copy that has supplied the previous block, while its read is open. */
    let supplier: BlockCopy | undefined;
    let isSilent = false;
    try {
      while (height <= to) {
        signal?.throwIfAborted();
        const asked = reads.copies;
        const [copy] = this.preferred.filter((one) => faultFor(one) === undefined && !asked.includes(one));
        if (copy === undefined && asked.length === 0)
          throw new BlockUnavailable(
            height,
            this.copies.flatMap((one) => faultFor(one) ?? []),
          );
        if (copy !== undefined && (isSilent || asked.length === 0))
          reads.open(copy, () => copy.read(height, to, signal));
        const answer = await reads.next(copy && silenceClock);
        signal?.throwIfAborted();
        if (answer === undefined) {
          isSilent = true;
          continue;
        }
        const { copy: source, block, error } = answer;
        const end = source === supplier ? `ends at height ${height - 1}` : `has no block ${height}`;
        const fault = block
          ? checkBlock(source, block, { height, parent, hash: hashAt(height) })
          : faultOf(source, height, kindOf(error), error ?? `the source ${end}`);
        if (fault !== undefined) {
          faults.push(fault);
          await reads.close(source);
          continue;
        }
        for (const silent of reads.copies.filter((one) => one !== source)) {
          faults.push(faultOf(silent, height, 'failed', `no response within ${SILENCE_MS} ms`));
          await reads.close(silent);
        }
        if (source !== supplier) {
          for (const skipped of faults) this.report(skipped, source);
          this.preferred = [source, ...this.preferred.filter((one) => one !== source)];
        }
        faults = [];
        supplier = source;
        isSilent = false;
        yield { block: block!, copy: source };
        parent = block!.hash;
        height += 1;
      }
    } finally {
      for (const copy of reads.copies) await reads.close(copy);
    }
  }

  private report(fault: CopyFault, next: BlockCopy): void {
    const subject = `block ${fault.height} could not be read from ${fault.copy.name}`;
    if (fault.kind === 'absent' || this.reported.has(subject) || this.reported.size >= MAX_REPORTED_FAILOVERS) return;
    this.reported.add(subject);
    const cause = fault.error.message.slice(0, MAX_CAUSE_CHARACTERS);
    this.options.onFailover?.(`${subject} (${cause}); continuing with ${next.name}`, fault);
  }
}

function checkBlock(
  copy: BlockCopy,
  block: CommittedBlock,
  { height, parent, hash }: { height: Height; parent: Hash | undefined; hash: Hash | undefined },
): CopyFault | undefined {
  if (block.height !== height)
    return faultOf(copy, height, 'failed', `the source returned block ${block.height} instead of block ${height}`);
  if (blockHash(block) !== block.hash)
    return faultOf(copy, height, 'failed', `its block ${height} does not match its hash`);
  if (parent !== undefined && block.parent !== parent)
    return faultOf(copy, height, 'conflict', `its block ${height} does not link to block ${height - 1}`);
  if (hash === undefined || block.hash === hash) return undefined;
  const message = `its block ${height} is ${block.hash.slice(0, 12)}, but the committed block is ${hash.slice(0, 12)}`;
  return faultOf(copy, height, 'conflict', message);
}

/** Undefined stands for a read that has ended without an error. */
function kindOf(error: unknown): CopyFault['kind'] {
  return error === undefined || error instanceof BlockTrimmed || error instanceof NotReached ? 'absent' : 'failed';
}

function faultOf(copy: BlockCopy, height: Height, kind: CopyFault['kind'], cause: unknown): CopyFault {
  return { copy, height, kind, error: cause instanceof Error ? cause : new Error(String(cause)) };
}

// Blocks below the store's first one come from the backup, for feeds and for a child (docs/DISK.md). They are given out
// only when the backup holds every block up to the store's first one, and the two link. So a reader never gets a gap.
import type { ChainStore, CommittedBlock } from '../ports/ports.js';
import type { LendBlocks } from '../ports/snapshots.js';
import { BlockAwaitsSource, BlockPending, expectedFrom } from '../ports/store-backfill.js';
import { BlockTrimmed, type BackedBlocks } from '../ports/trimmed.js';
import type { Height } from '../protocol/types.js';
import { BackedHistory, type BackedHistoryOptions } from './app-state/backed-history.js';

interface Sources {
  store: Pick<ChainStore, 'first' | 'header' | 'backfill'>;
  backup?: BackedBlocks | undefined;
  /** The sequencer runs with `--keep`. */
  bounded?: boolean | undefined;
}

const BY_KEEP = { why: 'this sequencer runs with --keep, and has deleted the older blocks or never copied them' };
const BY_SUSPENSION = {
  why: 'the older blocks were never copied into this store; its backfill resumes if a source with them appears',
};

/** The lowest block that the store and the backup give together. */
export async function lowestBacked({ store, backup }: Sources): Promise<Height> {
  const first = store.first();
  const parent = store.header(first)?.parent;
  let lowest = first;
  const backedFrom = await backup?.firstBelow(first - 1);
  if (backup && backedFrom !== undefined)
    for await (const { hash } of backup.read(first - 1, first - 1)) if (hash === parent) lowest = backedFrom;
  return lowest;
}

/** Blocks from `from` up to the store's first. Throws BLOCK_PENDING, BLOCK_TRIMMED, or what the backup throws. */
export async function* olderBlocks(sources: Sources, from: Height): AsyncGenerator<CommittedBlock> {
  const { store, backup, bounded } = sources;
  const first = store.first();
  const lowest = await lowestBacked(sources);
  // A backfill may have stored the block meanwhile.
  if (from >= store.first()) return;
  const state = store.backfill?.state;
  const expected = expectedFrom(state) ?? store.first();
  const where = "this sequencer's store";
  if (from < lowest && from >= expected)
    throw state?.awaitsSource ? new BlockAwaitsSource(from, lowest, where) : new BlockPending(from, where, lowest);
  if (from < lowest) {
    const explanation = state?.isSuspended && from >= state.target ? BY_SUSPENSION : bounded ? BY_KEEP : undefined;
    throw new BlockTrimmed(from, Math.min(lowest, expected), `${where}${backup ? ' or backup' : ''}`, explanation);
  }
  yield* backup!.read(from, first - 1);
}

/** A child gets at most this much of the backup in one turn. */
const FETCHED_BYTES = 4 * 1024 * 1024;
const BLOCK_BYTES = 512;

/** The chain as a child reads it: from the store, and below its first block from the backup or a peer. */
export class ChildChain {
  private readonly fetched = new Map<Height, CommittedBlock>();
  private fetching: Promise<void> | undefined;
  private readonly records: BackedHistory | undefined;
  private lend: LendBlocks | undefined;
  /** A peer's blocks are proven as a whole, so one reading serves many turns. */
  private lent: { next: Height; blocks: AsyncGenerator<CommittedBlock> } | undefined;

  /** `comparing`: a block of the store waits for its record from the backup, if the store has none. */
  constructor(
    private readonly sources: { store: ChainStore; backup?: BackedBlocks | undefined },
    comparing?: Pick<BackedHistoryOptions, 'clock' | 'warn'>,
  ) {
    const { store, backup } = sources;
    const { history } = store;
    this.records = comparing && backup && history && new BackedHistory({ ...comparing, store, history, backup });
  }

  head(): ReturnType<ChainStore['head']> {
    return this.sources.store.head();
  }

  borrowFrom(lend: LendBlocks): void {
    this.lend = lend;
  }

  /** A fetched block is given out once. */
  get(height: Height): CommittedBlock | undefined {
    if (this.records?.isAwaited(height)) return undefined;
    const block = this.sources.store.get(height) ?? this.fetched.get(height);
    this.fetched.delete(height);
    return block;
  }

  /** Undefined: nothing is fetched for this block. Otherwise it resolves when `get` may be tried again. */
  fetch(from: Height): Promise<void> | undefined {
    if (this.records?.isAwaited(from)) return this.records.fetch(from);
    if (from >= this.sources.store.first()) return undefined;
    return (this.fetching ??= this.read(from).finally(() => (this.fetching = undefined)));
  }

  private async read(from: Height): Promise<void> {
    const blocks: CommittedBlock[] = [];
    let bytes = 0;
    for await (const block of this.below(from)) {
      blocks.push(block);
      if ((bytes += block.data.length + BLOCK_BYTES) >= FETCHED_BYTES) break;
    }
    this.fetched.clear();
    for (const block of blocks) this.fetched.set(block.height, block);
  }

  private async *below(from: Height): AsyncGenerator<CommittedBlock> {
    const { lent } = this;
    this.lent = undefined;
    if (lent?.next !== from) await lent?.blocks.return(undefined);
    const blocks = lent?.next === from ? lent.blocks : this.lend?.(from);
    if (blocks === undefined) return yield* olderBlocks(this.sources, from);
    for (let read = await blocks.next(); read.done !== true; read = await blocks.next()) {
      this.lent = { next: read.value.height + 1, blocks };
      yield read.value;
      this.lent = undefined;
    }
  }
}

// The blocks that a leader leaves on one node beyond the ordinary retention, because they have no second copy yet
// (I20, docs/PROTOCOL.md section 6). It only lowers the height to which an append trims, so no commit waits for it.
import type { ChainStore } from '../../ports/ports.js';
import type { MemoryUse } from '../../ports/schedule.js';
import type { UncopiedLimit } from '../../format/heartbeat/copy-reports.js';
import type { Height } from '../../protocol/types.js';
import { BlockSizes } from './block-sizes.js';
import { headroomBytes, roomBytes } from './memory-room.js';
import type { BudgetShare, UncopiedBudget } from './uncopied-budget.js';

/** Redis stores a block's hashes and other fields beside its payload, and rounds each allocation up. */
const ENTRY_OVERHEAD_BYTES = 400;
const ALLOCATION_FACTOR = 1.25;
/** Redis serves no other call while it trims. */
const MAX_RELEASED_BLOCKS = 4096;
/** Forecasts use the size and the pace of this many blocks. */
const SAMPLED_BLOCKS = 32;

/** An estimate of what blocks take in the memory of a node. */
export function nodeBytes(blocks: number, payloadBytes: number): number {
  return blocks * ENTRY_OVERHEAD_BYTES + Math.ceil(payloadBytes * ALLOCATION_FACTOR);
}

export interface Forecast {
  spareBlocks: number;
  lastsMs: number | undefined;
  /** The node retains all the payload that `--retain-bytes` allows. */
  isAtRetainBytes?: boolean;
}

export interface UncopiedTailOptions {
  store: Pick<ChainStore, 'head' | 'header'>;
  budget: UncopiedBudget;
  retainBytes: number;
  /** The floor of the node when this sequencer began to lead. */
  floor: Height;
  /** The blocks up to this height need not wait on a node that is trimmed up to `floor`. */
  releasableTo(floor: Height): Height;
  /** Why no block may be retained beyond the ordinary range. */
  disabledBy(): UncopiedLimit | undefined;
  /** Some node is so full that the leader has reduced the ordinary retention. */
  isShortOfMemory?(): boolean;
}

export class UncopiedTail {
  /** The node was told to trim up to here. It never decreases. */
  floor: Height;
  /** The limit that last made it give up a block which was still needed. */
  limitedBy: UncopiedLimit | undefined;
  /** What all lanes of the process could retain on the node, if it deleted its expendable streams. */
  roomBytes = Infinity;
  /** The floor of the ordinary retention. The tail is the blocks `floor + 1` to `ordinaryFloor`. */
  private ordinaryFloor: Height = 0;
  /** The store must delete the blocks below this height to stay within a `--keep` size. */
  private keepFloor: Height = 0;
  /** What all lanes of the process may retain before the node reaches its share of maxmemory. */
  private memoryCapBytes = Infinity;
  private readonly share: BudgetShare = { bytes: 0, bytesPerMs: 0 };
  private readonly sizes: BlockSizes;

  constructor(private readonly options: UncopiedTailOptions) {
    this.floor = options.floor;
    this.sizes = new BlockSizes(options.store);
  }

  get blocks(): number {
    return Math.max(0, this.ordinaryFloor - this.floor);
  }

  get bytes(): number {
    return this.share.bytes;
  }

  /** What all lanes of the process may retain on the node now. */
  get capBytes(): number {
    return Math.min(this.options.budget.capBytes, this.memoryCapBytes);
  }

  /** Returns the height to which the next append trims. `nextBytes` is the payload of that block. */
  advance(ordinaryFloor: Height, nextBytes: number): Height {
    this.ordinaryFloor = ordinaryFloor;
    const { floor, limit } = this.plan(nextBytes);
    if (floor > this.floor && limit !== undefined) this.limitedBy = limit;
    this.floor = floor;
    this.account();
    return Math.min(floor, ordinaryFloor);
  }

  /** Whether an append would shorten the tail. A resting lane then writes an empty block. */
  canShrink(): boolean {
    return this.blocks > 0 && this.plan(0).floor > this.floor;
  }

  yieldTo(keepFloor: Height): void {
    this.keepFloor = keepFloor;
  }

  learnMemory(node: MemoryUse): void {
    const { budget } = this.options;
    const { bytes } = budget.total;
    budget.hasMaxmemory = node.maxMemory > 0;
    this.memoryCapBytes = Math.max(0, bytes + headroomBytes(node));
    this.roomBytes = bytes + roomBytes(node);
  }

  /**
   * How many more blocks like the newest ones fit, and for how long at their pace. `idleMs` is the age of the head.
   * It also tells the budget this lane's pace, because the lanes of a process use up the cap together.
   */
  forecast(idleMs: number): Forecast {
    const { store, budget, retainBytes, disabledBy } = this.options;
    const head = store.head();
    const sample = Array.from({ length: SAMPLED_BLOCKS }, (_, i) => store.header(head.height - i) ?? []).flat();
    if (sample.length === 0 || disabledBy() !== undefined) return { spareBlocks: 0, lastsMs: undefined };
    const payload = Math.max(1, sample.reduce((sum, { size }) => sum + size, 0) / sample.length);
    const intervalMs = Math.max(1, head.timestamp - sample.at(-1)!.timestamp + idleMs) / sample.length;
    const blockBytes = nodeBytes(1, payload);
    this.account(blockBytes / intervalMs);
    const ownPart = this.blocks === 0 ? 1 : this.share.bytesPerMs / budget.total.bytesPerMs;
    const byCap = ((this.allowance() - this.bytes) * ownPart) / blockBytes;
    const byPayload = retainBytes / payload - (head.height - this.floor);
    const spareBlocks = Math.max(0, Math.floor(Math.min(byCap, byPayload)));
    const lastsMs = this.blocks === 0 ? undefined : Math.round(spareBlocks * intervalMs);
    const isAtRetainBytes = this.blocks === 0 && this.floor > 0 && byPayload < 1 && this.isPayloadFull(payload);
    return { spareBlocks, lastsMs, isAtRetainBytes };
  }

  /** The next leader counts these blocks against its own cap. */
  close(): void {
    this.options.budget.update(this.share, 0);
  }

  private plan(nextBytes: number): { floor: Height; limit: UncopiedLimit | undefined } {
    const { store, budget, retainBytes, releasableTo, disabledBy } = this.options;
    const { ordinaryFloor, sizes } = this;
    let limit = disabledBy();
    if (limit !== undefined || ordinaryFloor <= this.floor)
      return { floor: Math.max(this.floor, ordinaryFloor), limit };
    // A node that is far above its share may be about to refuse writes.
    if (this.memoryCapBytes === 0 && this.options.isShortOfMemory?.())
      return { floor: ordinaryFloor, limit: 'maxmemory' };
    const highest = Math.min(ordinaryFloor, this.floor + MAX_RELEASED_BLOCKS);
    let floor = Math.max(this.floor, Math.min(highest, releasableTo(this.floor)));
    if (floor === highest) return { floor, limit };
    sizes.measureAbove(this.floor);
    const allowance = this.allowance();
    const { height } = store.head();
    for (; floor < highest; floor++) {
      if (floor < this.keepFloor) limit = 'keep';
      else if (sizes.payload(floor, height) + nextBytes > retainBytes) limit = 'retain-bytes';
      else if (this.bytesAbove(floor) > allowance) limit = this.memoryCapBytes < budget.capBytes ? 'maxmemory' : 'cap';
      else break;
    }
    return { floor, limit };
  }

  /** The forecast assumes that all retained blocks are like the newest ones. This measures them. */
  private isPayloadFull(nextBytes: number): boolean {
    const { store, retainBytes } = this.options;
    this.sizes.measureAbove(this.floor);
    return this.sizes.payload(this.floor, store.head().height) + nextBytes > retainBytes;
  }

  private account(bytesPerMs?: number): void {
    if (this.blocks > 0) this.sizes.measureAbove(this.floor);
    this.options.budget.update(this.share, this.blocks === 0 ? 0 : this.bytesAbove(this.floor), bytesPerMs);
  }

  private allowance(): number {
    return this.options.budget.allowance(this.share, this.capBytes);
  }

  private bytesAbove(floor: Height): number {
    return nodeBytes(this.ordinaryFloor - floor, this.sizes.payload(floor, this.ordinaryFloor));
  }
}

// Sends a child the committed blocks of its lane: in order, each once, and only so far ahead of its acknowledgements.
// It knows which blocks the child was sent and has applied. Whether the child is well is decided in child-machine.ts.
import type { Clock, CommittedBlock } from '../ports/ports.js';
import type { LendBlocks } from '../ports/snapshots.js';
import { decodeBlockData } from '../format/chain/items.js';
import type { Height } from '../protocol/types.js';
import type { SeqMessage } from './child-messages.js';
import { applyTimeoutMs, type Timeouts } from './timeouts.js';

/** The local store. A child that starts gets its missing blocks from here. */
export interface FeedChain {
  head(): { height: Height };
  get(height: Height): CommittedBlock | undefined;
  /** For a block below the store: resolves when `get` may have it. */
  fetch?(height: Height): Promise<void> | undefined;
  /** Names another source of the blocks below the store. */
  borrowFrom?(lend: LendBlocks): void;
}

export interface FeedOptions {
  chain: FeedChain;
  clock: Clock;
  /** A producing child gets a block's data. A child of `--apply` gets its items. */
  produces: boolean;
  timeouts: Partial<Timeouts>;
  /** No block is sent a second time, so each gets its longest timeout at once. */
  isOnlyAttempt?: boolean;
  isOpen(): boolean;
  /** The next block may be sent now. If not, `tell` is called again when it may. */
  isAdmitted(): boolean;
  wantsEmptyBlocks(): boolean;
  /** The child is asked for its digest of this block. */
  needsDigest(height: Height): boolean;
  send(message: SeqMessage): void;
  /** The child does not get the block that was read last. */
  skipped?(): void;
  fail(why: string): void;
  /** The child owed no acknowledgement, and owes one now. */
  beginsToOwe?(): void;
  /** Blocks may have been passed over, which count as applied. */
  fed(): void;
}

interface SentBlock {
  height: Height;
  bytes: number;
  items: number;
}

/** How many blocks and bytes may be sent before they are acknowledged. */
const MAX_UNACKED_BLOCKS = 64;
const MAX_UNACKED_BYTES = 8 * 1024 * 1024;
/** Empty blocks that are passed over in one turn of the event loop. */
const SKIPPED_AT_ONCE = 1000;

export class ChildFeed {
  /** Highest committed block that the engine has passed on. */
  target: Height;
  /** The last block that the present child was sent, or that was skipped. */
  told: Height = 0;
  unackedItems = 0;
  /** The timeouts so far. A new child applies earlier blocks again, so they count for all blocks up to `upTo`. */
  private timedOut = { count: 0, upTo: 0 };
  private unacked: SentBlock[] = [];
  private unackedBytes = 0;
  private cancelSkipping = (): void => {};

  constructor(private readonly options: FeedOptions) {
    this.target = options.chain.head().height;
  }

  /** The oldest block that is not acknowledged. */
  get oldestUnacked(): SentBlock | undefined {
    return this.unacked[0];
  }

  /** The child's state includes everything below the oldest block that is not acknowledged. */
  get applied(): Height {
    return (this.oldestUnacked?.height ?? this.told + 1) - 1;
  }

  /** For a new child. */
  reset(): void {
    this.told = this.unackedBytes = 0;
    this.unacked = [];
  }

  /** The child has run out of time for the block that it owes. */
  extendTimeouts(): void {
    if (this.oldestUnacked === undefined) return;
    this.timedOut = { count: this.countTimeouts(this.oldestUnacked.height) + 1, upTo: this.target };
  }

  stop(): void {
    this.unackedItems = 0;
    this.cancelSkipping();
  }

  /** The block that an acknowledgement is for. Undefined when the child owes none. */
  acknowledged(): SentBlock | undefined {
    const block = this.unacked.shift();
    this.unackedBytes -= block?.bytes ?? 0;
    this.unackedItems -= block?.items ?? 0;
    return block;
  }

  /** Sends committed blocks that were not sent yet, as far ahead of the acknowledgements as is allowed. */
  sendCommitted(): void {
    const { options } = this;
    let skipped = 0;
    while (options.isOpen() && this.told < this.target && this.hasRoom && options.isAdmitted()) {
      const block = options.chain.get(this.told + 1);
      if (block === undefined && this.fetches(this.told + 1)) break;
      if (block === undefined) return options.fail(`block ${this.told + 1} is needed next, but is not in the store`);
      this.told++;
      if (options.produces || block.data.length > 0 || options.wantsEmptyBlocks()) {
        this.sendBlock(block);
        continue;
      }
      options.skipped?.();
      if (++skipped === SKIPPED_AT_ONCE) {
        this.cancelSkipping();
        this.cancelSkipping = options.clock.after(0, () => this.sendCommitted());
        break;
      }
    }
    options.fed();
  }

  private countTimeouts(height: Height): number {
    if (this.options.isOnlyAttempt === true) return Infinity;
    return height <= this.timedOut.upTo ? this.timedOut.count : 0;
  }

  private get hasRoom(): boolean {
    return this.unacked.length < MAX_UNACKED_BLOCKS && this.unackedBytes < MAX_UNACKED_BYTES;
  }

  /** True when the block is below the store, and is being fetched from the backup. */
  private fetches(height: Height): boolean {
    const { options } = this;
    const fetching = options.chain.fetch?.(height);
    const failed = (error: Error): void => {
      if (options.isOpen() && this.told + 1 === height)
        options.fail(`the child process needs block ${height}: ${error.message}`);
    };
    void fetching?.then(() => this.sendCommitted(), failed);
    return fetching !== undefined;
  }

  private sendBlock(block: CommittedBlock): void {
    const { options } = this;
    const { height } = block;
    const content = decodeBlockData(block.data);
    const items = content.format === 'items' ? content.items : content.format === 'exec' ? content.taken : [];
    const data = content.format === 'exec' ? content.data : block.data;
    this.unacked.push({ height, bytes: data.length, items: items.length });
    this.unackedBytes += data.length;
    this.unackedItems += items.length;
    const timeoutMs = applyTimeoutMs(items.length, this.countTimeouts(height), options.timeouts);
    const digest = options.needsDigest(height) || undefined;
    if (options.produces) options.send({ type: 'committed', block, digest, timeoutMs, data });
    else if (content.format === 'items')
      options.send({ type: 'committed', block, digest, timeoutMs, items: content.items });
    else
      return options.fail(
        `block ${height} was not built by the batch producer, and --apply works only in a lane that uses ` +
          '--producer batch',
      );
    if (this.unacked.length === 1) options.beginsToOwe?.();
  }
}

// Runs the steps that follow a commit (I10). The block is synced to the store first. Then receipts, subscribers and the
// producer get it, strictly in order of height. The next block may be proposed while this one is being synced. This
// file bounds how far commits may run ahead.
import type { ChainStore, CommittedBlock } from '../ports/ports.js';
import type { Hash, Height } from '../protocol/types.js';

const MAX_BEHIND = 64;

export interface CommitPipelineOptions {
  store: ChainStore;
  /** Called for every block, synced, in order; awaited before the next one. */
  deliver(block: CommittedBlock): Promise<void> | void;
  onFailure(error: unknown): void;
  /** Told of every block that is being synced. */
  syncing?(height: Height, synced: Promise<void>): void;
}

export class CommitPipeline {
  private last: Promise<void> = Promise.resolve();
  private behind = 0;
  private waiting: (() => void)[] = [];
  private failed = false;
  /** The sync of the last block taken. Unlike its delivery, it waits for no producer. */
  synced: Promise<void> = Promise.resolve();
  /** Highest block that is synced and delivered. */
  height: Height;
  hash: Hash;

  constructor(private readonly options: CommitPipelineOptions) {
    ({ height: this.height, hash: this.hash } = options.store.head());
  }

  /** Appends to the store (visible at once) and delivers once it is synced. */
  take(block: CommittedBlock): void {
    if (this.failed) return;
    const synced = (this.synced = this.options.store.append(block));
    this.options.syncing?.(block.height, synced);
    this.behind++;
    this.last = this.deliverAfter(this.last, synced, block);
    synced.catch(() => {}); // `deliverAfter` handles it, in order
  }

  private async deliverAfter(previous: Promise<void>, synced: Promise<void>, block: CommittedBlock): Promise<void> {
    try {
      await previous;
      await synced;
      await this.options.deliver(block);
    } catch (error) {
      if (this.failed) return;
      this.failed = true;
      return this.options.onFailure(error);
    }
    this.reached(block);
    this.behind--;
    if (this.behind <= MAX_BEHIND / 2) for (const go of this.waiting.splice(0)) go();
  }

  /** The store shows this block as its head before it has finished, so the next ones may be taken meanwhile. */
  begin(block: CommittedBlock, keysWholeAt: Height, backfillTo?: Height): Promise<void> {
    const begun = this.last.then(async () => {
      await this.options.store.begin(block, keysWholeAt, backfillTo);
      await this.options.deliver(block);
      this.reached(block);
    });
    this.last = begun.catch(() => {}); // the caller handles it
    return begun;
  }

  /** This height may be reported. `deliver` may call it before its own work is done. */
  reached({ height, hash }: { height: Height; hash: Hash }): void {
    this.height = height;
    this.hash = hash;
  }

  /** Undefined while there is room. Otherwise resolves when there is room again. */
  room(): Promise<void> | undefined {
    return this.behind < MAX_BEHIND ? undefined : new Promise((resolve) => this.waiting.push(resolve));
  }

  /** Undefined when every block taken is synced and delivered. Otherwise resolves when those under way now are. */
  syncing(): Promise<void> | undefined {
    return this.behind === 0 ? undefined : this.last;
  }

  /** Everything taken so far has been delivered (or failed). */
  drained(): Promise<void> {
    return this.last;
  }
}

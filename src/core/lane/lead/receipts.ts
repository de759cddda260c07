// Makes the receipts of the inbox from the store. A key always gets the receipt of its first place in the chain, and
// no receipt is given before its block is synced (I10).
import type { ChainStore, Clock, Item, Receipt, SubmitOutcome } from '../../ports/ports.js';
import { itemDigest } from '../../format/chain/items.js';
import type { Epoch, Height } from '../../protocol/types.js';
import { keyConflictRefusal, type InboxEntry } from './inbox-entry.js';

export interface ReceiptOptions {
  store: Pick<ChainStore, 'head' | 'header' | 'receipt' | 'receiptSoon'>;
  clock: Clock;
  /** The timeout of a receipt that waits for a sync, and of proposed items after the end of their term. */
  unknownAfterMs: number;
}

export type InboxClosedReason = { reason: 'not-leader' | 'stopping'; why: string };

export interface InboxLeadershipState {
  /** The epoch of the term that leads here. 0: none does. */
  epoch: Epoch;
  /** The fence of the last term that led here. A receipt that is given after that term's end still has it. */
  fence: string | undefined;
  closed: InboxClosedReason | null;
}

export class Receipts {
  /** Receipts that wait for the sync of a committed block, by its height. */
  private readonly unsynced = new Map<Height, ((instead?: SubmitOutcome) => void)[]>();
  private settledHeight: Height;
  /** The highest settled block that the leading term did not make of this inbox's items. */
  private foreignHeight: Height = 0;

  constructor(
    private readonly options: ReceiptOptions,
    private readonly term: Readonly<InboxLeadershipState>,
  ) {
    this.settledHeight = options.store.head().height;
  }

  /** The outcome of an item whose key is in the chain. Undefined for a new key. */
  lookUp(item: Item, key: string): SubmitOutcome | Promise<SubmitOutcome> | undefined {
    const { store } = this.options;
    const { formerKey } = item;
    const found = (formerKey && store.receipt(formerKey)) || (store.receiptSoon ?? store.receipt).call(store, key);
    if (found === undefined) return undefined;
    return found instanceof Promise
      ? found.then((later) => this.answerRepeat(item, later))
      : this.answerRepeat(item, found);
  }

  /** This block is committed and synced. `isOwn`: the leading term made it of this inbox's items. */
  advance(height: Height, isOwn: boolean): void {
    this.settledHeight = Math.max(this.settledHeight, height);
    if (!isOwn) this.foreignHeight = height;
  }

  /** Gives the receipts that have waited for the sync of a block up to this height. */
  releaseSynced(upTo: Height): void {
    for (const [height, waiting] of this.unsynced) {
      if (height > upTo) continue;
      this.unsynced.delete(height);
      for (const tell of waiting) tell();
    }
  }

  abandonUnsynced(why: string): void {
    for (const [height, waiting] of this.unsynced) {
      this.unsynced.delete(height);
      for (const tell of waiting) tell({ outcome: 'unknown', why: `the item is in block ${height}, but ${why}` });
    }
  }

  /** The outcome of an item of whose key the store had a record. */
  private answerRepeat(item: Item, receipt: ReturnType<ChainStore['receipt']>): SubmitOutcome | Promise<SubmitOutcome> {
    if (receipt === undefined)
      return {
        outcome: 'unknown',
        why: 'the idempotency key expired from the de-duplication window during the lookup',
      };
    if (receipt === 'unproven')
      return { outcome: 'unknown', why: "this store's record of the key is damaged and is being repaired" };
    if (receipt.digest !== itemDigest(item.data)) return keyConflictRefusal(item.key!, `is in block ${receipt.height}`);
    const outcome: SubmitOutcome = { outcome: 'committed', receipt: this.stamp(receipt), duplicate: true };
    // A leader always knows its epoch. A receipt without one is no fencing token.
    if (outcome.receipt.epoch === 0 && this.term.closed !== null) return { outcome: 'refused', ...this.term.closed };
    return receipt.height <= this.settledHeight ? outcome : this.onceSynced(receipt.height, outcome);
  }

  /**
   * A receipt from a block that the store holds but has not synced. It is given after the sync. Without a sync in time,
   * the answer is `unknown`.
   */
  private onceSynced(height: Height, outcome: SubmitOutcome): Promise<SubmitOutcome> {
    return new Promise((resolve) => {
      const waiting = this.unsynced.get(height) ?? [];
      const cancel = this.options.clock.after(this.options.unknownAfterMs, () =>
        resolve({
          outcome: 'unknown',
          why: `block ${height} is committed, but not yet synced to this sequencer's disk`,
        }),
      );
      waiting.push((instead = outcome) => {
        cancel();
        resolve(instead);
      });
      this.unsynced.set(height, waiting);
    });
  }

  /** The outcome of an item in a committed block of this inbox. */
  issue(entry: InboxEntry, place: Receipt): SubmitOutcome {
    const here = this.stamp(place);
    // A term's own blocks hold no key twice. Only another block since the item came can have its key, too.
    const first = entry.newAt < this.foreignHeight ? this.findFirst(entry) : null;
    if (first === null) return { outcome: 'committed', receipt: here, duplicate: false };
    return first.receipt.height === here.height && first.receipt.index === here.index
      ? { outcome: 'committed', receipt: here, duplicate: false }
      : first;
  }

  /** The first receipt that the chain has for this very item, if any. */
  findFirst(entry: InboxEntry): Extract<SubmitOutcome, { outcome: 'committed' }> | null {
    const found = entry.item.key === undefined ? undefined : this.options.store.receipt(entry.item.key);
    if (
      found === undefined ||
      found === 'unproven' ||
      found.digest !== itemDigest(entry.item.data) ||
      found.height > this.settledHeight
    )
      return null;
    return { outcome: 'committed', receipt: this.stamp(found), duplicate: true };
  }

  /**
   * A receipt names the term that answers, also for an old key. The fence never comes from the store: a stored epoch
   * may be of a generation that a recovery has replaced, and above the epoch of the term that leads now.
   */
  private stamp({ height, index, epoch }: { height: Height; index: number; epoch: Epoch }): Receipt {
    const { fence } = this.term;
    const newest = Math.max(epoch, this.term.epoch);
    return fence === undefined ? { height, index, epoch: newest } : { height, index, epoch: newest, fence };
  }
}

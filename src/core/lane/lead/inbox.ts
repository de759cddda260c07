// Admits submitted items and queues them for a block: bounded, de-duplicated, each answered exactly once
// (docs/PROTOCOL.md sections 3 and 6). `committed`: the block is committed and synced (I10). `refused`: the item can be
// in no block. `unknown`: everything else. pending-proposals.ts takes over once an item is in a block.
import { encodedItemSize, itemDigest, keyProblem } from '../../format/chain/items.js';
import { invariant } from '../../errors/errors.js';
import type { BatchOrder, CommittedBlock, Item, SubmitOutcome } from '../../ports/ports.js';
import { MOST_BLOCK_ITEMS } from '../../ports/schedule.js';
import type { Epoch, Hash, Height } from '../../protocol/types.js';
import type { KeyState } from './batch-admission.js';
import {
  producerRefusal,
  keyConflictRefusal,
  notLeaderRefusal,
  type OutcomeCallback,
  type InboxEntry,
} from './inbox-entry.js';
import { PendingProposals } from './pending-proposals.js';
import type { QueueTimeLimit } from './queue-time-limit.js';
import { Receipts, type InboxClosedReason, type InboxLeadershipState, type ReceiptOptions } from './receipts.js';

export interface InboxOptions extends ReceiptOptions {
  /** Most items that wait for an answer, proposed ones included. */
  maxItems: number;
  maxBytes: number;
  /** Largest item that fits into a block by itself, as encoded (key and lengths included). */
  maxItemBytes: number;
  /** Why the producer takes an item in no block; null when it may. */
  refusal?(item: Item): string | null;
  /** Absent: the queue is bounded only by count and bytes. */
  queueTime?: QueueTimeLimit;
  /** A refusal for lack of room suggests this delay. */
  retryAfterMs: number;
}

/** What a proposed block took from the queue. Times are on the monotonic clock. */
export interface ProposedItems {
  height: Height;
  hash: Hash;
  items: number;
  /** The arrival times of a few evenly spaced items, the first and the last among them. */
  arrivals: number[];
  /** When the producer was offered the items. */
  offeredAt: number;
  /** The next queued item would have exceeded the maximum size of a block. */
  isFull: boolean;
}

/**
 * The number of callers whose last batch is remembered. A caller that is forgotten waits for its answers before it
 * sends more.
 */
const MOST_BATCHES = 256;
const SAMPLED_ARRIVALS = 9;

export class Inbox {
  /** When a submission last came through another process. */
  lastForwardedAt = -Infinity;
  private queue: InboxEntry[] = [];
  private readonly proposals: PendingProposals;
  private readonly byKey = new Map<string, InboxEntry>();
  private readonly receipts: Receipts;
  /** The names of batches whose items this term has all taken, and that no other batch has followed yet. */
  private readonly batches = new Set<string>();
  private submissions = 0;
  private count = 0;
  private bytes = 0;
  private queueBytes = 0;
  private readonly term: InboxLeadershipState = {
    epoch: 0,
    fence: undefined,
    closed: { reason: 'not-leader', why: 'this sequencer is not the leader' },
  };
  /**
   * How many items at the front of the queue may be in the block that is being built. 0 once the term that asked is
   * gone.
   */
  private peeked = 0;
  private lastPeek = { offeredAt: 0, isFull: false };
  private proposalListener: ((proposed: ProposedItems) => void) | undefined;
  private frozenRefusal: (() => SubmitOutcome) | undefined;
  private readonly listeners: (() => void)[] = [];

  constructor(private readonly options: InboxOptions) {
    this.receipts = new Receipts(options, this.term);
    this.proposals = new PendingProposals(options, this.receipts, (entry, outcome) => this.finish(entry, outcome));
  }

  /** A term begins to lead. The inbox accepts items from now on. */
  open(epoch: Epoch, fence?: string): void {
    this.term.fence = fence;
    this.term.epoch = epoch;
    this.term.closed = null;
  }

  /** While `refusal` is set, it answers every new item. Known keys and queued items are not affected. */
  setFreeze(refusal: (() => SubmitOutcome) | undefined): void {
    this.frozenRefusal = refusal;
  }

  /** Refuses the items that no block holds yet, and the batches that were to follow them. */
  refuseQueued(refusal: SubmitOutcome): void {
    const { queue } = this;
    this.queue = [];
    this.queueBytes = 0;
    this.peeked = 0;
    this.batches.clear();
    this.options.queueTime?.reset();
    for (const entry of queue) this.finish(entry, refusal);
  }

  /** Items that no block holds yet. */
  get queued(): number {
    return this.queue.length;
  }

  /** The number of submissions to which the first `items` queued items belong. */
  submissionsOf(items = this.queue.length): number {
    const last = this.queue[items - 1];
    return last === undefined ? 0 : last.submission - this.queue[0]!.submission + 1;
  }

  /** Encoded bytes of the items that no block holds yet. */
  get queuedBytes(): number {
    return this.queueBytes;
  }

  status(): { items: number; bytes: number; limitBytes: number } {
    return { items: this.count, bytes: this.bytes, limitBytes: this.options.maxBytes };
  }

  /** The items without an answer, and when the oldest of them and the oldest queued one arrived (or Infinity). */
  waiting(): { items: number; oldestAt: number; oldestQueuedAt: number } {
    const oldestQueuedAt = this.queue[0]?.arrivedAt ?? Infinity;
    return { items: this.count, oldestAt: Math.min(oldestQueuedAt, this.proposals.oldestAt), oldestQueuedAt };
  }

  onProposal(listener: (proposed: ProposedItems) => void): void {
    this.proposalListener = listener;
  }

  /** Calls back whenever items were queued. */
  onWork(listener: () => void): void {
    this.listeners.push(listener);
  }

  has(key: string): boolean {
    return this.byKey.has(key);
  }

  stateOf(key: string, data: Uint8Array): KeyState {
    const waiting = this.byKey.get(key);
    if (waiting !== undefined) return Buffer.compare(waiting.item.data, data) === 0 ? 'same' : 'other';
    const receipt = this.options.store.receipt(key);
    if (receipt === undefined) return 'new';
    if (receipt === 'unproven') return receipt;
    return receipt.digest === itemDigest(data) ? 'same' : 'other';
  }

  /**
   * Resolves when the outcome of every item is known. The outcomes have the order of the items. Throws RangeError for a
   * key that keyProblem refuses. With `ifNotFound`, nothing is queued, and that is the outcome of every new item.
   */
  offer(items: readonly Item[], order?: BatchOrder, ifNotFound?: SubmitOutcome): Promise<SubmitOutcome[]> {
    for (const { key } of items) {
      const problem = key === undefined ? null : keyProblem(key);
      if (problem !== null) throw new RangeError(problem);
    }
    if (order?.after !== undefined && !this.batches.delete(order.after))
      return Promise.resolve(
        items.map(() => notLeaderRefusal('the current leader has not accepted the batch that must precede this one')),
      );
    return new Promise((resolve) => {
      const outcomes = new Array<SubmitOutcome>(items.length);
      let open = items.length;
      const before = this.queue.length;
      const head = this.options.store.head().height;
      const now = this.options.clock.now();
      if (order?.isForwarded) this.lastForwardedAt = now;
      // Once one item found no room, no later item is accepted, so that a submitter's order survives its retry.
      let full = false;
      // Decided once for the request, so that either all or none of its new items are refused.
      let refusalOfNew = ifNotFound ?? this.frozenRefusal?.() ?? this.options.queueTime?.check(before, this.queueBytes);
      let isWhole = this.term.closed === null;
      items.forEach((item, at) => {
        const answer: OutcomeCallback = (outcome) => {
          outcomes[at] = outcome;
          if ((open -= 1) === 0) resolve(outcomes);
        };
        const taken = full ? 'full' : this.take(item, head, now, answer, refusalOfNew);
        if (taken === 'waits') return;
        full = taken === 'full';
        if (typeof taken === 'string' || taken === refusalOfNew || taken.outcome === 'unknown') isWhole = false;
        if (order?.stopsAtSetAside && typeof taken !== 'string' && isSetAside(taken)) {
          refusalOfNew =
            ifNotFound ??
            notLeaderRefusal('an earlier item of this request is set aside, and the request has stop=set-aside');
          isWhole = false;
        }
        // That term's block may be lost, and `admitBatch` relies on lines being committed in order.
        if (taken === 'waits-for-earlier-term' && order?.hasBatchKey)
          refusalOfNew ??= notLeaderRefusal('an earlier line of this batch is in a block that is not decided yet');
        if (taken !== 'waits-for-earlier-term') answer(taken === 'full' ? this.busy() : taken);
      });
      if (order?.batch !== undefined && isWhole) this.remember(order.batch);
      if (items.length === 0) resolve(outcomes);
      if (this.queue.length === before) return;
      this.submissions += 1;
      for (const listener of this.listeners) listener();
    });
  }

  /**
   * Items for the next block, from the front, at most `maxItems` and `maxBytes` as encoded. They stay queued until
   * `propose`.
   */
  peek(maxBytes: number, maxItems: number): Item[] {
    let bytes = 0;
    let count = 0;
    while (count < this.queue.length && count < maxItems) {
      const { size } = this.queue[count]!;
      if (bytes + size > maxBytes) {
        if (count > 0) break;
        // An item that fits into no block would block all later ones.
        this.queueBytes -= size;
        this.finish(this.queue.shift()!, {
          outcome: 'refused',
          reason: 'too-large',
          why: `the item needs ${size} bytes, but a block holds at most ${maxBytes}`,
        });
        continue;
      }
      bytes += size;
      count++;
    }
    this.peeked = count;
    const isFull = count < this.queue.length && (count < maxItems || count >= MOST_BLOCK_ITEMS);
    this.lastPeek = { offeredAt: this.options.clock.now(), isFull };
    return this.queue.slice(0, count).map((entry) => entry.item);
  }

  /**
   * The first `taken` items of the last `peek`, except the refused ones, are in the block that is about to be written.
   * If the term was abandoned since, this marks nothing and returns false: the caller must not write that block.
   */
  propose(
    block: { height: Height; hash: Hash },
    taken: number,
    refused?: ReadonlyMap<number, string>,
    isTrial = false,
  ): boolean {
    if (this.term.closed !== null) return false;
    invariant(taken <= this.peeked, `I2: block ${block.height} takes ${taken} items of ${this.peeked} offered`);
    const { offeredAt, isFull } = this.lastPeek;
    this.proposalListener?.({
      height: block.height,
      hash: block.hash,
      items: taken,
      arrivals: sampleArrivals(this.queue, taken),
      offeredAt,
      isFull: isFull && taken === this.peeked,
    });
    const isAtCapacity = !isTrial && taken > 0 && (isFull || taken < this.peeked);
    const bytesBefore = this.queueBytes;
    this.peeked = 0;
    if (taken > 0) {
      const entries = this.queue.slice(0, taken);
      this.queue = this.queue.slice(taken);
      for (const { size } of entries) this.queueBytes -= size;
      this.proposals.add(block, this.term.epoch, entries, refused);
    }
    const { queueTime } = this.options;
    if (isAtCapacity) queueTime?.recordFullBlock({ items: taken, bytes: bytesBefore - this.queueBytes }, offeredAt);
    else queueTime?.reset();
    return true;
  }

  /** Call this for every block in order, whichever sequencer made it, once it is committed and synced. */
  settle(block: CommittedBlock): void {
    this.proposals.settle(block, this.term.epoch);
    this.receipts.releaseSynced(block.height);
  }

  /**
   * The term is gone. Items in no block are refused (safe to send again). Items in a proposed block wait until that
   * height is decided. They are `unknown` when it is not decided in time.
   */
  abandon(why: string): void {
    this.shut({ reason: 'not-leader', why });
  }

  /**
   * As `abandon`, when this disk does not sync. Another sequencer may have the blocks on its disk already, and knows
   * keyed items by their keys. So a caller that waits for one of those is sent to the next leader at once. An item
   * without a key is known to nobody else, and waits as usual.
   */
  abandonUnsynced(why: string): void {
    this.shut({ reason: 'not-leader', why });
    this.proposals.abandonKeyed(why);
    this.receipts.abandonUnsynced(why);
  }

  /** As `abandon`, when the process ends. */
  stop(why: string): void {
    this.shut({ reason: 'stopping', why });
  }

  private shut(closed: InboxClosedReason): void {
    // Stopping is final. A term that ends later does not change the reason.
    if (this.term.closed?.reason !== 'stopping') this.term.closed = closed;
    this.term.epoch = 0;
    // An item that has just been set aside would end the next term too. A request with further items is passed on
    // whole, so that they get their receipts.
    const [first, second] = this.queue;
    const aside = first && first.submission !== second?.submission ? this.checkSetAside(first.item) : undefined;
    if (aside !== undefined) this.finish(first!, aside);
    this.refuseQueued({ outcome: 'refused', ...this.term.closed! });
    this.proposals.startTimeouts();
  }

  private remember(batch: string): void {
    this.batches.add(batch);
    if (this.batches.size > MOST_BATCHES) this.batches.delete(this.batches.values().next().value!);
  }

  /** An item that waits gets its outcome through `answer`. Digests are computed only where a key is known. */
  private take(
    item: Item,
    head: Height,
    now: number,
    answer: OutcomeCallback,
    refusalOfNew: SubmitOutcome | undefined,
  ): SubmitOutcome | 'waits' | 'waits-for-earlier-term' | 'full' {
    if (item.key !== undefined) {
      const waiting = this.byKey.get(item.key);
      if (waiting !== undefined) {
        if (Buffer.compare(waiting.item.data, item.data) !== 0)
          return keyConflictRefusal(item.key, 'is already queued');
        (waiting.joined ??= []).push(answer);
        return waiting.epoch === this.term.epoch ? 'waits' : 'waits-for-earlier-term';
      }
      const outcome = this.receipts.lookUp(item, item.key);
      if (outcome !== undefined) {
        if (!(outcome instanceof Promise)) return outcome;
        void outcome.then(answer);
        return 'waits';
      }
    }
    if (this.term.closed !== null) return { outcome: 'refused', ...this.term.closed };
    const reason = this.proposals.findRefusal(item);
    if (reason !== undefined) return producerRefusal(reason);
    const aside = this.checkSetAside(item);
    if (aside !== undefined) return aside;
    const size = encodedItemSize(item);
    if (size > this.options.maxItemBytes) {
      return {
        outcome: 'refused',
        reason: 'too-large',
        why: `the item needs ${size} bytes, but the maximum for one block is ${this.options.maxItemBytes}`,
      };
    }
    if (refusalOfNew !== undefined) return refusalOfNew;
    if (this.count >= this.options.maxItems || this.bytes + size > this.options.maxBytes) return 'full';
    const entry: InboxEntry = {
      item,
      size,
      arrivedAt: now,
      newAt: head,
      submission: this.submissions,
      epoch: this.term.epoch,
      answer,
      joined: undefined,
      answered: false,
    };
    this.count++;
    this.bytes += size;
    this.queue.push(entry);
    this.queueBytes += size;
    if (item.key !== undefined) this.byKey.set(item.key, entry);
    return 'waits';
  }

  private checkSetAside(item: Item): SubmitOutcome | undefined {
    const why = this.options.refusal?.(item) ?? null;
    return why === null ? undefined : { outcome: 'refused', reason: 'set-aside', why };
  }

  private finish(entry: InboxEntry, outcome: SubmitOutcome): void {
    if (entry.answered) return;
    entry.answered = true;
    this.count--;
    this.bytes -= entry.size;
    if (entry.item.key !== undefined && this.byKey.get(entry.item.key) === entry) this.byKey.delete(entry.item.key);
    entry.answer(outcome);
    if (entry.joined === undefined) return;
    const shared: SubmitOutcome = outcome.outcome === 'committed' ? { ...outcome, duplicate: true } : outcome;
    for (const answer of entry.joined) answer(shared);
  }

  private busy(): SubmitOutcome {
    const { retryAfterMs } = this.options;
    return {
      outcome: 'refused',
      reason: 'busy',
      why: `${this.count} items (${this.bytes} bytes) are already queued`,
      retryAfterMs,
    };
  }
}

function sampleArrivals(queue: readonly InboxEntry[], taken: number): number[] {
  const samples = Math.min(taken, SAMPLED_ARRIVALS);
  const step = (taken - 1) / Math.max(1, samples - 1);
  const arrivals: number[] = [];
  for (let i = 0; i < samples; i++) arrivals.push(queue[Math.round(i * step)]!.arrivedAt);
  return arrivals;
}

function isSetAside(outcome: SubmitOutcome): boolean {
  return outcome.outcome === 'refused' && outcome.reason === 'set-aside';
}

// Holds submitted items on their way into a block: bounded, de-duplicated, each answered exactly once. It decides which
// answer a submitter gets, and when (docs/PROTOCOL.md sections 3 and 6). `committed`: the block is committed and synced
// (I10). `refused`: the item can be in no block. `unknown`: everything else. Every wait has a bound.
import { encodedItemSize, itemDigest, keyProblem } from '../../format/items.js';
import { invariant } from '../../base/errors.js';
import type { BatchOrder, ChainStore, Clock, CommittedBlock, Item, Receipt, SubmitOutcome } from '../../base/ports.js';
import { MOST_BLOCK_ITEMS } from '../../base/schedule.js';
import type { Epoch, Hash, Height } from '../../protocol/types.js';
import type { QueueTime } from './queue-time.js';
import { Refusals } from './refusals.js';

export interface InboxOptions {
  store: Pick<ChainStore, 'head' | 'header' | 'receipt' | 'receiptSoon'>;
  clock: Clock;
  /** Most items that wait for an answer, proposed ones included. */
  maxItems: number;
  maxBytes: number;
  /** Largest item that fits into a block by itself, as encoded (key and lengths included). */
  maxItemBytes: number;
  /** Why the producer takes an item in no block; null when it may. */
  refusal?(item: Item): string | null;
  /** Absent: the queue is bounded only by count and bytes. */
  queueTime?: QueueTime;
  /** A refusal for lack of room suggests this delay. */
  retryAfterMs: number;
  /** After the end of a term, its proposed items wait this long for their outcome. */
  unknownAfterMs: number;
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

type Answer = (outcome: SubmitOutcome) => void;

interface Entry {
  item: Item;
  size: number;
  arrivedAt: number;
  /** The store's head at the time when the item's key was found to be new. */
  newAt: Height;
  /** The number of the submission that brought it. Submissions that queue nothing have none. */
  submission: number;
  /** The epoch of the term that took it. */
  epoch: Epoch;
  answer: Answer;
  /** Submissions of the same key and bytes that came while this one waited. They get the same answer. */
  joined: Answer[] | undefined;
  answered: boolean;
}

interface Proposal {
  height: Height;
  hash: Hash;
  /** The epoch of the term that made the block. */
  epoch: Epoch;
  entries: Entry[];
  /** Items that the producer has left out of the block. Its reasons hold only if the block is committed. */
  refused: { entry: Entry; why: string }[];
  cancelTimer: () => void;
}

type Closed = { reason: 'not-leader' | 'stopping'; why: string };

/**
 * The number of callers whose last batch is remembered. A caller that is forgotten waits for its answers before it
 * sends more.
 */
const MOST_BATCHES = 256;
const SAMPLED_ARRIVALS = 9;

export class Inbox {
  private queue: Entry[] = [];
  private proposals: Proposal[] = [];
  private readonly byKey = new Map<string, Entry>();
  /** Receipts that wait for the sync of a committed block, by its height. */
  private readonly unsynced = new Map<Height, ((instead?: SubmitOutcome) => void)[]>();
  private settledHeight: Height;
  /** The highest settled block that the leading term did not make of this inbox's items. */
  private foreignHeight: Height = 0;
  /** The names of batches whose items this term has all taken, and that no other batch has followed yet. */
  private readonly batches = new Set<string>();
  /** Made at the first refusal: most lanes never have one. */
  private refusals: Refusals | undefined;
  private submissions = 0;
  private count = 0;
  private bytes = 0;
  private queueBytes = 0;
  /** The epoch of the term that leads here. 0: none does. */
  private epoch: Epoch = 0;
  /** The fence of the last term that led here. A receipt that is given after that term's end still has it. */
  private fence: string | undefined;
  private closed: Closed | null = { reason: 'not-leader', why: 'this sequencer is not the leader' };
  /**
   * How many items at the front of the queue may be in the block that is being built. 0 once the term that asked is
   * gone.
   */
  private peeked = 0;
  private lastPeek = { offeredAt: 0, isFull: false };
  private proposalListener: ((proposed: ProposedItems) => void) | undefined;
  private readonly listeners: (() => void)[] = [];

  constructor(private readonly options: InboxOptions) {
    this.settledHeight = options.store.head().height;
  }

  /** A term begins to lead. The inbox accepts items from now on. */
  open(epoch: Epoch, fence?: string): void {
    this.fence = fence;
    this.epoch = epoch;
    this.closed = null;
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
    const proposedAt = this.proposals.map(({ entries }) => entries.find((one) => !one.answered)?.arrivedAt ?? Infinity);
    return { items: this.count, oldestAt: Math.min(oldestQueuedAt, ...proposedAt), oldestQueuedAt };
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

  /**
   * Resolves when the outcome of every item is known. The outcomes have the order of the items. Throws RangeError for a
   * key that keyProblem refuses.
   */
  offer(items: readonly Item[], order?: BatchOrder): Promise<SubmitOutcome[]> {
    for (const { key } of items) {
      const problem = key === undefined ? null : keyProblem(key);
      if (problem !== null) throw new RangeError(problem);
    }
    if (order?.after !== undefined && !this.batches.delete(order.after))
      return Promise.resolve(
        items.map(() => notLeader('the current leader has not accepted the batch that must precede this one')),
      );
    return new Promise((resolve) => {
      const outcomes = new Array<SubmitOutcome>(items.length);
      let open = items.length;
      const before = this.queue.length;
      const head = this.options.store.head().height;
      const now = this.options.clock.now();
      // Once one item found no room, no later item is accepted, so that a submitter's order survives its retry.
      let full = false;
      // Decided once for the request, so that either all or none of its new items are refused.
      const overload = this.options.queueTime?.check(before, this.queueBytes);
      let isWhole = this.closed === null;
      items.forEach((item, at) => {
        const answer: Answer = (outcome) => {
          outcomes[at] = outcome;
          if ((open -= 1) === 0) resolve(outcomes);
        };
        const taken = full ? 'full' : this.take(item, head, now, answer, overload);
        if (taken === 'waits') return;
        full = taken === 'full';
        if (typeof taken === 'string' || taken === overload || taken.outcome === 'unknown') isWhole = false;
        if (taken !== 'waits-for-earlier-term') answer(taken === 'full' ? this.busy() : taken);
      });
      if (order && isWhole) this.remember(order.batch);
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
  propose(block: { height: Height; hash: Hash }, taken: number, refused?: ReadonlyMap<number, string>): boolean {
    if (this.closed !== null) return false;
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
    const isAtCapacity = taken > 0 && (isFull || taken < this.peeked);
    const bytesBefore = this.queueBytes;
    this.peeked = 0;
    if (taken > 0) {
      const entries = this.queue.slice(0, taken);
      this.queue = this.queue.slice(taken);
      for (const { size } of entries) this.queueBytes -= size;
      this.proposals.push({
        height: block.height,
        hash: block.hash,
        epoch: this.epoch,
        entries: refused ? entries.filter((_, at) => !refused.has(at)) : entries,
        refused: Array.from(refused ?? [], ([at, why]) => ({ entry: entries[at]!, why })),
        cancelTimer: () => {},
      });
    }
    const { queueTime } = this.options;
    if (isAtCapacity) queueTime?.recordFullBlock({ items: taken, bytes: bytesBefore - this.queueBytes }, offeredAt);
    else queueTime?.reset();
    return true;
  }

  /** Call this for every block in order, whichever sequencer made it, once it is committed and synced. */
  settle(block: CommittedBlock): void {
    this.settledHeight = Math.max(this.settledHeight, block.height);
    const decided = this.proposals.filter((proposal) => proposal.height <= block.height);
    if (!decided.some(({ hash, epoch }) => hash === block.hash && epoch === this.epoch))
      this.foreignHeight = block.height;
    if (decided.length > 0) this.proposals = this.proposals.filter((proposal) => proposal.height > block.height);
    for (const proposal of decided) {
      proposal.cancelTimer();
      const there = proposal.height === block.height ? block : this.options.store.header(proposal.height);
      const fate = (entry: Entry, index: number): SubmitOutcome => {
        if (there === undefined)
          return { outcome: 'unknown', why: `the store has no block at height ${proposal.height}` };
        if (there.hash === proposal.hash)
          return this.committed(
            entry,
            this.answered({ height: there.height, index, epoch: Math.max(there.epoch, proposal.epoch) }),
          );
        return this.elsewhere(entry) ?? notLeader(`another block was committed at height ${proposal.height}`);
      };
      proposal.entries.forEach((entry, index) => this.finish(entry, fate(entry, index)));
      for (const { entry, why } of proposal.refused) {
        const holds = there?.hash === proposal.hash;
        if (holds) (this.refusals ??= new Refusals(this.options.clock)).keep(entry.item, why);
        const outcome = holds ? byProducer(why) : notLeader(`another block was committed at height ${proposal.height}`);
        this.finish(entry, this.elsewhere(entry) ?? outcome);
      }
    }
    this.refusals?.trim();
    for (const [height, waiting] of this.unsynced) {
      if (height > block.height) continue;
      this.unsynced.delete(height);
      for (const tell of waiting) tell();
    }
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
    for (const proposal of this.proposals) {
      const keyed = waitingFor(proposal).filter(({ item }) => item.key !== undefined);
      for (const entry of keyed)
        this.finish(entry, {
          outcome: 'unknown',
          why: `the item was proposed at height ${proposal.height}, and ${why}`,
        });
    }
    for (const [height, waiting] of this.unsynced) {
      this.unsynced.delete(height);
      for (const tell of waiting) tell({ outcome: 'unknown', why: `the item is in block ${height}, but ${why}` });
    }
  }

  /** As `abandon`, when the process ends. */
  stop(why: string): void {
    this.shut({ reason: 'stopping', why });
  }

  private shut(closed: Closed): void {
    // Stopping is final. A term that ends later does not change the reason.
    if (this.closed?.reason !== 'stopping') this.closed = closed;
    this.peeked = 0;
    this.epoch = 0;
    this.batches.clear();
    this.options.queueTime?.reset();
    const queue = this.queue;
    this.queue = [];
    this.queueBytes = 0;
    for (const entry of queue) this.finish(entry, { outcome: 'refused', ...this.closed! });
    for (const proposal of this.proposals) {
      proposal.cancelTimer();
      proposal.cancelTimer = this.options.clock.after(this.options.unknownAfterMs, () => this.giveUp(proposal));
    }
  }

  private giveUp(proposal: Proposal): void {
    this.proposals = this.proposals.filter((one) => one !== proposal);
    const why =
      `the item was proposed at height ${proposal.height}, and the term ended before it was known ` +
      'whether that block was committed';
    for (const entry of waitingFor(proposal)) this.finish(entry, { outcome: 'unknown', why });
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
    answer: Answer,
    overload: SubmitOutcome | undefined,
  ): SubmitOutcome | 'waits' | 'waits-for-earlier-term' | 'full' {
    if (item.key !== undefined) {
      const waiting = this.byKey.get(item.key);
      if (waiting !== undefined) {
        if (Buffer.compare(waiting.item.data, item.data) !== 0) return conflict(item.key, 'is already queued');
        (waiting.joined ??= []).push(answer);
        return waiting.epoch === this.epoch ? 'waits' : 'waits-for-earlier-term';
      }
      const { store } = this.options;
      const { key, formerKey } = item;
      const found = (formerKey && store.receipt(formerKey)) || (store.receiptSoon ?? store.receipt).call(store, key);
      if (found !== undefined) {
        const outcome =
          found instanceof Promise ? found.then((later) => this.repeated(item, later)) : this.repeated(item, found);
        if (!(outcome instanceof Promise)) return outcome;
        void outcome.then(answer);
        return 'waits';
      }
    }
    if (this.closed !== null) return { outcome: 'refused', ...this.closed };
    const reason = this.refusals?.reasonFor(item);
    if (reason !== undefined) return byProducer(reason);
    const aside = this.options.refusal?.(item) ?? null;
    if (aside !== null) return { outcome: 'refused', reason: 'set-aside', why: aside };
    const size = encodedItemSize(item);
    if (size > this.options.maxItemBytes) {
      return {
        outcome: 'refused',
        reason: 'too-large',
        why: `the item needs ${size} bytes, but the maximum for one block is ${this.options.maxItemBytes}`,
      };
    }
    if (overload !== undefined) return overload;
    if (this.count >= this.options.maxItems || this.bytes + size > this.options.maxBytes) return 'full';
    const entry: Entry = {
      item,
      size,
      arrivedAt: now,
      newAt: head,
      submission: this.submissions,
      epoch: this.epoch,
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

  /** The outcome of an item of whose key the store had a record. */
  private repeated(item: Item, receipt: ReturnType<ChainStore['receipt']>): SubmitOutcome | Promise<SubmitOutcome> {
    if (receipt === undefined)
      return {
        outcome: 'unknown',
        why: 'the idempotency key expired from the de-duplication window during the lookup',
      };
    if (receipt === 'unproven')
      return { outcome: 'unknown', why: "this store's record of the key is damaged and is being repaired" };
    if (receipt.digest !== itemDigest(item.data)) return conflict(item.key!, `is in block ${receipt.height}`);
    const outcome: SubmitOutcome = { outcome: 'committed', receipt: this.answered(receipt), duplicate: true };
    // A leader always knows its epoch. A receipt without one is no fencing token.
    if (outcome.receipt.epoch === 0 && this.closed !== null) return { outcome: 'refused', ...this.closed };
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

  private committed(entry: Entry, here: { height: Height; index: number; epoch: number }): SubmitOutcome {
    // A term's own blocks hold no key twice. Only another block since the item came can have its key, too.
    const first = entry.newAt < this.foreignHeight ? this.elsewhere(entry) : null;
    if (first === null) return { outcome: 'committed', receipt: here, duplicate: false };
    return first.receipt.height === here.height && first.receipt.index === here.index
      ? { outcome: 'committed', receipt: here, duplicate: false }
      : first;
  }

  /** The first receipt that the chain has for this very item, if any. */
  private elsewhere(entry: Entry): Extract<SubmitOutcome, { outcome: 'committed' }> | null {
    const found = entry.item.key === undefined ? undefined : this.options.store.receipt(entry.item.key);
    if (
      found === undefined ||
      found === 'unproven' ||
      found.digest !== itemDigest(entry.item.data) ||
      found.height > this.settledHeight
    )
      return null;
    return { outcome: 'committed', receipt: this.answered(found), duplicate: true };
  }

  /**
   * A receipt names the term that answers, also for an old key. The fence never comes from the store: a stored epoch
   * may be of a generation that a recovery has replaced, and above the epoch of the term that leads now.
   */
  private answered({ height, index, epoch }: { height: Height; index: number; epoch: Epoch }): Receipt {
    const { fence } = this;
    const newest = Math.max(epoch, this.epoch);
    return fence === undefined ? { height, index, epoch: newest } : { height, index, epoch: newest, fence };
  }

  private finish(entry: Entry, outcome: SubmitOutcome): void {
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

function sampleArrivals(queue: readonly Entry[], taken: number): number[] {
  const samples = Math.min(taken, SAMPLED_ARRIVALS);
  const step = (taken - 1) / Math.max(1, samples - 1);
  const arrivals: number[] = [];
  for (let i = 0; i < samples; i++) arrivals.push(queue[Math.round(i * step)]!.arrivedAt);
  return arrivals;
}

function waitingFor({ entries, refused }: Proposal): Entry[] {
  return [...entries, ...refused.map(({ entry }) => entry)];
}

function notLeader(why: string): SubmitOutcome {
  return { outcome: 'refused', reason: 'not-leader', why };
}

function byProducer(why: string): SubmitOutcome {
  return { outcome: 'refused', reason: 'by-producer', why };
}

function conflict(key: string, where: string): SubmitOutcome {
  return {
    outcome: 'refused',
    reason: 'key-conflict',
    why: `another item with the key ${JSON.stringify(key)} ${where}`,
  };
}

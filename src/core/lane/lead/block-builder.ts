// Decides when a leader asks its producer for a block, and handles the answer (docs/PROTOCOL.md sections 6.1, 6.8). It
// builds one block each blockTime, empty ones too, because work is the heartbeat (I8). A lane that may rest makes no
// empty blocks, unless its child's `wakeAt` is due: its lease is extended instead.
// With `eager` it builds at once when there is work
// that the producer takes. It builds one block at a time. With a child, a block holds only what the child can apply
// in one turn, and the rest follows in the next turn.
import { makeBlock } from '../../format/chain/block.js';
import { SeqError } from '../../errors/errors.js';
import type { Clock, Produced, Producer } from '../../ports/ports.js';
import { MOST_BLOCK_ITEMS, type Schedule } from '../../ports/schedule.js';
import { stepdownCode } from '../../protocol/term-codes.js';
import type { Block, Hash, Height } from '../../protocol/types.js';
import { TIMES } from '../../timings/times.js';
import { fenceOf } from '../../protocol/fence.js';
import type { Inbox } from './inbox.js';
import type { TermDriver } from './term-driver.js';

/** A block of so few items waits for no turn. */
const SMALL_BLOCK_ITEMS = 128;
/** A later wish of the child needs no timer yet: every beat of the rest looks at it again. */
const LONGEST_WAKE_MS = 3_600_000;
/** After a fruitless wait, skip batching opportunities. Their number doubles each time, up to this many. */
const MOST_PASSED = 64;
/** A submitter behind another process returns later, because that process handles both its answer and its request. */
const FORWARDED = { waitFactor: 3, rememberedMs: 100 };

export interface BlockBuilderOptions {
  producer: Producer;
  inbox: Inbox;
  clock: Clock;
  blockTimeMs: number;
  nodeTimeoutMs: number;
  eager: boolean;
  /** The lane may rest: without work, its lease is extended without a block. */
  rests: boolean;
  /** Calls `run` when a resting lane is to extend its lease. Returns a function that cancels it. */
  restBeat(run: () => void): () => void;
  largeBlock: Schedule['largeBlock'];
  maxBlockBytes: number;
  /** Bytes of items that fit into one block. */
  maxItemsBytes: number;
  /** The timestamp of the next block, never below its parent's. */
  timestamp(): number;
  /** The time that a block would get now. */
  chainTime(): number;
  /**
   * Resolves when the commit pipeline has room. For a producer that needs the chain, it also waits until that producer
   * has every block.
   */
  caughtUp(): Promise<void> | undefined;
  /** Undefined when no block is being synced. Otherwise resolves when those under way are synced and reported. */
  syncing(): Promise<void> | undefined;
  /** Queued items wait for the child until `turn` resolves. */
  onChildWait?(turn: Promise<void>): void;
  onProposed(block: Block, items: number): void;
}

export class BlockBuilder {
  private wanted: { driver: TermDriver; height: Height; parent: Hash } | null = null;
  private making = false;
  private gathering = false;
  private awaitsChild = false;
  /** The last block left items behind only because of the child's time, or of a suspect item. */
  private isSplit = false;
  /** From the first part of a split block to the last. The block time counts from the first. */
  private splitMs = 0;
  /**
   * The producer took none of the items that it was offered. To ask again at once would make empty blocks as fast as
   * nodes and disk allow.
   */
  private declined = false;
  /**
   * Submissions in the last block: this many submitters were answered when it was synced. Items are not counted,
   * because a submitter that returns with a smaller batch has no more to bring.
   */
  private lastTaken = 0;
  /** For a short time, the next block waits until the queue holds this many submissions. */
  private awaited = 0;
  private cancelWait: () => void = () => {};
  private inVain = 0;
  private pass = 0;
  private lastAt = -Infinity;
  /** The term that has made a block. Each term makes one before it rests, so that everybody sees that it commits. */
  private begun: TermDriver | null = null;
  private resting = false;
  /** The lane does not rest until it has a block at this height. */
  private requiredHeight = 0;
  private cancelTimer: () => void = () => {};

  constructor(private readonly options: BlockBuilderOptions) {
    options.inbox.onWork(() => {
      if ((options.eager || this.resting) && this.wanted && !this.making && !this.isCollecting) this.schedule();
    });
  }

  /** The term is ready for this height. Any earlier call is void. */
  ready(driver: TermDriver, height: Height, parent: Hash): void {
    this.wanted = { driver, height, parent };
    this.schedule();
  }

  /** Unless work comes, the first block of the term that begins is made a block time from now. */
  postpone(leaseMs: number): void {
    const { inbox, clock, blockTimeMs, nodeTimeoutMs } = this.options;
    // A slow promotion has used up the lease that the wait would need.
    if (inbox.queued > 0 || leaseMs <= 2 * blockTimeMs + nodeTimeoutMs) return;
    this.lastAt = clock.now();
    this.resting = false;
  }

  /** Something may wait for a block. A resting lane handles it now, not at its next beat. */
  endRest(): void {
    if (!this.resting) return;
    this.cancelTimer();
    this.makeWithin(0);
  }

  /** Makes a resting lane write empty blocks up to this height. */
  requireHeight(height: number): void {
    this.requiredHeight = height;
    this.endRest();
  }

  /** The child has a new `wakeAt`. */
  wishChanged(): void {
    if (this.resting) this.schedule();
  }

  /** Why no block is being written although the term leads; '' while all is well. */
  get stalled(): string {
    const { clock, blockTimeMs, producer } = this.options;
    const ready = producer.ready();
    if (!ready.ready) return `its block producer is not ready: ${ready.why}`;
    const waitedMs = clock.now() - this.lastAt;
    const expectedMs = Math.max(blockTimeMs, producer.machine?.pace?.grantedMs ?? 0);
    const overdue = this.making && !this.awaitsChild && waitedMs > Math.max(2 * expectedMs, TIMES.stalledMs);
    return overdue ? `it has waited ${Math.round(waitedMs)} ms for its block producer` : '';
  }

  /** The term is gone. A block that is being built is dropped when it arrives. */
  stop(): void {
    this.wanted = null;
    this.declined = false;
    this.resting = false;
    this.isSplit = false;
    this.splitMs = 0;
    this.options.producer.machine?.pace?.cancelTurns();
    this.cancelTimer();
    this.endWait();
  }

  /** The next block waits for a sync or for more submissions anyway, so its timer stays as it is. */
  private get isCollecting(): boolean {
    const { inbox, maxItemsBytes } = this.options;
    if (this.resting || inbox.queuedBytes >= maxItemsBytes) return false;
    return this.gathering || inbox.submissionsOf() < this.awaited;
  }

  private schedule(): void {
    this.cancelTimer();
    if (!this.wanted || this.making) return;
    const { clock, blockTimeMs, eager, inbox, syncing } = this.options;
    if (this.resting && inbox.queued === 0) return this.awaitRestBeat();
    const dueInMs = this.isSplit ? 0 : this.lastAt - this.splitMs + blockTimeMs - clock.now();
    const hurries = eager && inbox.queued > 0 && !this.declined;
    const mayWait = eager && dueInMs > 0 && inbox.queuedBytes < this.options.maxItemsBytes;
    const unsynced = mayWait ? syncing() : undefined;
    if (unsynced) this.gather(unsynced);
    const waits = unsynced !== undefined || (mayWait && inbox.submissionsOf() < this.awaited);
    if (dueInMs <= 0 || (hurries && !waits)) void this.make();
    else this.makeWithin(dueInMs);
  }

  private makeWithin(ms: number): void {
    this.cancelTimer = this.options.clock.after(ms, this.makeNow);
  }

  private awaitRestBeat(): void {
    const { restBeat, clock } = this.options;
    const { wakeInMs } = this;
    const cancelBeat = restBeat(this.makeNow);
    const cancelWake =
      wakeInMs < LONGEST_WAKE_MS ? clock.after(Math.max(0, Math.ceil(wakeInMs)), this.wake) : undefined;
    this.cancelTimer = () => {
      cancelBeat();
      cancelWake?.();
    };
  }

  /** Until a block would have the timestamp that the child has asked for. */
  private get wakeInMs(): number {
    const wakeAt = this.options.producer.machine?.replica?.wakeAt;
    return wakeAt === undefined ? Infinity : wakeAt - this.options.chainTime();
  }

  private readonly wake = (): void => (this.wakeInMs > 0 ? this.schedule() : this.endRest());

  private readonly makeNow = (): void => void this.make();

  /**
   * Receipts wait for the sync. A block proposed during the sync would get its receipts no sooner than a larger block
   * proposed right after it. So items are gathered until the sync is done.
   */
  private gather(unsynced: Promise<void>): void {
    if (this.gathering) return;
    this.gathering = true;
    void unsynced.then(() => {
      this.gathering = false;
      if (!this.wanted || this.making) return;
      this.awaitBatch();
      // Without work, the timer that is already set stays right.
      if (this.options.inbox.queued > 0) this.schedule();
    });
  }

  /**
   * Many submitters send one item after the other. Without a wait, the first one that returns after its answer gets a
   * block of its own, and the others wait for that block. All submitters that were just answered return within a
   * moment. A block that waits for them holds all their items. It costs as much as a block with half of them. The
   * wait is half of the time of the last block.
   */
  private awaitBatch(): void {
    const { inbox, clock, blockTimeMs } = this.options;
    const awaited = inbox.submissionsOf() + this.lastTaken;
    this.endWait();
    if (this.pass > 0) {
      this.pass--;
    } else if (this.lastTaken > 0 && awaited > 1) {
      const now = clock.now();
      const factor = now - inbox.lastForwardedAt < FORWARDED.rememberedMs ? FORWARDED.waitFactor : 1;
      const forMs = Math.min(factor * Math.max(TIMES.batchingMs, (now - this.lastAt) / 2), blockTimeMs / 10);
      this.awaited = awaited;
      // Writing the answers may use up the whole wait. The second timer lets the requests that have come be read first.
      this.cancelWait = clock.after(forMs, () => {
        this.cancelWait = clock.after(0, () => this.alone());
      });
    }
  }

  private endWait(): void {
    this.awaited = 0;
    this.cancelWait();
  }

  /** The submitters did not come back in time, or only some of them did. */
  private alone(): void {
    const queued = this.options.inbox.submissionsOf();
    const isInVain = queued < this.awaited - this.lastTaken / 2;
    this.endWait();
    if (queued === 0) return;
    this.inVain = isInVain ? Math.min(MOST_PASSED, 2 * this.inVain + 1) : 0;
    this.pass = this.inVain;
    this.schedule();
  }

  private async make(): Promise<void> {
    const { clock, producer, inbox, nodeTimeoutMs } = this.options;
    const wanted = this.wanted;
    if (!wanted || this.making) return;
    if (wanted.height > this.requiredHeight && this.rest(wanted.driver)) return;
    this.resting = false;
    this.making = true;
    try {
      const waiting = this.options.caughtUp();
      if (waiting) await waiting;
      if (this.wanted !== wanted) return;
      const turn = this.requestChildTurn(wanted.driver);
      const childItems = typeof turn === 'number' ? turn : await turn;
      const count = Math.min(inbox.queued, childItems, MOST_BLOCK_ITEMS);
      const mostItems = count > SMALL_BLOCK_ITEMS ? await this.awaitTurn(wanted.driver, count) : count;
      if (this.wanted !== wanted) return;
      this.splitMs = this.isSplit && !this.options.eager ? this.splitMs + clock.now() - this.lastAt : 0;
      const isLimited = inbox.queued > childItems;
      this.lastAt = clock.now();
      const { driver, height, parent } = wanted;
      const items = inbox.peek(this.options.maxItemsBytes, mostItems);
      const deadlineMs = Math.max(1, driver.leaseMs() - nodeTimeoutMs);
      const made = await this.within(
        deadlineMs,
        producer.produce({
          height,
          parent,
          epoch: driver.state.epoch,
          fence: fenceOf(driver.state),
          deadlineMs,
          items,
        }),
      );
      if (this.wanted !== wanted) return;
      this.declined = items.length > 0 && made.taken === 0;
      this.isSplit = made.isTrial ?? (isLimited && made.taken === childItems);
      this.propose(wanted, made);
    } catch (error) {
      if (this.wanted === wanted) {
        this.wanted = null;
        const why = error instanceof Error ? error.message : String(error);
        wanted.driver.stepdown(stepdownCode(error instanceof SeqError ? error.code : '', 'PRODUCER_FAILED'), why);
      }
    } finally {
      this.making = false;
      if (this.wanted) this.schedule();
    }
  }

  /** How many items the child has time for. The wait leaves enough of the lease to commit a block (I8). */
  private requestChildTurn(driver: TermDriver): number | Promise<number> {
    const { producer, inbox, eager, blockTimeMs, onChildWait } = this.options;
    const pace = producer.machine?.pace;
    if (pace === undefined || inbox.queued === 0) return Infinity;
    const leaseMs = driver.leaseMs();
    const turn = pace.requestTurn({
      queued: () => inbox.queued,
      blockTimeMs: eager ? 0 : blockTimeMs,
      leaseMs,
      // The previous leader is watching for the first block of a term.
      timeoutMs: this.begun === driver ? leaseMs / (producer.needsChain ? 4 : 2) : 0,
    });
    if (typeof turn === 'number') return turn;
    this.awaitsChild = true;
    const waited = turn.then(() => void (this.awaitsChild = false));
    onChildWait?.(waited);
    return turn;
  }

  /** How many items the block may have. The lease needs a block in time, so without a turn it is a small one. */
  private awaitTurn(driver: TermDriver, items: number): Promise<number> {
    const { clock, blockTimeMs, largeBlock } = this.options;
    return new Promise((resolve) => {
      const cancelTimer = clock.after(Math.max(0, Math.min(blockTimeMs / 2, driver.leaseMs() / 4)), () => {
        leaveQueue();
        resolve(SMALL_BLOCK_ITEMS);
      });
      const leaveQueue = largeBlock(items, (granted) => {
        cancelTimer();
        resolve(granted);
      });
    });
  }

  /** True: there is no work, and the lease is extended instead. The term says when it is ready again. */
  private rest(driver: TermDriver): boolean {
    const { rests, inbox, clock } = this.options;
    if (!rests || this.begun !== driver || inbox.queued > 0 || this.wakeInMs <= 0) return false;
    const { lastAt } = this;
    this.splitMs = 0;
    this.lastAt = clock.now();
    this.cancelTimer();
    // The extension may fail: then this asks again, until the lease ends.
    this.resting = true;
    this.awaitRestBeat();
    if (driver.extend()) return true;
    this.lastAt = lastAt;
    this.cancelTimer();
    return false;
  }

  private propose({ driver, height, parent }: NonNullable<typeof this.wanted>, made: Produced): void {
    const { data, taken, refused } = made;
    const { inbox, maxBlockBytes } = this.options;
    if (data.byteLength > maxBlockBytes) {
      this.wanted = null;
      return driver.stepdown(
        'BLOCK_TOO_LARGE',
        `the block producer made a block of ${data.byteLength} bytes, but the maximum is ${maxBlockBytes}`,
      );
    }
    const block = makeBlock({
      height,
      parent,
      timestamp: this.options.timestamp(),
      data,
    });
    this.wanted = null;
    this.begun = driver;
    this.endWait();
    this.lastTaken = inbox.submissionsOf(taken);
    if (!inbox.propose(block, taken, refused, made.isTrial)) return;
    this.options.producer.machine?.pace?.proposed(height, taken);
    this.options.onProposed(block, taken - (refused?.size ?? 0));
    driver.propose(block);
  }

  /** The producer has its own deadline. This limit holds even when the producer misses it. */
  private within<T>(ms: number, work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const cancel = this.options.clock.after(ms, () =>
        reject(new Error(`the block producer did not respond within ${Math.round(ms)} ms`)),
      );
      work.then(
        (value) => {
          cancel();
          resolve(value);
        },
        (error: unknown) => {
          cancel();
          reject(error);
        },
      );
    });
  }
}

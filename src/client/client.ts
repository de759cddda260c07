// The client of a cluster for other programs: submit, query, follow, head, status. It speaks HTTP to the sequencers,
// and knows neither Redis nor the disk. Every failure is a SeqError with a stable code.
import { setMaxListeners } from 'node:events';
import { isErrorCode } from '../core/base/error-codes.js';
import { GrowingLimit } from '../core/base/growing-limit.js';
import type { StatusAnswer } from '../core/nodes/sequencer-client.js';
import type { CommittedBlock } from '../core/base/public-types.js';
import type { AddedLane, RemovedLane } from '../core/format/lane-change.js';
import { onAbort } from '../core/submit/on-abort.js';
import { Querier } from '../core/submit/query.js';
import { Sequencers } from '../core/submit/sequencers.js';
import { Session } from '../core/submit/session.js';
import {
  blockRangeOf,
  isIterable,
  itemRangeOf,
  laneNameOf,
  onReceiptOf,
  purgeOf,
  queryOf,
  settingsOf,
  signalOf,
  wishesOf,
  type Range,
} from './arguments.js';
import { forPrograms, withClientAdvice, usage } from './errors.js';
import { followBlocks } from './follow.js';
import { Heads } from './head.js';
import { headerSourceOf } from './headers.js';
import { itemsOf } from './items.js';
import { LaneChanger } from './lanes.js';
import { Submitter } from './submit.js';
import type {
  CallOptions,
  ChainItem,
  ClientOptions,
  ConfirmedHead,
  FollowItemsOptions,
  FollowOptions,
  ItemReceipt,
  NewItem,
  QueryAnswer,
  QueryOptions,
  RemoveLaneOptions,
  SequencerAnswer,
  SubmitEachOptions,
  SubmitOptions,
  SubmitResult,
} from './types.js';

/** While no address answers, the line may be slow or its connections dead. `status` asks on for this long at first. */
const SLOW_STATUS_MS = 5000;

/**
 * Talks to the sequencers of one cluster and one lane. It remembers the leader and keeps its connections, so a program
 * makes one client and shares it. A client without calls does not keep the process alive.
 *
 * Every method retries by itself, across failovers, until `giveUpMs` have passed without progress. What fails for good
 * rejects with `SeqError`: `code` is stable, and `retryable` says whether the same call may succeed later.
 */
export class SequencerClient {
  readonly #urls: readonly string[];
  readonly #giveUpMs: number;
  readonly #sequencers: Sequencers;
  readonly #session: Session;
  readonly #submitter: Submitter;
  readonly #heads: Heads;
  readonly #querier: Querier;
  readonly #lanes: LaneChanger;
  readonly #statusLimit = new GrowingLimit(SLOW_STATUS_MS);
  /** The calls that `close` ends, besides those of the session. */
  readonly #running = new Set<AbortController>();

  /** Throws SeqError USAGE for options that cannot work. It opens no connection yet. */
  constructor(options: ClientOptions) {
    const { urls, giveUpMs, token, tls, wanted, readCredentials } = settingsOf(options);
    this.#urls = urls;
    this.#giveUpMs = giveUpMs;
    this.#sequencers = new Sequencers({
      urls: () => Promise.resolve(urls),
      onlyThese: true,
      token,
      tls,
      wanted,
      readProofs: readCredentials,
      headers: headerSourceOf(options.headers),
    });
    this.#session = new Session(this.#sequencers, { giveUpMs });
    this.#submitter = new Submitter(this.#session);
    this.#querier = new Querier(this.#sequencers, giveUpMs);
    this.#lanes = new LaneChanger(urls, this.#sequencers, giveUpMs);
    this.#heads = new Heads(this.#sequencers, giveUpMs);
  }

  /**
   * Puts items into the chain and waits until all are committed. Returns their receipts in the order of the items.
   * Items are sequenced in their order, and calls in the order in which they were made. Calls that wait share requests.
   * An item whose key was sequenced before keeps its first place. With `wait: 'result'`, receipts have results.
   *
   * Rejects with USAGE (an item that cannot be one), ITEM_TOO_LARGE, KEY_CONFLICT (the key was used for other bytes),
   * ITEM_REFUSED (by the producer), OUTCOME_UNKNOWN, NO_PROGRESS or NO_SEQUENCER (gave up), WRONG_CLUSTER,
   * TOKEN_NEEDED, INTERRUPTED. Some items may be in the chain then: `changed` tells what is known. Submit the same
   * items again, and none is sequenced twice.
   */
  submit(items: NewItem | readonly NewItem[], options?: SubmitOptions): Promise<ItemReceipt[]> {
    // Not async: that would keep one more promise for each call that waits.
    try {
      const signal = signalOf(options);
      const wishes = wishesOf(options);
      if (Array.isArray(items)) return this.#submitter.submit(items, signal, wishes);
      if (!isIterable(items) || 'key' in items) return this.#submitter.submit([items], signal, wishes);
      const receipts: ItemReceipt[] = [];
      const keep = (receipt: ItemReceipt): number => receipts.push(receipt);
      return this.#closable(options, (ends) => this.#submitter.submitEach(items, ends, keep, wishes)).then(
        () => receipts,
      );
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  /**
   * As `submit`, for many items: they are read as they are needed, at most some MiB ahead, and each receipt is handed
   * to `onReceipt`. Also rejects with what reading the items or `onReceipt` threw.
   */
  async submitEach(
    items: Iterable<NewItem> | AsyncIterable<NewItem>,
    options?: SubmitEachOptions,
  ): Promise<SubmitResult> {
    if (!isIterable(items)) throw usage('the items are not iterable', 'pass an array, a generator or a stream');
    const onReceipt = onReceiptOf(options);
    const wishes = wishesOf(options);
    return this.#closable(options, (signal) => this.#submitter.submitEach(items, signal, onReceipt, wishes));
  }

  /**
   * Asks the application's state. `query` is any JSON value. The answer comes from a state that has every item that was
   * acknowledged before this call began, at whichever sequencer. With `after`, a state at that place or later answers.
   *
   * Rejects with NO_STATE_MACHINE, QUERY_FAILED (the child crashed or hung at it), ANSWER_TOO_LARGE, CURSOR_LOST,
   * STATE_NOT_READY or NO_SEQUENCER (gave up), WRONG_CLUSTER, TOKEN_NEEDED, TOKEN_SCOPE, USAGE, INTERRUPTED.
   */
  async query(query: unknown, options?: QueryOptions): Promise<QueryAnswer> {
    const request = queryOf(query, options);
    try {
      const { height, answer } = await this.#closable(options, (signal) => this.#querier.query({ ...request, signal }));
      return { height, answer };
    } catch (error) {
      throw withClientAdvice(error);
    }
  }

  /**
   * Committed blocks in the order of their heights, each height once, live. It changes to another sequencer when one
   * ends or hangs, and continues after the last block. The hash of every block is computed again, and its parent must
   * be the block before it: a block of another chain is never handed out.
   *
   * Rejects with CHAIN_MISMATCH (a sequencer has another chain), PEER_LACKS_BLOCKS (no sequencer has the block any
   * more), NO_BLOCK (the position is above the head), NO_SEQUENCER (nobody could be read for `giveUpMs`),
   * WRONG_CLUSTER, TOKEN_NEEDED, TOKEN_SCOPE, USAGE.
   */
  async *follow(options?: FollowOptions): AsyncGenerator<CommittedBlock, void, undefined> {
    yield* this.#blocks(blockRangeOf(options));
  }

  /**
   * The items of committed blocks in the order of the chain, each once, live. Save an item's `cursor` with what the
   * item changes, and pass it as `after` at the next start.
   *
   * Rejects as `follow` does, with CURSOR_LOST when the confirmed chain does not have the cursor's block, and with
   * BLOCK_UNREADABLE for a block whose data has no format of this version.
   */
  async *followItems(options?: FollowItemsOptions): AsyncGenerator<ChainItem, void, undefined> {
    const { skip, ...range } = itemRangeOf(options);
    for await (const block of this.#blocks(range)) {
      const items = itemsOf(block);
      for (let at = block.height === range.seen ? skip : 0; at < items.length && !range.signal?.aborted; at += 1)
        yield items[at]!;
    }
  }

  /**
   * The committed head, confirmed on a quorum of nodes after this call began. Only the leader can answer, so it waits
   * for one.
   *
   * Rejects with NOT_CONFIRMED or NO_SEQUENCER (gave up), WRONG_CLUSTER, TOKEN_NEEDED, INTERRUPTED.
   */
  async head(options?: CallOptions): Promise<ConfirmedHead> {
    return this.#closable(options, (signal) =>
      this.#heads.confirmed(signal).catch((error: unknown) => {
        throw withClientAdvice(error);
      }),
    );
  }

  /**
   * Creates a lane in a fleet, unless it exists. The lane accepts items as soon as this resolves. It need not be the
   * client's own lane. The token needs the scope `lanes:PATTERN`.
   *
   * Rejects with TOKEN_SCOPE, LANE_NOT_SERVED (no process would run it), LANE_REMOVED, LANE_LIMIT, OUTCOME_UNKNOWN,
   * NO_PROGRESS or NO_SEQUENCER (gave up), WRONG_CLUSTER, TOKEN_NEEDED, USAGE, INTERRUPTED. It is safe to repeat.
   */
  async addLane(name: string, options?: CallOptions): Promise<AddedLane> {
    const id = laneNameOf(name);
    return this.#closable(options, (signal) => this.#lanes.change('addLane', { id, signal }));
  }

  /**
   * Removes a lane permanently. Its name cannot be used again. Its data is kept unless `purge` is set, which also works
   * for a lane that is already removed.
   *
   * Rejects as `addLane` does, with LANE_NOT_FOUND, and with FORMAT_TOO_LOW for a purge before `seq cluster upgrade`.
   */
  async removeLane(name: string, options?: RemoveLaneOptions): Promise<RemovedLane> {
    const id = laneNameOf(name);
    const query = { purge: purgeOf(options) };
    return this.#closable(options, (signal) => this.#lanes.change('removeLane', { id, query, signal }));
  }

  /** What each address answers now. An address that gives no answer says why, and is no error. */
  async status(options?: CallOptions): Promise<SequencerAnswer[]> {
    const beganAt = performance.now();
    const limitMs = this.#statusLimit.ms;
    return this.#closable(options, async (signal) => {
      setMaxListeners(0, signal);
      for (;;) {
        const answers = await Promise.all(this.#urls.map((url) => this.#sequencers.probe(url, signal)));
        const mayBeSlow = answers.every((one) => !one.answered) && answers.some((one) => one.timedOut);
        const tookMs = performance.now() - beganAt;
        if (mayBeSlow && tookMs < Math.min(this.#giveUpMs, limitMs)) continue;
        if (mayBeSlow) this.#statusLimit.missed(limitMs);
        else this.#statusLimit.answeredAfter(tookMs);
        return answers.map((answer, at) => sequencerAnswerOf(this.#urls[at]!, answer));
      }
    });
  }

  /**
   * Ends the connections. Calls of `submit`, `submitEach`, `query`, `head`, `addLane` and `removeLane` that wait
   * reject with INTERRUPTED. A `follow` goes on, and a later call connects again.
   */
  close(): void {
    const reason = new Error('the client was closed');
    for (const call of [...this.#running]) call.abort(reason);
    this.#session.interruptAll(reason);
    this.#sequencers.close();
  }

  #blocks(range: Range): AsyncGenerator<CommittedBlock, void, undefined> {
    return followBlocks({ sequencers: this.#sequencers, heads: this.#heads, giveUpMs: this.#giveUpMs }, range);
  }

  /** Runs `work` with a signal that both the caller's signal and `close` abort. */
  async #closable<T>(options: unknown, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const given = signalOf(options);
    const call = new AbortController();
    if (given?.aborted) call.abort(given.reason);
    const unwatch = given && onAbort(given, () => call.abort(given.reason));
    this.#running.add(call);
    try {
      return await work(call.signal);
    } finally {
      unwatch?.();
      this.#running.delete(call);
    }
  }
}

function sequencerAnswerOf(url: string, answer: StatusAnswer): SequencerAnswer {
  if (answer.answered) return { url, answered: true, status: answer.status };
  const { why, code } = answer;
  const known = code !== undefined && isErrorCode(code) ? { code } : {};
  return { url, answered: false, why: forPrograms(why), ...known };
}

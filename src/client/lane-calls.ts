// The calls on one lane, and what the client remembers about that lane between them. client.ts documents the calls.
import { setMaxListeners } from 'node:events';
import { isErrorCode } from '../core/errors/error-codes.js';
import { AdaptiveTimeout } from '../core/net/adaptive-timeout.js';
import type { CommittedBlock } from '../core/ports/public-types.js';
import { LANE_ADDRESS, type StatusAnswer } from '../core/sequencer-api/sequencer-client.js';
import type { MemoryShares } from '../core/submit/memory-shares.js';
import { Querier } from '../core/submit/query.js';
import type { Sequencers } from '../core/submit/sequencers.js';
import { Session } from '../core/submit/session.js';
import {
  blockRangeOf,
  isIterable,
  itemRangeOf,
  onReceiptOf,
  queryOf,
  signalOf,
  wishesOf,
  type Range,
} from './arguments.js';
import { forPrograms, usage, withClientAdvice } from './errors.js';
import { followBlocks } from './follow.js';
import { Heads } from './head.js';
import { itemsOf } from './items.js';
import { Submitter, type Copies } from './submit.js';
import type {
  CallOptions,
  ChainItem,
  ConfirmedHead,
  FollowItemsOptions,
  FollowOptions,
  ItemReceipt,
  NewItem,
  QueryAnswer,
  QueryOptions,
  SequencerAnswer,
  SubmitEachOptions,
  SubmitOptions,
  SubmitResult,
} from './types.js';

/** While no address answers, the line may be slow or its connections dead. `status` asks on for this long at first. */
const SLOW_STATUS_MS = 5000;

/** What the lanes of one client share, besides the transport. */
export interface ClientParts {
  giveUpMs: number;
  copies: Copies;
  /** Absent for the client's own lane, which has limits of its own. */
  shares?: MemoryShares;
  /** Runs `work` with a signal that both the caller's signal and `close` abort. */
  closable<T>(options: unknown, work: (signal: AbortSignal) => Promise<T>): Promise<T>;
}

export class LaneCalls {
  readonly session: Session;
  readonly #submitter: Submitter;
  readonly #heads: Heads;
  readonly #querier: Querier;
  readonly #statusLimit = new AdaptiveTimeout(SLOW_STATUS_MS);

  constructor(
    private readonly urls: readonly string[],
    private readonly sequencers: Sequencers,
    private readonly client: ClientParts,
  ) {
    const { giveUpMs, shares, copies } = client;
    this.session = new Session(sequencers, { giveUpMs, shares });
    this.#submitter = new Submitter(this.session, copies, (error) => withClientAdvice(error, sequencers));
    this.#querier = new Querier(sequencers, giveUpMs);
    this.#heads = new Heads(sequencers, giveUpMs);
  }

  submit(items: NewItem | readonly NewItem[], options?: SubmitOptions): Promise<ItemReceipt[]> {
    // Not async: that would keep one more promise for each call that waits.
    try {
      const signal = signalOf(options);
      const wishes = wishesOf(options);
      if (Array.isArray(items)) return this.#submitter.submit(items, signal, wishes);
      if (!isIterable(items) || 'key' in items) return this.#submitter.submit([items], signal, wishes);
      const receipts: ItemReceipt[] = [];
      const keep = (receipt: ItemReceipt): number => receipts.push(receipt);
      return this.client
        .closable(options, (ends) => this.#submitter.submitEach(items, ends, keep, wishes))
        .then(() => receipts);
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  async submitEach(
    items: Iterable<NewItem> | AsyncIterable<NewItem>,
    options?: SubmitEachOptions,
  ): Promise<SubmitResult> {
    if (!isIterable(items)) throw usage('the items are not iterable', 'pass an array, a generator or a stream');
    const onReceipt = onReceiptOf(options);
    const wishes = wishesOf(options);
    return this.client.closable(options, (signal) => this.#submitter.submitEach(items, signal, onReceipt, wishes));
  }

  async query(query: unknown, options?: QueryOptions): Promise<QueryAnswer> {
    const request = queryOf(query, options);
    const { height, answer } = await this.#call(options, (signal) => this.#querier.query({ ...request, signal }));
    return { height, answer };
  }

  async *follow(options?: FollowOptions): AsyncGenerator<CommittedBlock, void, undefined> {
    yield* this.#blocks(blockRangeOf(options));
  }

  async *followItems(options?: FollowItemsOptions): AsyncGenerator<ChainItem, void, undefined> {
    const { skip, ...range } = itemRangeOf(options);
    for await (const block of this.#blocks(range)) {
      const items = itemsOf(block);
      // A removed lane has no sequencer that names it, so only its address does.
      const lane = this.sequencers.lane ?? LANE_ADDRESS.exec(this.urls[0]!)?.[0].split('/')[2];
      for (let at = block.height === range.seen ? skip : 0; at < items.length && !range.signal?.aborted; at += 1)
        yield { lane, ...items[at]! };
    }
  }

  head(options?: CallOptions): Promise<ConfirmedHead> {
    return this.#call(options, (signal) => this.#heads.confirmed(signal));
  }

  status(options?: CallOptions): Promise<SequencerAnswer[]> {
    const beganAt = performance.now();
    const limitMs = this.#statusLimit.ms;
    return this.client.closable(options, async (signal) => {
      setMaxListeners(0, signal);
      for (;;) {
        const answers = await Promise.all(this.urls.map((url) => this.sequencers.probe(url, signal)));
        const mayBeSlow = answers.every((one) => !one.answered) && answers.some((one) => one.timedOut);
        const tookMs = performance.now() - beganAt;
        if (mayBeSlow && tookMs < Math.min(this.client.giveUpMs, limitMs)) continue;
        if (mayBeSlow) this.#statusLimit.missed(limitMs);
        else this.#statusLimit.answeredAfter(tookMs);
        return answers.map((answer, at) => sequencerAnswerOf(this.urls[at]!, answer));
      }
    });
  }

  #call<T>(options: unknown, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.client.closable(options, work).catch((error: unknown) => {
      throw withClientAdvice(error, this.sequencers);
    });
  }

  #blocks(range: Range): AsyncGenerator<CommittedBlock, void, undefined> {
    return followBlocks({ sequencers: this.sequencers, heads: this.#heads, giveUpMs: this.client.giveUpMs }, range);
  }
}

function sequencerAnswerOf(url: string, answer: StatusAnswer): SequencerAnswer {
  if (answer.answered) return { url, answered: true, status: answer.status };
  const { why, code } = answer;
  const known = code !== undefined && isErrorCode(code) ? { code } : {};
  return { url, answered: false, why: forPrograms(why), ...known };
}

// The client of a cluster for other programs: submit, query, follow, head, status. It speaks HTTP to the sequencers,
// and knows neither Redis nor the disk. Every failure is a SeqError with a stable code.
import type { CommittedBlock } from '../core/ports/public-types.js';
import type { AddedLane, RemovedLane } from '../core/format/http/lane-change.js';
import { onAbort } from '../core/submit/on-abort.js';
import { Sequencers } from '../core/submit/sequencers.js';
import { Transport } from '../core/submit/transport.js';
import { booleanOf, laneNameOf, patternOf, settingsOf, signalOf } from './arguments.js';
import { followLanes } from './follow-lanes.js';
import { headerSourceOf } from './headers.js';
import { LaneCalls, type ClientParts } from './lane-calls.js';
import type { FollowLanesOptions, LaneEvent } from './lane-events.js';
import type { LaneFeedSources } from './lane-feed.js';
import { LaneHandles } from './lane-handles.js';
import { LaneRegistry } from './lanes.js';
import type {
  CallOptions,
  ChainItem,
  ClientOptions,
  ConfirmedHead,
  FollowItemsOptions,
  FollowOptions,
  ItemReceipt,
  LaneHandle,
  ListedLane,
  ListLanesOptions,
  NewItem,
  QueryAnswer,
  QueryOptions,
  RemoveLaneOptions,
  SequencerAnswer,
  SubmitEachOptions,
  SubmitOptions,
  SubmitResult,
} from './types.js';

/**
 * Talks to the sequencers of one cluster. Its own calls go to one lane, and `lane(name)` gives those of any other. It
 * remembers leaders and keeps its connections, so a program makes one client and shares it. A client without calls does
 * not keep the process alive.
 *
 * Every method retries by itself, across failovers, until `giveUpMs` have passed without progress. What fails for good
 * rejects with `SeqError`: `code` is stable, and `retryable` says whether the same call may succeed later.
 */
export class SequencerClient {
  readonly #sequencers: Sequencers;
  readonly #own: LaneCalls;
  readonly #feedSources: LaneFeedSources;
  readonly #handles: LaneHandles;
  readonly #registry: LaneRegistry;
  /** The calls that `close` ends, besides those of the session. */
  readonly #running = new Set<AbortController>();

  /** Throws SeqError USAGE for options that cannot work. It opens no connection yet. */
  constructor(options: ClientOptions) {
    const { urls, giveUpMs, token, tls, wanted, readCredentials } = settingsOf(options);
    const transport = new Transport({
      token,
      tls,
      readProofs: readCredentials,
      headers: headerSourceOf(options.headers),
      needsPost: typeof options.headers === 'function',
    });
    const parts: ClientParts = {
      giveUpMs,
      copies: { bytes: 0 },
      closable: (given, work) => this.#closable(given, work),
    };
    this.#sequencers = new Sequencers({ urls: () => Promise.resolve(urls), onlyThese: true, wanted, transport });
    this.#feedSources = { urls: () => Promise.resolve(urls), sequencers: this.#sequencers, giveUpMs };
    this.#own = new LaneCalls(urls, this.#sequencers, parts);
    this.#handles = new LaneHandles({ urls, cluster: wanted.cluster }, transport, parts);
    this.#registry = new LaneRegistry(urls, this.#sequencers, giveUpMs);
  }

  /**
   * The client's calls for one lane of a fleet. A handle is cheap, and needs no closing. All handles share connections
   * and memory, and a lane that is stalled does not delay another. Submissions to one lane keep their order, through
   * whichever of its handles they are made.
   *
   * Throws USAGE for an invalid name. The calls reject with LANE_NOT_FOUND as soon as the registry confirms that the
   * lane does not exist.
   */
  lane(name: string): LaneHandle {
    return this.#handles.handle(laneNameOf(name));
  }

  /**
   * The lanes of all groups that match the pattern and that the token may read, in the order of their names. They are
   * fetched in pages.
   *
   * Rejects with NO_PROGRESS or NO_SEQUENCER (gave up), MALFORMED (no fleet), TOKEN_NEEDED, TOKEN_SCOPE, USAGE,
   * INTERRUPTED.
   */
  async *lanes(pattern = '*', options?: ListLanesOptions): AsyncGenerator<ListedLane, void, undefined> {
    patternOf(pattern);
    const removed = booleanOf(options, 'removed');
    let after: string | undefined;
    do {
      const query = { match: pattern, removed, after };
      const page = await this.#closable(options, (signal) => this.#registry.readPage(query, signal));
      yield* page.lanes;
      after = page.next;
    } while (after !== undefined);
  }

  /**
   * The items of all lanes that match the pattern and that the token may read, each once and in its lane's order, on
   * one connection. It covers lanes that are added, moved or removed, also while the consumer is down. Save each
   * event's `cursor` under its `lane`, and pass them all as `cursors` at the next start. A lane that cannot be
   * delivered is a `problem` event, and the others continue. Every chain is verified as in `follow`.
   *
   * Rejects with CHAIN_MISMATCH, BLOCK_UNREADABLE, NO_SEQUENCER (gave up), LANE_NOT_SERVED (no fleet), WRONG_CLUSTER,
   * TOKEN_NEEDED, TOKEN_SCOPE, USAGE.
   */
  followLanes(pattern: string, options?: FollowLanesOptions): AsyncGenerator<LaneEvent, void, undefined> {
    return followLanes(this.#feedSources, pattern, options);
  }

  /**
   * Puts items into the chain and waits until all are committed. Returns their receipts in the order of the items.
   * Items are sequenced in their order, and calls in the order in which they were made. Calls that wait share requests.
   * An item whose key was sequenced before keeps its first place. With `wait: 'result'`, receipts have results.
   *
   * Rejects with USAGE (an item that cannot be one), ITEM_TOO_LARGE, KEY_CONFLICT (the key was used for other bytes),
   * ITEM_REFUSED (by the producer), OUTCOME_UNKNOWN, NO_PROGRESS or NO_SEQUENCER (gave up), WRONG_CLUSTER,
   * TOKEN_NEEDED, INTERRUPTED. Some items may be in the chain then: `changed` tells what is known. If the error is
   * `retryable`, submit the same items again with `firstSentAt`, and none is sequenced twice.
   */
  submit(items: NewItem | readonly NewItem[], options?: SubmitOptions): Promise<ItemReceipt[]> {
    return this.#own.submit(items, options);
  }

  /**
   * As `submit`, for many items: they are read as they are needed, at most some MiB ahead, and each receipt is handed
   * to `onReceipt`. Also rejects with what reading the items or `onReceipt` threw.
   */
  submitEach(items: Iterable<NewItem> | AsyncIterable<NewItem>, options?: SubmitEachOptions): Promise<SubmitResult> {
    return this.#own.submitEach(items, options);
  }

  /**
   * Asks the application's state. `query` is any JSON value. The answer comes from a state that has every item that was
   * acknowledged before this call began, at whichever sequencer. With `after`, a state at that place or later answers.
   *
   * Rejects with NO_STATE_MACHINE, QUERY_FAILED (the child crashed or hung at it), ANSWER_TOO_LARGE, CURSOR_LOST,
   * STATE_NOT_READY or NO_SEQUENCER (gave up), WRONG_CLUSTER, TOKEN_NEEDED, TOKEN_SCOPE, USAGE, INTERRUPTED.
   */
  query(query: unknown, options?: QueryOptions): Promise<QueryAnswer> {
    return this.#own.query(query, options);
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
  follow(options?: FollowOptions): AsyncGenerator<CommittedBlock, void, undefined> {
    return this.#own.follow(options);
  }

  /**
   * The items of committed blocks in the order of the chain, each once, live. Save an item's `cursor` with what the
   * item changes, and pass it as `after` at the next start.
   *
   * Rejects as `follow` does, with CURSOR_LOST when the confirmed chain does not have the cursor's block, and with
   * BLOCK_UNREADABLE for a block whose data has no format of this version.
   */
  followItems(options?: FollowItemsOptions): AsyncGenerator<ChainItem, void, undefined> {
    return this.#own.followItems(options);
  }

  /**
   * The committed head, confirmed on a quorum of nodes after this call began. Only the leader can answer, so it waits
   * for one.
   *
   * Rejects with NOT_CONFIRMED or NO_SEQUENCER (gave up), WRONG_CLUSTER, TOKEN_NEEDED, INTERRUPTED.
   */
  head(options?: CallOptions): Promise<ConfirmedHead> {
    return this.#own.head(options);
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
    return this.#closable(options, (signal) => this.#registry.call('addLane', { id, signal }));
  }

  /**
   * Removes a lane permanently. Its name cannot be used again. Its data is kept unless `purge` is set, which also works
   * for a lane that is already removed.
   *
   * Rejects as `addLane` does, and with LANE_NOT_FOUND.
   */
  async removeLane(name: string, options?: RemoveLaneOptions): Promise<RemovedLane> {
    const id = laneNameOf(name);
    const query = { purge: booleanOf(options, 'purge') };
    return this.#closable(options, (signal) => this.#registry.call('removeLane', { id, query, signal }));
  }

  /** What each address answers now. An address that gives no answer says why, and is no error. */
  status(options?: CallOptions): Promise<SequencerAnswer[]> {
    return this.#own.status(options);
  }

  /**
   * Ends the connections. Calls of `submit`, `submitEach`, `query`, `head`, `addLane` and `removeLane` that wait
   * reject with INTERRUPTED, also those of handles. A `follow` goes on, and a later call connects again.
   */
  close(): void {
    const reason = new Error('the client was closed');
    for (const call of [...this.#running]) call.abort(reason);
    this.#own.session.interruptAll(reason);
    this.#handles.interruptAll(reason);
    this.#sequencers.close();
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

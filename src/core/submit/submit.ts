// The client side of `seq submit`: cuts a byte stream into items with the keys `<prefix>:<number>`, and puts them into
// the chain through a session. Nothing is skipped: the first item that cannot be taken ends the run, and the error has
// its number. Only an item that the producer refuses is reported and passed over.
import { askKey, type RemoteStatus, type SequencerAccess } from '../sequencer-api/sequencer-client.js';
import type { Receipt } from '../ports/ports.js';
import type { Attempt } from './attempts.js';
import { mostBytes } from './batch.js';
import { withoutResult, type Outgoing, type Settled } from './call.js';
import { Checkpoints, NOTHING_DONE, type Checkpoint } from './checkpoint.js';
import { readItems, type RawItem } from './item-reader.js';
import { submitStream } from './item-stream.js';
import { Sequencers, type SequencersOptions } from './sequencers.js';
import { Session, type SessionOptions } from './session.js';

export interface SubmitProgress {
  /** All items done, resumed ones included. `sent` counts those of this run. */
  items: number;
  bytes: number;
  sent: number;
  duplicates: number;
  last: Receipt | null;
  /** '' when nothing is wrong. Otherwise what it is waiting for. */
  waiting: string;
}

export interface SubmitPlan {
  /** The whole input, from its first byte. */
  input: AsyncIterable<Buffer>;
  binary: boolean;
  keyPrefix: string;
  /** The point that an earlier run reached. The input is checked against it. */
  from?: Checkpoint;
  /** Attempts of earlier runs that may have committed items after `from`. */
  earlierAttempts?: readonly Attempt[] | undefined;
}

export interface FoundChain {
  cluster: string;
  lane: string;
  dedupWindow?: RemoteStatus['dedupWindow'];
  /** The sequencer that has been found. */
  url: string;
  access: SequencerAccess;
  /** Whether the sequencer remembers an item with this key. Undefined when it does not say. */
  remembers(key: string): Promise<boolean | undefined>;
}

export interface SubmitOptions extends SequencersOptions, SessionOptions {
  signal: AbortSignal;
  /**
   * Called once a sequencer is found, before anything is read or sent. It may read the state of an earlier run on this
   * cluster.
   */
  plan(chain: FoundChain): Promise<SubmitPlan>;
  onProgress?(progress: SubmitProgress): void;
  /** Called after every batch, before the next is sent. */
  onCheckpoint?(checkpoint: Checkpoint): void;
  /** Called with every item that has its receipt now, in order, each once. */
  onReceipts?(items: readonly RawItem[], receipts: readonly Receipt[]): void;
  wantsResults?: boolean;
  /**
   * Called with receipts and their results, and with refused items. With it, the run continues after a refused item.
   */
  onSettled?(items: readonly Outgoing[], outcomes: readonly Settled[]): void;
  /** Awaited before more items go out, and at the end. */
  between?(): Promise<unknown>;
  /** Called before the items up to this number go out. */
  onSending?(lastItem: number): void;
  /** Called when the run fails with nothing in flight. Only these attempts may have committed further items. */
  onUnconfirmed?(attempts: readonly Attempt[]): void;
  /** Called once, when no earlier run can have committed a later item: at the first new item, or else at the end. */
  onCaughtUp?(): void;
}

export interface SubmitSummary {
  /** Items of the input that are in the chain, and how many of them an earlier run had put there (not sent again). */
  items: number;
  resumed: number;
  /** Items that were in the chain already when this run sent them for the first time. */
  duplicates: number;
  /** Items that were sent again in this run and recognised: the first sending had arrived. */
  resent: number;
  /** Items that the producer refused in this run. They count in `items`. */
  refused: number;
  bytes: number;
  first: Receipt | null;
  last: Receipt | null;
  retries: number;
  /** The address that was used last. */
  url?: string | undefined;
  elapsedMs: number;
}

export async function submitItems(options: SubmitOptions): Promise<SubmitSummary> {
  const sequencers = new Sequencers(options, options.timing?.statusMs);
  try {
    return await submitThrough(sequencers, options);
  } finally {
    sequencers.close();
  }
}

async function submitThrough(sequencers: Sequencers, options: SubmitOptions): Promise<SubmitSummary> {
  const session = new Session(sequencers, options);
  const startedAt = performance.now();
  const { signal } = options;
  const known = { duplicates: 0, resent: 0, refused: 0 };
  const report = (waiting: string, { items, bytes, last }: Checkpoint, resumed: number): void =>
    options.onProgress?.({ items, bytes, sent: items - resumed, duplicates: known.duplicates, last, waiting });

  const status = await session.connect({ signal, noun: 'line', onSetback: (why) => report(why, NOTHING_DONE, 0) });
  const plan = await options.plan({
    cluster: status.cluster,
    lane: status.lane,
    dedupWindow: status.dedupWindow,
    url: session.url!,
    access: sequencers.access,
    remembers: (key) => askKey(session.url!, sequencers.access, key, signal),
  });
  const done = new Checkpoints(plan.binary);
  const tell = (waiting = ''): void => report(waiting, done.current, done.resumed);
  const input = plan.from && plan.from.items > 0 ? done.skip(plan.input, plan.from, tell) : plan.input;
  let hasNewItems = false;
  const { retries } = await submitStream(session, keyed(input, plan, status.limits), {
    signal,
    limits: status.limits,
    noun: plan.binary ? 'frame' : 'line',
    onSetback: tell,
    hasChanged: () => hasNewItems,
    onSending: (lastItem) => options.onSending?.(lastItem),
    onUnconfirmed: (attempts) => options.onUnconfirmed?.(attempts),
    earlierAttempts: plan.earlierAttempts,
    wantsResults: options.wantsResults,
    between: async () => options.between?.(),
    onRefused:
      options.onSettled &&
      ((item, refused) => {
        done.advance([item], [null]);
        known.refused += 1;
        options.onSettled?.([item], [{ refused }]);
        options.onCheckpoint?.(done.current);
      }),
    onReceipts(items, { receipts: sequenced, duplicates, resent }) {
      const receipts = options.wantsResults ? sequenced.map(withoutResult) : sequenced;
      done.advance(items, receipts);
      // A block that existed when this run began holds nothing of this run, however often a batch was sent.
      const older = receipts.filter(({ height }) => height <= status.height).length;
      known.duplicates += older;
      const isFirstNew = !hasNewItems && older < receipts.length;
      hasNewItems ||= isFirstNew;
      known[resent ? 'resent' : 'duplicates'] += Math.max(0, Math.min(duplicates, receipts.length) - older);
      options.onReceipts?.(items, receipts);
      options.onSettled?.(items, sequenced);
      options.onCheckpoint?.(done.current);
      if (isFirstNew) options.onCaughtUp?.();
      tell();
    },
  });
  if (!hasNewItems) options.onCaughtUp?.();
  const { items, bytes, first, last } = done.current;
  const elapsedMs = performance.now() - startedAt;
  return { items, resumed: done.resumed, ...known, bytes, first, last, retries, url: session.url, elapsedMs };
}

async function* keyed(
  input: AsyncIterable<Buffer>,
  { binary, keyPrefix, from }: SubmitPlan,
  limits: RemoteStatus['limits'],
): AsyncGenerator<(RawItem & Outgoing)[]> {
  const keyOf = (number: number): string => `${keyPrefix}:${number}`;
  const limitOf = (number: number): number => mostBytes(keyOf(number), limits);
  for await (const items of readItems(input, { binary, firstNumber: (from?.items ?? 0) + 1, limitOf }))
    yield items.map(({ number, data, consumed }) => ({
      number,
      key: keyOf(number),
      data,
      bytes: data.length,
      consumed,
    }));
}

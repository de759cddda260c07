// A sequencer's live feed of committed blocks (`GET /v1/blocks?from=H`), read until stopped, each block with its time
// of arrival. A feed that ends by itself is an error. A watcher must not take silence for "nothing was committed".
import type { CommittedBlock } from '../core/ports/ports.js';
import { itemCountOf } from '../core/format/chain/items.js';
import { fetchFromPeer } from '../core/sequencer-api/peer-feed.js';

export interface FeedBlock {
  height: number;
  epoch: number;
  items: number;
  bytes: number;
  /** performance.now() of this process. */
  arrivedAtMs: number;
}

export interface Feed {
  stop(): void;
  /** Why the feed broke off. Null while it runs and after `stop`. */
  readonly broken: string | null;
}

/** A feed of the lab may be quiet for as long as its sequencer is paused. */
const IDLE_MS = 86_400_000;

/** The blocks from `from` on, each checked as a follower checks a peer's. Throws SeqError when the feed ends. */
export function liveBlocks(url: string, from: number, signal: AbortSignal): AsyncGenerator<CommittedBlock> {
  return fetchFromPeer({ url, after: { height: from - 1, hash: null }, idleMs: IDLE_MS, signal });
}

export function readFeed(port: number, from: number, onBlock: (block: FeedBlock) => void): Feed {
  const stopped = new AbortController();
  const feed = { broken: null as string | null, stop: () => stopped.abort() };
  const read = async (): Promise<void> => {
    for await (const { height, epoch, data } of liveBlocks(`http://127.0.0.1:${port}`, from, stopped.signal))
      onBlock({ height, epoch, items: itemCountOf(data), bytes: data.length, arrivedAtMs: performance.now() });
  };
  read().catch((error: unknown) => {
    if (!stopped.signal.aborted) feed.broken = (error as Error).message;
  });
  return feed;
}

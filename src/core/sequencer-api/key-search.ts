// Searches the blocks below the de-duplication window for a key. No index covers them, so they are read from the
// sequencers, in growing ranges from the newest to the oldest: a key that somebody asks about is usually recent.
import { SeqError } from '../errors/errors.js';
import { ProgressCounter, type ReportProgress } from '../text/progress.js';
import { keyNamesOf, keysOf } from '../format/chain/items.js';
import { fetchFromPeer } from './peer-feed.js';
import { askStatus, type SequencerAccess } from './sequencer-client.js';
import type { Height } from '../protocol/types.js';

export interface KeySearchOptions {
  urls: readonly string[];
  access: SequencerAccess;
  matches(key: string): boolean;
  /** The oldest block to read, 1 by default. */
  from?: Height;
  /** The newest block to read. Undefined: the highest head of the sequencers. */
  to: Height | undefined;
  statusTimeoutMs: number;
  signal: AbortSignal;
  progress?: ReportProgress | undefined;
}

export interface KeySearch {
  position?: { height: Height; index: number };
  /** The blocks up to this height were not read. Undefined if even the head is unknown. */
  unreadTo: Height | undefined;
  failures: { url: string; why: string }[];
}

const FIRST_RANGE_BLOCKS = 64;

export async function searchKey(options: KeySearchOptions): Promise<KeySearch> {
  const { urls, access, matches, from = 1, statusTimeoutMs, signal } = options;
  const answers = await Promise.all(urls.map((url) => askStatus(url, access, statusTimeoutMs)));
  const failures = answers.flatMap((one) => (one.answered ? [] : [{ url: one.url, why: one.why }]));
  const stores = answers.filter((one) => one.answered).sort((a, b) => b.status.height - a.status.height);
  let to = options.to ?? stores[0]?.status.height;
  if (to === undefined) return { unreadTo: undefined, failures };
  const searched = new ProgressCounter(options.progress);
  searched.expect(to + 1 - Math.min(to + 1, ...stores.map(({ status }) => Math.max(from, status.firstHeight ?? 1))));
  for (const { url, status } of stores) {
    const { height } = status;
    const firstHeight = Math.max(from, status.firstHeight ?? 1);
    try {
      for (let blocks = FIRST_RANGE_BLOCKS; to >= firstHeight && to <= height; blocks *= 2) {
        const below: Height = Math.max(firstHeight - 1, to - blocks);
        // A range arrives oldest first, and a forgotten key may have been used again.
        let position: KeySearch['position'];
        for await (const block of fetchFromPeer({ ...access, url, after: { height: below, hash: null }, to, signal })) {
          searched.advance(1);
          if (!keyNamesOf(block.data).some(matches)) continue;
          const { index } = keysOf(block.data).find((item) => matches(item.key))!;
          position = { height: block.height, index };
        }
        if (position) return { position, unreadTo: below, failures };
        to = below;
      }
    } catch (error) {
      if (!(error instanceof SeqError) || signal.aborted) throw error;
      failures.push({ url, why: `${error.message} (${error.why})` });
    }
  }
  return { unreadTo: to, failures };
}

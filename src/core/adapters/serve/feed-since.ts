// Starts a feed at a time (docs/HTTP.md).
import { findTimeStart } from '../../base/time-search.js';
import { formatSince } from '../../base/time-text.js';
import type { Height } from '../../protocol/types.js';
import { stopping } from '../../routing/envelope.js';
import { BLOCK_FEED, type FeedForm, type FeedSource } from './feed.js';
import { movedFailure } from './moved.js';

/** The first height at or after the time, or the height above the head. `beforeRead` may throw to end the search. */
export async function findFeedStart(
  source: FeedSource,
  sinceMs: number,
  { signal, beforeRead }: { signal: AbortSignal; beforeRead: (height: Height) => void },
): Promise<Height> {
  const { height: head, firstHeight: preferredFrom = 1 } = source.status();
  const timestampAt = async (height: Height): Promise<number> => {
    beforeRead(height);
    for await (const { timestamp } of source.follow(height, signal)) return timestamp;
    throw stopping();
  };
  const { height, isBefore } = await findTimeStart({ head, preferredFrom, timestampAt }, sinceMs);
  return isBefore ? height + 1 : height;
}

/** Older blocks still arrive after the search if the time is in the future, or if this sequencer lags. */
export function skipBefore(sinceMs: number, form: FeedForm, to: Height): FeedForm {
  const end = to === Infinity ? '' : `&to=${to}`;
  const path = `/${form === BLOCK_FEED ? 'blocks' : 'items'}?since=${formatSince(sinceMs)}${end}`;
  let isReached = false;
  return {
    ...form,
    piecesOf(block) {
      isReached = block.timestamp >= sinceMs;
      return isReached ? form.piecesOf(block) : [];
    },
    // Until the time is reached, no height can replace it.
    moved: (status, from) => (isReached ? form.moved(status, from) : form.failed(movedFailure(status, path))),
  };
}

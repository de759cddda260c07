// The parameter `since` of the feeds (docs/HTTP.md).
import { findTimeStart } from '../../base/time-search.js';
import { tryParseSince } from '../../base/time-text.js';
import type { Height } from '../../protocol/types.js';
import { malformed, stopping } from '../../routing/envelope.js';
import { BLOCK_FEED, type FeedForm, type FeedSource } from './feed.js';
import { movedFailure } from './moved.js';

/** Returns ms since 1970, or undefined if the feed does not start at a time. Throws 400. */
export function parseSince({ since, from, after }: Record<string, unknown>): number | undefined {
  // Earlier releases ignore `since` beside these, and such requests must keep working.
  if (since === undefined || from !== undefined || after !== undefined) return undefined;
  const sinceMs = typeof since === 'string' ? tryParseSince(since, Date.now()) : undefined;
  if (sinceMs !== undefined) return sinceMs;
  throw malformed(
    'the parameter "since" is invalid',
    'its value must be a time with a zone (2026-03-01T12:00:00Z, with %2B for +), an age (8h), or ms since 1970',
  );
}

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
  const path = `/${form === BLOCK_FEED ? 'blocks' : 'items'}?since=${Math.max(0, sinceMs)}${end}`;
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

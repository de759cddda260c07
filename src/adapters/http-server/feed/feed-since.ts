// Starts a feed at a time (docs/HTTP.md).
import type { FastifyReply } from 'fastify';
import { findTimeStart } from '../../../core/base/time-search.js';
import { formatSince } from '../../../core/text/time-text.js';
import type { Height } from '../../../core/protocol/types.js';
import { stopping } from '../../../core/routing/envelope.js';
import type { FeedForm, FeedSource } from './feed.js';
import type { RequestParameters } from '../request-parameters.js';

/** Says how `since` was read. A line in the feed would break its readers, so this is a header. */
export function addSinceNotice(reply: FastifyReply, parameters: RequestParameters): void {
  const notice = parameters.tryGet('since')?.notice;
  if (notice !== undefined) void reply.header('seq-notice', `since=${notice}`);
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
export function skipBefore(sinceMs: number, form: FeedForm): FeedForm {
  let isReached = false;
  return {
    ...form,
    piecesOf(block) {
      isReached = block.timestamp >= sinceMs;
      return isReached ? form.piecesOf(block) : [];
    },
    // Until the time is reached, no height can replace it.
    moved: (from, continueAt) =>
      isReached ? form.moved(from, continueAt) : form.failed(continueAt({ since: formatSince(sinceMs) })),
  };
}

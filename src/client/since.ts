// The client searches for `since` itself, by reading blocks, so no sequencer can ignore the time.
import { isDate } from 'node:util/types';
import { SeqError } from '../core/errors/errors.js';
import type { SequencerError } from '../core/net/http-answer.js';
import type { TimestampSource } from '../core/base/time-search.js';
import { numberAsMoment, tryParseSince, type Moment } from '../core/text/time-text.js';
import { callRoute, type RouteCall } from '../core/sequencer-api/call-route.js';
import { refuseTrimmed } from '../core/sequencer-api/peer-feed.js';
import { hostOf } from '../core/sequencer-api/sequencer-probes.js';
import type { RemoteStatus } from '../core/sequencer-api/sequencer-routes.js';
import { usage } from './errors.js';

let hasWarned = false;

/** The option `since` in ms since 1970. Throws USAGE. */
export function sinceOf(since: unknown): number | undefined {
  if (since === undefined || since === null) return undefined;
  const moment = momentOf(since);
  if (moment === undefined || !Number.isFinite(moment.ms))
    throw usage('since must be a Date, Unix seconds or ms, a time with a zone, or an age', "{ since: '8h' }");
  // Only once, because a consumer that polls would fill its log.
  if (moment.notice !== undefined && !hasWarned) process.emitWarning(`since: ${moment.notice}`, 'SeqWarning');
  hasWarned ||= moment.notice !== undefined;
  return moment.ms;
}

function momentOf(since: unknown): Moment | undefined {
  if (typeof since === 'string') return tryParseSince(since, Date.now());
  if (typeof since === 'number') return numberAsMoment(since);
  return isDate(since) ? { ms: since.getTime() } : undefined;
}

/** Reads fail as a feed does, with BLOCK_TRIMMED or PEER_UNREACHABLE. */
export function remoteTimestamps(
  status: RemoteStatus,
  call: RouteCall<'getBlock'>,
  onRefusal: (error: SequencerError) => void,
): TimestampSource {
  return {
    head: status.height,
    preferredFrom: status.firstHeight ?? 1,
    async timestampAt(height) {
      const reply = await callRoute('getBlock', { ...call, id: height, sliding: true });
      if (reply.outcome === 'accepted' && reply.value.timestamp !== undefined) return reply.value.timestamp;
      if (reply.outcome === 'refused') {
        onRefusal(reply.error);
        refuseTrimmed(call.url, height, reply.error);
      }
      throw new SeqError({
        code: 'PEER_UNREACHABLE',
        message: `${hostOf(call.url)} did not return block ${height} during the search for the start time`,
        why: reply.outcome === 'accepted' ? 'the response has no timestamp' : reply.why,
        changed: 'nothing',
        next: [],
        retryable: true,
      });
    },
  };
}

// Reads the parameter `since` of the feeds (docs/HTTP.md), and passes it on to other sequencers.
import type { FastifyReply, FastifyRequest } from 'fastify';
import { formatSince, tryParseSince, type Moment } from '../../base/time-text.js';
import { malformed } from '../../routing/envelope.js';

/** Undefined if the feed does not start at a time, and null for an invalid value. */
function readSince(query: unknown): Moment | null | undefined {
  const { since, from, after } = query as Record<string, unknown>;
  // Earlier releases ignore `since` beside these, and such requests must keep working.
  if (since === undefined || from !== undefined || after !== undefined) return undefined;
  return (typeof since === 'string' && tryParseSince(since, Date.now())) || null;
}

/** Returns ms since 1970, or undefined if the feed does not start at a time. Throws 400. */
export function parseSince(query: unknown): number | undefined {
  const moment = readSince(query);
  if (moment !== null) return moment?.ms;
  throw malformed(
    'the parameter "since" is invalid',
    'its value must be a time with a zone (2026-03-01T12:00:00Z, with %2B for +), an age (8h), Unix seconds ' +
      '(10 digits), or ms since 1970',
  );
}

/** Says how `since` was read. A line in the feed would break its readers, so this is a header. */
export function addSinceNotice(reply: FastifyReply): void {
  const notice = readSince(reply.request.query)?.notice;
  if (notice !== undefined) void reply.header('seq-notice', `since=${notice}`);
}

/** The URL for a relay or a redirect. It has `since` in ms, because release 0.6.0 reads every number as ms. */
export function urlWithExplicitSince({ url, query }: FastifyRequest): string {
  const moment = readSince(query);
  return moment ? url.replace(/([?&]since=)[^&]*/, (_, name: string) => name + formatSince(moment.ms)) : url;
}

// The routes whose answers may never end: `GET /v1/blocks` and `GET /v1/items`.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { SequencerApi } from '../../../core/ports/ports.js';
import type { Cursor } from '../../../core/format/chain/cursor.js';
import { EVENT_STREAM, JSON_TYPE } from '../../../core/format/http/routes.js';
import type { LaneDirectory } from '../../../core/host/directory.js';
import { FINAL_HEIGHT_HEADER, REPLICATION_HEADER } from '../../../core/sequencer-api/peer-feed.js';
import type { Height } from '../../../core/protocol/types.js';
import { failureFrom, HttpError, malformed, stopping } from '../../../core/routing/envelope.js';
import { RELAY_HEADER } from '../../../core/routing/leader-port.js';
import type { CallerMeter } from '../callers/caller-meter.js';
import { BLOCK_FEED, Feed, feedHeaders, type FeedForm, type FeedOptions, type FeedSource } from './feed.js';
import { addSinceNotice, findFeedStart, skipBefore } from './feed-since.js';
import type { FeedKind, FeedSlots } from './feed-slots.js';
import { AS_ARRAY, AS_EVENTS, AS_LINES, itemFeed, type Framing } from './item-feed.js';
import type { LargeBlocks } from './large-blocks.js';
import type { HttpLimits } from '../limits/limits.js';
import { refuseOtherChain } from '../other-chain.js';
import type { ReadIndex } from '../../../core/routing/read-index.js';
import type { TimeSlicer } from '../limits/time-slicer.js';
import { rangeFacts } from '../routes/read-routes.js';
import { RequestParameters } from '../request-parameters.js';
import { findStoredLane, requireOnStoredChain, storedSource } from './stored-feed.js';
import type { ApiRequest } from '../api-request.js';

export interface FeedRouteOptions extends Pick<FeedOptions, 'stallMs' | 'heartbeatMs' | 'pace' | 'closing'> {
  /** Who answers this request. Throws for a lane that does not run here. */
  apiOf(request: ApiRequest): SequencerApi;
  /** In front of every path. */
  prefix: string;
  feeds: FeedSlots;
  callers: CallerMeter;
  largeBlocks: LargeBlocks;
  /** Consumers queue apart from all other readers, whose turn would otherwise come after a thousand of them. */
  consumerPace: TimeSlicer;
  directory: LaneDirectory;
  limitsOf(api: SequencerApi): HttpLimits;
  limitsFor(maxBlockBytes: number): HttpLimits;
  indexOf(api: SequencerApi): ReadIndex;
  authorize(request: FastifyRequest): void;
  draining(): AbortSignal | undefined;
}

interface Range {
  from: Height;
  to: Height;
  after?: Cursor;
  /** Replaces `from`. */
  sinceMs?: number | undefined;
}

/** A running lane, or one that is only stored. */
interface FeedLane {
  parameters: FeedParameters;
  source: FeedSource;
  sequencer?: SequencerApi;
  limits: HttpLimits;
  finalHeight?: Height | undefined;
  /** Throws if the feed cannot start there. */
  requireStart(range: Range): Promise<void> | void;
}

type FeedParameters = RequestParameters<'followBlocks' | 'followItems'>;

async function openLane(
  parameters: FeedParameters,
  of: 'blocks' | 'items',
  options: FeedRouteOptions,
): Promise<FeedLane> {
  const { directory } = options;
  const stored = await findStoredLane(parameters, directory);
  if (stored) {
    refuseOtherChain(parameters.get('chain'), { status: () => ({ ...directory.status(), ...stored }) });
    return {
      parameters,
      source: storedSource(stored),
      limits: options.limitsFor(stored.maxBlockBytes),
      finalHeight: stored.entry?.finalBlock?.height,
      requireStart: ({ after }) => requireOnStoredChain(stored, after),
    };
  }
  const api = options.apiOf(parameters.request);
  if (of === 'items') refuseOtherChain(parameters.get('chain'), api);
  return {
    parameters,
    source: api,
    sequencer: api,
    limits: options.limitsOf(api),
    async requireStart({ from, after }) {
      if (after) await options.indexOf(api).requireCursor(after);
      // A feed of blocks waits for any height, as it was released.
      else if (of === 'items') await options.indexOf(api).requireNear(from);
    },
  };
}

export function feedRoutes(app: FastifyInstance, options: FeedRouteOptions): void {
  const { prefix } = options;
  const method = ['GET', 'HEAD'];

  app.route({
    method,
    url: `${prefix}/blocks`,
    async handler(request, reply) {
      const parameters = new RequestParameters(request, 'followBlocks');
      const lane = await openLane(parameters, 'blocks', options);
      await serve(lane, reply, BLOCK_FEED, rangeOf(parameters), options);
    },
  });

  app.route({
    method,
    url: `${prefix}/items`,
    async handler(request, reply) {
      const framing = framingOf(request);
      try {
        const parameters = new RequestParameters(request, 'followItems');
        const lane = await openLane(parameters, 'items', options);
        const range = itemRangeOf(parameters);
        // An array is of no use before its end.
        if (framing === AS_ARRAY && range.to === Infinity && lane.sequencer)
          range.to = Math.max(lane.sequencer.status().height, range.after?.height ?? 0);
        await serve(lane, reply, itemFeed(framing, range.after, lane.source.status().lane), range, options);
      } catch (error) {
        await sendItemFeedError(reply, error, options.callers);
      }
    },
  });
}

/**
 * Rethrows the error, unless the reader needs it as an event. An EventSource gives up for good at an error status, but
 * connects again when a feed ends.
 */
export async function sendItemFeedError(reply: FastifyReply, error: unknown, callers: CallerMeter): Promise<void> {
  const { request } = reply;
  const failure = failureFrom(error);
  if (framingOf(request) !== AS_EVENTS || !failure.retryable || RELAY_HEADER in request.headers) throw error;
  callers.countError(request, failure.code);
  const form = itemFeed(AS_EVENTS, undefined);
  await reply
    .code(200)
    .headers(feedHeaders(form))
    .send(`${form.opening}${form.failed(failure)}`);
}

function framingOf({ headers: { accept = '' } }: FastifyRequest): Framing {
  const types = accept.split(',').map((one) => one.split(';')[0]!.trim().toLowerCase());
  if (types.includes(EVENT_STREAM)) return AS_EVENTS;
  return types.every((type) => type === JSON_TYPE) ? AS_ARRAY : AS_LINES;
}

/** Throws what is wrong with the range that a feed is asked for. */
function rangeOf(parameters: FeedParameters, defaultFrom?: Height): Range {
  const sinceMs = parameters.get('since')?.ms;
  const from = sinceMs === undefined ? (parameters.get('from') ?? defaultFrom) : 1;
  if (from === undefined)
    throw malformed('the parameter "from" is missing', 'a block feed starts at a height, or at the time in "since"');
  const to = parameters.get('to') ?? Infinity;
  if (to < from) throw malformed('"to" is less than "from"', 'a block feed returns blocks in ascending order');
  return { from, to, sinceMs };
}

function itemRangeOf(parameters: RequestParameters<'followItems'>): Range {
  if (parameters.has('from') && parameters.has('after'))
    throw malformed(
      'the parameters "from" and "after" are both given',
      'a block feed starts either at a height or after a cursor',
    );
  if (!parameters.has('from') && !parameters.has('after'))
    parameters.rejectUnknown('a misspelt "from" or "after" would start the feed at block 1');
  const range = rangeOf(parameters, 1);
  // An EventSource connects again with its first URL.
  const after = parameters.get('Last-Event-ID') ?? parameters.get('after');
  return after === undefined ? range : { from: after.height, to: range.to, after };
}

function kindOf({ headers }: FastifyRequest, form: FeedForm, isStored: boolean): FeedKind {
  if (form !== BLOCK_FEED) return 'consumer';
  if (headers[REPLICATION_HEADER] !== undefined) return 'replication';
  return isStored ? 'range' : 'consumer';
}

async function serve(
  { parameters, source, sequencer, limits, finalHeight, requireStart }: FeedLane,
  reply: FastifyReply,
  form: FeedForm,
  range: Range,
  options: FeedRouteOptions,
): Promise<void> {
  const { request } = reply;
  const { sinceMs } = range;
  if (sinceMs !== undefined) addSinceNotice(reply, parameters);
  const to = Math.min(range.to, finalHeight ?? Infinity);
  if (finalHeight !== undefined) void reply.header(FINAL_HEIGHT_HEADER, finalHeight);
  // A feed's place is for somebody who reads. HEAD reads nothing, so it gets the headers alone.
  if (request.method === 'HEAD') return reply.headers(feedHeaders(form)).send();
  const { feeds, closing } = options;
  if (closing.aborted) throw stopping();
  const { lane, height, firstHeight: firstStored = 1 } = source.status();
  const kind = kindOf(request, form, to <= height);
  const isConsumer = kind === 'consumer';
  const freeSlot = feeds.take(kind, lane, limits);
  let freeBackupSlot: (() => void) | undefined;
  // Each reader of the backup holds a file of it in memory.
  const beforeRead = (at: Height): void => {
    if (isConsumer && at < firstStored) freeBackupSlot ??= feeds.take('range', lane, limits);
  };
  feeds.open += 1;
  try {
    if (sinceMs === undefined) beforeRead(range.from);
    await requireStart(range);
    const from =
      sinceMs === undefined ? range.from : await findFeedStart(source, sinceMs, { signal: closing, beforeRead });
    const authorize = (): void => options.authorize(request);
    const feed = new Feed(source, reply, sinceMs === undefined ? form : skipBefore(sinceMs, form), {
      ...options,
      sequencer,
      from,
      to,
      authorize,
      target: () => parameters.toTarget(),
      resumedTarget: (start) => parameters.toResumedTarget({ ...start, to: to === Infinity ? undefined : to }),
      draining: kind === 'replication' && to <= height ? undefined : options.draining(),
      firstStored,
      onStoreReached: () => freeBackupSlot?.(),
      ...(isConsumer && {
        pace: options.consumerPace,
        memory: { blocks: options.largeBlocks, lane, maxBytes: limits.maxFeedBlockBytes },
      }),
    });
    await feed.run().finally(isConsumer ? options.callers.addConsumer(request, lane, feed.progress) : undefined);
  } catch (error) {
    const failure = failureFrom(error);
    if (failure.status === 404) failure.facts = { ...failure.facts, ...rangeFacts(source) };
    throw new HttpError(failure);
  } finally {
    feeds.open -= 1;
    freeSlot();
    freeBackupSlot?.();
  }
}

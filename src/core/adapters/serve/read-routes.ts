// The HTTP routes for reading: blocks, the confirmed head, and the status.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { CommittedBlock, SequencerApi } from '../../base/ports.js';
import { blockLine, writeFeed } from './feed.js';
import { envelope, failureFrom, HttpError, malformed, unavailable } from './envelope.js';
import { ID_HEADER } from './forward.js';
import { maxItemBytes, MAX_KEY_BYTES, type HttpLimits } from './limits.js';
import { refuseOtherChain } from './other-chain.js';
import type { Shares } from './shares.js';

export interface ReadRouteOptions {
  /** Who answers this request. Throws for a lane that does not run here. */
  apiOf(request: FastifyRequest): SequencerApi;
  /** In front of every path. */
  prefix: string;
  /** The feeds that are being served now: how many, and their weight by lane. */
  feeds: { open: number; shares: Shares };
  limitsOf(api: SequencerApi): HttpLimits;
  headMs: number;
  stallMs: number;
  /** Aborted when the server closes: ends live feeds. */
  closing: AbortSignal;
  draining(): AbortSignal | undefined;
}

/** The path of a feed ends so. */
export const FEED_ROUTE = '/blocks';
/** What the feeds of one lane may weigh together. A feed of larger blocks weighs more. */
const FEEDS_WEIGHT = 1 << 20;

interface FeedQuery {
  from?: string;
  to?: string;
}

/** Digits only (`1e3` and `0x10` are not heights), from 1, within 2^53−1. */
export function heightOf(text: unknown, name: string): number {
  const height = typeof text === 'string' && /^\d{1,16}$/.test(text) ? Number(text) : NaN;
  if (!(height >= 1 && height <= Number.MAX_SAFE_INTEGER))
    throw malformed(`${name} is not a height`, 'a height is written in decimal digits, from 1 to 2^53-1');
  return height;
}

export function readRoutes(app: FastifyInstance, options: ReadRouteOptions): void {
  blockRoute(app, options);
  feedRoutes(app, options);
  headRoute(app, options);
  statusRoute(app, options);
}

function blockRoute(app: FastifyInstance, { apiOf, prefix, closing }: ReadRouteOptions): void {
  app.get<{ Params: { height: string } }>(`${prefix}/blocks/:height`, async (request, reply) => {
    const api = apiOf(request as FastifyRequest);
    const height = heightOf(request.params.height, 'the last part of the path');
    const facts = rangeFacts(api);
    const block = height <= facts.floor ? await olderBlock(api, height, closing) : api.block(height);
    if (block) return reply.type('application/json').send(blockLine(block));
    throw new HttpError({
      status: 404,
      code: 'NO_BLOCK',
      message: `there is no block ${height} here`,
      retryable: true,
      why: `the highest committed block here is ${facts.head}`,
      next: [`GET /v1/blocks?from=${height} waits for it`],
      facts,
    });
  });
}

/** Throws what is wrong with the heights that a feed is asked for. */
function rangeOf({ from: first, to: last }: FeedQuery): { from: number; to?: number } {
  const from = heightOf(first, 'from');
  if (last === undefined) return { from };
  const to = heightOf(last, 'to');
  if (to < from) throw malformed('to is below from', 'a feed goes upwards');
  return { from, to };
}

function feedRoutes(app: FastifyInstance, options: ReadRouteOptions): void {
  const { apiOf, prefix, feeds, limitsOf, closing, stallMs } = options;
  const path = `${prefix}${FEED_ROUTE}`;
  // A feed's place is for somebody who reads. HEAD reads nothing, so it gets the headers alone.
  app.head<{ Querystring: FeedQuery }>(path, async (request, reply) => {
    apiOf(request as FastifyRequest);
    rangeOf(request.query);
    return reply.type('application/x-ndjson').header('cache-control', 'no-store').send();
  });
  app.get<{ Querystring: FeedQuery }>(path, { exposeHeadRoute: false }, async (request, reply) => {
    const api = apiOf(request as FastifyRequest);
    const range = rangeOf(request.query);
    if (closing.aborted) throw unavailable('STOPPING', 'this sequencer is stopping', 'ask another one');
    const { lane } = api.status();
    const { maxFeeds } = limitsOf(api);
    const weight = Math.floor(FEEDS_WEIGHT / maxFeeds);
    if (!feeds.shares.hasRoom(lane, weight, FEEDS_WEIGHT))
      throw unavailable('TOO_MANY_FEEDS', `${feeds.open} feeds are being served`, 'each holds memory of its own', 5000);
    feeds.shares.add(lane, weight);
    feeds.open += 1;
    try {
      reply.hijack();
      reply.raw.setHeader(ID_HEADER, api.status().id);
      reply.raw.socket?.setKeepAlive(true, 30_000);
      await writeFeed(api, reply.raw, { ...range, stallMs, signal: closing, draining: options.draining() });
    } catch (error) {
      // The response is hijacked: Fastify does not answer for us any more.
      const failure = failureFrom(error);
      if (failure.status === 404) failure.facts = { ...failure.facts, ...rangeFacts(api) };
      reply.raw
        .writeHead(failure.status, { 'content-type': 'application/json' })
        .end(JSON.stringify(envelope(failure)));
    } finally {
      feeds.open -= 1;
      feeds.shares.add(lane, -weight);
    }
  });
}

function headRoute(app: FastifyInstance, { apiOf, prefix, headMs }: ReadRouteOptions): void {
  app.get(`${prefix}/head`, async (request) => {
    const api = apiOf(request);
    refuseOtherChain(request, api);
    let timer: NodeJS.Timeout | undefined;
    let why = `no quorum confirmed it within ${headMs} ms`;
    const late = new Promise<{ confirmed: false; why: string }>((resolve) => {
      timer = setTimeout(() => resolve({ confirmed: false, why }), headMs);
    });
    // A power cut may take a block that no store has, and a later head would then be lower or another one.
    const stored = api.confirmHead().then(async (head) => {
      if (!head.confirmed || (request.query as { synced?: unknown }).synced === 'false') return head;
      why = `its store did not sync block ${head.height} within ${headMs} ms`;
      return api.synced().then(
        () => head,
        () => late,
      );
    });
    const head = await Promise.race([stored, late]).finally(() => clearTimeout(timer));
    if (head.confirmed) return { height: head.height, hash: head.hash, epoch: head.epoch };
    const { leader, id } = api.status();
    const failure = unavailable('NOT_CONFIRMED', 'the committed head could not be confirmed', head.why).failure;
    if (leader && leader.id !== id && leader.url !== '')
      failure.next = [`ask the leader ${leader.id}: GET ${leader.url.replace(/\/$/, '')}/v1/head`];
    throw new HttpError(failure);
  });
}

function statusRoute(app: FastifyInstance, { apiOf, prefix, limitsOf }: ReadRouteOptions): void {
  app.get(`${prefix}/status`, async (request) => {
    const api = apiOf(request);
    const { maxBlockBytes, maxBatchItems, maxBodyBytes } = limitsOf(api);
    const item = { maxItemBytes: maxItemBytes(maxBlockBytes, MAX_KEY_BYTES), maxKeyBytes: MAX_KEY_BYTES };
    const limits = { maxBlockBytes, ...item, maxBatchItems, maxBodyBytes };
    return { ...api.status(), limits, features: api.submitInOrder ? ['chain', 'after'] : ['chain'] };
  });
}

/** What a 404 says of the store: its head, and the height below its first block. */
function rangeFacts(api: SequencerApi): { head: number; floor: number } {
  const { height, firstHeight = 1 } = api.status();
  return { head: height, floor: firstHeight - 1 };
}

/** A block below the store's first one may be in the backup. Throws BLOCK_TRIMMED where it is not. */
async function olderBlock(api: SequencerApi, height: number, signal: AbortSignal): Promise<CommittedBlock | undefined> {
  try {
    for await (const block of api.follow(height, signal)) return block;
    return undefined;
  } catch (error) {
    const failure = failureFrom(error);
    throw new HttpError({ ...failure, facts: { ...failure.facts, ...rangeFacts(api) } });
  }
}

// The HTTP routes for reading: one block, the confirmed head, and the status.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { CommittedBlock, SequencerApi } from '../../../core/ports/ports.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import { blockLine, type FeedSource } from '../feed/feed.js';
import { failureFrom, HttpError, unavailable } from '../../../core/routing/envelope.js';
import type { HttpLimits } from '../limits/limits.js';
import { refuseOtherChain } from '../other-chain.js';
import { RequestParameters } from '../request-parameters.js';
import { presentStatus } from './status-body.js';

export interface ReadRouteOptions {
  /** Who answers this request. Throws for a lane that does not run here. */
  apiOf(request: FastifyRequest): SequencerApi;
  /** In front of every path. */
  prefix: string;
  limitsOf(api: SequencerApi): HttpLimits;
  headMs: number;
  takesStreams: boolean;
  /** Aborted when the server closes. */
  closing: AbortSignal;
}

export function readRoutes(app: FastifyInstance, options: ReadRouteOptions): void {
  blockRoute(app, options);
  headRoute(app, options);
  statusRoute(app, options);
}

function blockRoute(app: FastifyInstance, { apiOf, prefix, closing }: ReadRouteOptions): void {
  app.get(`${prefix}/blocks/:height`, async (request, reply) => {
    const api = apiOf(request);
    const height = new RequestParameters(request, 'getBlock').get('height');
    const facts = rangeFacts(api);
    const block = height <= facts.floor ? await olderBlock(api, height, closing) : api.block(height);
    if (block) return reply.type('application/json').send(blockLine(block));
    throw new HttpError({
      status: 404,
      code: 'NO_BLOCK',
      message: `this sequencer has no block ${height}`,
      retryable: true,
      why: `this sequencer's highest committed block is ${facts.head}`,
      next: [`GET /v1/blocks?from=${height} waits for it`],
      facts,
    });
  });
}

function headRoute(app: FastifyInstance, { apiOf, prefix, headMs }: ReadRouteOptions): void {
  app.get(`${prefix}/head`, async (request) => {
    const api = apiOf(request);
    const parameters = new RequestParameters(request, 'getHead');
    refuseOtherChain(parameters.get('chain'), api);
    let timer: NodeJS.Timeout | undefined;
    let why = `no quorum confirmed the newest committed block within ${headMs} ms`;
    const late = new Promise<{ confirmed: false; why: string }>((resolve) => {
      timer = setTimeout(() => resolve({ confirmed: false, why }), headMs);
    });
    // A power cut may take a block that no store has, and a later head would then be lower or another one.
    const stored = api.confirmHead().then(async (head) => {
      if (!head.confirmed || parameters.get('synced') === false) return head;
      why = `the leader's store did not sync block ${head.height} to disk within ${headMs} ms`;
      return api.synced().then(
        () => head,
        () => late,
      );
    });
    const head = await Promise.race([stored, late]).finally(() => clearTimeout(timer));
    if (head.confirmed) return presentBody('Head', { height: head.height, hash: head.hash, epoch: head.epoch });
    const { leader, id } = api.status();
    const failure = unavailable('NOT_CONFIRMED', 'the committed head could not be confirmed', head.why).failure;
    if (leader && leader.id !== id && leader.url !== '')
      failure.next = [`ask the leader ${leader.id}: GET ${leader.url.replace(/\/$/, '')}/v1/head`];
    throw new HttpError(failure);
  });
}

function statusRoute(app: FastifyInstance, { apiOf, prefix, limitsOf, takesStreams }: ReadRouteOptions): void {
  app.get(`${prefix}/status`, async (request) => {
    const api = apiOf(request);
    return presentStatus(api, limitsOf(api), takesStreams);
  });
}

/** What a 404 says of the store: its head, and the height below its first block. */
export function rangeFacts(api: FeedSource): { head: number; floor: number } {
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

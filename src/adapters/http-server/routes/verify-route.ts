// GET /v1/verify?from=H&to=H checks a bounded part of this sequencer's own store, and returns two hashes instead of the
// blocks (docs/HTTP.md). The caller continues above `heightTo`, so the server keeps no state.
import { setTimeout } from 'node:timers/promises';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import pLimit from 'p-limit';
import { joinChecks } from '../../../core/format/chain/block-check.js';
import type { BlockCheck } from '../../../core/ports/block-check.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import type { SequencerApi } from '../../../core/ports/ports.js';
import type { Height } from '../../../core/protocol/types.js';
import { malformed, unavailable } from '../../../core/routing/envelope.js';
import { RequestParameters } from '../request-parameters.js';
import { verifyStartRoute } from './verify-start-route.js';

/** A request starts no further step after this time. */
const PAGE_MS = 250;
/** The event loop is left to commits for this long after each step. */
const REST_MS = 2;

interface VerifyRouteOptions {
  prefix: string;
  apiOf(request: FastifyRequest): SequencerApi;
}

export function verifyRoute(app: FastifyInstance, { apiOf, prefix }: VerifyRouteOptions): void {
  // All callers and lanes take turns, so their number does not raise the share of the loop that checks get.
  const inTurn = pLimit(1);

  function step(request: FastifyRequest, from: Height, to: Height): Promise<BlockCheck> {
    return inTurn(async () => {
      // The lane may have stopped, or the caller may have left, while the request waited.
      const api = apiOf(request);
      if (api.checkStore === undefined || request.raw.socket.destroyed)
        throw unavailable('STATE_NOT_READY', 'the store was not checked', 'the store or the connection is closed');
      await setTimeout(REST_MS);
      return api.checkStore(from, to);
    });
  }

  app.get(`${prefix}/verify`, async (request) => {
    const { id, cluster, lane } = apiOf(request).status();
    const parameters = new RequestParameters(request, 'verifyStore');
    const from = parameters.get('from') ?? 1;
    const to = parameters.get('to') ?? Infinity;
    if (to < from) throw malformed('"to" is less than "from"', 'no block would be checked');
    const endAt = performance.now() + PAGE_MS;
    let check = await step(request, from, to);
    while (check.heightTo < Math.min(to, check.height) && performance.now() < endAt)
      check = joinChecks(check, await step(request, check.heightTo + 1, to));
    return presentBody('StoreCheck', { id, cluster, lane, ...check });
  });
  verifyStartRoute(app, prefix, apiOf);
}

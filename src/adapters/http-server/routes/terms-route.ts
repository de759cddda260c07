// GET /v1/terms?below=H&limit=N tells the terms that this sequencer's store shows, newest first (docs/HTTP.md).
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { SequencerApi } from '../../../core/ports/ports.js';
import { presentBody } from '../../../core/format/http/present-body.js';
import { RequestParameters } from '../request-parameters.js';

const MOST_TERMS = 100;

export function termsRoute(
  app: FastifyInstance,
  { apiOf, prefix }: { apiOf(request: FastifyRequest): SequencerApi; prefix: string },
): void {
  app.get(`${prefix}/terms`, async (request) => {
    const api = apiOf(request);
    const parameters = new RequestParameters(request, 'listTerms');
    const limit = Math.min(MOST_TERMS, parameters.get('limit') ?? MOST_TERMS);
    const below = parameters.get('below') ?? Infinity;
    const terms = (api.terms?.(below, limit) ?? []).map((term) => ({
      epoch: term.epoch,
      leader: term.leader,
      heightFrom: term.heightFrom,
      heightTo: term.heightTo,
      firstAt: term.firstAt,
      lastAt: term.lastAt,
      trimmed: term.trimmed,
      gapBeforeMs: term.gapBeforeMs,
    }));
    return presentBody('Terms', { terms });
  });
}

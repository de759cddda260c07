// GET /v1/terms?below=H&limit=N tells the terms that this sequencer's store shows, newest first (docs/HTTP.md).
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { SequencerApi } from '../../base/ports.js';
import { malformed } from '../../routing/envelope.js';
import { heightOf } from './read-routes.js';

const MOST_TERMS = 100;

export function termsRoute(
  app: FastifyInstance,
  { apiOf, prefix }: { apiOf(request: FastifyRequest): SequencerApi; prefix: string },
): void {
  app.get<{ Querystring: { below?: string; limit?: string } }>(`${prefix}/terms`, async (request) => {
    const api = apiOf(request as FastifyRequest);
    const { below, limit = String(MOST_TERMS) } = request.query;
    if (!/^[1-9]\d{0,8}$/.test(limit))
      throw malformed('the parameter "limit" is not a valid count', 'it must be a positive integer');
    const height = below === undefined ? Infinity : heightOf(below, 'below');
    return { terms: api.terms?.(height, Math.min(MOST_TERMS, Number(limit))) ?? [] };
  });
}

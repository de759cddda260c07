// The routes that take a submission by POST.
import type { IncomingMessage } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { pathsOf, ROUTES } from '../../../core/format/http/routes.js';
import { HttpConnection } from '../listener/http-connection.js';
import type { TakeSubmission } from './take-submission.js';

export function submitRoutes(app: FastifyInstance, take: TakeSubmission): void {
  const handler = (request: FastifyRequest, reply: FastifyReply): Promise<unknown> => {
    const { raw } = request;
    const incoming = { request, connection: new HttpConnection(reply.raw), body: raw, keys: readKeyHeaders(raw) };
    return take(incoming).then(({ status, headers, body }) => {
      void reply.code(status).headers(headers);
      return body;
    });
  };
  // `submitAfter` has a path of its own, so that the items are never taken without their condition.
  for (const path of [ROUTES.submit, ROUTES.submitAfter].flatMap(pathsOf)) app.post(path, handler);
}

/** Node joins repeated headers with commas, so only a value with a comma needs the costly list of all headers. */
function readKeyHeaders(raw: IncomingMessage): string[] {
  const joined = raw.headers['idempotency-key'];
  if (joined === undefined) return [];
  return typeof joined === 'string' && !joined.includes(',') ? [joined] : raw.headersDistinct['idempotency-key']!;
}

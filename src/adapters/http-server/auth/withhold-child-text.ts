// Removes a child's text from the responses to callers who may use a lane, but not read it. It works on the finished
// response, because a leader or a relay's target answers to the sequencers' own token, which may read everything.
import type { FastifyInstance } from 'fastify';
import type { ErrorCode } from '../../../core/errors/error-codes.js';
import { parseObject } from '../../../core/net/http-answer.js';
import { withoutChildText } from '../../../core/text/child-text.js';
import { jsonLine } from '../json-line.js';
import type { ApiRequest } from '../api-request.js';

/** The fields of a status, a receipt or an error that explain something. A `result` is the caller's own answer. */
const REASON_FIELDS = ['why', 'blocked', 'resultUnknown'];
const QUOTING_REASON = new RegExp(String.raw`"(?:${REASON_FIELDS.join('|')})":"[^"]*\\"`);

/** These quote only the caller's own request, or the application's answer to the caller's own item. */
const ABOUT_OWN_REQUEST: ReadonlySet<unknown> = new Set<ErrorCode>([
  'ENCODED_BODY',
  'ITEM_REFUSED',
  'KEY_CONFLICT',
  'MALFORMED',
]);

/** `mayRead`: whether the caller may read the lane of its request. */
export function withholdChildText(app: FastifyInstance, mayRead: (request: ApiRequest) => boolean): void {
  app.addHook('onSend', (request, _reply, payload, done) => {
    const isText = typeof payload === 'string' || Buffer.isBuffer(payload);
    done(null, isText ? payloadForCaller(request, payload, mayRead) : payload);
  });
}

/** The response as this caller may see it. */
export function payloadForCaller(
  request: ApiRequest,
  payload: string | Buffer,
  mayRead: (request: ApiRequest) => boolean,
): string | Buffer {
  if (!payload.includes('\\"')) return payload;
  const { route } = request;
  const isOfLane = route?.ofLane === true || route?.needs === 'lanes';
  if (!isOfLane || route?.needs === 'read' || mayRead(request)) return payload;
  // The lines of a refused batch are mostly identical.
  const cleaned = new Map<string, string>();
  const lines = payload.toString().split('\n');
  return lines.map((line) => cleaned.getOrInsertComputed(line, cleanLine)).join('\n');
}

/** A line without a child's text stays as it is, because parsing would round the numbers in a result. */
function cleanLine(line: string): string {
  const body = QUOTING_REASON.test(line) ? parseObject(line) : undefined;
  if (body === undefined) return line;
  const fields = (body['error'] ?? body) as Record<string, unknown>;
  const reasons = REASON_FIELDS.filter((name) => typeof fields[name] === 'string');
  if (reasons.length === 0 || ABOUT_OWN_REQUEST.has(fields['code'])) return line;
  for (const name of reasons) fields[name] = withoutChildText(fields[name] as string);
  return jsonLine(body);
}

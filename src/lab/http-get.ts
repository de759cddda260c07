// Asks a sequencer of the lab, on loopback, for a JSON object.
import { parseObject } from '../core/net/http-answer.js';
import { sendToRoute } from '../core/sequencer-api/call-route.js';
import type { RouteName } from '../core/sequencer-api/sequencer-routes.js';

/** `at`: a port of loopback, or a URL. Undefined unless an object came with status 200 within the limit. */
export async function getJson(
  at: number | string,
  route: RouteName,
  limitMs: number,
  signal?: AbortSignal,
): Promise<Record<string, unknown> | undefined> {
  const url = typeof at === 'number' ? `http://127.0.0.1:${at}` : at;
  const answer = await sendToRoute(route, { url, timeoutMs: limitMs, signal });
  return answer.outcome === 'answered' && answer.status === 200 ? parseObject(answer.body) : undefined;
}

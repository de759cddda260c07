// Asks a sequencer of the lab, on loopback, for a JSON object.
import { parseObject } from '../core/base/http-answer.js';
import { httpCall } from '../core/base/http-call.js';

const MOST_BYTES = 4 * 1024 * 1024;

/** `at`: a port of loopback, or a URL. Undefined unless an object came with status 200 within the limit. */
export async function getJson(
  at: number | string,
  path: string,
  limitMs: number,
  signal?: AbortSignal,
): Promise<Record<string, unknown> | undefined> {
  const url = typeof at === 'number' ? `http://127.0.0.1:${at}` : at;
  const limits = { limitMs, connectMs: limitMs, maxReplyBytes: MOST_BYTES };
  const answer = await httpCall({ url, path, ...limits, ...(signal && { signal }) });
  return answer.outcome === 'answered' && answer.status === 200 ? parseObject(answer.body) : undefined;
}

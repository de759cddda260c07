// `POST /v1/submit?wait=result`: every receipt gets `result`, or `resultUnknown` with the reason (docs/HTTP.md). It
// works on the lines of the answer, whoever wrote them. So a follower adds the results that its leader does not know,
// for example because the leader runs no child yet.
import type { FastifyRequest } from 'fastify';
import type { SequencerApi } from '../../base/ports.js';
import type { ItemResult } from '../../base/state-machine.js';
import { malformed } from './envelope.js';

/** On a forwarded submission, in place of `?wait=`. */
export const WAIT_HEADER = 'seq-wait';
/** How long a committed item waits for its result: as long as a child has for a block. */
const RESULT_MS = 10_000;
const MOST_RESULT_BYTES = 8 * 1024 * 1024;
const RECEIPT = /^\{"height":(\d+),"index":(\d+),/;
const [KNOWN, UNKNOWN] = [',"result":', ',"resultUnknown":'];
const ASK_AGAIN = `${UNKNOWN}"the results of one request are cut off at 8 MiB: submit this key again","askAgain":true}`;

export function wantsResults(request: FastifyRequest): boolean {
  const wait = (request.query as { wait?: unknown }).wait ?? request.headers[WAIT_HEADER];
  if (wait === undefined || wait === 'result') return wait === 'result';
  throw malformed('wait has an unknown value', 'a submission waits for its receipt, or for its result', [
    'POST /v1/submit?wait=result',
  ]);
}

export async function withResults(answer: string, api: SequencerApi): Promise<string> {
  const lines = answer.split('\n');
  const open = lines.flatMap((line, at) => {
    const receipt = line.includes(KNOWN) || line.endsWith(ASK_AGAIN) ? null : RECEIPT.exec(line);
    return receipt === null ? [] : { at, height: Number(receipt[1]), index: Number(receipt[2]) };
  });
  if (open.length === 0) return answer;
  const results = (await api.machine?.results(open, RESULT_MS)) ?? [];
  const none: ItemResult = { unknown: api.machine ? '' : `${api.status().id} runs no child that gives results` };
  let bytes = answer.length;
  for (const [nth, { at }] of open.entries()) {
    const line = lines[at]!;
    const result = results[nth] ?? none;
    const said = line.indexOf(UNKNOWN);
    const receipt = line.slice(0, said);
    if ('unknown' in result) {
      if (said < 0) lines[at] = `${receipt}${UNKNOWN}${JSON.stringify(result.unknown)}}`;
      continue;
    }
    bytes += Buffer.byteLength(result.json);
    // The first one always fits, so that a caller who asks again gets further.
    lines[at] = bytes > MOST_RESULT_BYTES && nth > 0 ? `${receipt}${ASK_AGAIN}` : `${receipt}${KNOWN}${result.json}}`;
  }
  return lines.join('\n');
}

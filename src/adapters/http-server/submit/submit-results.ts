// `POST /v1/submit?wait=result`: every receipt gets `result`, or `resultUnknown` with the reason and its code
// (docs/HTTP.md). It works on the lines of the answer, whoever wrote them. So a follower adds the results that
// its leader does not know, for example because the leader runs no child yet.
import type { SequencerApi } from '../../../core/ports/ports.js';
import { parseObject } from '../../../core/net/http-answer.js';
import {
  isResultCode,
  RESULT_CODES,
  type ItemResult,
  type ResultCode,
  type UnknownResult,
} from '../../../core/ports/state-machine.js';
import type { Height } from '../../../core/protocol/types.js';
import { RESULT_TIMEOUT_HEADER } from '../../../core/routing/leader-port.js';
import type { TimeSlicer } from '../limits/time-slicer.js';
import type { RequestParameters } from '../request-parameters.js';
import type { ApiRequest } from '../api-request.js';

/** How long a committed item waits for a child that is not working on its lane: the timeout of a small block. */
const RESULT_MS = 10_000;
/** From the request to the end of the wait. The response is due within 25 s, as released clients give up at 30 s. */
const MAX_REQUEST_MS = 24_000;
/** A fast child still gives the results of an item whose commit has used up that time. */
const MIN_RESULT_MS = 250;
const MOST_RESULT_BYTES = 8 * 1024 * 1024;
const RECEIPT = /^\{"height":(\d+),"index":(\d+),/;
const KNOWN = ',"result":';
const UNKNOWN = ',"resultUnknown":';
const CODE = ',"resultCode":';
const AGAIN = ',"askAgain":true';
const CUT_OFF: UnknownResult = {
  unknown: 'the results of one request are limited to 8 MiB; submit this key again to get its result',
  code: 'RESULT_CUT_OFF',
};

/** A receipt without a result. `at`: its line in the answer. */
interface OpenReceipt {
  at: number;
  height: number;
  index: number;
}

/** By `performance.now()`. Call it when the body has arrived, because the time of a slow upload is the caller's. */
export function resultDeadlineOf({ headers }: ApiRequest): number {
  const given = String(headers[RESULT_TIMEOUT_HEADER]);
  return performance.now() + Math.min(MAX_REQUEST_MS, /^\d+$/.test(given) ? Number(given) : MAX_REQUEST_MS);
}

export async function withResults(
  answer: string,
  api: SequencerApi,
  parameters: RequestParameters<'submit' | 'submitAfter'>,
  pace: TimeSlicer,
  dueAt: number,
): Promise<string> {
  const lines = answer.split('\n');
  const open = lines.flatMap((line, at) => {
    const receipt = line.includes(KNOWN) || wasCutOff(line) ? null : RECEIPT.exec(line);
    return receipt === null ? [] : { at, height: Number(receipt[1]), index: Number(receipt[2]) };
  });
  if (open.length === 0) return answer;
  const resultOf = await resultsOf(open, api, pace, dueAt);
  const mayAskAgain = repeatsByItself(parameters) ? (code: ResultCode) => code === CUT_OFF.code : canHelpAgain;
  let bytes = answer.length;
  for (const [nth, place] of open.entries()) {
    const { at } = place;
    const line = lines[at]!;
    const result = resultOf(place);
    const receipt = line.slice(0, line.indexOf(UNKNOWN));
    if ('json' in result && bytes <= MOST_RESULT_BYTES) bytes += Buffer.byteLength(result.json);
    // The first one always fits, so that a caller who asks again gets further.
    if ('json' in result && (bytes <= MOST_RESULT_BYTES || nth === 0)) {
      lines[at] = `${receipt}${KNOWN}${result.json}}`;
      continue;
    }
    const { unknown, code } = 'json' in result ? CUT_OFF : truerOf(leadersReason(line), result);
    const again = mayAskAgain(code) ? AGAIN : '';
    lines[at] = `${receipt}${UNKNOWN}${JSON.stringify(unknown)}${CODE}"${code}"${again}}`;
  }
  return lines.join('\n');
}

/**
 * Each change of the block costs a pass over its results, and repeated keys may come in any order. So all that a
 * request needs of one block is looked up at once. One block may wake hundreds of requests, so they take turns.
 */
async function resultsOf(
  open: OpenReceipt[],
  api: SequencerApi,
  pace: TimeSlicer,
  dueAt: number,
): Promise<(receipt: OpenReceipt) => ItemResult> {
  const { machine } = api;
  if (machine === undefined) {
    const none = noChild(api);
    return () => none;
  }
  const blocks = new Map<Height, Map<number, ItemResult | undefined>>();
  for (const { height, index } of open) blocks.getOrInsert(height, new Map()).set(index, undefined);
  const newestFirst = [...blocks.keys()].sort((one, other) => other - one);
  const startedAt = performance.now();
  const maxMs = Math.max(MIN_RESULT_MS, dueAt - startedAt);
  await machine.results([open.find(({ height }) => height === newestFirst[0])!], Math.min(RESULT_MS, maxMs), maxMs);
  api.load?.recordWait('result', performance.now() - startedAt);
  for (const height of newestFirst) {
    // An await without a turn would let all those requests find time left before the first one has used it.
    const turn = open.length > 1 ? pace.turn() : undefined;
    if (turn !== undefined) await turn;
    const results = blocks.get(height)!;
    const places = Array.from(results.keys(), (index) => ({ height, index }));
    for (const [nth, result] of (await machine.results(places, 0)).entries()) results.set(places[nth]!.index, result);
  }
  return ({ height, index }) => blocks.get(height)!.get(index)!;
}

function wasCutOff(line: string): boolean {
  return line.includes(`${CODE}"${CUT_OFF.code}"`);
}

function noChild(api: SequencerApi): UnknownResult {
  return { unknown: `${api.status().id} runs no child process that returns results`, code: 'RESULT_NO_CHILD' };
}

const canHelpAgain = (code: ResultCode): boolean => RESULT_CODES[code];

/**
 * A caller that names its batches may send a key again for as long as it reads `askAgain` (docs/HTTP.md). While a child
 * is down, it would end without the receipt of an item that is in the chain. A follower may forward for such a caller.
 */
function repeatsByItself(parameters: RequestParameters<'submit' | 'submitAfter'>): boolean {
  return parameters.has('batch') || parameters.isForwarded('wait');
}

/** Undefined in a sequencer's own line. */
function leadersReason(line: string): UnknownResult | undefined {
  const { resultUnknown, resultCode } = (line.includes(UNKNOWN) ? parseObject(line) : undefined) ?? {};
  return typeof resultUnknown === 'string' && isResultCode(resultCode)
    ? { unknown: resultUnknown, code: resultCode }
    : undefined;
}

/** A leader that lacks the result for a reason of its own does not speak for this follower. */
function truerOf(leaders: UnknownResult | undefined, own: UnknownResult): UnknownResult {
  if (leaders === undefined || leaders.code === 'RESULT_NO_CHILD') return own;
  return own.code === 'RESULT_PENDING' && leaders.code === 'RESULT_NOT_KEPT' ? own : leaders;
}

// Reads the outcome of each item from the answer to a batch. An item has its receipt, is refused for good, or is to be
// sent again. Only a sequencer's own JSON counts: whatever a proxy answers decides nothing about an item.
import { hasLongInteger, parseExact } from '../format/json/exact-json.js';
import {
  sequencerErrorOf,
  describeForeignAnswer,
  isBeyondWindow,
  parseObject,
  refusedOnTheWay,
  type Answered,
  type SequencerError,
} from '../net/http-answer.js';
import type { HttpAnswer } from '../net/http-call.js';
import { isResultCode, RESULT_CODES } from '../ports/state-machine.js';
import type { Call, Outgoing, Sequenced } from './call.js';
import {
  accessFault,
  beyondWindowFault,
  bodyTooLargeFault,
  itemRefusedFault,
  itemSetAsideFault,
  itemTooLargeFault,
  keyConflictFault,
  laneRemovedFault,
  refusedFault,
  scopeFault,
  type Fault,
} from './faults.js';

/** Why an item has no receipt. */
export interface Miss {
  problem: string;
  /** It may be in the chain. */
  unknown?: boolean;
  /** A sequencer's error, or BODY_TOO_LARGE for the 413 of a proxy. */
  code?: string;
  error?: SequencerError;
  /** The same item would be refused again. */
  final?: boolean;
  /** The request was refused as a whole for another item, or its answer had no room for this item's result. */
  innocent?: boolean;
}

export type Verdict = Sequenced | Miss;

/** These refuse an item, whatever the status of the answer is. */
const FINAL = new Set(['KEY_CONFLICT', 'ITEM_TOO_LARGE', 'ITEM_SET_ASIDE', 'ITEM_REFUSED']);
/** These come with 4xx, and a smaller batch or another sequencer may succeed. */
const PASSING = new Set(['BODY_TOO_LARGE', 'BATCH_TOO_LARGE', 'LANE_NOT_FOUND']);
const PASSING_STATUSES = [408, 421, 429];

export function isReceipt(verdict: Verdict): verdict is Sequenced {
  return 'height' in verdict;
}

/** One verdict for each of the `count` items that were sent. */
export function verdictsOf(answer: HttpAnswer, count: number): Verdict[] {
  const all = (miss: Miss): Verdict[] => new Array<Verdict>(count).fill(miss);
  if (answer.outcome !== 'answered') return all({ problem: answer.why, unknown: answer.outcome === 'unknown' });
  const lines = answer.body.toString('utf8').split('\n');
  if (lines.at(-1) === '') lines.pop();
  const verdicts: Verdict[] = [];
  // A line is recognised as a receipt by its content, whatever the content type says.
  for (const line of lines) {
    const value = verdicts.length < count ? parseObject(line) : undefined;
    const verdict = receiptOf(value, line) ?? missOf(sequencerErrorOf(value));
    if (verdict === undefined) break;
    verdicts.push(verdict);
  }
  const [first] = verdicts;
  if (first === undefined) return all(proxyMiss(answer, count));
  if (lines.length === 1 && answer.status >= 300 && !isReceipt(first)) {
    const whole = refusalOfAll(first, answer.status, count);
    const line = first.error?.facts['line'];
    if (!whole.final || typeof line !== 'number' || !(line >= 1 && line <= count)) return all(whole);
    return all({ problem: first.problem, innocent: true }).fill(whole, line - 1, line);
  }
  const cut: Miss = { problem: `the response was cut off after ${verdicts.length} receipts`, unknown: true };
  while (verdicts.length < count) verdicts.push(cut);
  return verdicts;
}

/** The words for a final miss. */
export function faultOf(
  { problem, code = '', error }: Miss,
  call: Call,
  item: Outgoing,
  { url, lane }: { url: string; lane: string },
): Fault {
  const name = call.nameOf(item.number);
  if (isBeyondWindow(error)) return beyondWindowFault(name, item.key, lane, error!.why);
  if (code === 'KEY_CONFLICT') return keyConflictFault(name, item.key, problem);
  if (code === 'ITEM_TOO_LARGE') return itemTooLargeFault(name, item.bytes, problem);
  if (code === 'BODY_TOO_LARGE') return bodyTooLargeFault(name, item.bytes, problem);
  if (code === 'ITEM_REFUSED') return itemRefusedFault(name, error?.why ?? problem);
  if (code === 'ITEM_SET_ASIDE') return itemSetAsideFault(name, problem);
  if (code === 'LANE_REMOVED') return laneRemovedFault(url);
  if (code === 'TOKEN_SCOPE') return scopeFault(url, problem);
  return accessFault(code, [{ url }], problem) ?? refusedFault(url, name, code, problem, error?.facts['next']);
}

const FENCE = /^\d{1,19}$/;

function receiptOf(value: Record<string, unknown> | undefined, line: string): Verdict | undefined {
  if (value === undefined) return undefined;
  const { height, index, epoch, fence, result, resultUnknown, resultCode } = value;
  if (!Number.isSafeInteger(height) || !Number.isSafeInteger(index) || !Number.isSafeInteger(epoch)) return undefined;
  // Only a result that found no room is asked for at once. A child may be down for long, and the item has its receipt.
  if (resultCode === 'RESULT_CUT_OFF') return { problem: String(resultUnknown), innocent: true, unknown: true };
  const receipt: Sequenced = { height: height as number, index: index as number, epoch: epoch as number };
  if (typeof fence === 'string' && FENCE.test(fence)) receipt.fence = fence;
  if (result !== undefined) Object.assign(receipt, exactResultOf(result, line));
  else if (typeof resultUnknown === 'string') receipt.resultUnknown = resultUnknown;
  if (typeof resultCode === 'string') receipt.resultCode = resultCode;
  if (isResultCode(resultCode) && RESULT_CODES[resultCode]) receipt.askAgain = true;
  return receipt;
}

/** `parsed` comes from JSON.parse, which rounds large integers. */
function exactResultOf(parsed: unknown, line: string): Partial<Sequenced> {
  if (!hasLongInteger(line)) return { result: parsed, line };
  try {
    return { result: (parseExact(line) as { result: unknown }).result, line };
  } catch {
    // The item has its receipt, so the call must not fail.
    return { resultUnknown: 'the result is nested too deeply to be read exactly', resultCode: 'RESULT_MALFORMED' };
  }
}

function missOf(error: SequencerError | undefined): Miss | undefined {
  if (error === undefined) return undefined;
  const { code, message, why } = error;
  const unknown = code === 'OUTCOME_UNKNOWN' || code === 'BUG';
  return { problem: `${message} (${why})`, code, error, unknown, final: FINAL.has(code) || isBeyondWindow(error) };
}

function refusalOfAll(miss: Miss, status: number, count: number): Miss {
  if (miss.code === 'BODY_TOO_LARGE') return { ...miss, final: count === 1 };
  const isFinal = status >= 400 && status < 500 && !PASSING_STATUSES.includes(status) && !PASSING.has(miss.code!);
  return { ...miss, final: isFinal || isBeyondWindow(miss.error) };
}

function proxyMiss(answer: Answered, count: number): Miss {
  const problem = describeForeignAnswer(answer);
  if (!refusedOnTheWay(answer)) return { problem, unknown: true };
  return answer.status === 413 ? { problem, code: 'BODY_TOO_LARGE', final: count === 1 } : { problem };
}

// Turns one line of a child into its fields. JSON.parse takes seconds and gigabytes for 16 MiB of brackets, and the
// lease would run out meanwhile. So such a line is cut up first, and what is too large to be passed on is not parsed.
import type { Interruptible } from '../ports/interruptible.js';
import { syntaxFaultOf } from '../format/json/json-syntax.js';
import { cutIntoParts, excessOf } from '../format/json/json-text.js';
import { MAX_RESULT_BYTES } from '../format/chain/state-history.js';
import { MAX_ANSWER_BYTES } from './queries.js';

/** Within these bounds a text is parsed at once. A `block` that refuses every item keeps within them. */
const LIGHT = { depth: 1000, values: 100_000 };
const MOST_FIELDS = 100;
/** The other fields that may be long. */
const READ_WHOLE = ['state', 'data', 'refused', 'reason'];
/** No block has more items. */
const MOST_RESULTS = 100_000;

/** The `results` of a heavy line, each as its text. Every further pass over 16 MiB would cost a tenth of a second. */
export class UnparsedResults {
  constructor(readonly texts: string[]) {}
}

/** The `answer` of a heavy line. */
export class UnparsedAnswer {
  constructor(readonly text: string) {}
}

/** Throws SyntaxError. */
export function* parseLine(line: string): Interruptible<unknown> {
  if (isLight(line)) return JSON.parse(line) as unknown;
  const isObject = /^\s*\{/.test(line) && line.trimEnd().endsWith('}');
  const parts = isObject ? yield* cutIntoParts(line, 2 * MOST_FIELDS + 1) : [];
  if (parts.length === 0 || parts.length % 2 === 1) throw new SyntaxError('the line is not a protocol message');
  const fields = new Map<string, string>();
  for (let at = 0; at < parts.length; at += 2) {
    if (!parts[at]!.startsWith('"')) throw new SyntaxError('a field name is not a string');
    fields.set(JSON.parse(parts[at]!) as string, parts[at + 1]!);
  }
  const entries: [string, unknown][] = [];
  for (const [name, json] of fields) {
    yield;
    entries.push([name, name === 'results' && json.startsWith('[') ? yield* resultsOf(json) : valueOf(name, json)]);
  }
  yield;
  return Object.fromEntries(entries);
}

function* resultsOf(list: string): Interruptible<UnparsedResults> {
  const texts = yield* cutIntoParts(list, MOST_RESULTS);
  for (const text of texts) {
    yield;
    check(text, MAX_RESULT_BYTES);
  }
  return new UnparsedResults(texts);
}

function valueOf(name: string, json: string): unknown {
  if (name === 'answer') {
    check(json, MAX_ANSWER_BYTES);
    return new UnparsedAnswer(json);
  }
  if (!READ_WHOLE.includes(name) && json.length > MAX_RESULT_BYTES) return json;
  // A heavy value counts as its text. That serves for a digest, and is wrong for every other known field.
  return isLight(json) ? JSON.parse(json) : json;
}

/** What a caller may get must be JSON. */
function check(json: string, mostBytes: number): void {
  if (json.length <= mostBytes && syntaxFaultOf(json) !== undefined) throw new SyntaxError('a value is not JSON');
}

const isLight = (json: string): boolean => json.length <= LIGHT.depth || excessOf(json, LIGHT) === undefined;

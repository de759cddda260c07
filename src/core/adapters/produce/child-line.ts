// Turns one line of a child into its fields. JSON.parse takes seconds and gigabytes for 16 MiB of brackets, and the
// lease would run out meanwhile. So such a line is cut up first, and what is too large to be passed on is not parsed.
import { syntaxFaultOf } from '../../format/json-syntax.js';
import { excessOf, partsOf } from '../../format/json-text.js';
import { MAX_RESULT_BYTES } from '../../format/state-history.js';
import { MAX_ANSWER_BYTES } from './queries.js';

/** Within these bounds a text is parsed at once. A `block` that refuses every item keeps within them. */
const LIGHT = { depth: 1000, values: 100_000 };
const MOST_FIELDS = 100;
/** The other fields that may be long. */
const READ_WHOLE: unknown[] = ['state', 'data', 'refused', 'reason'];
/** No block has more items. */
const MOST_RESULTS = 100_000;

/** Throws SyntaxError. Of a heavy line, `results` is a list of nulls of the right length, and `answer` is null. */
export function parseLine(line: string): unknown {
  if (isLight(line)) return JSON.parse(line);
  const parts = /^\s*\{/.test(line) && line.trimEnd().endsWith('}') ? partsOf(line, 2 * MOST_FIELDS + 1) : [];
  if (parts.length === 0 || parts.length % 2 === 1) throw new SyntaxError('it is no message');
  const fields = new Map<unknown, string>();
  for (let at = 0; at < parts.length; at += 2) {
    if (!parts[at]!.startsWith('"')) throw new SyntaxError('the name of a field is no text');
    fields.set(JSON.parse(parts[at]!), parts[at + 1]!);
  }
  return Object.fromEntries([...fields].map(([name, json]) => [name, valueOf(name, json)]));
}

function valueOf(name: unknown, json: string): unknown {
  if (name === 'answer') return checked(json, MAX_ANSWER_BYTES);
  if (name === 'results' && json.startsWith('['))
    return partsOf(json, MOST_RESULTS).map((result) => checked(result, MAX_RESULT_BYTES));
  if (!READ_WHOLE.includes(name) && json.length > MAX_RESULT_BYTES) return json;
  // A heavy value counts as its text. That serves for a digest, and is wrong for every other known field.
  return isLight(json) ? JSON.parse(json) : json;
}

/** What a caller may get must be JSON. */
function checked(json: string, mostBytes: number): null {
  if (json.length <= mostBytes && syntaxFaultOf(json) !== undefined) throw new SyntaxError('a value is not JSON');
  return null;
}

const isLight = (json: string): boolean => json.length <= LIGHT.depth || excessOf(json, LIGHT) === undefined;

// A state machine for tests. It counts the items of each lane, and an item or a query can tell it to misbehave. It also
// makes blocks when it is asked, and refuses the items that begin with "bad". Argument: {features?, opened?, silent?}.
import { createInterface } from 'node:readline';

const { features = ['query'], opened = 0, silent = false } = JSON.parse(process.argv[2] ?? '{}');
const withWideNumbers = (json) => json.replaceAll('"2^63-1"', '9223372036854775807').replaceAll('"NaN"', 'NaN');
const say = (message) => process.stdout.write(`${withWideNumbers(JSON.stringify(message))}\n`);
const text = (base64) => Buffer.from(base64, 'base64').toString();
const SIZES = { large: 70_000, medium: 60_000, larger: 5_000_000, huge: 20_000_000 };
const lanes = new Map();
/** The item or query "work 300" blocks the child for 300 ms. */
const work = (order) =>
  /^work /.test(order) && Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, +order.slice(5));

function resultOf(state, item) {
  state.count += 1;
  work(item);
  if (item === 'crash') process.exit(4);
  if (item === 'pid') return process.pid;
  return Object.hasOwn(SIZES, item) ? 'x'.repeat(SIZES[item]) : { count: state.count, item };
}

function answerOf(state, query, line) {
  if (String(query).startsWith('crash')) process.exit(3);
  if (query === 'hang') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  if (query === 'slow') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  if (typeof query === 'string') work(query);
  if (query === 'pid') return process.pid;
  if (query === 'heard') return state.heard;
  if (Array.isArray(query)) return line;
  return Object.hasOwn(SIZES, query) ? 'x'.repeat(SIZES[query]) : { count: state.count, height: 7, next: [1] };
}

if (!silent) say({ type: 'hello', protocol: 2, features });
for await (const line of createInterface({ input: process.stdin, crlfDelay: Infinity })) {
  const message = JSON.parse(line);
  const { type, lane, id, height } = message;
  const state = lanes.get(lane);
  if (type === 'open') {
    lanes.set(lane, { count: 0, heard: [] });
    say({ type: 'opened', lane, height: opened });
  } else if (type === 'committed') {
    state.heard = [...state.heard.slice(-9), message];
    const items = message.items?.map(({ data }) => text(data)) ?? JSON.parse(text(message.data));
    const results = items.map((item) => resultOf(state, item));
    const wrong = { few: results.slice(1), none: undefined, text: 'ok' };
    say({ type: 'ack', lane, results: Object.hasOwn(wrong, items[0]) ? wrong[items[0]] : results });
  } else if (type === 'produce') {
    const items = message.items.map(({ data }) => text(data));
    const refused = items.flatMap((item, index) => (item.startsWith('bad') ? { index, reason: `${item} is bad` } : []));
    const data = Buffer.from(JSON.stringify(items.filter((item) => !item.startsWith('bad')))).toString('base64');
    say({ type: 'block', lane, height, data, taken: items.length, refused });
  } else if (type === 'query') {
    say({ type: 'answer', lane, id, answer: answerOf(state, message.query, line) });
  }
}

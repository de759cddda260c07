// A child of protocol 2 for the tests of many lanes. It writes each message that it gets to stderr, with its pid. The
// first item of a `produce` says what it does wrong. The argument is the version in its hello.
import { createInterface } from 'node:readline';

const say = (message) => process.stdout.write(`${JSON.stringify({ ...message, ofLaterVersions: true })}\n`);
const late = new Map();

createInterface({ input: process.stdin }).on('line', (line) => {
  const { type, lane, height, items } = JSON.parse(line);
  process.stderr.write(`${process.pid} ${line}\n`);
  if (type === 'open' && late.has(lane)) say(late.get(lane));
  if (type === 'open') say({ type: 'opened', lane, height: 0 });
  if (type === 'committed') say({ type: 'ack', lane });
  if (type !== 'produce') return;
  const block = { type: 'block', lane, height, data: btoa(lane), taken: items.length };
  const faults = {
    'gives up': () => say({ type: 'failed', lane, reason: 'a bad tile' }),
    malformed: () => say({ ...block, data: '?' }),
    'answers late': () => late.set(lane, block),
    'no lane': () => say({ ...block, lane: undefined }),
    'other lane': () => say({ ...block, lane: 'nowhere' }),
    exits: () => process.exit(7),
    hangs: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
  };
  (faults[atob(items[0]?.data ?? '')] ?? (() => say(block)))();
});
say({ type: 'hello', protocol: Number(process.argv[2] ?? process.env.SEQUENCER_PROTOCOL), height: 0 });

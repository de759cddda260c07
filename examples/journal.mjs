#!/usr/bin/env node
// A journal as the producer of a `seq` chain: a child that keeps a checkpoint, so that it does not start at block 1.
//
//   seq run … --producer exec -- node examples/journal.mjs CHECKPOINT_FILE
//
// A block holds the title (the first line) of each item, and `after`: a digest over the hashes of all blocks that the child
// had applied when it made this one. So the chain itself shows that the child got every block once and in order.
// `seq chaos --producer exec` runs this child and checks that.
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

// Without a listener, Node.js opens its debugger on this signal.
process.on('SIGUSR1', () => {});

const CHECKPOINT_EVERY = 50;
const TITLE_BYTES = 100;
const [, , checkpoint = 'journal.json'] = process.argv;
let state = existsSync(checkpoint) ? JSON.parse(readFileSync(checkpoint, 'utf8')) : { height: 0, digest: '' };

const say = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);

function produce({ height, items, maxBytes }) {
  const block = { after: state.digest, titles: [] };
  let bytes = JSON.stringify(block).length;
  for (const { data } of items) {
    const [title] = Buffer.from(data, 'base64').toString('utf8', 0, TITLE_BYTES).split('\n');
    bytes += Buffer.byteLength(JSON.stringify(title)) + 1;
    if (bytes > maxBytes) break;
    block.titles.push(title);
  }
  say({
    type: 'block',
    height,
    data: Buffer.from(JSON.stringify(block)).toString('base64'),
    taken: block.titles.length,
  });
}

function apply({ height, hash }) {
  state = { height, digest: createHash('sha256').update(state.digest).update(hash).digest('hex') };
  if (height % CHECKPOINT_EVERY === 0) {
    writeFileSync(`${checkpoint}.${process.pid}`, JSON.stringify(state));
    renameSync(`${checkpoint}.${process.pid}`, checkpoint);
  }
  say({ type: 'ack' });
}

createInterface({ input: process.stdin, crlfDelay: Infinity }).on('line', (line) => {
  const message = JSON.parse(line);
  if (message.type === 'produce') produce(message);
  else if (message.type === 'committed') apply(message);
});
say({ type: 'hello', protocol: 1, height: state.height });

#!/usr/bin/env node
// A state machine that numbers the items of each lane, and keeps a digest over their titles (their first lines):
//
//   seq run … --apply -- node examples/tally.mjs
//
// An item's result is the state after it, and every query gets the present state. So each of them shows which items
// the child had applied, and in which order. `seq chaos --apply` runs this child and holds both against the chain.
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

// Without a listener, Node.js opens its debugger on this signal.
process.on('SIGUSR1', () => {});

const states = new Map();
const say = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);

function apply(lane, { data }) {
  const { count, digest } = states.get(lane);
  const [title] = Buffer.from(data.slice(0, 136), 'base64').toString('latin1', 0, 100).split('\n');
  const next = createHash('sha256').update(`${digest} ${title}`).digest('hex').slice(0, 16);
  states.set(lane, { count: count + 1, digest: next });
  return states.get(lane);
}

say({ type: 'hello', protocol: 2, features: ['query', 'snapshot'] });
for await (const line of createInterface({ input: process.stdin, crlfDelay: Infinity })) {
  const { type, lane, id, items, snapshot, path } = JSON.parse(line);
  if (type === 'open') {
    const saved = snapshot && readFileSync(join(snapshot.path, 'tally.json'), 'utf8');
    states.set(lane, saved ? JSON.parse(saved) : { count: 0, digest: '' });
    say({ type: 'opened', lane, height: snapshot?.height ?? 0 });
  } else if (type === 'committed') {
    const results = items.map((item) => apply(lane, item));
    say({ type: 'ack', lane, results, state: states.get(lane).digest });
  } else if (type === 'query') {
    say({ type: 'answer', lane, id, answer: states.get(lane) });
  } else if (type === 'snapshot') {
    writeFileSync(join(path, 'tally.json'), JSON.stringify(states.get(lane)));
    say({ type: 'snapshotted', lane });
  }
}

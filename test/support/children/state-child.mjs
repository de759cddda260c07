// A child with a state, digests and snapshots, for any number of lanes, with --apply or as a producer. Its state is a
// hash over all items. An item `bug:ID[:KIND]` makes the child of sequencer ID go wrong, unless --fixed exists.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';

const text = { type: 'string' };
const { values: flags } = parseArgs({
  options: {
    fixed: text,
    'ballast-bytes': text,
    'snapshot-ms': text,
    'snapshot-gate': text,
    link: { type: 'boolean' },
  },
});
const say = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const lanes = new Map();

function open({ lane, id, snapshot }) {
  const saved = snapshot && JSON.parse(readFileSync(join(snapshot.path, 'db', 'state.json'), 'utf8'));
  lanes.set(lane, { id, digest: saved?.digest ?? '', items: saved?.items ?? 0, openedAt: snapshot?.height ?? 0 });
  say({ type: 'opened', lane, height: snapshot?.height ?? 0 });
}

const BUGS = {
  clock: (entry) => ({ ...entry, at: Date.now() }),
  random: (entry) => ({ ...entry, items: entry.items + Math.random() }),
  order: (entry) => Object.fromEntries(Object.entries(entry).reverse()),
  bit: (entry) => ({ ...entry, items: entry.items ^ 1024 }),
};

function apply({ lane, items, data }) {
  const state = lanes.get(lane);
  for (const item of items ?? JSON.parse(Buffer.from(data, 'base64').toString())) {
    const [word, id, kind = 'bit'] = Buffer.from(item.data, 'base64').toString().split(':');
    const entry = { before: state.digest, data: item.data, items: ++state.items };
    const isWrong = word === 'bug' && id === state.id && !existsSync(flags.fixed ?? '');
    const text = JSON.stringify(isWrong ? BUGS[kind](entry) : entry);
    state.digest = createHash('sha256').update(text).digest('hex').slice(0, 16);
  }
  say({ type: 'ack', lane, state: state.digest });
}

function snapshot({ lane, path }) {
  const { digest, items } = lanes.get(lane);
  mkdirSync(join(path, 'db'));
  writeFileSync(join(path, 'db', 'state.json'), JSON.stringify({ digest, items }));
  writeFileSync(join(path, 'ballast'), Buffer.alloc(Number(flags['ballast-bytes'] ?? 0), digest || 'x'));
  if (flags.link) symlinkSync('ballast', join(path, 'link'));
  // As a child does that writes a large state without a thread for it.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(flags['snapshot-ms'] ?? 0));
  // It makes this file, and goes on when the test has removed it.
  const gate = flags['snapshot-gate'];
  if (gate) writeFileSync(gate, '');
  while (gate && existsSync(gate)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  if (gate) lanes.get(lane).snapshottedAt = Date.now();
  say({ type: 'snapshotted', lane });
}

function produce({ lane, height, items }) {
  say({
    type: 'block',
    lane,
    height,
    taken: items.length,
    data: Buffer.from(JSON.stringify(items)).toString('base64'),
  });
}

const query = ({ lane, id }) => say({ type: 'answer', lane, id, answer: lanes.get(lane) });
const handlers = { open, committed: apply, snapshot, produce, query };

say({ type: 'hello', protocol: 2, features: ['snapshot', 'query'] });
createInterface({ input: process.stdin }).on('line', (line) => {
  const message = JSON.parse(line);
  handlers[message.type]?.(message);
});

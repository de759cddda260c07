// A sum with results, digests, snapshots and a timer, for any number of lanes. A version reads the snapshots of
// itself and of lower versions. The item `poison` crashes it; `timer` asks for a block 300 ms later.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';

const text = { type: 'string' };
const { values: flags } = parseArgs({ options: { version: text, factor: text, fault: text }, strict: false });
const { version = '1', factor = '1', fault } = flags;
const say = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const lanes = new Map();

function open({ lane, snapshot }) {
  const decline = () => say({ type: 'opened', lane, height: 0, declined: true });
  if (snapshot?.version > version) return setTimeout(decline, fault === 'slow' ? 1000 : 0);
  const state = snapshot ? JSON.parse(readFileSync(join(snapshot.path, 'state'), 'utf8')) : { total: 0, due: null };
  if (fault === 'lossy') state.total = 0;
  lanes.set(lane, state);
  const digest = fault === 'unsaid' ? undefined : String(state.total);
  say({ type: 'opened', lane, height: snapshot?.height ?? 0, state: digest, wakeAt: state.due });
}

function committed({ lane, items, timestamp }) {
  const state = lanes.get(lane);
  if (state.due !== null && timestamp >= state.due) state.due = null;
  const results = items.map(({ data }) => {
    const item = atob(data);
    if (item === 'poison') throw new Error('it tastes bitter');
    if (item === 'timer') state.due = timestamp + 300;
    return (state.total += Number(factor) * (Number(item) || 0));
  });
  say({ type: 'ack', lane, state: String(state.total), wakeAt: state.due, results });
}

function snapshot({ lane, path }) {
  const saved = fault === 'badsave' ? { ...lanes.get(lane), total: 0 } : lanes.get(lane);
  writeFileSync(join(path, 'state'), fault === 'empty' ? '' : JSON.stringify(saved));
  if (fault === 'crash') throw new Error('no ink');
  say({ type: 'snapshotted', lane, state: String(lanes.get(lane).total) });
}

const query = ({ lane, id }) => say({ type: 'answer', lane, id, answer: lanes.get(lane) });

const features = ['query', 'snapshot', 'empty-blocks', ...(fault === 'typo' ? ['querry'] : [])];
say({ type: 'hello', protocol: 2, version: version === 'none' ? undefined : version, features });
createInterface({ input: process.stdin }).on('line', (line) => {
  const message = JSON.parse(line);
  ({ open, committed, snapshot, query })[message.type]?.(message);
});

// What does `seq replay` add to the time of the child? A key-value store on the kit gets the same blocks from a file
// through a pipe, and from a store whose history has every digest and every result. `--only` takes `speed` or `memory`.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { appliedOf, lineOf, parseChildLine } from '../src/core/child/child-messages.js';
import { encodeItems } from '../src/core/format/chain/items.js';
import { hashResults } from '../src/core/format/chain/state-history.js';
import { ChainMaker } from '../test/support/states/blocks.js';
import { openStore } from '../test/support/store/open-store.js';
import { interleave } from './harness/rounds.js';
import { atLeast, type Bench, type Measuring } from './harness/words.js';
import { runSeq } from './support/program.js';

const ITEMS_PER_BLOCK = 100;
const BLOCKS_AT_ONCE = 100;
const KEYS = 100;
const SOURCE = `import { serve } from ${JSON.stringify(resolve('dist/app.js'))};
serve({ initial: () => ({}), apply(values, item) {
  const { key, value } = JSON.parse(item.text), before = values[key];
  values[key] = value;
  return { before };
} });`;
const CHILD = [process.execPath, '--input-type=module', '-e', SOURCE];
const IDLE_SOURCE = `const say = (message) => process.stdout.write(JSON.stringify({ lane: '', ...message }) + '\\n');
let lines = 0;
say({ type: 'hello', protocol: 2 });
process.stdin.on('data', (chunk) => {
  for (let at = chunk.indexOf(10); at >= 0; at = chunk.indexOf(10, at + 1))
    say(lines++ ? { type: 'ack', state: 'same', results: Array(${ITEMS_PER_BLOCK}).fill(0) } : { type: 'opened', height: 0 });
});`;
const IDLE_CHILD = [process.execPath, '-e', IDLE_SOURCE];

function batchFrom(first: number) {
  return Array.from({ length: ITEMS_PER_BLOCK }, (_, at) => ({
    key: `item-${first + at}`,
    data: Buffer.from(JSON.stringify({ key: `k${at % KEYS}`, value: `value ${first + at}` })),
  }));
}

/** Writes the store, and the lines that a child gets for it. The history is what the child says. */
async function record(dir: string, items: number, linesFile: string): Promise<void> {
  const store = await openStore({ dir, cluster: 'c1', lane: '', keepItems: 1000 });
  const chain = new ChainMaker();
  const file = createWriteStream(linesFile);
  const child = spawn(CHILD[0]!, CHILD.slice(1), { stdio: ['pipe', 'pipe', 'inherit'] });
  const replies = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const send = (line: string): void => [file, child.stdin].forEach((stream) => stream.write(line));
  const reply = async () => parseChildLine((await replies.next()).value as string);
  await reply();
  send(lineOf({ type: 'open', cluster: 'c1.1', id: 'bench' }, 2, ''));
  await reply();
  for (let first = 0; first < items; first += ITEMS_PER_BLOCK * BLOCKS_AT_ONCE) {
    const blocks = Array.from({ length: BLOCKS_AT_ONCE }, (_, index) => {
      const batch = batchFrom(first + index * ITEMS_PER_BLOCK);
      const block = chain.block(batch);
      send(lineOf({ type: 'committed', block, items: batch }, 2, ''));
      return block;
    });
    const synced = Promise.all(blocks.map((block) => store.append(block)));
    for (const { height, hash } of blocks) {
      const ack = await reply();
      if (ack.type !== 'ack') throw new Error(`the child wrote ${ack.type}`);
      store.history.keep({ height, hash, ...appliedOf(ack, ITEMS_PER_BLOCK) });
    }
    await synced;
  }
  child.stdin.end();
  await Promise.all([store.close(), once(file.end(), 'finish')]);
}

async function replay(dir: string, items: number, child: string[]) {
  const options = { limitMs: 1_800_000, watchMemory: true };
  const run = await runSeq(
    ['replay', '--store', dir, '--to', `${items / ITEMS_PER_BLOCK}`, '--json', '--', ...child],
    options,
  );
  const { data } = JSON.parse(run.output) as { data: { compared: { results: number } } };
  if (data.compared.results !== items / ITEMS_PER_BLOCK) throw new Error('not every block was compared');
  return run;
}

async function alone(linesFile: string): Promise<void> {
  const shell = spawn('sh', ['-c', 'cat "$0" | "$@" | cat > /dev/null', linesFile, ...CHILD], { stdio: 'inherit' });
  await once(shell, 'exit');
}

async function speed(on: Measuring, dir: string, items: number, lines: string): Promise<void> {
  await record(dir, items, lines);
  const sides = [
    { name: 'the child alone', work: () => alone(lines) },
    { name: 'seq replay', work: async () => (await replay(dir, items, CHILD)).ms },
  ];
  const measured = await interleave(sides, { rounds: 3, perRound: 1, warm: 0, say: on.say });
  on.table({ title: `${items} items, ${ITEMS_PER_BLOCK} a block`, unit: 'ms', rows: measured.rows });
  on.ratio({
    id: 'replay.speed',
    what: 'items/s of seq replay, with its start, over the child alone on a pipe',
    ...measured.ratio('seq replay', 'the child alone'),
    goal: atLeast(0.7),
  });
}

/** Equal blocks without keys, and a child that does not read them: the child's work is not what is measured. */
async function memory(on: Measuring, dir: string, items: number): Promise<void> {
  const store = await openStore({ dir, cluster: 'c1', lane: '', keepItems: 1000 });
  const chain = new ChainMaker();
  const data = encodeItems(batchFrom(0).map((item) => ({ data: item.data })));
  const results = hashResults(Array<string>(ITEMS_PER_BLOCK).fill('0'));
  while (chain.height * ITEMS_PER_BLOCK < 10 * items) {
    const block = chain.block(data);
    const synced = store.append(block);
    store.history.keep({ height: block.height, hash: block.hash, digest: 'same', results });
    if (block.height % 1000 === 0) await synced;
  }
  await store.close();
  for (const count of [items, 10 * items]) {
    const { peakMb } = await replay(dir, count, IDLE_CHILD);
    on.figure({ what: `peak memory of seq replay, ${count} items`, value: peakMb, unit: 'MB' });
  }
}

async function measure(on: Measuring, folder: string): Promise<void> {
  const items = on.pick(1_000_000, 200_000);
  if (on.wants('speed')) await speed(on, join(folder, 'speed'), items, join(folder, 'lines'));
  if (on.wants('memory')) await memory(on, join(folder, 'memory'), items);
}

export const bench: Bench = {
  title: 'seq replay against the child alone, and its memory',
  limitS: 600,
  run(on) {
    const folder = mkdtempSync(join(tmpdir(), 'seq-bench-replay-'));
    return measure(on, folder).finally(() => rmSync(folder, { recursive: true, force: true }));
  },
};

// @module-tag slow
// Exec protocol 2: one real child for several lanes. Time is virtual, so a deadline passes only where a test says so.
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { decodeBlockData } from '../../../../src/core/format/chain/items.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import type { Producer } from '../../../../src/core/ports/ports.js';
import { childSpawner } from '../../../../src/adapters/child/child-process.js';
import { ChildHost } from '../../../../src/core/child/child-host.js';
import { execProducer } from '../../../../src/core/child/exec.js';
import { ChainMaker } from '../../../support/states/blocks.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';
import { MemoryStore } from '../../../support/memory/memory-store.js';
import { until } from '../../../support/patience.js';

const CHILD = fileURLToPath(new URL('../../../support/children/exec-lanes-child.mjs', import.meta.url));
const SKIPPED_MS = 4000;
const DEADLINE_MS = 60_000;
const HELLO_MS = 600_000;
const producers: Producer[] = [];
afterEach(() => Promise.all(producers.splice(0).map((producer) => producer.close())));

const itemOf = (text: string) => ({ data: Buffer.from(text) });

function twoLanes(...args: string[]) {
  const lines: string[] = [];
  const clock = new ManualClock();
  // The pause before a restart passes by itself.
  let skipped = 0;
  const after = (ms: number, run: () => void) =>
    ms < SKIPPED_MS ? systemClock.after(0, () => ((skipped += ms), run())) : clock.after(ms, run);
  const time = { now: () => clock.now() + skipped, wall: () => clock.wall(), after };
  const host = new ChildHost({
    spawn: childSpawner({
      command: process.execPath,
      args: [CHILD, ...args],
      clock: systemClock,
      log: (line) => lines.push(line),
    }),
    id: 'seq-a',
    manyLanes: true,
    maxBlockBytes: 4096,
    clock: time,
  });
  const open = (lane: string) => {
    const chain = new MemoryStore({ cluster: 'c1', lane: '', clock: systemClock });
    const identity = { cluster: 'c1.1', lane };
    const producer = execProducer({ host, identity, chain, clock: time, maxBlockBytes: 4096, helloMs: HELLO_MS });
    const failures: string[] = [];
    producer.onFailure((why) => failures.push(why));
    producers.push(producer);
    const ask = (text: string, epoch = 3) =>
      producer.produce({
        height: chain.head().height + 1,
        parent: 'p',
        epoch,
        deadlineMs: DEADLINE_MS,
        items: [itemOf(text)],
      });
    const heard = () => lines.map((line) => JSON.parse(line.replace(/^\d+/, ''))).filter((one) => one.lane === lane);
    return { producer, chain, clock, failures, ask, heard };
  };
  const a = open('a');
  const b = open('b');
  const ready = () => until('both lanes to be ready', () => a.producer.ready().ready && b.producer.ready().ready);
  return { a, b, ready, pids: () => [...new Set(lines.map((line) => parseInt(line)))] };
}

test('one child → each lane is greeted, told its blocks and terms, and closed; the child ends with the last', async () => {
  const { a, b, ready, pids } = twoLanes();
  await ready();
  const block = new ChainMaker().block(Buffer.from('x'));
  await a.chain.append(block);
  await a.producer.committed(block);
  const made = await Promise.all([a.ask('i'), b.ask('j')]);
  expect(made.map(({ data }) => decodeBlockData(data))).toMatchObject([itemOf('a'), itemOf('b')]);
  await a.ask('i');
  await a.ask('i', 4);
  a.producer.revoked('fenced');
  a.producer.revoked('a term that asked for no block');
  await a.producer.close();
  await until('the close message', () => a.heard().at(-1)?.type === 'close');
  const { hash, parent, epoch, timestamp } = block;
  expect(a.heard()).toMatchObject([
    { type: 'open', protocol: 2, cluster: 'c1.1', id: 'seq-a' },
    { type: 'committed', height: 1, hash, parent, epoch, timestamp, data: btoa('x') },
    { type: 'leading', epoch: 3 },
    { type: 'produce', height: 2, epoch: 3 },
    { type: 'produce' },
    { type: 'leading', epoch: 4 },
    { type: 'produce', epoch: 4 },
    { type: 'revoked', epoch: 4, reason: 'fenced' },
    { type: 'close' },
  ]);
  await b.ask('j');
  expect(pids()).toHaveLength(1);
  await b.producer.close();
  expect(() => process.kill(pids()[0]!, 0)).toThrow('ESRCH');
});

test('a child of a later version → is told that 2 is spoken; of version 1 → refused, with the reason', async () => {
  const later = twoLanes('7');
  const older = twoLanes('1');
  await until('a message and a failure', () => later.a.heard().length > 0 && older.b.failures.length > 0);
  expect(later.a.heard()).toMatchObject([{ type: 'open', protocol: 2 }]);
  expect(older.b.failures[0]).toContain('--lanes needs protocol 2');
});

test.each([
  ['gives up', /a bad tile/],
  ['malformed', /not base64/],
  ['answers late', /did not answer the request to build block 1/],
])('one lane: %s → it is opened again in the same child, and the other lane is untouched', async (fault, why) => {
  const { a, b, ready, pids } = twoLanes();
  await ready();
  const refused = expect(a.ask(fault)).rejects.toMatchObject({ code: 'PRODUCER_FAILED' });
  if (fault === 'answers late') await a.clock.advance(DEADLINE_MS);
  await refused;
  await ready();
  await Promise.all([a.ask('i'), b.ask('j')]);
  expect([a.failures, b.failures, pids().length]).toEqual([[expect.stringMatching(why)], [], 1]);
});

test.each([
  ['no lane', /does not refer to an open lane/],
  ['other lane', /does not refer to an open lane/],
  ['exits', /exit code 7/],
])('the child: %s → all lanes fail, and one new child serves them', async (fault, why) => {
  const { a, b, ready, pids } = twoLanes();
  await ready();
  await expect(a.ask(fault)).rejects.toThrow();
  await ready();
  await until('the second child', () => pids().length === 2);
  expect(b.failures).toEqual([expect.stringMatching(why)]);
});

test('a child that hangs beside a quiet lane → replaced when it does not open the failed lane again', async () => {
  const { a, b, ready } = twoLanes();
  await ready();
  const refused = expect(a.ask('hangs')).rejects.toThrow();
  await a.clock.advance(DEADLINE_MS);
  await refused;
  await until('the unopened lane', () => JSON.stringify(a.producer.ready()).includes('not opened the lane'));
  await a.clock.advance(HELLO_MS);
  await until('the failure', () => b.failures.length > 0);
  expect(b.failures).toEqual([expect.stringContaining('stopped responding')]);
  await ready();
  await b.ask('j');
});

test('an item that ends the child → set aside; the item of another lane that waited behind it is not', async () => {
  const { a, b, ready } = twoLanes();
  while (a.producer.refusal!(itemOf('exits')) === null) {
    await ready();
    await Promise.allSettled([a.ask('exits'), b.ask('innocent')]);
  }
  expect(b.producer.refusal!(itemOf('innocent'))).toBeNull();
});

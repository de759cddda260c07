// The Idempotency-Key of a batch stands for its items (docs/HTTP.md), also if 0.9.0 committed a part of it.
import { expect, test } from 'vitest';
import { parseBatch } from '../../../src/adapters/http-server/submit/submission-batch.js';
import type { HttpLimits } from '../../../src/adapters/http-server/limits/limits.js';
import { admitBatch, type BatchContext } from '../../../src/core/lane/lead/batch-admission.js';
import { runToCompletion } from '../../../src/core/ports/interruptible.js';
import type { Item, SubmitOutcome } from '../../../src/core/ports/ports.js';
import { VirtualCluster } from '../../support/memory/virtual-cluster.js';

/** One line for each letter. */
function batchOf(letters: string, space = ''): Item[] {
  const body = Buffer.from([...letters].map((data) => `{"data":${space}"${data}"}\n`).join(''));
  return runToCompletion(parseBatch(body, 'payroll', { maxBlockBytes: 1024 } as HttpLimits)).items;
}

function letterOf(one: SubmitOutcome): string {
  if (one.outcome === 'committed') return one.duplicate ? 'K' : 'A';
  return one.outcome === 'refused' && one.reason === 'key-conflict' ? 'C' : '?';
}

async function startLane() {
  const cluster = new VirtualCluster();
  const a = cluster.start('a');
  await cluster.until(() => cluster.leader() === a, 5000);
  const offer = (items: Item[]) => a.sequencer.submitInOrder(items, { hasBatchKey: true });
  /** A: added, K: known, C: conflict. */
  const outcomesOf = async (offered: Promise<SubmitOutcome[]>): Promise<string> => {
    let outcomes: SubmitOutcome[] | undefined;
    void offered.then((all) => (outcomes = all));
    await cluster.until(() => outcomes !== undefined, 5000);
    return outcomes!.map(letterOf).join('');
  };
  return { cluster, a, offer, outcomesOf };
}

const RETRIES = [
  ['abc', 'abc', 'KKK'],
  ['abc', 'axc', 'CCC'],
  ['abc', 'ab', 'CC'],
  ['abc', 'abcd', 'CCCC'],
  ['abc', 'xabc', 'CCCC'],
  ['abc', 'abxc', 'CCCC'],
  ['abc', 'ac', 'CC'],
  ['aa', 'a', 'C'],
  ['a', 'aa', 'CC'],
];

test.each(RETRIES)('batch key: %s is committed, then %s in other spacing → %s', async (first, second, expected) => {
  const { offer, outcomesOf } = await startLane();
  expect(await outcomesOf(offer(batchOf(first)))).toBe('A'.repeat(first.length));
  expect(await outcomesOf(offer(batchOf(second, ' ')))).toBe(expected);
});

test.each(RETRIES)('batch key: %s is queued, then %s in other spacing → %s', async (first, second, expected) => {
  const { offer, outcomesOf } = await startLane();
  void offer(batchOf(first));
  expect(await outcomesOf(offer(batchOf(second, ' ')))).toBe(expected);
});

test.each(['key', 'formerKey'] as const)(
  'batch key: a part is stored under its %s → the rest is added',
  async (field) => {
    const { a, offer, outcomesOf } = await startLane();
    const part = batchOf('abc').slice(0, 2);
    await outcomesOf(a.sequencer.submit(part.map((item) => ({ key: item[field]!, data: item.data }))));
    expect(await outcomesOf(offer(batchOf('abc')))).toBe('KKA');
    expect(a.store.receipt(batchOf('abc')[2]![field]!)).toBeDefined();
  },
);

test.each([
  ['nothing is known', undefined, 'key'],
  ['a line is known', 'key', 'key'],
  ['0.9.0 has committed a line', 'formerKey', 'formerKey'],
] as const)('batch key: %s', (_, known, used) => {
  const items = batchOf('ab');
  const stateOf: BatchContext['stateOf'] = (key) => (known && key === items[0]![known] ? 'same' : 'new');
  expect(admitBatch(items, { stateOf, mayLackLines: false })).toEqual(
    items.map((item) => ({ key: item[used], data: item.data })),
  );
});

test('batch key: the producer has refused a line → a retry may add it', () => {
  const items = batchOf('ab');
  const stateOf: BatchContext['stateOf'] = (key) => (key === items[1]!.key ? 'same' : 'new');
  expect(admitBatch(items, { stateOf, mayLackLines: true })).toHaveLength(2);
});

test('batch key: a record is damaged → unknown', () => {
  const context: BatchContext = { stateOf: () => 'unproven', mayLackLines: false };
  expect(admitBatch(batchOf('ab'), context)).toMatchObject({ outcome: 'unknown' });
});

// The pure parts of results and reads: cutting JSON, the bound on remembered results, and the checkers of chaos.
import '../../../support/fuzz-seed.js';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseChildLine } from '../../../../src/core/child/child-messages.js';
import { ResultMemory, Results } from '../../../../src/core/child/results.js';
import { excessOf, fieldOf, mostDigitsOf, partsOf } from '../../../../src/core/format/json/json-text.js';
import { resultsAndAnswers } from '../../../../src/lab/chaos/checkers/application.js';
import { linearizable } from '../../../../src/lab/chaos/checkers/linearizable.js';
import type { Entry, History } from '../../../../src/lab/chaos/history.js';

test('json text: any values, with any spacing → each is cut out whole', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), fc.nat(2), (values, indent) => {
      const line = JSON.stringify({ before: { results: 1 }, results: values, after: '"results":2' }, null, indent);
      const cut = partsOf(fieldOf(line, 'results')!).map((text) => JSON.stringify(JSON.parse(text)));
      expect(cut).toEqual(values.map((value) => JSON.stringify(value)));
    }),
  );
});

test('json text: brackets and digits, also in strings → only those outside count', () => {
  const nested = '[[1],{"[[[\\"[[,":[123.45,"1234567"]},[]]';
  expect(mostDigitsOf(nested)).toBe(3);
  const bounds = [{ depth: 3, values: 8 }, { depth: 2 }, { depth: 3, values: 7 }];
  expect(bounds.map((most) => excessOf(nested, most))).toEqual([undefined, 'depth', 'values']);
});

test('results: the memory is full → the busy lane forgets its oldest, and never takes them again', () => {
  const memory = new ResultMemory(6400);
  const quiet = new Results(memory);
  const busy = new Results(memory);
  quiet.keep(1, { line: '{"results":["q"]}' });
  for (let height = 1; height <= 1000; height++) busy.keep(height, { line: `{"results":[${height}]}` });
  busy.keep(1, { line: '{"results":["another"]}' });
  expect(memory.bytes).toBeLessThanOrEqual(6400);
  expect([quiet.at(1, 0), busy.at(1000, 0)]).toEqual([{ json: '"q"' }, { json: '1000' }]);
  expect(busy.at(1, 0)).toEqual({
    code: 'RESULT_NOT_KEPT',
    unknown: expect.stringContaining('keeps results only from block') as string,
  });
});

test.each([
  [{}, /is not a list/],
  [[{ index: 2, reason: 'x' }], /refuses index "2"/],
  [[{ reason: 'x' }], /refuses index "undefined"/],
  [[null], /refuses index/],
])('child: a block of 2 taken items that refuses %j → garbage', (refused, why) => {
  const message = parseChildLine(JSON.stringify({ type: 'block', height: 1, data: '', taken: 2, refused }));
  expect(message).toEqual({ type: 'garbage', why: expect.stringMatching(why) as string });
});

const EMPTY = { count: 0, digest: '' };
const ONE = { count: 1, digest: '7de598b3ff8a9963' };
const read = (height: number, answer: unknown, after: number | null = null): Entry => ({
  is: 'answer',
  from: 20,
  t: 30,
  who: 'seq-b',
  after,
  height,
  answer,
});

test.each<[string, Entry, number]>([
  ['a fresh answer', read(2, ONE), 0],
  ['an answer from before an acknowledged item', read(1, EMPTY), 1],
  ['the same, where that height was asked for', read(1, EMPTY, 1), 0],
  ['an answer below the height that was asked for', read(1, EMPTY, 2), 1],
  ['an old state under a new height', read(2, EMPTY), 1],
  ['the right result', { is: 'result', t: 10, token: 'a', result: ONE }, 0],
  ['an unknown result', { is: 'result', t: 10, token: 'a', unknown: 'why' }, 0],
  ['another result', { is: 'result', t: 10, token: 'a', result: { ...ONE, count: 2 } }, 1],
  ['a receipt that says nothing of its result', { is: 'result', t: 10, token: 'a', result: undefined }, 1],
])('chaos: %s (%#) → anomalies as listed', (_, entry, anomalies) => {
  const acknowledged: Entry = {
    is: 'item',
    client: 'c',
    order: 1,
    token: 'a',
    digest: '',
    keyed: true,
    sentAt: 0,
    answeredAt: 10,
    outcome: 'committed',
    receipt: { height: 2, index: 0, epoch: 1 },
    attempts: 1,
  };
  const block = { hash: '', parent: '', epoch: 1 };
  const chain = [
    { ...block, height: 1, items: [] },
    { ...block, height: 2, items: [{ token: 'a', digest: '' }] },
  ];
  const history: History = { genesis: '', entries: [acknowledged, entry], chain, stores: [], nodes: [] };
  expect([...linearizable(history), ...resultsAndAnswers(history)]).toHaveLength(anomalies);
});

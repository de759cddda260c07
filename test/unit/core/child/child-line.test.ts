// Output of a child that would take seconds to read, and the codes of receipts without a result.
import { spawnSync } from 'node:child_process';
import { Readable } from 'node:stream';
import type { FastifyRequest } from 'fastify';
import { afterEach, expect, test, vi } from 'vitest';
import { RequestParameters } from '../../../../src/adapters/http-server/request-parameters.js';
import { parseChildLine, readChildLine } from '../../../../src/core/child/child-messages.js';
import { readInTurns } from '../../../../src/adapters/child/output-turns.js';
import { argumentMasker, shownSpawnError } from '../../../../src/adapters/child/mask-arguments.js';
import { TimeSlicer, EventLoopCooldown } from '../../../../src/adapters/http-server/limits/time-slicer.js';
import { withResults } from '../../../../src/adapters/http-server/submit/submit-results.js';
import type { SequencerApi } from '../../../../src/core/ports/ports.js';
import { hashResults } from '../../../../src/core/format/chain/state-history.js';

afterEach(() => vi.restoreAllMocks());

const DEEP = '['.repeat(2_200_000) + ']'.repeat(2_200_000);

const parametersOf = (query: object) => new RequestParameters({ query, headers: {} } as FastifyRequest, 'submit');

test.each([
  ['a result', `{"type":"ack","lane":"","results":[1,${DEEP}]}`, { type: 'ack', results: { count: 2 } }],
  ['an answer', `{"type":"answer","lane":"","id":1,"answer":${DEEP}}`, { type: 'answer', id: 1 }],
  ['a digest', `{"type":"ack","lane":"","state":${DEEP}}`, { type: 'ack' }],
  ['an unknown field', `{"type":"snapshotted","x":${DEEP},"lane":""}`, { type: 'snapshotted', lane: '' }],
  ['a reason', `{"type":"failed","lane":"","reason":${DEEP}}`, { type: 'failed' }],
  ['a type', `{"type":${DEEP}}`, { type: 'garbage' }],
  ['the whole line', DEEP, { type: 'garbage' }],
])('child line: %s is nested millions deep → it is never parsed', (_, line, message) => {
  const parse = vi.spyOn(JSON, 'parse');
  const parsed = parseChildLine(line);
  expect(Math.max(0, ...parse.mock.calls.map(([text]) => text.length))).toBeLessThan(1000);
  expect(parsed).toMatchObject(message);
});

test('child line: very many values → the results are counted, and one that is not JSON is noticed', () => {
  const many = Array.from({ length: 16_000 }, () => '[1,2,3,4,5,6,7,8]').join();
  expect(parseChildLine(`{"type":"ack","lane":"","results":[${many}]}`)).toMatchObject({ results: { count: 16_000 } });
  const wrong = parseChildLine(`{"type":"ack","lane":"","results":[${many},NaN]}`);
  expect(wrong).toMatchObject({ results: expect.stringContaining('not JSON') as string });
});

test('results: millions of values → a bounded part is parsed, and the spelling still does not count', () => {
  const results = (one: string, last: string) => [...Array(250).fill(`[${Array(5000).fill(one).join()}]`), last];
  const parse = vi.spyOn(JSON, 'parse');
  const hash = hashResults(results('{"a":1}', '1'));
  expect(parse).toHaveBeenCalledTimes(20);
  expect(hashResults(results('{"a": 1.0}', '1.0'))).toBe(hash);
  expect(hashResults(results('{"a":2}', '1'))).not.toBe(hash);
  expect(hashResults(results('{"a":1}', '2'))).not.toBe(hash);
});

test('child line: very many results → they are checked in as many steps', () => {
  const line = `{"type":"ack","lane":"","results":[${Array(250)
    .fill(`[${Array(500).fill('{}').join()}]`)
    .join()}]}`;
  expect([...readChildLine(line)].length).toBeGreaterThan(250);
});

test.each([
  [0, [0, 0, 0, 0]],
  [5, [0, 0, 1, 1]],
  [50, [0, 1, 2, 3]],
])('child output: two chunks of two steps, each of %i ms → in the turns %j of the event loop', async (ms, right) => {
  const turns: number[] = [];
  let now = 0;
  let turn = 0;
  await readInTurns(Readable.from(['ab', 'cd']), { now: () => now }, function* (chunk) {
    for (let step = 0; step < chunk.length; step++) {
      const present = turn;
      turns.push(present);
      setImmediate(() => (turn = present + 1));
      now += ms;
      yield;
    }
  });
  expect(turns).toEqual(right);
});

test.each([
  [['-p', 'sesame'], 'bad password sesame', 'bad password ***'],
  [['-psesame'], 'bad password sesame', 'bad password ***'],
  [['--pin=sesame'], 'bad pin sesame', 'bad pin ***'],
  [['postgres://u:sesame@h/db'], 'postgres://u:sesame@h/db refused sesame', '*** refused ***'],
  [['-c', 'exec app --pin "open sesame"'], 'app: open sesame is wrong', 'app: *** is wrong'],
  [['-c', 'cd d;PIN=sesame app'], 'PIN is sesame', 'PIN is ***'],
  [['ses"ame'], '["ses\\"ame"]', '["***"]'],
  [[`SEKRETb'"q`], String.raw`Command '['db', 'SEKRETb\'"q']' failed`, `Command '['db', *** failed`],
  [[`a'b"c!d`], String.raw`bad 'a\'b"c!d'`, 'bad ***'],
  [[`a'b!c`], `bad 'a'"'"'b!c'`, 'bad ***'],
  [['ab+cd/e='], 'GET /?k=ab%2Bcd%2Fe%3D failed', 'GET *** failed'],
  [['пароль'], String.raw`bad b'\xd0\xbf\xd0\xb0'`, 'bad ***'],
  [['open,sesame'], 'bad password sesame', 'bad password ***'],
  [['-n', '7'], 'block 7 failed', 'block 7 failed'],
])('a child with the arguments %j writes %j → %j leaves the host', (args, text, masked) => {
  expect(argumentMasker(args)(text)).toBe(masked);
});

test.each([
  ['./ledger', 'spawn ./ledger ENOENT'],
  ['ledger --account 7', 'spawn ledger ... ENOENT'],
  ['PASSWORD=sesame', 'spawn PASSWORD=... ENOENT'],
])('the program %s does not exist → the published failure is "%s"', (command, shown) => {
  expect(shownSpawnError(spawnSync(command).error!, command).replace('spawnSync', 'spawn')).toBe(shown);
});

test.each([
  ['', 'RESULT_PENDING', {}, 'RESULT_PENDING', true],
  ['', 'RESULT_PENDING', { batch: 'b' }, 'RESULT_PENDING', undefined],
  ['', 'RESULT_NOT_KEPT', {}, 'RESULT_NOT_KEPT', undefined],
  ['RESULT_NO_CHILD', 'RESULT_PENDING', {}, 'RESULT_PENDING', true],
  ['RESULT_NOT_KEPT', 'RESULT_PENDING', {}, 'RESULT_PENDING', true],
  ['RESULT_PENDING', 'RESULT_NOT_KEPT', {}, 'RESULT_PENDING', true],
  ['RESULT_TOO_LARGE', 'RESULT_PENDING', {}, 'RESULT_TOO_LARGE', undefined],
])(
  'receipt: the leader says %j, this sequencer %s, asked with %j → %s, askAgain %s',
  async (said, own, query, ...right) => {
    const line = JSON.stringify({
      height: 1,
      index: 0,
      epoch: 1,
      ...(said && { resultUnknown: 'x', resultCode: said }),
    });
    const api = { machine: { results: async () => [{ unknown: 'y', code: own }] } } as unknown as SequencerApi;
    const { resultCode, askAgain } = JSON.parse(
      await withResults(line, api, parametersOf(query), new TimeSlicer(10, new EventLoopCooldown()), 0),
    );
    expect([resultCode, askAgain]).toEqual(right);
  },
);

test('results: repeated keys of two blocks in turns → each block is visited once, in a turn of its own', async () => {
  const places = Array.from({ length: 1000 }, (_, index) => ({ height: 1 + (index % 2), index }));
  const asked: (typeof places)[] = [];
  const results = async (some: typeof places) => {
    asked.push(some);
    return some.map(({ height, index }) => ({ json: `"${height}:${index}"` }));
  };
  const pace = new TimeSlicer(10, new EventLoopCooldown());
  const turn = vi.spyOn(pace, 'turn');
  const receipts = places.map((place) => JSON.stringify({ ...place, epoch: 1 })).join('\n');
  const api = { machine: { results } } as unknown as SequencerApi;
  const answer = await withResults(receipts, api, parametersOf({}), pace, 0);
  const given = answer.split('\n').map((line) => JSON.parse(line).result);
  expect(given).toEqual(places.map(({ height, index }) => `${height}:${index}`));
  expect(
    asked
      .flat()
      .map(({ height }) => height)
      .join(''),
  ).toMatch(/^2+1+$/);
  expect(asked.map((some) => some.length)).toEqual([1, 500, 500]);
  expect(turn).toHaveBeenCalledTimes(asked.length - 1);
});

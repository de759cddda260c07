import { Readable } from 'node:stream';
import stringWidth from 'string-width';
import { describe, expect, test } from 'vitest';
import { judgeAcknowledgement } from '../../../../src/core/compare/acknowledgement.js';
import type { BlockVersion } from '../../../../src/core/compare/types.js';
import { diffPayloads } from '../../../../src/core/compare/block-diff.js';
import { comparisonLines } from '../../../../src/core/compare/comparison-lines.js';
import { diffContent } from '../../../../src/core/compare/content-diff.js';
import { decodePayload } from '../../../../src/core/compare/payload.js';
import { readArchiveCopy } from '../../../../src/core/compare/read-copies.js';
import { compareVersions, type FoundCopy } from '../../../../src/core/compare/versions.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';

const budget = { withData: true, remainingMs: () => 60_000 };
const noTime = { remainingMs: () => 0 };
const bytes = (value: string | number[]) => (typeof value === 'string' ? Buffer.from(value) : Buffer.from(value));
const changesOf = (base: string | number[], other: string | number[]) =>
  diffContent(bytes(base), bytes(other), 10, budget).changes;
/** `k=v` has a key, and `=v` has none. */
const itemsOf = (words: string) =>
  encodeItems(
    words
      .split(' ')
      .map((word) => word.split('='))
      .map(([key, data]) => ({ key: key || undefined, data: bytes(data!) })),
  );
const LONG = 'x '.repeat(200);

describe('content', () => {
  test.for([
    ['a nested value', '{"a":[{"pay":130}]}', '{"a":[{"pay":134}]}', [['$.a[0].pay', '130', '134']]],
    [
      'numbers that round to one double',
      '[9007199254740992]',
      '[9007199254740993]',
      [['$[0]', '9007199254740992', '9007199254740993']],
    ],
    ['an inserted element', '[1,2,3]', '[1,7,2,3]', [['$[1]', null, '7']]],
    [
      'a member on one side',
      '{"a b":null}',
      '{"constructor":1}',
      [
        ['$["a b"]', 'null', null],
        ['$.constructor', null, '1'],
      ],
    ],
    ['a member named __proto__', '{"__proto__":1}', '{"__proto__":2}', [['$.__proto__', '1', '2']]],
    ['another type', '{"a":"1"}', '{"a":1}', [['$.a', '"1"', '1']]],
  ] as const)('JSON, %s → the path and both values', ([, base, other, expected]) => {
    expect(changesOf(base, other).map((change) => [change.path, change.base, change.other])).toEqual(expected);
  });

  test.for([
    ['equal JSON in another order', '{"a":1,"b":2}', '{"b":2,"a":1}', [{ kind: 'text', base: '{"a":1,"b":2}' }]],
    [
      'lines',
      'a\nb\nc\nd',
      'a\nB\nc\nd\ne',
      [
        { line: 2, base: 'b', other: 'B' },
        { line: 5, base: null, other: 'e' },
      ],
    ],
    [
      'a long line',
      `${LONG}130 ${LONG}a`,
      `${LONG}134 ${LONG}b`,
      [
        { offset: 400, base: '130', other: '134' },
        { base: 'a', other: 'b' },
      ],
    ],
    ['a surrogate pair', `${LONG}😀`, `${LONG}😁`, [{ base: '😀', other: '😁' }]],
    [
      'a changed byte',
      [0, 1, 2, 3],
      [0, 1, 9, 3],
      [{ kind: 'bytes', offset: 2, before: '0001', base: '02', other: '09', after: '03' }],
    ],
    ['an inserted byte', [0, 1, 2], [0, 1, 255, 2], [{ offset: 2, base: '', other: 'ff' }]],
  ] as [string, string | number[], string | number[], object[]][])('%s', ([, base, other, expected]) => {
    expect(changesOf(base, other)).toMatchObject(expected);
  });

  test('JSON that is nested too deeply to parse is compared as text', () => {
    const nested = (value: number) => `${'['.repeat(200_000)}${value}${']'.repeat(200_000)}`;
    expect(changesOf(nested(1), nested(2))).toMatchObject([{ kind: 'text', offset: 200_000, base: '1', other: '2' }]);
  });

  test('without time, one change covers all differences', () => {
    const { changes } = diffContent(
      bytes([0, 1, ...Buffer.alloc(20), 2]),
      bytes([0, ...Buffer.alloc(20), 3]),
      9,
      noTime,
    );
    expect(changes).toMatchObject([{ offset: 1, baseLength: 22, otherLength: 21 }]);
  });

  test('changes beyond the maximum are announced', () => {
    const found = diffContent(bytes('[1,2,3]'), bytes('[4,5,6]'), 2, budget);
    expect([found.changes.length, found.hasMore]).toEqual([2, true]);
  });
});

test.for([
  ['a=1 b=2', 'b=2 c=3', { removed: 1, added: 1, changed: 0, same: 1 }, false],
  ['a=1 b=2', 'b=2 a=1', { removed: 0, added: 0, changed: 0, same: 2 }, true],
  ['a=1 =x', 'a=2 =y', { removed: 0, added: 0, changed: 2, same: 0 }, false],
  ['=x =x', '=x', { removed: 1, added: 0, changed: 0, same: 1 }, false],
  ['a=1', '=1', { removed: 1, added: 1, changed: 0, same: 0 }, false],
] as const)('items %s against %s', ([base, other, counts, isReordered]) => {
  const difference = diffPayloads(decodePayload(itemsOf(base)), decodePayload(itemsOf(other)), budget);
  expect(difference).toMatchObject({ counts, isReordered });
});

test.for([
  ['superseded', 1, 'p', undefined, 'no'],
  ['stream', 1, 'p', undefined, 'no'],
  ['stream', 3, 'p', undefined, 'unknown'],
  ['stream', 1, 'another parent', undefined, 'unknown'],
  ['set-aside', 1, 'p', undefined, 'unknown'],
  ['superseded', 1, 'p', 'a lossy recovery', 'unknown'],
  ['store', 1, 'p', undefined, 'yes'],
] as const)(
  'a loser in %s from epoch %i, on %s, with doubt %s → acknowledged: %s',
  ([place, epoch, parent, doubt, answer]) => {
    const committed = { parent: 'p', holders: [{ place: 'stream', epoch: 2 }] } as BlockVersion;
    const loser = { state: 'uncommitted', parent, holders: [{ name: 'r1', place, epoch, note: '' }] } as BlockVersion;
    expect(judgeAcknowledgement(loser, committed, doubt).answer).toBe(answer);
  },
);

test.for([
  ['r1:3:repair.vm r2:3:a r3:3:a', 'epoch 3 by a, 0 items, 0B, on r1, r2, r3'],
  ['r1:3:b r2:3:a r3:3:a', 'epoch 3 by a, 0 items, 0B, on r1, r2, r3'],
  ['r2:4:repair.vm r2:2:a:set-aside r3:2:a', 'epoch 2 by a, 0 items, 0B, on r2, r3'],
  ['r1:4:repair.vm', 'epoch 4, 0 items, 0B, on r1'],
])('the copies %s are of a block from %s', ([words, expected]) => {
  const copies = words!.split(' ').map((word) => {
    const [name, epoch, writer, place = 'stream'] = word.split(':');
    const holder = { name, place, epoch: Number(epoch), note: '' };
    const header = { height: 1, hash: 'h', parent: '', timestamp: 1, writer, size: 0 };
    return { ...header, data: bytes(''), isIntact: true, holder } as FoundCopy;
  });
  const options = { committedHash: 'h', decode: decodePayload, withData: true, clock: systemClock };
  const versions = compareVersions(copies, options).map(({ version }) => version);
  const lines = comparisonLines({ height: 1, committed: 'A', versions, unread: [] }, { width: 80 });
  expect(lines[1]!.text).toBe(`A  committed, hash h, ${expected}`);
});

test.for([
  [3, 3],
  [0, null],
] as const)('a store has a block under epoch %i → its copy has the epoch %s', async ([epoch, expected]) => {
  const block = { height: 1, hash: 'h', parent: '0'.repeat(64), timestamp: 1, data: bytes(''), epoch };
  const archive = { name: 'seq-a', read: () => Readable.from([block]) };
  const { copies } = await readArchiveCopy(archive, 1, { clock: systemClock });
  expect(copies.map(({ holder }) => holder.epoch)).toEqual([expected]);
});

test.for([20, 80])('lines fit %i columns, and have no control or invisible characters', (width) => {
  const copy = (hash: string, data: string): FoundCopy => ({
    height: 1,
    hash,
    parent: '',
    timestamp: 1,
    writer: '\u001b[2J',
    size: 1,
    data: encodeItems([{ key: '界'.repeat(80), data: bytes(data) }]),
    isIntact: true,
    holder: { name: 'r1', place: 'stream', epoch: 1, note: '' },
  });
  const copies = [copy('a', 'pay'), copy('b', 'pay\u200b\u001b[31m\r\u009b\u202e')];
  const options = { committedHash: 'a', decode: decodePayload, withData: true, clock: systemClock };
  const versions = compareVersions(copies, options).map(({ version }) => version);
  const lines = comparisonLines({ height: 1, committed: 'A', versions, unread: [] }, { width }).map(({ text }) => text);
  expect(lines.filter((line) => stringWidth(line) > width || /[\p{Cc}\p{Cf}]/u.test(line))).toEqual([]);
  expect(lines.map((line) => line.trim()).join('')).toContain('pay\\u{200b}\\u001b[31m\\r\\u009b\\u202e');
});

// The rules by which a store accepts, and writes back, a purge mark.
import { expect, test } from 'vitest';
import { entryText, isNewer, parseEntry, type LaneEntry } from '../../../../src/core/fleet/entries.js';
import { chainToDelete, entryToRestore, withoutMark } from '../../../../src/core/fleet/purge-mark.js';
import { hasReached } from '../../../../src/core/format/node-records/purge-report.js';

const entry = (start: string, rest = ''): LaneEntry => parseEntry({ name: 'm', text: `${start} 0a at=1 by=x${rest}` })!;
const ANEW = 'c_anew_0123abcd';
const MARK = entry('9 removed', ' purge=c');

test.each([
  ['a quorum has the mark', 'c', 2, 'c', 'c'],
  ['the store has no chain', 'c', 3, undefined, 'c'],
  ['one node has the mark', 'c', 1, 'c', undefined],
  ['the mark is of another cluster', 'd', 3, 'd', undefined],
  ['the store has another chain of the name', 'c', 3, ANEW, 'c'],
  ['the nodes had lost the id of the lane', 'c*', 2, ANEW, ANEW],
  ['the same, and the store has a chain of another cluster', 'c*', 2, 'd', undefined],
])('chainToDelete: %s', (_, purge, copies, heldChain, chain) => {
  const mark = entry('9 removed', ` purge=${purge}`);
  const registries = [0, 1, 2].map((at) => new Map([['m', at < copies ? mark : entry('10 removed')]]));
  expect(chainToDelete(mark, { cluster: 'c.4', members: 3, registries, heldChain })).toBe(chain);
});

test.each([
  [undefined, MARK],
  [entry('1 open'), entry('10 removed')],
  [entry('3 removed'), undefined],
  [entry('99 open'), undefined],
])('entryToRestore: a stored mark meets %j', (onNodes, written) => {
  expect(entryToRestore(MARK, onNodes)).toEqual(written);
});

test('a mark exists only on a removed entry, survives a pin, and outranks its unconfirmed form', () => {
  expect(entry('9 closed', ' purge=c').purge).toBeUndefined();
  expect(entryText(entry('9 removed', ' pin=a purge=c'))).toBe('9 removed 0a at=1 by=x pin=a purge=c');
  expect([withoutMark(MARK).purge, isNewer(MARK, withoutMark(MARK))]).toEqual([undefined, true]);
});

test.each([
  ['i/1 10', 'i/1 9', true],
  ['i/1 8', 'i/1 9', false],
  ['i/2 10', 'i/1 9', false],
  ['', '', false],
])('hasReached(%j, %j) is %s', (cursor, target, reached) => {
  expect(hasReached(cursor, target)).toBe(reached);
});

// The packed list of a chain's snapshots, against a plain one.
import { expect, test } from 'vitest';
import { SnapshotList } from '../../../../src/core/backup/catalog/snapshot-list.js';

const idOf = (height: number, digit = 'a'): string => `${String(height).padStart(16, '0')}-${digit.repeat(32)}`;

test('snapshots: added in any order, some twice and some at one height → each once, the newest first', () => {
  const list = new SnapshotList();
  const plain = new Map<string, object>();
  expect([list.newest, list.get(idOf(1)), [...list.newestFirst()]]).toEqual([undefined, undefined, []]);
  for (let added = 0; added < 100; added++) {
    const height = ((added * 7) % 20) * 1e13;
    const snapshot = { id: idOf(height, 'f0a'[added % 3]), height, bytes: 2 ** 40 + added };
    list.add(snapshot);
    plain.set(snapshot.id, snapshot);
  }
  const sorted = [...plain.keys()].sort().map((id) => plain.get(id));
  expect([...list.newestFirst()]).toEqual(sorted.toReversed());
  expect([...list.newestFirst(1e13)]).toEqual(sorted.slice(0, 6).toReversed());
  expect([0, 1e13, 1e13 + 1, Infinity].map((height) => list.countBelow(height))).toEqual([0, 3, 6, 60]);
  expect([list.newest, list.get(idOf(0)), list.get(idOf(0, 'b'))]).toEqual([sorted[59], sorted[1], undefined]);
});

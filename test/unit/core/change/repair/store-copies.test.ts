import { expect, test } from 'vitest';
import { askStores } from '../../../../../src/core/change/repair/store-copies.js';
import { peerArchives } from '../../../../../src/core/read/peer-archives.js';

test.each([
  ['has missed its heartbeats, and its store is given', false, 'seq-a', []],
  ['has missed its heartbeats, and another store is given', false, 'seq-b', ['seq-a']],
  ['is running, so the given store may be an old copy', true, 'seq-a', ['seq-a']],
])('repair: a sequencer that does not respond %s', async (_, alive, owner, silent) => {
  const sequencers = [{ id: 'seq-a', url: '', height: 1, alive }];
  const given = { name: 'the store DIR', owner, async *read() {} };
  const archives = [given, ...peerArchives([], sequencers, 'all', { limitMs: 1000 })];
  const copies = await askStores(archives, { sequencers, absent: [] }, [1], undefined);
  expect(copies.filter(({ answered }) => !answered).map(({ id }) => id)).toEqual(silent);
});

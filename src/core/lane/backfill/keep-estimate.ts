// Estimates how much of its `--keep` a store has filled, from the blocks that it has. Pure.
import type { ChainStore } from '../../ports/ports.js';
import type { Bound } from '../../ports/trimmed.js';
import type { Height } from '../../protocol/types.js';

type StoredRange = Pick<ChainStore, 'first' | 'head' | 'header'>;

/** 1 means that the store has all that `keep` allows. `usedBytes` covers all lanes, as a size does. */
export function filledShare(keep: Bound, store: StoredRange, usedBytes: () => number): number {
  const head = store.head();
  if (keep.unit === 'bytes') return usedBytes() / keep.amount;
  if (keep.unit === 'blocks') return (head.height - store.first() + 1) / keep.amount;
  return (head.timestamp - (store.header(store.first())?.timestamp ?? 0)) / keep.amount;
}

/** Where `keep` will end a backfill, if the older blocks have the pace and the size of the stored ones. */
export function estimateKeptFrom(keep: Bound, store: StoredRange, usedBytes: () => number): Height {
  const { height } = store.head();
  // N blocks span N - 1 intervals, and an age also keeps the last block before it.
  const extra = keep.unit === 'ms' ? 1 : 0;
  const blocks = (height - store.first() + 1 - extra) / filledShare(keep, store, usedBytes);
  return Number.isFinite(blocks) ? height + 1 - Math.round(blocks) - 2 * extra : 1;
}

// Finds out what became of the items of a block that is not committed. The rules are those of `seq trace`: only a key
// identifies an item, and it is absent only if the search has covered every block that could hold it.
import { SeqError } from '../errors/errors.js';
import { readBlockKeys } from '../format/chain/items.js';
import type { Height } from '../protocol/types.js';
import { tailBlocks, type TailOptions } from '../read/tail.js';
import { formatDuration } from '../text/units.js';
import { identityOf, type PayloadItem } from './payload.js';
import { withTimeout } from './timeout.js';
import type { ItemFate, ItemFates } from './types.js';
import type { DecodedVersion } from './versions.js';

export interface SearchOptions extends Pick<TailOptions, 'nodes' | 'limitMs' | 'clock' | 'signal' | 'archives'> {
  timeoutMs: number;
  progress?: ((done: number, total: number) => void) | undefined;
}

type Position = NonNullable<ItemFate['position']>;

export interface ChainSearch {
  /** By `identityOf`. */
  items: Map<string, Position>;
  /** The keys that were found, whatever their bytes. */
  keys: Map<string, Position>;
  searched: ItemFates['searched'];
  /** Why a key that was not found may still be in the chain. */
  gap: string | undefined;
}

export function emptySearch(gap?: string): ChainSearch {
  return { items: new Map(), keys: new Map(), searched: null, gap };
}

/** Reads the committed blocks upwards, because a caller sends an item again soon after it was lost. */
export async function searchChain(
  wanted: readonly Pick<PayloadItem, 'key' | 'digest'>[],
  range: { from: Height; to: Height },
  options: SearchOptions,
): Promise<ChainSearch> {
  const search = emptySearch();
  const keyed = wanted.filter(({ key }) => key !== undefined);
  const keys = new Set(keyed.map(({ key }) => key));
  const missing = new Set(keyed.map(identityOf));
  if (missing.size === 0) return search;
  if (range.from > range.to) return emptySearch('the nodes show no committed block from this height on');
  using limit = withTimeout(options.timeoutMs, options);
  const read = async (from: TailOptions['from']): Promise<void> => {
    for await (const { height, data } of tailBlocks({ ...options, signal: limit.signal, from, to: range.to })) {
      search.searched = { heightFrom: search.searched?.heightFrom ?? height, heightTo: height };
      const block = readBlockKeys(data);
      for (const [index, key] of block.keys.entries()) {
        if (key === undefined || !keys.has(key)) continue;
        search.keys.getOrInsert(key, { height, index });
        const identity = identityOf({ key, digest: block.digestAt(index) });
        if (missing.delete(identity)) search.items.set(identity, { height, index });
      }
      options.progress?.(height - range.from + 1, range.to - range.from + 1);
      if (missing.size === 0 || limit.signal.aborted) return;
    }
  };
  const tryRead = (from: TailOptions['from']): Promise<void> =>
    read(from).catch((error: unknown) => {
      if (limit.signal.aborted) return;
      if (!(error instanceof SeqError)) throw error;
      search.gap ??= `the search is incomplete (${error.message})`;
    });
  await tryRead(range.from);
  // If the older blocks are gone, those on the nodes may still have the item.
  if (search.gap !== undefined && search.searched === null) await tryRead('floor');
  options.signal?.throwIfAborted();
  if (missing.size > 0 && search.searched?.heightTo !== range.to)
    search.gap ??= `the search did not reach height ${range.to} within ${formatDuration(options.timeoutMs)}`;
  return search;
}

/** `others`: the other intact versions of the height. `isOpen`: any of them may still be chosen. */
export function judgeItems(
  { version, payload }: DecodedVersion,
  others: readonly DecodedVersion[],
  search: ChainSearch,
  isOpen: boolean,
): ItemFates {
  const rivals = others.map((other) => ({
    ...other.version,
    indexes: new Map(other.payload?.items?.map((item) => [identityOf(item), item.index])),
  }));
  const fateOf = (item: PayloadItem): Omit<ItemFate, 'index' | 'key'> => {
    const identity = identityOf(item);
    const position = search.items.get(identity);
    if (position) return { fate: 'committed', position };
    const holders = rivals.filter(({ indexes }) => indexes.has(identity));
    const committed = holders.find(({ state }) => state === 'committed');
    if (isOpen) {
      const names = holders.map(({ name }) => name).join(', ');
      const alsoIn = item.key === undefined ? `the same bytes are in ${names}` : `also in ${names}`;
      return { fate: 'undecided', why: names === '' ? `of these versions, only ${version.name} has it` : alsoIn };
    }
    if (item.key === undefined)
      return { fate: 'unknown', why: `it has no key${committed ? `, but ${committed.name} has the same bytes` : ''}` };
    if (committed)
      return { fate: 'committed', position: { height: committed.height!, index: committed.indexes.get(identity)! } };
    const reused = search.keys.get(item.key);
    if (reused) return { fate: 'key-reused', position: reused };
    if (search.gap !== undefined) return { fate: 'unknown', why: search.gap };
    if (version.state === 'damaged') return { fate: 'unknown', why: 'its key was not found, but may be corrupt' };
    return { fate: 'absent' };
  };
  const items = (payload?.items ?? []).map((item) => ({ index: item.index, key: item.key, ...fateOf(item) }));
  const counts = { committed: 0, 'key-reused': 0, absent: 0, undecided: 0, unknown: 0 };
  for (const { fate } of items) counts[fate] += 1;
  return { searched: search.searched, counts, items };
}

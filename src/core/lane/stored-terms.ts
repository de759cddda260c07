// The terms that a store's blocks show, for `seq history`. The blocks of a term follow each other, so its first one is
// found with a few reads however long it lasted. A block whose epoch the store does not know belongs to no term.
import type { ChainStore, StoredTerm } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';

type Headers = Pick<ChainStore, 'first' | 'head' | 'header' | 'leaderOf'>;
type Header = NonNullable<ReturnType<ChainStore['header']>>;

/** One answer reads at most this many headers, because commits wait meanwhile. */
const MOST_READS = 20_000;

/** At most `limit` terms with blocks below `below`, newest first. */
export function storedTerms(store: Headers, below: Height, limit: number): StoredTerm[] {
  let reads = 0;
  /** The highest block of lowest…height whose epoch is known. */
  const known = (height: Height, lowest: Height): Header | undefined => {
    for (let at = height; at >= lowest && reads++ < MOST_READS; at--) {
      const header = store.header(at);
      if (header?.epoch) return header;
    }
    return undefined;
  };
  const terms: StoredTerm[] = [];
  let last = known(Math.min(below - 1, store.head().height), store.first());
  while (last !== undefined && terms.length < limit) {
    const { epoch } = last;
    let first = last;
    let lowest = store.first();
    for (let step = 1; lowest < first.height;) {
      const at = Math.max(lowest, first.height - step);
      const found = known(at, lowest);
      if (found?.epoch === epoch) {
        first = found;
        step = 2 * step;
      } else {
        lowest = at + 1;
        step = Math.max(1, Math.floor((first.height - at) / 2));
      }
    }
    const before = store.header(first.height - 1);
    const isExact = before !== undefined && before.epoch !== 0 && before.epoch !== epoch;
    const noted = store.leaderOf?.(epoch);
    const second = first.height < last.height ? store.header(first.height + 1)! : first;
    terms.push({
      epoch,
      // A recovery may have given the same epoch out again, at other heights.
      leader:
        noted && noted.height >= first.height && (noted.height <= last.height || terms.length === 0) ? noted.id : '',
      heightFrom: first.height,
      heightTo: last.height,
      firstAt: first.timestamp,
      lastAt: last.timestamp,
      trimmed: !isExact && first.height > 1,
      // The first block may be the last one of the term before, proposed again with its old time.
      gapBeforeMs: isExact ? Math.max(first.timestamp - before.timestamp, second.timestamp - first.timestamp) : null,
    });
    last = known(first.height - 1, store.first());
  }
  return terms;
}

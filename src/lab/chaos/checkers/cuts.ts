// What may a power cut take? Blocks and epochs that no store had (docs/PERSISTENCE.md). A reader of the nodes may have
// seen such a block, and a log names a commit before it is synced. Receipts, feeds, heads and status have no excuse.
import { NODE_READER, only, type Cut, type Entry, type History } from '../history.js';

/** Returns a function that finds the first cut after an entry. */
export function nextCutIn(history: Pick<History, 'entries'>): (entry: Entry) => Cut | undefined {
  const cuts = only(history, 'cut');
  return (entry) => {
    if ('t' in entry) return cuts.find(({ t }) => entry.t <= t);
    return entry.is === 'commit' || entry.is === 'term' ? cuts[entry.cutsBefore ?? 0] : undefined;
  };
}

export function withoutUnstored(history: History): History {
  const nextCut = nextCutIn(history);
  const isUnstored = (entry: Entry): boolean => {
    if (entry.is !== 'commit' && !(entry.is === 'block' && entry.reader.startsWith(NODE_READER))) return false;
    const cut = nextCut(entry);
    return cut !== undefined && (entry.height > cut.height || (entry.is === 'commit' && entry.epoch > cut.epoch));
  };
  return { ...history, entries: history.entries.filter((entry) => !isUnstored(entry)) };
}

// Who led which lane when, and what did operators change (`seq history --lanes`)? The newest of all lanes are kept.
import { readHistory, type History, type HistoryOptions, type Term } from '../report/history.js';
import type { LaneList, LaneReader } from './reader.js';
import { judgeWhole, laneVerdict } from './whole.js';

/** Whole streams are read. */
const AT_ONCE = 8;

/** The verdict of `view` is that of all lanes. A change without `lane` is one of the default lane or of the list. */
export async function readFleetHistory(
  reader: LaneReader,
  { entries, doubt }: LaneList,
  { limit, clean, progress }: Pick<HistoryOptions, 'limit' | 'clean' | 'progress'>,
): Promise<History> {
  const options = { ...reader.options, limit, clean, strangers: [], progress: () => undefined };
  const home = await readHistory(options);
  let { changes } = home;
  let terms: Term[] = [];
  let done = 0;
  const lanes = await reader.each(
    entries,
    async ({ entry: { name }, nodes, view }) => {
      if (view.answered > 0) {
        const own = await readHistory({ ...options, nodes });
        const named = <T>(one: T) => ({ lane: name, ...one });
        terms = [...terms, ...own.terms.map(named)].sort((a, b) => b.firstAt - a.firstAt).slice(0, limit);
        changes = [...changes, ...own.changes.map(named)].sort((a, b) => timeOf(b) - timeOf(a)).slice(0, limit);
      }
      progress((done += 1), entries.length);
      return laneVerdict(name, view);
    },
    AT_ONCE,
  );
  const { verdict, reason, reasonCode, next } = judgeWhole(lanes, doubt);
  const view = { ...home.view, verdict, reason, reasonCode, next };
  return { ...home, view, range: null, terms, changes };
}

function timeOf(change: History['changes'][number]): number {
  return Number(change['at'] ?? 0);
}

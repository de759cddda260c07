// History → Result. Pure. The names in `data` are a contract (schemas/history.json).
import type { History } from '../../../core/inspect/history/history.js';
import { groupAcrossLanes, outcomeText } from '../../../core/inspect/history/timeline.js';
import { formatDuration } from '../../../core/text/units.js';
import { seconds } from './cluster-view.js';
import { allKeys } from '../all-keys.js';
import type { ResultOf, Table } from '../result.js';
import { isoTime } from '../text.js';
import { rangeData } from '../range.js';

const BOUND_MARKS = { earliest: '≥ ', latest: '≤ ' };

/** With --since or --until. The data is the same, and the table is the timeline. */
export function timelineResult(history: History, { byLane = false, isForPeople = false } = {}): ResultOf<'history'> {
  const { timeline, ongoing, completeSince } = history;
  const entries = [...timeline, ...ongoing.map((one) => ({ ...one, text: `${one.text} (began before this period)` }))];
  const result = historyResult(history, { byLane });
  const warnings = [...(result.warnings ?? [])];
  if (completeSince !== undefined)
    warnings.push(
      `entries before ${isoTime(completeSince)} may be missing, because --limit was reached or they are no longer kept`,
    );
  const table: Table = {
    columns: [
      { key: 'at' },
      ...(byLane ? [{ key: 'lane' }] : []),
      { key: 'severity' },
      { key: 'kind', wide: true },
      { key: 'event', prose: true },
      { key: 'by', wide: true },
    ],
    rows: groupAcrossLanes(entries).map(({ at, bound, lanes, severity, kind, text, by }) => ({
      at: `${isForPeople && bound ? BOUND_MARKS[bound] : ''}${isoTime(at)}`,
      ...(byLane && { lane: lanes }),
      severity,
      kind,
      event: byLane || lanes === '(default)' ? text : `lane ${lanes}: ${text}`,
      by,
    })),
    legend: entries.length === 0 ? ['Nothing was recorded in this period.'] : [],
  };
  return {
    ...result,
    data: { ...result.data, ongoing: allKeys(ongoing) },
    warnings,
    items: allKeys(timeline),
    tables: [table],
  };
}

export function historyResult(history: History, { byLane = false, isForPeople = false } = {}): ResultOf<'history'> {
  const { view, range, terms, changes, timeline, lacksOlder } = history;
  const laneColumn = byLane ? [{ key: 'lane' }] : [];
  const rows = terms.map(({ ledUntil, ...term }) => ({
    ...term,
    durationMs: (ledUntil ?? term.lastAt) - term.firstAt,
    // An idle lane makes no blocks, so a term may have lasted long after its last one.
    isMinDuration: term.trimmed || (ledUntil === undefined && !term.current),
  }));
  const shown = changes.map((record) => ({
    ...(byLane ? { lane: record['lane'] ?? '' } : {}),
    at: Number(record['at'] ?? 0),
    what: record['what'] ?? '',
    kind: record['kind'] ?? '',
    to: record['to'] ?? '',
    by: record['by'] ?? '',
    reason: record['reason'] ?? '',
    before: record['before'] ?? '',
    after: record['after'] ?? '',
    outcome: record['outcome'] ?? '',
    command: record['command'] ?? '',
  }));
  return {
    data: {
      cluster: view.cluster,
      range: rangeData(range),
      terms: allKeys(rows),
      changes: allKeys(shown),
      timeline: allKeys(timeline),
      ongoing: undefined,
    },
    // The verdict of `seq status`, so that nobody takes an old row for the present state.
    verdict: { verdict: view.verdict, reason: view.reason, reasonCode: view.reasonCode },
    terminalVerdict: history.overallVerdict,
    next: view.next,
    warnings: lacksOlder
      ? ['some older terms are not shown; they are only in the stores, and no sequencer responded over HTTP']
      : [],
    items: allKeys(rows),
    tables: [
      {
        columns: [
          ...laneColumn,
          { key: 'epoch', align: 'right' },
          { key: 'leader' },
          { key: 'heights' },
          { key: 'blocks', align: 'right', spare: 1 },
          { key: 'began' },
          { key: 'lasted', align: 'right', spare: 2 },
          { key: 'gap', align: 'right', spare: 3 },
          { key: 'ended' },
        ],
        rows: rows.map((t) => ({
          lane: t.lane,
          epoch: t.copied ? `≤ ${t.epoch}` : t.epoch,
          leader: t.leader,
          heights: `${t.heightFrom}-${t.heightTo}`,
          blocks: t.trimmed || t.truncated ? `≥ ${t.blocks}` : t.blocks,
          began: t.trimmed ? `≤ ${isoTime(t.firstAt)}` : isoTime(t.firstAt),
          lasted: `${t.isMinDuration ? '≥ ' : ''}${(t.durationMs < 60_000 ? seconds : formatDuration)(t.durationMs)}`,
          gap: t.gapBeforeMs === null ? '?' : `${isForPeople && t.mayHaveIdled ? '≤ ' : ''}${seconds(t.gapBeforeMs)}`,
          ended: t.current ? 'leads now' : [t.ended || 'not recorded', t.endDetail].filter(Boolean).join('; '),
        })),
      },
      {
        runs: 'at',
        columns: [
          { key: 'at' },
          ...laneColumn,
          { key: 'what' },
          { key: 'by' },
          { key: 'reason', prose: true },
          { key: 'outcome' },
          { key: 'before', wide: true },
          { key: 'after', wide: true },
          { key: 'command', wide: true },
        ],
        rows: shown.map((one) => ({
          ...one,
          at: isoTime(one.at),
          outcome: outcomeText(one),
          what: [one.what, one.kind, one.to].filter(Boolean).join(' '),
        })),
      },
    ],
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}

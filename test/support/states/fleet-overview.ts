// The overview of a fleet, without any nodes.
import { seq } from '../../../src/core/errors/steps.js';
import { findingsOf, type Verdict } from '../../../src/core/errors/verdicts.js';
import type { LaneRow, Overview } from '../../../src/core/inspect/survey/overview.js';
import { judgeWhole } from '../../../src/core/inspect/survey/whole.js';
import { buildReport } from '../../../src/core/inspect/view/planner/cluster-report.js';
import { laneNames } from '../../../src/lab/plan.js';

export const as = (verdict: Verdict): Partial<LaneRow> => ({
  verdict,
  reasonCode: verdict,
  reason: 'why',
  next: [seq('doctor')],
});

/** `changes`: by index. */
export function fleet(count: number, changes: Record<number, Partial<LaneRow>> = {}): Overview {
  const lanes = laneNames(count).map((name, at): LaneRow => ({
    name,
    state: 'open',
    by: '',
    atMs: 0,
    verdict: 'OK',
    reasonCode: 'OK',
    reason: '',
    next: [],
    leader: 'seq-a',
    epoch: 1,
    height: 5,
    rate: null,
    load: null,
    lag: 0,
    sequencers: 2,
    settings: null,
    ...changes[at],
  }));
  return {
    lanes,
    report: buildReport(lanes.map((row) => ({ lane: row.name, findings: findingsOf(row) }))),
    sources: [],
    processes: [],
    whole: judgeWhole(lanes, null),
    margin: 1,
    restartUnsafe: '',
    manual: [],
    silent: [],
    sequencers: [...'abcdefg'].map((end) => ({ id: `seq-${end}`, led: count >> 3, standby: 0, alive: end !== 'g' })),
    nodes: [1, 2, 3, 4, 5].map((at) => ({ id: `r${at}`, states: at < 5 ? { OK: count } : { OK: count, OUT: 1 } })),
  };
}

// Selects from the cluster report. Pure.
import type { ClusterFinding, ClusterNotice } from '../../core/inspect/view/planner/cluster-report.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import {
  describeWork,
  isNoticeOfWork,
  WORK_CODES,
  workSteps,
  type UnfinishedWork,
} from '../../core/inspect/view/unfinished.js';
import { findingClauses, prefixed } from '../../core/inspect/view/text/report-text.js';
import { lanesText } from './event-log.js';
import type { Reading } from './reading.js';

/** A notice has no verdict. */
export type FindingRow = ClusterNotice & Partial<ClusterFinding>;

/** Worst first. */
export function listFindings({ report }: Reading): FindingRow[] {
  const notices = report.notices.filter((one) => !isNoticeOfWork(one));
  return [...report.findings, ...report.unfinished.map(workRow), ...notices];
}

function workRow(work: UnfinishedWork): FindingRow {
  const { key, kind, subject, lanes } = work;
  const nodes = subject.kind === 'node' ? [subject.id] : [];
  const code = WORK_CODES[kind];
  const reason = describeWork(work);
  const next = workSteps(work);
  return {
    key,
    code,
    reason,
    texts: [{ text: reason, isShared: true }],
    next,
    subject,
    nodes,
    lanes,
    lane: null,
    ageMs: null,
  };
}

export function findingsAbout(reading: Reading, kind: 'node' | 'sequencer', id: string): FindingRow[] {
  return listFindings(reading).filter((one) => (kind === 'node' ? one.nodes.includes(id) : sequencerOf(one) === id));
}

/** Names the lanes where the report covers several. */
export function clausesWithLanes({ fleet, others }: Reading, row: FindingRow): string[] {
  if (row.texts.some(({ isShared }) => !isShared) && (fleet ?? others)) return findingClauses(row, null);
  const isSelfEvident = row.lane === null || row.subject.kind !== 'lane' || !(fleet ?? others);
  const clauses = row.texts.map(({ text }) => text);
  return isSelfEvident ? clauses : prefixed(`${lanesText(row)}: `, clauses);
}

export function sequencerOf({ subject }: FindingRow): string | undefined {
  return subject.kind === 'sequencer' || subject.kind === 'backup' ? subject.id : undefined;
}

/** No table lists a sequencer that cannot start, so the first screen always has room for these. */
export function isStartReport({ code }: FindingRow): boolean {
  return code === 'START_BLOCKED' || code === 'STORE_FOREIGN';
}

/** The lowest height at which the nodes hold different blocks. */
export function divergentHeight({ nodes, conflicts }: ClusterView): number | undefined {
  const heights = [
    ...conflicts.map(({ height }) => height),
    ...nodes.flatMap((node) => node.firstDivergentHeight ?? []),
  ];
  return heights.length === 0 ? undefined : Math.min(...heights);
}

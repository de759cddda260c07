// The lanes of a fleet, worst first. Opened from a sequencer, it lists the lanes which that one leads.
import { useMemo, type ReactNode } from 'react';
import { VERDICT_RANK } from '../../core/errors/verdicts.js';
import { LANE_ORDERS, type LaneRow } from '../../core/inspect/survey/overview.js';
import { countsText } from '../../core/inspect/survey/whole.js';
import type { ClusterReport } from '../../core/inspect/view/planner/cluster-report.js';
import { latencyText, worstWaitMs } from '../../core/inspect/view/sequencers/lane-load.js';
import type { Column } from '../components/columns.js';
import { Table } from '../components/table.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { stepdownCommand } from '../model/commands.js';
import { countText } from '../text.js';

const waitMs = ({ load }: LaneRow): number => (load ? worstWaitMs(load) : 0);

const COLUMNS: Column<LaneRow>[] = [
  { head: 'LANE', text: ({ name }) => name },
  { head: 'STATE', text: ({ verdict }) => verdict, tone: ({ verdict }) => verdict },
  { head: 'LEADER', text: ({ leader }) => leader ?? '-' },
  { head: 'EPOCH', optional: 6, isNumber: true, text: ({ epoch }) => epoch ?? '-' },
  { head: 'LAG', optional: 5, isNumber: true, text: ({ lag }) => lag ?? '-' },
  {
    head: 'HEIGHT',
    optional: 3,
    isNumber: true,
    text: (row) => (row.isMinHeight ? `>=${row.height}` : (row.height ?? '-')),
  },
  { head: 'RATE', optional: 2, isNumber: true, text: ({ rate }) => rate?.toFixed(1) ?? '-' },
  { head: 'ITEMS/S', optional: 4, isNumber: true, text: ({ load }) => (load ? countText(load.itemsPerSecond) : '?') },
  {
    head: 'WAIT',
    optional: 1,
    isNumber: true,
    minWidth: 6,
    text: (row) => (row.load ? latencyText(waitMs(row)) : '?'),
  },
  {
    head: 'WHY',
    minWidth: 30,
    text: ({ verdict, state, reason, freeze }) =>
      verdict !== 'OK' || state !== 'open' ? reason : freeze ? 'frozen' : '',
  },
];

function byUrgency(report: ClusterReport): (a: LaneRow, b: LaneRow) => number {
  // The top row decides the footer's step, so it must be a lane with the most urgent finding.
  const isNamed = ({ name }: LaneRow): number => Number(name === report.findings[0]?.lane);
  const urgency = (row: LaneRow): number => report.findings.findIndex(({ code }) => code === row.reasonCode);
  return (a, b) =>
    VERDICT_RANK[b.verdict] - VERDICT_RANK[a.verdict] || urgency(a) - urgency(b) || isNamed(b) - isNamed(a);
}

export function Lanes(): ReactNode {
  const { id: leader } = useWatch().page;
  const { fleet, report, samples } = useReading();
  const rows = useMemo(
    () => fleet!.lanes.filter((row) => !leader || row.leader === leader).sort(byUrgency(report)),
    [fleet, report, leader],
  );
  const rate = samples.at(-1)!.blocksPerSecond;
  return (
    <Table
      title="LANES"
      note={
        leader
          ? `led by ${leader}`
          : countsText(fleet!.whole.counts) + (rate === null ? '' : `; ${rate.toFixed(1)} blocks/s`)
      }
      rows={rows}
      columns={COLUMNS}
      idOf={({ name }) => name}
      keywords={({ reasonCode }) => reasonCode}
      sorts={{ name: LANE_ORDERS.name, rate: LANE_ORDERS.rate, wait: (a, b) => waitMs(b) - waitMs(a) }}
      route={({ name }) => ({ view: 'overview', scope: name })}
      steps={({ next }) => next}
      commands={(row) => (row.leader === null ? [] : [stepdownCommand(row.leader, row.name)])}
      empty="no lane"
    />
  );
}

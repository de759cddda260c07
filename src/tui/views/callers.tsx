// Who submits, and who reads the feeds.
import type { ReactNode } from 'react';
import type { CallerRow, ConsumerRow } from '../../core/format/heartbeat/host-reports.js';
import { summarizeCallers } from '../../core/inspect/view/sequencers/callers.js';
import type { Column } from '../components/columns.js';
import { Focusable, FocusGroup } from '../components/focus.js';
import { Table } from '../components/table.js';
import { useReading } from '../hooks/use-watch.js';
import type { Route } from '../model/state.js';
import { age, countText } from '../text.js';

const IDENTITY: Column<CallerRow | ConsumerRow>[] = [
  { head: 'NAME', text: ({ name }) => name, tone: () => 'bold' },
  { head: 'FROM', optional: 2, text: ({ address }) => address },
  { head: 'LANE', optional: 1, text: ({ lane }) => lane || '-' },
];

const CALLER_COLUMNS: Column<CallerRow>[] = [
  ...IDENTITY,
  { head: 'ITEMS/S', isNumber: true, text: (row) => countText(row.itemsPerSecond) },
  { head: 'REQUESTS/S', isNumber: true, text: (row) => countText(row.requestsPerSecond) },
  { head: 'ERRORS/S', isNumber: true, text: (row) => countText(row.errorsPerSecond) },
  { head: 'CODE', minWidth: 16, text: (row) => row.errorCode, tone: () => 'WARN' },
];

const CONSUMER_COLUMNS: Column<ConsumerRow & { sequencer: string }>[] = [
  ...IDENTITY,
  { head: 'FEEDS', isNumber: true, text: (row) => row.feeds },
  { head: 'RATE', isNumber: true, text: (row) => countText(row.blocksPerSecond) },
  { head: 'LAG', isNumber: true, text: (row) => row.lagBlocks },
  { head: 'AGE', isNumber: true, text: (row) => age(row.lagMs) },
  { head: 'SEQUENCER', text: (row) => row.sequencer },
];

const UNKNOWN = 'unknown (no sequencer reports them in this lane)';

export function Callers(): ReactNode {
  const { cluster, fleet } = useReading();
  const { callers, consumers } = summarizeCallers(cluster.sequencers);
  const route = ({ lane }: { lane: string }): Route | undefined =>
    fleet && lane ? { view: 'overview', scope: lane } : undefined;
  return (
    <FocusGroup initial="callers">
      <Focusable id="callers">
        <Table
          title="CALLERS"
          rows={callers ?? []}
          columns={CALLER_COLUMNS}
          idOf={({ name }) => name}
          sorts={{ errors: (a, b) => b.errorsPerSecond - a.errorsPerSecond }}
          route={route}
          empty={callers ? 'no recent requests' : UNKNOWN}
        />
      </Focusable>
      <Focusable id="consumers">
        <Table
          title="CONSUMERS"
          rows={consumers ?? []}
          columns={CONSUMER_COLUMNS}
          idOf={({ name, lane, sequencer }) => `${name} ${lane} ${sequencer}`}
          sorts={{ rate: (a, b) => b.blocksPerSecond - a.blocksPerSecond }}
          route={route}
          empty={consumers ? 'no open feeds' : UNKNOWN}
        />
      </Focusable>
    </FocusGroup>
  );
}

// The findings of the cluster report, worst first.
import type { ReactNode } from 'react';
import { stepLine } from '../../core/errors/step-lines.js';
import { distinct, seq } from '../../core/errors/steps.js';
import { declarationOf } from '../../core/inspect/view/findings/registry.js';
import type { Column } from '../components/columns.js';
import { Details, divergenceFact, type Fact } from '../components/details.js';
import { Focusable } from '../components/focus.js';
import { Label, Line } from '../components/label.js';
import { Table, useWrappedLines } from '../components/table.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import {
  divergentHeight,
  isStartReport,
  listFindings,
  clausesWithLanes,
  sequencerOf,
  type FindingRow,
} from '../model/findings.js';
import type { Reading } from '../model/reading.js';
import { age, laneName, plural, shortAge } from '../text.js';

const MAX_START_REPORTS = 2;

function columnsOf(reading: Reading, isPanel: boolean): Column<FindingRow>[] {
  return [
    { head: 'STATE', text: ({ verdict }) => verdict ?? 'notice', tone: ({ verdict }) => verdict ?? 'dim' },
    { head: 'CODE', text: ({ code }) => code, tone: () => 'bold', optional: 1 },
    {
      head: 'AGE',
      text: ({ ageMs, isMinAge }) => (ageMs === null ? '-' : `${isMinAge ? '>' : ''}${shortAge(ageMs)}`),
      isNumber: true,
      optional: 2,
    },
    { head: 'WHY', text: (row) => clausesWithLanes(reading, row).join('; '), minWidth: isPanel ? 90 : 44 },
  ];
}

export function Findings({ rows, maxLines }: { rows?: FindingRow[]; maxLines?: number }): ReactNode {
  const reading = useReading();
  const isPanel = maxLines !== undefined;
  return (
    <Table
      title="FINDINGS"
      rows={rows ?? listFindings(reading)}
      columns={columnsOf(reading, isPanel)}
      idOf={(row) => row.key}
      sorts={{ age: (a, b) => (b.ageMs ?? 0) - (a.ageMs ?? 0), lanes: (a, b) => b.lanes.length - a.lanes.length }}
      route={(row) => ({ view: 'finding', id: row.key })}
      steps={(row) => row.next}
      hasHeading={!isPanel}
      wraps={isPanel ? 'to fit' : 'always'}
      maxLines={maxLines}
      box={{ flexShrink: 0 }}
      empty={`none: ${reading.reason}`}
    />
  );
}

export interface TopRows {
  listed: FindingRow[];
  /** Start reports, which get a line of their own below the panel. */
  pinned: FindingRow[];
  /** What all of `listed` would take. */
  lines: number;
}

export function useTopFindings(): TopRows {
  const reading = useReading();
  const all = listFindings(reading);
  const pinned = all.slice(1).filter(isStartReport).slice(0, MAX_START_REPORTS);
  const listed = all.filter((row) => !pinned.includes(row));
  return { listed, pinned, lines: useWrappedLines(columnsOf(reading, true), listed) };
}

/** For the overview. */
export function TopFindings({ listed, pinned, lines }: TopRows): ReactNode {
  if (listed.length === 0) return null;
  return (
    <>
      <Focusable id="findings">
        <Findings rows={listed} maxLines={lines} />
      </Focusable>
      {pinned.map(({ key, verdict, reason }) => (
        <Line key={key} paddingLeft={2}>
          <Label tone={verdict ?? 'WARN'}>{verdict ?? 'notice'}</Label> {reason}
        </Line>
      ))}
    </>
  );
}

export function FindingDetails(): ReactNode {
  const { page } = useWatch();
  const reading = useReading();
  const finding = listFindings(reading).find(({ key }) => key === page.id);
  if (!finding) return <Details title="FINDING" facts={[]} empty="this finding is no longer reported" />;
  const { code, verdict, texts, next, nodes, lanes, harmedLanes = [], ageMs } = finding;
  const harmed = new Set(harmedLanes);
  const sequencer = sequencerOf(finding);
  const explanation = declarationOf(code)?.explanation;
  const steps = distinct([...next, ...(typeof explanation === 'object' ? [] : [seq('explain', code)])]).map(
    (step): Fact => {
      const { label, text } = stepLine(step, reading.aim);
      return [label, text, { steps: [step], tone: 'bold' }];
    },
  );
  return (
    <Details
      title={code}
      steps={next}
      facts={[
        [verdict ?? 'notice', texts.map(({ text }) => text).join('; '), { tone: verdict }],
        reading.lane && nodes.length > 0 && divergenceFact(divergentHeight(reading.cluster)),
        ...steps,
        ageMs !== null && ['began', `${finding.isMinAge ? 'at least ' : ''}${age(ageMs)} ago`],
        harmedLanes.length > 0 && [
          'impact',
          `callers wait or fail in ${harmedLanes.length} of ${plural(lanes.length, 'lane')}`,
        ],
        typeof explanation === 'object' && ['meaning', explanation.meaning],
        typeof explanation === 'object' && ['causes', explanation.causes.join('; ')],
        sequencer !== undefined && ['sequencer', sequencer, { route: { view: 'sequencer', id: sequencer } }],
        ...nodes.map((id): Fact => ['node', id, { route: { view: 'node', id } }]),
        ...((reading.fleet ?? reading.others) ? lanes : []).map((scope): Fact => [
          'lane',
          laneName(scope) + (harmed.has(scope) ? ' (callers wait or fail)' : ''),
          { route: { view: 'overview', scope } },
        ]),
      ]}
    />
  );
}

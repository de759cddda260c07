// Which block each node holds at each of the newest heights.
import type { ReactNode } from 'react';
import type { Column } from '../components/columns.js';
import type { Tone } from '../components/label.js';
import { Table } from '../components/table.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { foldAgreement, highestHead, newestAgreement, type AgreementRow } from '../model/agreement.js';
import { memberTracks } from '../model/lane-state.js';
import type { Reading } from '../model/reading.js';
import { cut, shortAge } from '../text.js';

const TITLE = 'BLOCKS';
const HEIGHTS = 24;
/** A block in flight or a new epoch adds a row for a moment, which must not resize the overview's panels. */
const RESERVED_ROWS = 4;
const MARK_TONES: Record<string, Tone> = { A: 'OK', '?': 'UNKNOWN', '.': 'dim', '-': 'dim' };
const CLASS_TONES: Record<string, Tone> = { committed: 'OK', conflict: 'CRIT', damaged: 'CRIT' };

export function countBlockRows({ lane }: Reading): number {
  return Math.max(Math.min(RESERVED_ROWS, highestHead(lane!)), foldAgreement(newestAgreement(lane!, HEIGHTS)).length);
}

export function Agreement(): ReactNode {
  const { lane, cluster, wall } = useReading();
  const nodes = memberTracks(lane!);
  const rows = newestAgreement(lane!, HEIGHTS);
  // A filter can then find every height.
  const isFiltered = Boolean(useWatch().page.tables[TITLE]?.filter);
  const columns: Column<AgreementRow>[] = [
    {
      head: 'HEIGHT',
      isNumber: true,
      text: ({ verdict, heightFrom }) =>
        heightFrom === undefined ? verdict.height : `${heightFrom}-${verdict.height}`,
    },
    { head: 'EPOCH', optional: 2, isNumber: true, text: ({ verdict }) => verdict.epoch || '?' },
    { head: 'AGE', optional: 1, isNumber: true, text: ({ timestamp }) => shortAge(timestamp && wall - timestamp) },
    ...nodes.map(({ id }, index): Column<AgreementRow> => ({
      head: cut(id, Math.ceil(24 / nodes.length)),
      text: ({ marks }) => marks[index]!,
      tone: ({ marks }) => MARK_TONES[marks[index]!] ?? 'CRIT',
    })),
    {
      head: 'CLASS',
      minWidth: 11,
      text: ({ verdict }) => verdict.verdict,
      tone: ({ verdict }) => CLASS_TONES[verdict.verdict] ?? 'WARN',
    },
  ];
  return (
    <Table
      title={TITLE}
      rows={isFiltered ? rows : foldAgreement(rows)}
      columns={columns}
      hasHeading="always"
      idOf={({ verdict }) => String(verdict.height)}
      sorts={{ disagreement: (a, b) => b.verdict.candidates.length - a.verdict.candidates.length }}
      route={({ verdict }) => ({ view: 'height', height: verdict.height })}
      empty={cluster.answered === 0 ? 'unknown (no node responds)' : 'no block has been read yet'}
    />
  );
}

// Which block each node holds at each of the newest heights.
import type { ReactNode } from 'react';
import type { Column } from '../components/columns.js';
import type { Tone } from '../components/label.js';
import { Table } from '../components/table.js';
import { useReading } from '../hooks/use-watch.js';
import { highestHead, newestAgreement, type AgreementRow } from '../model/agreement.js';
import { memberTracks } from '../model/lane-state.js';
import type { Reading } from '../model/reading.js';
import { cut, shortAge } from '../text.js';

const HEIGHTS = 24;
const MARK_TONES: Record<string, Tone> = { A: 'OK', '?': 'UNKNOWN', '.': 'dim', '-': 'dim' };
const CLASS_TONES: Record<string, Tone> = { committed: 'OK', conflict: 'CRIT', damaged: 'CRIT' };

export function countHeights({ lane }: Reading): number {
  return Math.min(HEIGHTS, highestHead(lane!));
}

export function Agreement(): ReactNode {
  const { lane, cluster, wall } = useReading();
  const nodes = memberTracks(lane!);
  const columns: Column<AgreementRow>[] = [
    { head: 'HEIGHT', isNumber: true, text: ({ verdict }) => verdict.height },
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
      title="BLOCKS"
      rows={newestAgreement(lane!, HEIGHTS)}
      columns={columns}
      idOf={({ verdict }) => String(verdict.height)}
      sorts={{ disagreement: (a, b) => b.verdict.candidates.length - a.verdict.candidates.length }}
      route={({ verdict }) => ({ view: 'height', height: verdict.height })}
      empty={cluster.answered === 0 ? 'unknown (no node responds)' : 'no block has been read yet'}
    />
  );
}

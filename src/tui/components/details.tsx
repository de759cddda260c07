// A page of facts about one thing. It is a table too, so it scrolls and filters, and Enter follows a link.
import type { ReactNode } from 'react';
import type { NextStep } from '../../core/errors/steps.js';
import type { RowCommand } from '../model/commands.js';
import type { EventRow } from '../model/event-log.js';
import type { FindingRow } from '../model/findings.js';
import type { Route } from '../model/state.js';
import { clockOf } from '../text.js';
import type { Column } from './columns.js';
import type { Tone } from './label.js';
import { Table } from './table.js';

export type Fact = readonly [name: string, text: string | number, more?: FactOptions];

interface FactOptions {
  tone?: Tone;
  route?: Route;
  steps?: readonly NextStep[];
}

interface DetailsProps {
  title: string;
  /** Falsy entries and empty texts are left out. */
  facts: readonly (Fact | false | null | undefined)[];
  empty?: string;
  steps?: readonly NextStep[];
  commands?: readonly RowCommand[];
}

type FactRow = FactOptions & { id: string; name: string; text: string | number };

const COLUMNS: Column<FactRow>[] = [
  { head: '', minWidth: 12, text: ({ name }) => name, tone: () => 'dim' },
  {
    head: '',
    text: ({ text, route }) => (route ? `${text} ›` : text),
    tone: ({ tone, route }) => tone ?? (route && 'accent'),
  },
];

export function Details({ title, facts, empty = '', steps, commands = [] }: DetailsProps): ReactNode {
  const rows = facts.flatMap((fact, index) =>
    fact && fact[1] !== '' ? { id: String(index), name: fact[0], text: fact[1], ...fact[2] } : [],
  );
  return (
    <Table<FactRow>
      title={title}
      rows={rows}
      columns={COLUMNS}
      idOf={(row) => row.id}
      route={(row) => row.route}
      steps={(row) => row.steps ?? steps}
      commands={() => commands}
      hasHeading={false}
      wraps="always"
      empty={empty}
    />
  );
}

export function findingFact({ verdict, reason, key, next }: FindingRow): Fact {
  return [verdict ?? 'notice', reason, { tone: verdict, route: { view: 'finding', id: key }, steps: next }];
}

export function eventFact({ wall, text, count }: EventRow): Fact {
  return [clockOf(wall), count > 1 ? `${text} (x${count})` : text];
}

export function divergenceFact(height: number | undefined): Fact | undefined {
  if (height === undefined) return undefined;
  return ['blocks', `show what differs at height ${height}`, { route: { view: 'height', height } }];
}

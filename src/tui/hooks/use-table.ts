// The behaviour of every table: cursor, filter, sort order, and Enter.
import type { NextStep } from '../../core/errors/steps.js';
import type { Column } from '../components/columns.js';
import { useHasFocus } from '../components/focus.js';
import type { RowCommand } from '../model/commands.js';
import type { Route, TableState } from '../model/state.js';
import { useKeys } from './use-keys.js';
import { useSelection } from './use-selection.js';
import { useWatch } from './use-watch.js';

export interface TableOptions<Row> {
  title: string;
  rows: readonly Row[];
  columns: readonly Column<Row>[];
  /** The cursor stays on the row with the same id when the rows change. */
  idOf(row: Row): string;
  /** The orders that `s` cycles through, after that of `rows`. */
  sorts?: Record<string, (a: Row, b: Row) => number>;
  /** Text that the filter matches besides the columns. */
  keywords?(row: Row): string;
  /** Where Enter leads. */
  route?(row: NoInfer<Row>): Route | undefined;
  /** What the footer suggests while the row is selected. */
  steps?(row: Row): readonly NextStep[] | undefined;
  commands?(row: Row): readonly RowCommand[];
}

interface TableModel<Row> {
  rows: readonly Row[];
  cursor: number;
  filter: string;
  sortName: string | undefined;
}

const PAGE_ROWS = 10;

export function useTable<Row>(options: TableOptions<Row>): TableModel<Row> {
  const { title, columns, idOf, sorts = {} } = options;
  const { page, dispatch } = useWatch();
  const hasFocus = useHasFocus();
  const { selected, filter = '', sort = 0 } = page.tables[title] ?? {};

  const orders = [undefined, ...Object.keys(sorts)];
  const sortName = orders[sort % orders.length];
  const textOf = (row: Row): string => [...columns.map(({ text }) => text(row)), options.keywords?.(row)].join(' ');
  const rows = options.rows.filter((row) => filter === '' || textOf(row).toLowerCase().includes(filter.toLowerCase()));
  if (sortName) rows.sort(sorts[sortName]);
  const cursor =
    selected === undefined
      ? 0
      : Math.max(
          0,
          rows.findIndex((row) => idOf(row) === selected),
        );
  const row = rows[cursor];
  const route = row && options.route?.(row);

  const update = (change: TableState): void => dispatch({ type: 'table', title, change });
  const moveBy = (offset: number) => (): void => {
    const index = Math.min(rows.length - 1, cursor + offset);
    update({ selected: index > 0 ? idOf(rows[index]!) : undefined });
  };
  useKeys(
    {
      'j|downArrow': moveBy(1),
      'k|upArrow': moveBy(-1),
      pageDown: moveBy(PAGE_ROWS),
      pageUp: moveBy(-PAGE_ROWS),
      'g|home': moveBy(-Infinity),
      'G|end': moveBy(Infinity),
      s: () => update({ sort: sort + 1, selected: undefined }),
      '/': () => dispatch({ type: 'table', title, change: {}, isTyping: true }),
      return: () => route && dispatch({ type: 'open', route }),
    },
    hasFocus,
  );
  const offers = row && { steps: options.steps?.(row), commands: options.commands?.(row) };
  useSelection({ ...offers, canOpen: Boolean(route), canFilter: true, canSort: orders.length > 1 });
  return { rows, cursor, filter, sortName };
}

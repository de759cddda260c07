// The columns of a table, and which of them fit. Pure.
import { clean, widthOf } from '../text.js';
import type { Tone } from './label.js';

export interface Column<Row> {
  head: string;
  text(row: Row): string | number;
  tone?(row: Row): Tone | undefined;
  /** A number is aligned to the right, and is never cut off. */
  isNumber?: boolean;
  minWidth?: number;
  /** A narrow table drops the column with the highest value first. A column without one always stays. */
  optional?: number;
}

export type SizedColumn<Row> = Column<Row> & { width: number };

/** Each column is as wide as its content in `rows`, and the last one gets the remaining space. */
export function fitColumns<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  width: number,
): SizedColumn<Row>[] {
  let sized = columns.map((column, index) => {
    const { head, text, isNumber, minWidth = 0 } = column;
    const contents = index === columns.length - 1 ? [] : rows.map((row) => widthOf(clean(String(text(row)))));
    const maxWidth = isNumber ? Infinity : Math.max(10, Math.floor(width / 3.5));
    return { ...column, width: Math.max(minWidth, Math.min(maxWidth, Math.max(widthOf(head), ...contents))) };
  });
  const spare = (): number => sized.reduce((rest, column) => rest - column.width - 1, width + 1);
  const droppable = sized.filter(({ optional }) => optional).sort((a, b) => b.optional! - a.optional!);
  for (const dropped of droppable) if (spare() < 0) sized = sized.filter((column) => column !== dropped);
  while (sized.length > 1 && sized.at(-1)!.width + spare() < 4) sized.pop();
  const last = sized.at(-1)!;
  return last.isNumber && spare() >= 0 ? sized : sized.with(-1, { ...last, width: Math.max(1, last.width + spare()) });
}

// The one table of all views. It renders only the rows that are visible.
import { Box, type BoxProps } from 'ink';
import { memo, useRef, type ReactNode } from 'react';
import { useSize } from '../hooks/use-size.js';
import { useTable, type TableOptions } from '../hooks/use-table.js';
import { useWatch } from '../hooks/use-watch.js';
import { cut, wrap } from '../text.js';
import { fitColumns, type Column, type SizedColumn } from './columns.js';
import { useHasFocus } from './focus.js';
import { Label, Line, type Tone } from './label.js';
import { Panel, useBorderSize } from './panel.js';

interface TableProps<Row> extends TableOptions<Row> {
  /** Shown in place of the rows. */
  empty: string;
  note?: string | false;
  /** A low table gives up its heading for a row, unless the rows mean nothing without it (`always`). */
  hasHeading?: boolean | 'always';
  /** Wraps the last column. `to fit` uses fewer lines for each row if that makes all rows visible. */
  wraps?: 'always' | 'to fit';
  /** Makes a table that spans the terminal only as high as its rows, up to this many lines. */
  maxLines?: number;
  box?: BoxProps;
}

/** The cursor on the left, and a space on the right. */
const GUTTER = 3;

export function Table<Row>(props: TableProps<Row>): ReactNode {
  const { title, hasHeading = true, wraps, maxLines } = props;
  const { rows, cursor, filter, sortName } = useTable(props);
  const { ref, width: measuredWidth, height } = useSize();
  const hasFocus = useHasFocus();
  const border = useBorderSize();
  const terminalWidth = useWatch().state.size.columns;
  const width = maxLines === undefined ? measuredWidth : terminalWidth - border.columns;

  const showsHeading = hasHeading && rows.length > 0 && height > Math.min(rows.length, hasHeading === 'always' ? 1 : 3);
  const room = height - Number(showsHeading);
  const reach = maxLines ?? room;
  const nearby = rows.slice(Math.max(0, cursor - reach), cursor + reach);
  const columns = fitColumns(props.columns, nearby, width - GUTTER);
  const last = columns.at(-1)!;
  const linesOf = (row: Row): string[] => (wraps ? wrap(String(last.text(row)), last.width) : [String(last.text(row))]);
  const totalLines = (limit: number): number =>
    nearby.reduce((sum, row) => sum + Math.min(limit, linesOf(row).length), 0);
  let rowLimit = Math.max(1, room);
  while (wraps === 'to fit' && rowLimit > 1 && totalLines(rowLimit) > room) rowLimit -= 1;
  const visible = useViewport(rows, cursor, room, (row) => limitLines(linesOf(row), rowLimit));

  const hidden = rows.length - visible.length;
  const notes = [props.note, filter && `/${filter}`, sortName && `by ${sortName}`, hidden > 0 && `+${hidden} more`];
  const fitted = maxLines !== undefined && {
    flexGrow: 0,
    flexBasis: border.rows + Number(hasHeading !== false) + Math.max(1, Math.min(maxLines, totalLines(Infinity))),
  };
  return (
    <Panel title={title} notes={notes} contentRef={ref} {...fitted} {...props.box}>
      {showsHeading && (
        <Box paddingLeft={2} columnGap={1} flexShrink={0}>
          {columns.map(({ head, width, isNumber }, index) => (
            <Cell key={index} text={head} tone="dim" width={width} isNumber={isNumber} />
          ))}
        </Box>
      )}
      {visible.map(({ index, lines }, slot) => (
        <TableRow
          key={slot}
          row={rows[index]!}
          columns={columns}
          lines={lines}
          isSelected={hasFocus && index === cursor}
        />
      ))}
      {rows.length === 0 && (
        <Line paddingLeft={2}>
          <Label tone="dim">{filter ? 'nothing matches the filter; Esc clears it' : props.empty}</Label>
        </Line>
      )}
    </Panel>
  );
}

/** The lines that the rows take in a table that spans the terminal and wraps. It stops counting at about a screen. */
export function useWrappedLines<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): number {
  const { size } = useWatch().state;
  const counted = rows.slice(0, size.rows);
  const last = fitColumns(columns, counted, size.columns - useBorderSize().columns - GUTTER).at(-1)!;
  return counted.reduce((sum, row) => sum + wrap(String(last.text(row)), last.width).length, 0);
}

/** The rows that fit into `room` lines. It scrolls only as far as needed to show the whole row at the cursor. */
function useViewport<Row>(
  rows: readonly Row[],
  cursor: number,
  room: number,
  linesOf: (row: Row) => string[],
): { index: number; lines: string[] }[] {
  const top = useRef(0);
  if (room <= 0 || rows.length === 0) return [];
  const topToShow = (bottom: number): number => {
    let index = bottom;
    for (let used = 0; index >= 0 && (used += linesOf(rows[index]!).length) <= room;) index -= 1;
    return index + 1;
  };
  if (top.current > 0) top.current = Math.min(top.current, cursor, topToShow(rows.length - 1));
  top.current = Math.max(top.current, topToShow(cursor));
  const visible = [];
  for (let index = top.current, left = room; index < rows.length && left > 0; index += 1) {
    const lines = limitLines(linesOf(rows[index]!), left);
    visible.push({ index, lines });
    left -= lines.length;
  }
  return visible;
}

/** The last line gets the remaining text, so that its cell marks the cut. */
function limitLines(lines: string[], limit: number): string[] {
  return lines.length <= limit ? lines : [...lines.slice(0, limit - 1), lines.slice(limit - 1).join(' ')];
}

interface RowProps<Row> {
  row: Row;
  columns: readonly SizedColumn<Row>[];
  /** Of the last column. */
  lines: string[];
  isSelected: boolean;
}

function TableRow<Row>({ row, columns, lines, isSelected }: RowProps<Row>): ReactNode {
  const cell = ({ tone, width, isNumber }: SizedColumn<Row>, text: string, key: number): ReactNode => (
    <Cell key={key} text={text} tone={isSelected ? 'selected' : tone?.(row)} width={width} isNumber={isNumber} />
  );
  return (
    <Box columnGap={1} flexShrink={0} backgroundColor={isSelected ? 'cyan' : undefined}>
      <Cell text={isSelected ? '›' : ''} tone="selected" width={1} />
      {columns.slice(0, -1).map((column, index) => cell(column, String(column.text(row)), index))}
      <Box flexDirection="column">{lines.map((line, index) => cell(columns.at(-1)!, line, index))}</Box>
    </Box>
  );
}

const Cell = memo(function Cell(props: { text: string; tone?: Tone; width: number; isNumber?: boolean }) {
  return (
    <Box width={props.width} height={1} flexShrink={0} justifyContent={props.isNumber ? 'flex-end' : 'flex-start'}>
      <Label tone={props.tone}>{cut(props.text, props.width)}</Label>
    </Box>
  );
});

// All lanes at a glance, in the order of their names. A cell stands for as few lanes as the room allows and shows the
// worst of them, so one bad lane among ten thousand is seen. Each state has its own character, with or without colour.
import type { LaneRow } from '../../core/inspect/survey/overview.js';
import { worstFirst } from '../../core/inspect/survey/whole.js';
import { badgeTone } from '../panels/banner.js';
import { ends, type Span } from '../panels/box.js';
import { fit } from '../text.js';
import { glyphsOf, type Theme } from '../theme.js';

const GROUP = 10;
const LONGEST_LABEL = 14;
/** For `200 not OK` at the end of a row. */
const COUNT_WIDTH = 12;
const MARKS = { CRIT: 'X', UNKNOWN: '?', WARN: '!' };

/** At most `height` rows, each `width` cells wide. */
export function laneMap(
  lanes: readonly LaneRow[],
  theme: Theme,
  width: number,
  height: number,
): { rows: string[]; legend: string } {
  const label = Math.min(LONGEST_LABEL, Math.max(0, ...lanes.map(({ name }) => name.length)));
  const cells = GROUP * Math.max(1, Math.floor((width - label - COUNT_WIDTH) / (GROUP + 1)));
  const each = Math.max(1, Math.ceil(lanes.length / (cells * height)));
  const rows = piecesOf(lanes, cells * each).map((row) => {
    const spans: Span[] = [{ text: fit(row[0]!.name, label, 'left', glyphsOf(theme).cut), tone: 'dim' }];
    for (const [at, cell] of piecesOf(row, each).entries()) {
      if (at % GROUP === 0) spans.push({ text: ' ' });
      const last = spans.at(-1)!;
      const span = cellOf(cell, theme);
      if (last.tone === span.tone) last.text += span.text;
      else spans.push(span);
    }
    const bad = row.filter(({ verdict }) => verdict !== 'OK').length;
    return ends(theme, spans, bad === 0 ? [] : [{ text: `${bad} not OK`, tone: 'bold' }], width);
  });
  const scale = each === 1 ? 'a lane' : `worst of ${each}`;
  return { rows, legend: `per cell: ${scale}  X CRIT  ? UNKNOWN  ! WARN  o active  ${restOf(theme)} idle` };
}

function cellOf(lanes: LaneRow[], theme: Theme): Span {
  const { verdict } = lanes.sort(worstFirst)[0]!;
  if (verdict !== 'OK') return { text: MARKS[verdict], tone: badgeTone(verdict) };
  return { text: lanes.some(({ rate }) => (rate ?? 0) > 0) ? 'o' : restOf(theme), tone: 'ok' };
}

function restOf({ unicode }: Theme): string {
  return unicode ? '·' : '.';
}

function piecesOf<T>(all: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(all.length / size) }, (_, at) => all.slice(at * size, (at + 1) * size));
}

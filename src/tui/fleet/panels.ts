// The lists on the screen of a fleet: sequencers, nodes, load, events, lanes, keys. Pure. What is in trouble comes
// first, so it is never what has no room.
import { statesText, type LaneRow } from '../../core/inspect/survey/overview.js';
import { groupAcrossLanes } from '../../core/inspect/report/timeline.js';
import { latencyText, worstWaitMs } from '../../core/inspect/view/lane-load.js';
import { box, line, table, type Column, type Span } from '../panels/box.js';
import { countText, loadRows } from '../panels/load.js';
import { clockOf, fit, wrap } from '../text.js';
import { bar, type Theme, type Tone } from '../theme.js';
import { listed, type FleetState, type Reading } from './model.js';
import { TIMELINE_LANES } from './timeline.js';

/** Including the frame of the box. */
export interface Room {
  theme: Theme;
  width: number;
  height: number;
}

const TONES = { OK: 'ok', WARN: 'warn', CRIT: 'crit', UNKNOWN: 'unknown' } as const;
const KEYS = [
  ['Enter, Esc', 'open the selected lane, go back'],
  ['j k g G', 'move the cursor; on the top row, it stays on the worst lane'],
  ['/', 'filter by name, leader, verdict or code; Esc clears it'],
  ['s', 'sort by severity, name or rate'],
  ['Space, r', 'freeze the screen, poll now'],
  ['l, e', 'show the load, show the events'],
  ['y, a', 'copy the next command, run it (with --allow-actions)'],
  ['q, Ctrl-Z', 'quit, suspend'],
] as const;

export function sequencerBox({ survey, moves }: Reading, room: Room): string[] {
  const { sequencers, lanes } = survey;
  const name = widest(
    sequencers.map(({ id }) => id),
    12,
  );
  const digits = String(lanes.length).length;
  const barWidth = Math.max(0, room.width - name - 2 * digits - 21);
  // One that is gone and leads nothing is history.
  const rank = ({ alive, led }: (typeof sequencers)[number]): number => (alive ? 1 : led > 0 ? 0 : 2);
  const rows = sequencers
    .toSorted((a, b) => rank(a) - rank(b))
    .map(({ id, alive, led, standby }): Span[] => [
      { text: `${fit(id, name)} leads ${String(led).padStart(digits)} ` },
      { text: bar(room.theme, led / lanes.length, barWidth), tone: alive ? 'accent' : 'dim' },
      alive ? { text: ` standby ${standby}`, tone: 'dim' } : { text: ' GONE', tone: led > 0 ? 'crit' : 'warn' },
    ]);
  return listBox(
    'SEQUENCERS',
    rows,
    room,
    moves === 0 ? [] : [`${moves} ${moves === 1 ? 'leader change' : 'leader changes'}`],
  );
}

export function nodeBox({ survey: { nodes } }: Reading, room: Room): string[] {
  const name = widest(
    nodes.map(({ id }) => id),
    10,
  );
  const rows = nodes
    .map((node) => ({ id: node.id, text: statesText(node) }))
    .sort((a, b) => Number(a.text === 'OK') - Number(b.text === 'OK'))
    .map(({ id, text }): Span[] => [{ text: `${fit(id, name)} ` }, { text, tone: text === 'OK' ? 'ok' : 'warn' }]);
  return listBox('NODES', rows, room);
}

export function loadBox({ loads }: Reading, { theme, width, height }: Room): string[] {
  const { rows, note } = loadRows(loads, theme, width - 4, height - 2);
  const sample = loads.at(-1);
  const missing = sample?.unknownLanes ? `; lanes without a report: ${sample.unknownLanes}` : '';
  return box(theme, rows, {
    title: 'LOAD',
    note: `(${note}${sample ? ' of the worst lane' : ''}${missing})`,
    width,
    height,
  });
}

export function eventBox({ timeline, survey }: Reading, { theme, width, height }: Room): string[] {
  const rows = groupAcrossLanes(timeline)
    .slice(0, height)
    .flatMap(({ at, severity, kind, lane, lanes, text }) => {
      const time = `${clockOf(at).slice(0, 8)} `;
      const level = `${fit(severity === 'UNKNOWN' ? '?' : severity, 4)} `;
      const indent = ' '.repeat(time.length + level.length);
      const prefix: Span[] = [
        { text: time, tone: 'dim' },
        { text: level, tone: TONES[severity] },
      ];
      return wrap(lane || kind === 'finding' ? `${lanes}: ${text}` : text, width - 4 - indent.length).map((part, row) =>
        line(theme, [...(row === 0 ? prefix : [{ text: indent }]), { text: part }], width - 4),
      );
    });
  const note = survey.lanes.length > TIMELINE_LANES ? `(of the servers and the ${TIMELINE_LANES} worst lanes)` : '';
  return box(theme, rows, { title: 'EVENTS', note, width, height });
}

export function keyBox(room: Room): string[] {
  return listBox(
    'KEYS',
    KEYS.map(([keys, text]) => [{ text: keys.padEnd(12), tone: 'accent' }, { text }]),
    room,
  );
}

export function laneBox(state: FleetState, { theme, width, height }: Room): string[] {
  const { rows, cursor } = listed(state);
  const filter = state.filter === '' ? '' : `, with "${state.filter}"`;
  const note = `(${Math.min(cursor + 1, rows.length)} of ${rows.length} by ${state.order}${filter})`;
  const lines = laneLines(state, { theme, width: width - 4, height: height - 2 });
  return box(theme, lines, { title: 'LANES', note, width, height });
}

/** Without a frame. */
export function laneLines(state: FleetState, { theme, width, height }: Room): string[] {
  const { rows, cursor } = listed(state);
  const column = (head: string, text: (row: LaneRow) => string, most: number): Column<LaneRow> => ({
    head,
    text,
    width: widest([head, ...rows.map(text)], most),
  });
  const number = (head: string, of: (row: LaneRow) => number | string | null | undefined): Column<LaneRow> => ({
    ...column(head, (row) => String(of(row) ?? '-'), 15),
    align: 'right',
  });
  const tone = ({ verdict }: LaneRow): Tone => TONES[verdict];
  const columns = [
    column('LANE', ({ name }) => name, Math.floor(width / 3)),
    { ...column('STATE', ({ verdict }) => verdict, 7), tone },
    column('LEADER', ({ leader }) => leader ?? '-', 12),
    ...(width < 96 ? [] : [number('EPOCH', ({ epoch }) => epoch), number('LAG', ({ lag }) => lag)]),
    ...(width < 70 ? [] : [number('HEIGHT', ({ height }) => height), number('RATE', ({ rate }) => rate?.toFixed(1))]),
    ...(width < 96
      ? []
      : [
          number('ITEMS/S', ({ load }) => (load ? countText(load.itemsPerSecond) : '?')),
          number('WAIT', ({ load }) => (load ? latencyText(worstWaitMs(load)) : '?')),
        ]),
  ];
  const left = columns.reduce((rest, one) => rest - one.width - 1, width - 2);
  const why = ({ verdict, state, reason }: LaneRow): string => (verdict === 'OK' && state === 'open' ? '' : reason);
  if (left > 3) columns.push({ head: 'WHY', width: left, text: why });
  const empty = state.reading === null ? '' : 'no lane';
  return table(theme, rows, columns, { width, height, cursor, heading: height > 3, empty }).rows;
}

function listBox(title: string, rows: readonly Span[][], { theme, width, height }: Room, notes: string[] = []) {
  const hidden = rows.length - (height - 2);
  const note = [...notes, ...(hidden > 0 ? [`${hidden} more`] : [])].join(', ');
  const lines = rows.map((spans) => line(theme, spans, width - 4));
  return box(theme, lines, { title, width, height, note: note && `(${note})` });
}

function widest(texts: readonly string[], most: number): number {
  return Math.min(most, Math.max(0, ...texts.map(({ length }) => length)));
}

// What callers experience: throughput, receipt time by stage, and waiting or failed items, each with its recent past.
// `?` is a figure that no leader reports, and `-` is a time without a recent item.
import { RECEIPT_STAGES, type LatencyName } from '../../core/base/load.js';
import { latencyText } from '../../core/inspect/view/lane-load.js';
import type { LoadSample, LoadSeries } from '../model-load.js';
import { bytes, widthOf } from '../text.js';
import { chart, sparkline, type Theme } from '../theme.js';
import { line, type Span } from './box.js';

interface Figure {
  label: string;
  /** The value that is plotted. */
  value(sample: LoadSample): number | null;
  format(value: number): string;
  /** Shown in front of the value. */
  median?(sample: LoadSample): number | undefined;
  /** Any value above 0 means that callers got errors. */
  isFailure?: true;
}

export function countText(value: number): string {
  if (value >= 99_999.5) return `${Math.round(value / 1000)}k`;
  return String(value < 10 ? Number(value.toFixed(1)) : Math.round(value));
}

function latencyFigure(name: LatencyName): Figure {
  return {
    label: name,
    value: ({ latency }) => latency[name]?.p99Ms ?? null,
    median: ({ latency }) => latency[name]?.p50Ms,
    format: latencyText,
  };
}

const RATE: Figure = { label: 'items/s', value: (sample) => sample.itemsPerSecond, format: countText };
const RECEIPT = latencyFigure('receipt');
const OLDEST: Figure = { label: 'oldest', value: (sample) => sample.oldestWaitingMs, format: latencyText };
const FAILURES: Figure[] = [
  { label: 'refused', value: (sample) => sample.refused, format: countText, isFailure: true },
  { label: 'unknown', value: (sample) => sample.unknown, format: countText, isFailure: true },
];
/** The first figure of each group gets a chart where there is room. */
const GROUPS: Figure[][] = [
  [RATE, ...FAILURES],
  [RECEIPT, ...RECEIPT_STAGES.map(latencyFigure)],
  [
    OLDEST,
    { label: 'waiting', value: (sample) => sample.waitingItems, format: countText },
    { label: 'loop lag', value: (sample) => sample.eventLoopDelayMs, format: latencyText },
    { label: 'disk free', value: (sample) => sample.freeBytes, format: (value) => bytes(String(value)) },
  ],
];

const WIDTH = { label: 10, value: 14, scale: 11, gap: 3, minColumn: 43 };
const GROUP_ROWS = Math.max(...GROUPS.map(({ length }) => length));
const MAX_CHART_ROWS = 6;

/** The height of the framed panel on a terminal of at least 140x40. Half of the rows above 40 go to the charts. */
export function loadPanelHeight(terminalRows: number): number {
  return 2 + GROUP_ROWS + Math.min(MAX_CHART_ROWS, Math.floor((terminalRows - 40) / 2));
}

/** The groups are side by side if they fit, and otherwise one below the other. */
export function loadRows(
  series: LoadSeries,
  theme: Theme,
  width: number,
  height: number,
): { rows: string[]; note: string } {
  const note = series.at(-1) ? 'times are p50/p99' : 'not reported by a leader';
  const columnWidth = Math.floor((width + WIDTH.gap) / GROUPS.length) - WIDTH.gap;
  if (columnWidth < WIDTH.minColumn)
    return { note, rows: GROUPS.flat().flatMap((figure) => figureRows(figure, series, theme, width, 0)) };
  const columns = GROUPS.map((group) =>
    group.flatMap((figure, at) =>
      figureRows(figure, series, theme, columnWidth, at === 0 ? Math.max(0, height - group.length) : 0),
    ),
  );
  const rest = ' '.repeat(width + WIDTH.gap - GROUPS.length * (columnWidth + WIDTH.gap));
  const rowAt = (at: number): string => columns.map((column) => column[at]).join(' '.repeat(WIDTH.gap)) + rest;
  return { note, rows: Array.from({ length: height }, (_, at) => rowAt(at)) };
}

/** One row with a sparkline, or a heading and `chartRows` rows of a chart. */
function figureRows(figure: Figure, series: LoadSeries, theme: Theme, width: number, chartRows: number): string[] {
  const sparkWidth = Math.max(1, width - WIDTH.label - WIDTH.value - WIDTH.scale);
  const { values, max } = plotOf(figure, series, chartRows > 0 ? width : sparkWidth);
  const sample = series.at(-1) ?? null;
  const median = sample === null ? undefined : figure.median?.(sample);
  const text = `${median === undefined ? '' : `${figure.format(median)}/`}${valueText(figure, sample)}`;
  const tone = max === 0 ? 'dim' : figure.isFailure ? 'warn' : 'accent';
  const heading: Span[] = [
    { text: figure.label.padEnd(WIDTH.label) },
    { text: text.padEnd(WIDTH.value), tone: 'bold' },
    { text: sparkline(theme, chartRows > 0 ? [] : values, sparkWidth, max), tone },
    { text: max > 0 ? ` max ${figure.format(max)}` : '', tone: 'dim' },
  ];
  const plot = chart(theme, values, width, chartRows, max).map((row): Span[] => [{ text: row, tone }]);
  return [heading, ...plot].map((spans) => line(theme, spans, width));
}

/** The three main figures and any failures, for a terminal without room for the panel. */
export function loadLine(series: LoadSeries, theme: Theme, width: number): string {
  const sample = series.at(-1) ?? null;
  const figures = [RATE, { ...RECEIPT, label: 'receipt p99' }, OLDEST];
  const labels = figures.map((figure) => ` ${figure.label} ${valueText(figure, sample).padEnd(5)} `);
  const failures = FAILURES.filter((figure) => sample !== null && figure.value(sample))
    .map((figure) => ` ${valueText(figure, sample)} ${figure.label}`)
    .join('');
  const sparkWidth = Math.max(1, Math.floor((width - 1 - widthOf(labels.join('') + failures)) / figures.length));
  const spans = figures.flatMap((figure, at): Span[] => {
    const { values, max } = plotOf(figure, series, sparkWidth);
    // Aligned to the left, so that a short series stays beside its own label.
    const plot = sparkline(theme, values, values.length, max).padEnd(sparkWidth);
    return [{ text: labels[at]! }, { text: plot, tone: max === 0 ? 'dim' : 'accent' }];
  });
  return line(theme, [...spans, { text: failures, tone: 'warn' }], width);
}

function plotOf(figure: Figure, series: LoadSeries, width: number): { values: (number | null)[]; max: number } {
  const values = series.slice(-width).map((sample) => sample && figure.value(sample));
  return { values, max: Math.max(0, ...values.map((value) => value ?? 0)) };
}

function valueText(figure: Figure, sample: LoadSample | null): string {
  if (sample === null) return '?';
  const value = figure.value(sample);
  return value !== null ? figure.format(value) : figure.median ? '-' : '?';
}

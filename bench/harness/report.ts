// Turns outcomes into text for a terminal.
import { goalText, meets, type Judgement } from './budget.js';
import type { Figure, Outcome, Ratio, Row, Table } from './words.js';

/** Three significant digits. */
export function digits(value: number): string {
  if (!Number.isFinite(value)) return '?';
  const size = Math.abs(value);
  if (size >= 1000) return Math.round(value).toLocaleString('en-US');
  return value.toFixed(size >= 100 ? 0 : size >= 10 ? 1 : size >= 1 ? 2 : 3);
}

const met = (value: number, goal: Ratio['goal'] | null): string =>
  goal === null ? '' : meets(value, goal) ? 'met' : 'MISSED';

function tableCells({ unit }: Table, rows: readonly Row[]): string[][] {
  return [
    [`${unit}`, 'n', 'p50', 'p95', 'p99', 'p50 of rounds (10 % … 90 %)', 'per second'],
    ...rows.map((row) => [
      row.side,
      String(row.n),
      digits(row.p50),
      digits(row.p95),
      digits(row.p99),
      `${digits(row.low)} … ${digits(row.high)}`,
      row.perSecond === null ? '' : digits(row.perSecond),
    ]),
  ];
}

function ratioCells(ratios: readonly Ratio[], judgements: readonly Judgement[] | null): string[][] {
  const of = (id: string): Judgement | undefined => judgements?.find((one) => one.id === id);
  const cell = (value: number | null | undefined): string => (value == null ? '' : digits(value));
  return [
    ['ratio', 'measured', '10 % … 90 %', 'goal', '', ...(judgements === null ? [] : ['last release', 'budget', ''])],
    ...ratios.map((ratio) => {
      const judged = of(ratio.id);
      return [
        `${ratio.id}: ${ratio.what}`,
        digits(ratio.value),
        `${digits(ratio.low)} … ${digits(ratio.high)}`,
        goalText(ratio.goal),
        met(ratio.value, ratio.goal),
        ...(judgements === null ? [] : [cell(judged?.previous), cell(judged?.limit), judged?.verdict ?? '']),
      ];
    }),
  ];
}

const figureCells = (figures: readonly Figure[]): string[][] => [
  ['figure', 'measured', 'goal', ''],
  ...figures.map(({ what, value, unit, goal }) => [what, `${digits(value)} ${unit}`, goalText(goal), met(value, goal)]),
];

function aligned(cells: string[][]): string {
  const widths = cells[0]!.map((_, column) => Math.max(...cells.map((row) => (row[column] ?? '').length)));
  return cells
    .map((row) =>
      row
        .map((cell, at) => (at === 0 ? cell.padEnd(widths[at]!) : cell.padStart(widths[at]!)))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

export function tableText(table: Table): string {
  return `${table.title}\n${aligned(tableCells(table, table.rows))}\n`;
}

export function summaryText(outcomes: readonly Outcome[], judgements: readonly Judgement[] | null): string {
  const parts: string[] = [];
  const ratios = outcomes.flatMap((outcome) => outcome.ratios);
  const figures = outcomes.flatMap((outcome) => outcome.figures);
  if (ratios.length > 0) parts.push(aligned(ratioCells(ratios, judgements)));
  for (const judged of judgements ?? [])
    if (judged.verdict === 'gone') parts.push(`gone     ${judged.id}: in the baseline, not measured any more`);
  if (figures.length > 0) parts.push(aligned(figureCells(figures)));
  for (const { name, skipped, failure } of outcomes) {
    for (const why of skipped) parts.push(`skipped  ${name}: ${why}`);
    if (failure !== null) parts.push(`BROKEN   ${name}: ${failure}`);
  }
  return `${parts.join('\n\n')}\n`;
}

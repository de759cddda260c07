// Result → text for people (table, wide) and for pipes (plain, csv). Order: verdict, facts, rows, text, next. Pure. A
// table fits the terminal; plain is tab-separated, untruncated and without colour.
import { stripVTControlCharacters } from 'node:util';
import { bestSteps } from './best-step.js';
import { stepsOfFindings } from './finding-steps.js';
import type { drawTable as DrawTable } from './draw-table.js';
import { csvCell, printable, printableLines } from '../../core/text/printable.js';
import type { AnyResult, Cell, Column, Display, ListedFinding, Table } from './result.js';
import { shorterSummaries } from './shorter-summaries.js';
import type { Wrap } from './wrap.js';
import { stepLines, type Aim, type StepLine } from '../../core/errors/step-lines.js';

export interface TextStyle {
  format: 'table' | 'wide' | 'plain' | 'csv';
  /**
   * Terminal width. A table that is wider has its dates shortened, and then its columns of words broken, the last one
   * first. If that is not enough, each cell gets a `name: value` line.
   */
  width: number;
  /** Lines of the terminal. If the answer has more, the verdict is repeated at the end. */
  height?: number | undefined;
  colour: boolean;
  /** Only the answer: rows, or facts where there are no rows. */
  quiet: boolean;
  fields: string[];
  /**
   * The function that draws tables. Loading it costs a pipe more than everything else, so it is given only for table
   * and wide.
   */
  drawTable?: typeof DrawTable;
  /** Breaks prose at words when a person reads it. Without it lines stay whole. */
  wrap?: Wrap;
  aim?: Aim;
}

export const whole: Wrap = (prefix, text) => [prefix + text];

/** Every line of a text, with its own indentation. */
export function prose(text: string, wrap: Wrap): string[] {
  return printableLines(text)
    .split('\n')
    .flatMap((line) => {
      const indent = /^ *(?:- )?/.exec(line)?.[0] ?? '';
      return wrap(indent, line.slice(indent.length));
    });
}

/** `table` and `wide` cut a table with more rows than this (plain and json have all rows). */
const MOST_ROWS = 1000;
const COLOURS = { OK: 32, WARN: 33, CRIT: 31, UNKNOWN: 35 } as const;

export function paint(text: string, code: number, colour: boolean): string {
  return colour ? `\u001b[${code}m${text}\u001b[0m` : text;
}

function show(cell: Cell): string {
  return flat(cell) || '-';
}

function flat(cell: Cell): string {
  return printable(String(cell ?? ''));
}

function quoted(cell: Cell): string {
  return csvCell(String(cell ?? ''));
}

function heading(column: Column): string {
  return flat(column.label ?? column.key.toUpperCase());
}

function chosen(table: Table, style: TextStyle): Column[] {
  if (style.fields.length > 0)
    return style.fields.flatMap((name) =>
      table.columns
        .filter(({ key, jsonKey }) => name === key || name === jsonKey)
        .map(({ spare: _, ...column }) => column),
    );
  return style.format === 'table' ? table.columns.filter((column) => !column.wide) : table.columns;
}

function drawn(table: Table, style: TextStyle): string[] {
  const { wrap = whole } = style;
  const wanted = chosen(table, style).map((column) => ({ ...column, label: column.terminalLabel ?? heading(column) }));
  const all =
    style.format === 'table' && table.runs !== undefined ? inRuns(table.rows, wanted, table.runs) : table.rows;
  const rows = all.slice(0, MOST_ROWS);
  const full = [wanted.map(heading), ...rows.map((row) => wanted.map((column) => show(row[column.key])))];
  const lines = table.title && !style.quiet ? [flat(table.title)] : [];
  const narrow = style.format === 'table' && style.width < widthOf(full);
  const { columns, cells, widths } = narrow
    ? fitted(
        wanted,
        full.map((row) => row.map(shortDate)),
        style.width,
      )
    : { columns: wanted, cells: full, widths: [] };
  if (widths === null) {
    const widest = Math.max(...columns.map((column) => heading(column).length));
    for (const row of cells.slice(1)) {
      lines.push(...columns.flatMap((column, at) => wrap(`${heading(column).padEnd(widest)}  `, row[at] ?? '')), '');
    }
    if (lines.at(-1) === '') lines.pop();
  } else if (widths.every((width) => width === undefined) && cells.every((row) => ASCII.test(row.join('')))) {
    lines.push(...padded(columns, cells));
  } else {
    const text = style.drawTable!(cells, {
      columnDefault: { paddingLeft: 0, paddingRight: 2, wrapWord: false },
      columns: columns.map((column, at) => ({
        alignment: column.align ?? 'left',
        ...(widths[at] === undefined ? {} : { width: widths[at], wrapWord: true }),
      })),
      drawHorizontalLine: () => false,
    });
    lines.push(
      ...text
        .split('\n')
        .map((line) => line.trimEnd())
        .filter((line) => line !== ''),
    );
  }
  const spared = wanted.filter((column) => !columns.includes(column)).map(heading);
  if (spared.length > 0) lines.push(...wrap('', `without ${spared.join(', ')} (-o wide shows all columns)`));
  if (all.length > rows.length) lines.push(`… ${all.length - rows.length} more rows (-o plain or -o json shows all)`);
  return lines;
}

const ASCII = /^[ -~]*$/;

/** The same as the library draws where nothing is broken and each character is one cell, in a fraction of its time. */
function padded(columns: readonly Column[], cells: readonly string[][]): string[] {
  const widths = widthsOf(cells);
  const pad = (cell: string, at: number): string =>
    columns[at]?.align === 'right' ? cell.padStart(widths[at]!) : cell.padEnd(widths[at]!);
  return cells.map((row) => row.map(pad).join(' '.repeat(GAP)).trimEnd());
}

/** Room for a column that is broken at words. */
const LEAST_LAST = 12;
/** Between two columns. */
const GAP = 2;

function widthsOf(cells: readonly string[][]): number[] {
  return (cells[0] ?? []).map((_, at) => Math.max(...cells.map((row) => (row[at] ?? '').length)));
}

function widthOf(cells: readonly string[][]): number {
  return sum(widthsOf(cells));
}

function sum(widths: readonly number[]): number {
  return widths.reduce((all, width) => all + width + GAP, -GAP);
}

/** A cell that begins with a time has its dates shortened: `2026-11-29 03:36:02.316Z` → `11-29 03:36:02Z`. */
function shortDate(cell: string): string {
  return /^(?:[≤≥] )?\d{4}-\d\d-\d\d[ T]/.test(cell)
    ? cell.replace(/\d{4}-(\d\d-\d\d)[ T](\d\d:\d\d:\d\d)(?:\.\d+)?/g, '$1 $2')
    : cell;
}

interface Fitted {
  columns: Column[];
  cells: string[][];
  /** Null: no table fits. */
  widths: (number | undefined)[] | null;
}

/** Breaks columns at words. Where that is not enough, it leaves out the columns that can be spared. */
function fitted(columns: Column[], cells: string[][], width: number): Fitted {
  const kept: Fitted = { columns, cells, widths: narrowed(columns, cells, width) };
  while (kept.widths === null) {
    const spares = kept.columns.flatMap(({ spare }) => spare ?? []);
    const at = kept.columns.findIndex(({ spare }) => spare === Math.min(...spares));
    if (at < 0) return { columns, cells, widths: null };
    kept.columns = kept.columns.toSpliced(at, 1);
    kept.cells = kept.cells.map((row) => row.toSpliced(at, 1));
    kept.widths = narrowed(kept.columns, kept.cells, width);
  }
  return kept;
}

/**
 * The widths of the columns that are broken at words, so that the table fits. One long word in a cell must not turn a
 * table into records. Null: there is no room for that.
 */
function narrowed(
  columns: readonly Column[],
  cells: readonly string[][],
  width: number,
): (number | undefined)[] | null {
  const widths = widthsOf(cells);
  const broken: (number | undefined)[] = columns.map(() => undefined);
  for (let at = columns.length - 1; at >= 0 && sum(widths) > width; at -= 1) {
    if (columns[at]?.align === 'right' || columns.length === 1) continue;
    const words = cells.flatMap((row) => (row[at] ?? '').split(' ').map((word) => word.length));
    // Prose, as the last column is, may break a word as well. In others a broken word would be another name.
    const prose = at === columns.length - 1 || columns[at]?.prose === true;
    const least = prose ? LEAST_LAST : Math.max(...words);
    const was = widths[at] ?? 0;
    const now = Math.max(Math.min(was, least), was - (sum(widths) - width));
    if (now < was) {
      widths[at] = now;
      broken[at] = now;
    }
  }
  return sum(widths) > width ? null : broken;
}

/** Neighbours that differ in `key` alone as one row, with the oldest and the newest value and how many there are. */
function inRuns(rows: Table['rows'], columns: readonly Column[], key: string): Table['rows'] {
  const others = columns.filter((column) => column.key !== key);
  const runs: Table['rows'][] = [];
  for (const row of rows) {
    const first = runs.at(-1)?.[0];
    if (first !== undefined && others.every((column) => first[column.key] === row[column.key])) runs.at(-1)?.push(row);
    else runs.push([row]);
  }
  return runs.map((run) => {
    const newest = run[0] ?? {};
    const oldest = run.at(-1) ?? {};
    return run.length === 1
      ? newest
      : { ...newest, [key]: `${show(oldest[key])} to ${show(newest[key])} (x${run.length})` };
  });
}

/** The parts of a text, in the order in which they are written. The warnings go to stderr. */
interface Parts<Text> {
  head: Text;
  warnings: readonly string[];
  body: Text;
}

/** A second and a third fault matter more than fitting the screen. */
const MIN_WARNINGS = 2;
/** A summary gives up these lines, in this order, if its tables then fit. */
const SPARE_FACTS = ['cluster', 'copies'];
/** It gives up this line only for tables that cannot be made shorter. */
const LAST_SPARE_FACT = 'recent';

function people(result: AnyResult, style: TextStyle, allWarnings: readonly string[]): Parts<string[]> {
  const { wrap = whole, height = Infinity } = style;
  if (!result.verdict || style.fields.length > 0 || style.quiet)
    return { head: [], warnings: allWarnings, body: bodyLines(result, style, false) };
  const warnings = allWarnings.filter((text) => !result.findings?.some(({ warning }) => warning === text));
  const headline = { ...result.verdict, verdict: result.terminalVerdict ?? result.verdict.verdict };
  const verdict = [
    ...verdictLines(headline, result.reasonClauses, style),
    ...(result.isSummary ? bestStepLines(result, style) : []),
  ];
  const head = [...verdict, ...(result.isSummary ? findingLines(result, style) : [])];
  const body = bodyLines(result, style, true);
  // The prompt takes a line of its own.
  const fits = (shown: readonly string[], rest = body, top = head): boolean =>
    rowsOf([...top, ...shown.flatMap((one) => wrap('warning: ', flat(one))), ...rest], style.width) < height;
  if (fits(warnings)) return { head, warnings, body };
  const canShorten = result.tables?.some(({ shorter }) => shorter);
  const spare = canShorten ? SPARE_FACTS : [...SPARE_FACTS, LAST_SPARE_FACT];
  for (let count = 1; result.isSummary && count <= spare.length; count += 1) {
    const facts = result.facts?.filter(([name]) => !spare.slice(0, count).includes(name)) ?? [];
    const rest = bodyLines({ ...result, facts }, style, true);
    if (fits(warnings, rest)) return { head, warnings, body: rest };
  }
  if (result.isSummary && result.tables?.some(({ isRoutine }) => isRoutine))
    return people({ ...result, tables: result.tables.filter(({ isRoutine }) => !isRoutine) }, style, warnings);
  if (result.isSummary && result.tables?.some(({ shorter }) => shorter))
    return people({ ...result, tables: result.tables.map((table) => table.shorter?.() ?? table) }, style, warnings);
  for (let kept = warnings.length - 1; result.isSummary && kept >= MIN_WARNINGS; kept -= 1) {
    const shown = [...warnings.slice(0, kept), `${warnings.length - kept} more (-o wide shows all)`];
    if (fits(shown)) return { head, warnings: shown, body };
  }
  for (const { shown, hint } of result.isSummary ? shorterSummaries(result, SPARE_FACTS) : []) {
    const top = [...verdict, ...findingLines(shown, style)];
    const rest = [...bodyLines(shown, style, true), ...hint];
    if (fits(warnings, rest, top)) return { head: top, warnings, body: rest };
  }
  if (result.isSummary && result.findings?.length) return findingsOnly(result, style, verdict, warnings);
  return { head, warnings, body: verdict.length + 1 < height ? [...body, '', ...verdict] : body };
}

/** For a screen that the findings fill. The least urgent ones are reduced to their codes. */
function findingsOnly(result: AnyResult, style: TextStyle, verdict: string[], all: readonly string[]): Parts<string[]> {
  const { wrap = whole, height = Infinity, width } = style;
  const { findings: listed = [] } = result;
  const warnings = all.slice(0, MIN_WARNINGS);
  for (let kept = listed.length; ; kept -= 1) {
    const findings = listed.filter(({ isPinned }, at) => at < kept || isPinned);
    const codes = [...new Set(listed.filter((one) => !findings.includes(one)).map(({ code }) => code))];
    const head = [...verdict, ...findingLines({ ...result, findings }, style)];
    const body = wrap('', `(-o wide shows the details${codes.length > 0 ? `, and also ${codes.join(', ')}` : ''})`);
    const lines = [...head, ...warnings.flatMap((one) => wrap('warning: ', flat(one))), ...body];
    if (kept === 0 || rowsOf(lines, width) < height) return { head, warnings, body };
  }
}

function findingLines(result: AnyResult, { wrap = whole, aim, format, colour }: TextStyle): string[] {
  return stepsOfFindings(result, { aim, all: format === 'wide' }).flatMap(({ finding, lines }) => [
    ...wrap(findingLabel(finding, colour), flat(finding.text)),
    ...lines.flatMap((line) => wrap(`${line.label}: `, line.text)),
  ]);
}

function findingLabel({ verdict, isWork }: ListedFinding, colour: boolean): string {
  if (verdict !== 'NOTICE') return `${paint(verdict, COLOURS[verdict], colour)}  `;
  return isWork ? 'unfinished: ' : 'notice: ';
}

function bestStepLines(result: AnyResult, { wrap = whole, aim }: TextStyle): string[] {
  const { lines, omitted } = bestSteps(result, aim);
  return [
    ...lines.flatMap(({ label, text }) => wrap(`${label}: `, text)),
    ...(omitted === 0 ? [] : [`      (-o wide shows ${omitted} more ${omitted === 1 ? 'step' : 'steps'})`]),
  ];
}

function bodyLines(result: AnyResult, style: TextStyle, hasHead: boolean): string[] {
  const { wrap = whole } = style;
  const lines: string[] = [];
  const gap = (): string[] => (hasHead || lines.length > 0 ? [''] : []);
  const only = style.fields.length > 0 || style.quiet;
  const main = result.tables?.[0];
  const wideFacts = style.format === 'wide' ? (result.wideFacts ?? []) : [];
  const facts = [...(result.facts ?? []), ...wideFacts]
    .filter(([name]) => style.fields.length === 0 || (!main && style.fields.includes(name)))
    .flatMap((fact) => (fact[2] === null ? [] : [fact[2] ?? fact]));
  if (facts.length > 0 && !(only && main)) {
    const widest = Math.max(...facts.map(([name]) => name.length));
    lines.push(...facts.flatMap(([name, value]) => wrap(`${`${flat(name)}:`.padEnd(widest + 1)} `, show(value))));
  }
  for (const table of only ? (result.tables ?? []).slice(0, 1) : (result.tables ?? [])) {
    if (table.rows.length === 0 && (table !== main || table.hideIfEmpty)) continue;
    lines.push(...gap(), ...drawn(table, style));
    if (!only) lines.push(...(table.legend ?? []).flatMap((line) => wrap('', line)));
  }
  if (result.text) lines.push(...gap(), ...prose(result.text.trimEnd(), result.asIs ? whole : wrap));
  if (result.next && result.next.length > 0 && !only && !result.isSummary) {
    lines.push(...gap(), ...stepLines(result.next, style.aim).flatMap(({ label, text }) => wrap(`${label}: `, text)));
  }
  if (result.findings?.length && !only && !result.isSummary) lines.push(...gap(), ...findingLines(result, style));
  return lines;
}

function verdictLines(
  { verdict, reason }: NonNullable<Display['verdict']>,
  clauses: Display['reasonClauses'],
  { wrap = whole, colour }: TextStyle,
): string[] {
  const label = `${paint(verdict, COLOURS[verdict], colour)}  `;
  const [headline = '', ...details] = (clauses ?? [reason]).map(flat);
  const lines = wrap(label, [headline, ...details].join('; '));
  if (lines.length === 1 || details.length === 0) return lines;
  return [...wrap(label, headline), ...wrap(' '.repeat(verdict.length + 2), details.join('; '))];
}

/** Lines on the terminal, which folds what is too long. */
function rowsOf(lines: readonly string[], width: number): number {
  return lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(stripVTControlCharacters(line).length / width)), 0);
}

function plain(result: AnyResult, style: TextStyle): string[] {
  const lines: string[] = [];
  const only = style.fields.length > 0 || style.quiet;
  const main = result.tables?.[0];
  for (const [name, value] of result.facts ?? []) {
    if (only && (main || (style.fields.length > 0 && !style.fields.includes(name)))) continue;
    lines.push(`${flat(name)}\t${flat(value)}`);
  }
  if (result.verdict && !only) {
    const { verdict, reasonCode, reason } = result.verdict;
    const line = ['verdict', verdict, reasonCode, flat(reason)].join('\t');
    lines.splice(result.isVerdictAfterFacts ? lines.length : 0, 0, line);
  }
  for (const table of only ? (result.tables ?? []).slice(0, 1) : (result.tables ?? [])) {
    if ((table.rows.length === 0 && table !== main) || table.audience === 'people') continue;
    const columns = chosen(table, style);
    if (!style.quiet) lines.push(columns.map(heading).join('\t'));
    lines.push(...table.rows.map((row) => columns.map((column) => flat(row[column.key])).join('\t')));
  }
  if (result.text) lines.push(printableLines(result.text.trimEnd()));
  if (only) return lines;
  const stepRow = ({ label, text }: StepLine): string => `${label}\t${text}`;
  lines.push(...stepLines(result.next ?? [], style.aim).map(stepRow));
  for (const { finding, lines: steps } of stepsOfFindings(result, { aim: style.aim, all: false }))
    lines.push(['finding', finding.verdict, flat(finding.text)].join('\t'), ...steps.map(stepRow));
  return lines;
}

function csv(result: AnyResult, style: TextStyle): string[] {
  const main = result.tables?.[0];
  if (main) {
    const columns = chosen(main, style);
    return [
      ...(style.quiet ? [] : [columns.map((column) => quoted(column.key)).join(',')]),
      ...main.rows.map((row) => columns.map((column) => quoted(row[column.key])).join(',')),
    ];
  }
  const facts = (result.facts ?? []).filter(([name]) => style.fields.length === 0 || style.fields.includes(name));
  return ['name,value', ...facts.map(([name, value]) => `${quoted(name)},${quoted(value)}`)];
}

/** The names --fields may pick in this result's text forms. */
export function textFields(result: AnyResult): string[] {
  return (
    result.tables?.[0]?.columns.flatMap(({ key, jsonKey }) => (jsonKey ? [key, jsonKey] : key)) ??
    (result.facts ?? []).map(([name]) => name)
  );
}

/** For people, the verdict comes before the warnings. */
export function renderParts(result: AnyResult, style: TextStyle, warnings: readonly string[]): Parts<string> {
  const shownTo = (reader: ListedFinding['audience']): AnyResult => ({
    ...result,
    findings: result.findings?.filter(({ audience = reader }) => audience === reader),
  });
  const parts =
    style.format === 'csv' || style.format === 'plain'
      ? { head: [], warnings, body: { csv, plain }[style.format](shownTo('programs'), style) }
      : people(shownTo('people'), style, warnings);
  const joined = (lines: readonly string[]): string => (lines.length === 0 ? '' : `${lines.join('\n')}\n`);
  return { head: joined(parts.head), warnings: parts.warnings, body: joined(parts.body) };
}

/** `2026-01-31 12:34:56.789Z`, which is UTC. '' for a time that no clock shows. */
export function isoTime(ms: number): string {
  return Number.isFinite(ms) && ms > 0 && ms < 8.64e15 ? new Date(ms).toISOString().replace('T', ' ') : '';
}

// The matrix of `seq stream inspect` → Result. Pure. The names in `data` are a contract (schemas/stream.inspect.json).
import { foldRuns, RUN_CLASSES } from '../../../core/inspect/stream/runs.js';
import { decodeBlockData } from '../../../core/format/chain/items.js';
import type { Matrix, MatrixCell, MatrixRow, MatrixSummary } from '../../../core/inspect/stream/matrix.js';
import type { Stray } from '../../../core/inspect/stream/strays.js';
import type { Divergence } from '../../../core/inspect/stream/stream-findings.js';
import { formatHeightRange, verb } from '../../../core/inspect/view/text/words.js';
import { saidByAll, withStandstill } from '../../../core/inspect/view/standstill.js';
import type { Line } from '../../output/outputs.js';
import { wireLine } from '../wire.js';
import type { LaneDetails } from '../cluster/each-lane.js';
import type { Column, Display, ResultOf, Table } from '../result.js';
import { rangeData } from '../range.js';
import { itemData, itemsOf, itemText } from './tail-lines.js';
import { seconds } from '../cluster/cluster-view.js';
import { seq } from '../../../core/errors/steps.js';
import type { Assessment } from '../../../core/errors/verdicts.js';
import { quorumOf } from '../../../core/protocol/quorum.js';

/** The legend explains only the marks that the table shows. */
const LEGEND: [mark: RegExp, meaning: string][] = [
  [/^[A-Z]/, 'A, B = blocks (within a row, the same letter is the same block)'],
  [/^[a-z]/, 'a, b = blocks on a node that is not admitted'],
  [/^\.$/, '. = no block (the node has not reached this height)'],
  [/^-$/, '- = trimmed'],
  [/^_$/, '_ = hole in the stream'],
  [/^!/, '! = damaged'],
  [/^\?$/, '? = unknown (the node is unreachable or empty)'],
];

function legendOf(rows: readonly MatrixRow[]): string[] {
  const marks = [...new Set(rows.flatMap((row) => row.cells.map((cell) => markOf(cell, row))))];
  const [block, epoch] = marks.find((mark) => mark.includes('@'))?.split('@') ?? [];
  const scarce = rows.find((row) => row.class === 'committed' && row.copies < quorumOf(row.n));
  return [
    ...LEGEND.filter(([mark]) => marks.some((shown) => mark.test(shown))).map(([, meaning]) => meaning),
    ...(block === undefined ? [] : [`${block}@${epoch} = block ${block}, written to that node in epoch ${epoch}`]),
    ...(scarce === undefined
      ? []
      : [`committed ${scarce.copies}/${scarce.n} = a quorum accepted the block; ${copiesLeft(scarce)}`]),
  ];
}

function copiesLeft({ copies }: MatrixRow): string {
  return `${copies} valid ${copies === 1 ? 'copy was' : 'copies were'} found now`;
}

function markOf({ mark, epoch }: MatrixCell, row: MatrixRow): string {
  return epoch !== null && epoch !== row.epoch ? `${mark}@${epoch}` : mark;
}

export function rowData(row: MatrixRow, now: number): Line<'stream.inspect'> {
  const { data, timestamp, ...rest } = row;
  return {
    ...rest,
    timestamp,
    ageMs: timestamp === null ? null : Math.max(0, now - timestamp),
    items: data && itemsData(row.height, data),
    comparison: undefined,
  };
}

/**
 * `rowData` as a line of NDJSON, built directly as text. For a million rows, intermediate objects would take longer
 * than reading the rows.
 */
export function rowLine(row: MatrixRow, now: number): string {
  if (row.data !== undefined) return JSON.stringify(wireLine('stream.inspect', rowData(row, now)));
  const hash = JSON.stringify(row.hash);
  let cells = '';
  for (const cell of row.cells) {
    const own = cell.hash === row.hash ? hash : JSON.stringify(cell.hash);
    cells +=
      `${cells === '' ? '' : ','}{"node":${JSON.stringify(cell.node)},` +
      `"mark":"${cell.mark}","hash":${own},"epoch":${quoted(cell.epoch)}}`;
  }
  const { timestamp } = row;
  const ageMs = timestamp === null ? null : Math.max(0, now - timestamp);
  return (
    `{"height":"${row.height}","class":"${row.class}","copies":${row.copies},"n":${row.n},"hash":${hash},` +
    `"epoch":"${row.epoch}","writer":${JSON.stringify(row.writer)},"bytes":${row.bytes},"cells":[${cells}],` +
    `"note":${JSON.stringify(row.note)},"same":${row.same},"timestamp":${timestamp},"ageMs":${ageMs}}`
  );
}

function quoted(value: number | null): string {
  return value === null ? 'null' : `"${value}"`;
}

export function matrixColumns(nodes: readonly string[], withData: boolean): Column[] {
  return [
    { key: 'height', align: 'right' },
    { key: 'class' },
    { key: 'copies' },
    { key: 'epoch', align: 'right' },
    { key: 'writer' },
    { key: 'age', align: 'right' },
    ...nodes.map((id): Column => ({ key: id, label: id })),
    { key: 'hash', wide: true },
    { key: 'bytes', align: 'right', wide: true },
    ...(withData ? [{ key: 'items' }] : []),
    { key: 'note', wide: true },
  ];
}

export function matrixCells(row: MatrixRow, now: number): Record<string, string | number | null> {
  const cells = Object.fromEntries(row.cells.map((cell) => [cell.node, markOf(cell, row)]));
  return {
    height: row.height,
    class: row.class,
    copies: `${row.copies}/${row.n}`,
    epoch: row.epoch === 0 ? null : row.epoch,
    writer: row.writer,
    age: row.timestamp === null ? null : seconds(now - row.timestamp),
    ...cells,
    hash: row.hash,
    bytes: row.bytes,
    note: row.same ? '' : row.note,
    ...(row.data === undefined ? {} : { items: itemsText(row.height, row.data) }),
  };
}

/** Consecutive heights that differ in nothing but height, age and hash, together. */
export function matrixRuns(rows: readonly MatrixRow[]): MatrixRow[][] {
  return foldRuns(rows, continues);
}

function continues(one: MatrixRow, next: MatrixRow): boolean {
  if (Math.abs(one.height - next.height) !== 1 || !RUN_CLASSES.has(one.class)) return false;
  if (one.class !== next.class || one.copies !== next.copies || one.n !== next.n || one.same !== next.same)
    return false;
  if (one.epoch !== next.epoch || one.writer !== next.writer || withoutBlock(one) !== withoutBlock(next)) return false;
  return one.cells.every(({ mark, epoch }, at) => mark === next.cells[at]?.mark && epoch === next.cells[at]?.epoch);
}

/** What is said of a height, without its number and its hash. */
function withoutBlock({ note }: MatrixRow): string {
  return note.replace(/^height \d+: (?:\S+ is )?/, '');
}

function heightsOf(run: readonly MatrixRow[]): string {
  const heights = run.map(({ height }) => height);
  return `${Math.min(...heights)}-${Math.max(...heights)}`;
}

/** The age is that of the newest block of the run. */
export function runCells(run: readonly MatrixRow[], now: number): Record<string, string | number | null> {
  const newest = run.reduce((one, other) => (other.height > one.height ? other : one));
  const cells = matrixCells(newest, now);
  return run.length === 1 ? cells : { ...cells, height: heightsOf(run), hash: null, bytes: null };
}

function runNote(run: readonly MatrixRow[]): string {
  const [first] = run as [MatrixRow];
  return run.length === 1 ? first.note : `heights ${heightsOf(run)}: ${withoutBlock(first)}`;
}

interface MatrixDisplay {
  withData: boolean;
  only: ReadonlySet<string>;
  asText: boolean;
  /** Collapses consecutive heights that look alike. */
  runs: boolean;
  /** Adds the rows around the first divergence to the table. */
  listsDivergence?: boolean;
}

export function matrixResult(
  matrix: Matrix,
  rows: readonly MatrixRow[],
  summary: MatrixSummary,
  now: number,
  { withData, only, asText, runs, listsDivergence = false }: MatrixDisplay,
): ResultOf<'stream.inspect'> {
  const { view, range, strays, firstDivergence, divergentRows } = matrix;
  const own = withTrimmed(summary.verdict(view, strays.found, only), matrix);
  const { next: remedies, ...verdict } = withStandstill(own, saidByAll(view));
  const contested = [...rows, ...divergentRows].findLast(hasOtherVersion);
  const next = [...remedies, ...(contested ? [seq('stream inspect', { height: contested.height, data: true })] : [])];
  const shown = view.nodes.filter((n) => only.has(n.id));
  const ids = shown.map((n) => n.id);
  const data = rows.map((row) => rowData(row, now));
  const listed = !asText ? [] : listsDivergence ? [...rows, ...divergentRows] : rows;
  const together = runs && !withData ? matrixRuns(listed) : listed.map((row) => [row]);
  const notes = together.filter(([row]) => needsNote(row!)).map(runNote);
  const itemsNote = withData && listed.some(hasOtherVersion) ? ['ITEMS are those of block A only'] : [];
  // On a terminal, a node that the headline describes gets no line of its own.
  const described = runs ? (view.findings.find(({ reason }) => reason === own.reason)?.nodes ?? []) : [];
  return {
    data: {
      cluster: view.cluster,
      committed: view.committed,
      range: rangeData(range),
      classes: summary.classes,
      heights: data,
      comparison: undefined,
      firstDivergence: firstDivergence && { ...firstDivergence, rows: divergentRows.map((row) => rowData(row, now)) },
      strays: strays.found,
      next,
      nodes: shown.map((n) => ({
        id: n.id,
        state: n.state,
        admitted: n.admitted,
        epoch: n.epoch,
        floor: n.floor,
        head: n.head,
        note: n.note,
      })),
    },
    verdict,
    next,
    items: data,
    warnings: strays.untold,
    facts: [
      ['heights', range === null ? 'none' : `${range.from} to ${range.to}`],
      ['committed', view.committed?.height ?? 'unknown'],
      ...(firstDivergence === null ? [] : [['divergence', divergenceText(firstDivergence)] as [string, string]]),
      ...shown
        .filter((n) => n.state !== 'OK' && !described.includes(n.id))
        .map((n): [string, string] => [n.id, `${n.state}${n.note === '' ? '' : `: ${n.note}`}`]),
    ],
    // Text forms only: building a thousand rows of cells that nobody sees would cost as much as reading them.
    tables: asText
      ? [
          {
            columns: matrixColumns(ids, withData),
            rows: together.map((run) => runCells(run, now)),
          },
          ...strayTables(strays.found),
        ]
      : [],
    ...(listed.length === 0
      ? {}
      : { text: [...notes.slice(0, MAX_NOTES), ...legendOf(listed), ...itemsNote].join('\n') }),
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}

/** One lane of `--lanes`. An unreachable node is missing from every lane alike, so it does not set a lane apart. */
export function laneMatrixResult(matrix: Matrix, summary: MatrixSummary): Display & LaneDetails {
  const { view, strays } = matrix;
  const own = withTrimmed(summary.verdict(view, strays.found), matrix);
  const { next, ...verdict } = withStandstill(own, saidByAll(view));
  const isRoutine = own.verdict === 'OK' || own.reasonCode === 'NODE_DOWN';
  return { verdict, next: isRoutine ? next : [...next, seq('stream inspect')], warnings: strays.untold, isRoutine };
}

/** Trimmed heights are no fault, but without a word about them the blocks would seem to be lost. */
function withTrimmed(own: Assessment, { trimmed }: Matrix): Assessment {
  if (trimmed === null || own.verdict !== 'OK') return own;
  const { from, to } = trimmed;
  const text = `the nodes have trimmed ${formatHeightRange('height', from, to)}`;
  const source = 'seq stream tail reads older blocks from a sequencer, a --store or a --backup';
  return {
    ...own,
    reason: `${own.reasonCode === 'EMPTY' ? text : `${own.reason}; ${text}`}; ${source}`,
    next: [seq('stream tail', { from: String(from), to: String(to) })],
  };
}

const MAX_NOTES = 20;

function hasOtherVersion({ cells }: MatrixRow): boolean {
  return cells.some(({ mark }) => /[b-z!]/i.test(mark));
}

/** A committed block that some nodes merely lack, or did not show, is clear from the table alone. */
function needsNote({ same, class: kind, cells }: MatrixRow): boolean {
  return !same && (kind !== 'committed' || cells.some(({ mark }) => !'Aa.-?'.includes(mark)));
}

function divergenceText({ height, nodes, kind }: Divergence): string {
  const start = `starts at height ${height}`;
  if (kind === 'different-block') return start;
  if (kind === 'damaged-block') return `${start} (that block is corrupt or missing on ${nodes.join(', ')})`;
  return `${start} (${nodes.join(', ')} ${verb(nodes, 'lacks', 'lack')} that block)`;
}

export function strayTables(strays: readonly Stray[]): Table[] {
  if (strays.length === 0) return [];
  return [
    {
      columns: [{ key: 'node' }, { key: 'entry' }, { key: 'writer' }, { key: 'why' }],
      rows: strays.map(({ node, id, writer, why }) => ({ node, entry: id, writer: writer === '' ? '?' : writer, why })),
    },
  ];
}

function itemsData(height: number, data: Uint8Array): Line<'stream.inspect'>['items'] {
  const shown = shownItems(height, data);
  return typeof shown === 'string' ? shown : shown.map((item) => itemData(height, item));
}

function itemsText(height: number, data: Uint8Array): string {
  const shown = shownItems(height, data);
  return typeof shown === 'string' ? shown : shown.map((item) => itemText(item.bytes)).join(' | ');
}

/** A payload that this program did not write is shown unchanged: it may be damaged. */
function shownItems(height: number, data: Uint8Array) {
  const content = decodeBlockData(data);
  if (content.format !== 'items' && content.format !== 'exec') return `base64:${Buffer.from(data).toString('base64')}`;
  return itemsOf({ height, data, hash: '', parent: '', timestamp: 0, epoch: 0 });
}

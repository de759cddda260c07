// The height × node matrix: the block that each node holds at each height, and each height's verdict (docs/PROTOCOL.md
// section 9). Newest first. The same letter is the same block. A is the committed block, or else the one with the most
// copies. Verdicts come from the ledger and are never guesses.
import { distinct, seq } from '../../errors/steps.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import { ok, type Assessment } from '../../errors/verdicts.js';
import { describeVerdict } from '../../protocol/describe.js';
import { readLedger, type HeightVerdict, type VerdictKind } from '../../protocol/ledger.js';
import { sequencerOf, type Entry, type Epoch, type Hash, type Height } from '../../protocol/types.js';
import { refuseNoAnswer } from '../view/nodes/no-answer.js';
import type { ClusterView, ReasonCode } from '../view/cluster-view.js';
import { formatCount } from '../view/text/words.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { inspectWithProbes } from '../view/inspect.js';
import { readChunks, settledRange, type Chunk } from './chunks.js';
import { findFirstDamage } from './first-damage.js';
import { firstDivergence, streamFindings, type Divergence } from './stream-findings.js';
import { readStrays, straysText, type Stray, type Strays } from './strays.js';

export interface MatrixCell {
  node: string;
  /**
   * A, B, …: a block (lower case: on a node that does not count). `.` not there, `-` trimmed, `_` hole, `!` damaged,
   * `?` no answer.
   */
  mark: string;
  hash: Hash | null;
  epoch: Epoch | null;
}

export interface MatrixRow {
  height: Height;
  class: VerdictKind;
  copies: number;
  n: number;
  hash: Hash | null;
  /** Set if `hash` is only the candidate with the most copies, although the class does not say so. */
  isUnproven?: true;
  epoch: Epoch;
  /** Who wrote the block in `epoch`. '' when no copy was read. */
  writer: string;
  timestamp: number | null;
  bytes: number | null;
  cells: MatrixCell[];
  /** The verdict in words. */
  note: string;
  /** Every node that counts holds the block under one hash, or has trimmed it. */
  same: boolean;
  data?: Uint8Array;
}

export interface MatrixOptions {
  nodes: readonly NodePort[];
  limitMs: number;
  clock: Clock;
  signal?: AbortSignal;
  expectedCluster?: string;
  /** Only these nodes are shown (`--on`). Classes and counts still cover all nodes. */
  only?: ReadonlySet<string>;
}

export interface MatrixRange {
  from?: Height;
  to?: Height;
  limit: number;
  keepData: boolean;
  /** Also read the heights around the first divergence, if they are below the range. */
  withDivergence?: boolean;
}

export interface Matrix {
  view: ClusterView;
  probes: NodeProbe[];
  /** null: no node holds anything. */
  range: { from: Height; to: Height } | null;
  /** The heights that were asked for, as far as every node that responded has trimmed them. */
  trimmed: { from: Height; to: Height } | null;
  /** Entries outside the records of the nodes that are shown. */
  strays: Strays;
  firstDivergence: Divergence | null;
  /** The first divergent height and its neighbours, newest first, as far as they are below `range`. */
  divergentRows: MatrixRow[];
  /** Rows come in pieces: one promise for each of a million rows would take longer than the row itself. */
  pieces: AsyncGenerator<MatrixRow[]>;
}

export async function openMatrix(options: MatrixOptions, wish: MatrixRange): Promise<Matrix> {
  const { view, probes } = await inspectWithProbes({ ...options, settle: true });
  refuseNoAnswer(view);
  const held = settledRange(view, probes);
  const to = held === null ? 0 : Math.min(wish.to ?? held.to, held.to);
  const from = held === null ? 1 : Math.max(wish.from ?? 1, held.from, to - wish.limit + 1);
  const range = held === null || from > to ? null : { from, to };
  const strays = await readStrays({ ...options, probes });
  const damage = wish.withDivergence ? await findFirstDamage({ ...options, probes }) : [];
  const first = firstDivergence(view, damage, options.only);
  const divergentRows: MatrixRow[] = [];
  if (wish.withDivergence && first !== null && held !== null && first.height < from) {
    const around = { from: Math.max(held.from, first.height - 1), to: Math.min(from - 1, first.height + 1) };
    for await (const rows of matrixPieces(options, { view, probes, range: around }, wish.keepData))
      divergentRows.push(...rows);
  }
  const pieces = matrixPieces(options, { view, probes, range }, wish.keepData);
  return {
    view,
    probes,
    range,
    trimmed: trimmedPart(wish, held),
    strays,
    firstDivergence: first,
    divergentRows,
    pieces,
  };
}

function trimmedPart({ from, to, limit }: MatrixRange, held: Matrix['range']): Matrix['trimmed'] {
  if (held === null || (from === undefined && to === undefined)) return null;
  const last = Math.min(to ?? held.to, held.to);
  const part = { from: Math.max(from ?? 1, last - limit + 1), to: Math.min(last, held.from - 1) };
  return part.from <= part.to ? part : null;
}

async function* matrixPieces(
  options: MatrixOptions,
  { view, probes, range }: Pick<Matrix, 'view' | 'probes' | 'range'>,
  keepData: boolean,
): AsyncGenerator<MatrixRow[]> {
  if (range === null) return;
  for await (const chunk of readChunks({ ...options, probes, ...range, newestFirst: true, keepData })) {
    const rows = rowsOf(chunk, options.nodes, view.configured, keepData).reverse();
    yield options.only === undefined ? rows : rows.map((row) => narrowed(row, options.only as ReadonlySet<string>));
  }
}

/** The same height, reduced to these nodes. What other nodes lack is no difference here. */
export function narrowed(row: MatrixRow, only: ReadonlySet<string>): MatrixRow {
  const cells = row.cells.filter((cell) => only.has(cell.node));
  return {
    ...row,
    cells,
    same:
      (row.class === 'committed' || row.class === 'trimmed') &&
      cells.every((cell) => cell.mark === 'A' || cell.mark === '-'),
  };
}

/** Null unless a block is proven to be committed at the height of the row. */
export function committedHashOf({ class: kind, hash, isUnproven }: MatrixRow): Hash | null {
  return isUnproven || kind === 'pending' || kind === 'undetermined' || kind === 'conflict' ? null : hash;
}

/** Rows of one piece, in ascending order. `configured`: how many nodes the cluster has. Pure. */
export function rowsOf(
  chunk: Chunk,
  nodes: readonly { id: string }[],
  configured: number,
  keepData = false,
): MatrixRow[] {
  const at = new Map<string, EntryAt>();
  for (const [id, entries] of chunk.entries) at.set(id, byHeight(entries));
  return readLedger(chunk.ledgers, configured, { from: chunk.from, to: chunk.to }).map((verdict) =>
    rowOf(verdict, nodes, at, keepData),
  );
}

type EntryAt = (height: Height) => Entry | undefined;

/**
 * Finds the entry at a height. Of two entries at one height, the later one wins. Nearly always there is no hole and no
 * double entry; then the position gives the height.
 */
function byHeight(entries: readonly Entry[]): EntryAt {
  const first = entries[0]?.height ?? 0;
  if (entries.every((entry, at) => entry.height === first + at)) return (height) => entries[height - first];
  const found = new Map(entries.map((entry) => [entry.height, entry]));
  return (height) => found.get(height);
}

/** A is the verdict's block. Nearly always it is the only block. */
function lettersOf(verdict: HeightVerdict): (hash: Hash) => string {
  let letters: Hash[] | null = null;
  return (hash) => {
    if (hash === verdict.hash) return 'A';
    letters ??= [
      ...new Set([...(verdict.hash === null ? [] : [verdict.hash]), ...verdict.candidates.map((one) => one.hash)]),
    ];
    if (!letters.includes(hash)) letters.push(hash);
    return String.fromCharCode(65 + Math.min(25, letters.indexOf(hash)));
  };
}

/** A repair is named only if no other copy has this epoch, as when the repair itself has committed the block. */
function writerIn(epoch: Epoch, copies: readonly Entry[]): string {
  const [first] = copies;
  if (first === undefined) return '';
  if (copies.every(({ owner }) => owner === first.owner)) return sequencerOf(first.owner);
  const writers = copies.filter((copy) => copy.epoch === epoch).map(({ owner }) => sequencerOf(owner));
  return likeliestWriter(writers) ?? writers[0] ?? sequencerOf(first.owner);
}

/** A repair or a later leader stamps the copies that it writes, so the most frequent sequencer is the best evidence. */
export function likeliestWriter(writers: readonly string[]): string | undefined {
  const sequencers = writers.filter((writer) => writer !== '' && !writer.startsWith('repair.'));
  return [...Map.groupBy(sequencers, (writer) => writer)].sort(([, a], [, b]) => b.length - a.length)[0]?.[0];
}

function rowOf(
  verdict: HeightVerdict,
  nodes: readonly { id: string }[],
  at: Map<string, EntryAt>,
  keepData: boolean,
): MatrixRow {
  const letter = lettersOf(verdict);
  const copies: Entry[] = [];
  for (const entryAt of at.values()) {
    const entry = entryAt(verdict.height);
    if (entry !== undefined && entry.hash === verdict.hash) copies.push(entry);
  }
  const [copy] = copies;
  const epoch = verdict.epoch === 0 ? (copy?.epoch ?? 0) : verdict.epoch;
  const cells = nodes.map(({ id }): MatrixCell => {
    const entry = at.get(id)?.(verdict.height);
    const mark = verdict.damaged.some((one) => one.node === id)
      ? '!'
      : entry !== undefined
        ? verdict.leftOut.includes(id)
          ? letter(entry.hash).toLowerCase()
          : letter(entry.hash)
        : verdict.trimmed.includes(id)
          ? '-'
          : verdict.missing.includes(id)
            ? '_'
            : verdict.unknown.includes(id)
              ? '?'
              : '.';
    return { node: id, mark, hash: entry?.hash ?? null, epoch: entry?.epoch ?? null };
  });
  return {
    height: verdict.height,
    class: verdict.verdict,
    copies: verdict.copies,
    n: verdict.n,
    hash: verdict.hash,
    ...(verdict.verdict === 'damaged' && verdict.evidence === null && { isUnproven: true }),
    epoch,
    writer: writerIn(epoch, copies),
    timestamp: copy?.timestamp ?? null,
    bytes: copy?.size ?? null,
    cells,
    note: describeVerdict(verdict),
    same:
      (verdict.verdict === 'committed' || verdict.verdict === 'trimmed') &&
      verdict.lacking.length +
        verdict.orphans.length +
        verdict.damaged.length +
        verdict.missing.length +
        verdict.unknown.length +
        verdict.leftOut.length ===
        0,
    ...(keepData && copy?.data !== undefined ? { data: copy.data } : {}),
  };
}

type MatrixCode = 'OK' | 'NODE_DOWN' | 'STRAY' | 'UNDER_REPLICATED' | Uppercase<MatrixRow['class']>;

/** Collects the summary of the rows while they pass. */
export class MatrixSummary {
  readonly classes: Record<string, number> = {};
  private worst: { rank: number; row: MatrixRow; code: MatrixCode } | null = null;
  rows = 0;

  add(row: MatrixRow): void {
    this.rows += 1;
    this.classes[row.class] = (this.classes[row.class] ?? 0) + 1;
    this.addFault(row);
  }

  /** A row outside the range affects the verdict, but not the counts. */
  addFault(row: MatrixRow): void {
    if (row.same) return;
    const [rank, code] = rankOf(row);
    if (rank > 0 && rank > (this.worst?.rank ?? 0)) this.worst = { rank, row, code };
  }

  /** `only`: the nodes that are shown. */
  verdict(view: ClusterView, strays: readonly Stray[], only?: Iterable<string>): Assessment<MatrixCode | 'EMPTY'> {
    const { worst } = this;
    if (strays.length > 0 && (worst?.rank ?? 0) <= 3)
      return { verdict: 'WARN', reason: straysText(strays), reasonCode: 'STRAY', next: [seq('stream verify')] };
    if (this.rows === 0)
      return { verdict: 'OK', reason: 'no node holds a block in this range', reasonCode: 'EMPTY', next: [] };
    if (worst === null) return ok(`the nodes agree at the ${formatCount(this.rows, 'height')} inspected`);
    const { rank, row, code: reasonCode } = worst;
    const verdict = rank >= 5 ? 'CRIT' : rank === 4 ? 'UNKNOWN' : 'WARN';
    // The heads do not show damage further down, so `seq status` has no finding for it.
    if (reasonCode === 'DAMAGED' || reasonCode === 'MISSING')
      return { verdict, reason: row.note, reasonCode, next: [seq('repair'), seq('stream verify')] };
    const findings = streamFindings(view, only);
    const cause = findings.find(({ code }) => EXPLAINED_BY[reasonCode]?.includes(code));
    const next = distinct([...(cause?.next ?? []), ...findings.flatMap((finding) => finding.next)]);
    const fallback = reasonCode === 'CONFLICT' ? seq('repair plan') : seq(rank >= 3 ? 'stream verify' : 'status');
    return { verdict, reason: cause?.reason ?? row.note, reasonCode, next: next.length > 0 ? next : [fallback] };
  }
}

/** The findings of `seq status` that give the cause of a row's fault. */
const EXPLAINED_BY: Partial<Record<MatrixCode, readonly ReasonCode[]>> = {
  CONFLICT: ['CONFLICT'],
  ORPHAN: ['DIVERGED', 'NODE_ORPHAN'],
  PENDING: ['PENDING_BLOCK'],
  NODE_DOWN: ['NODE_DOWN', 'NODE_REFUSED', 'NODE_NOT_ADMITTED', 'NODE_FOREIGN'],
  UNDER_REPLICATED: ['DIVERGED', 'NODE_NOT_ADMITTED', 'NODE_LAGGING', 'NODE_FENCED', 'NODE_REFUSED'],
};

function rankOf(row: MatrixRow): [number, MatrixCode] {
  switch (row.class) {
    case 'conflict':
      return [6, 'CONFLICT'];
    case 'damaged':
      return [5, 'DAMAGED'];
    case 'missing':
      return [5, 'MISSING'];
    case 'undetermined':
      return [4, 'UNDETERMINED'];
    case 'orphan':
      return [3, 'ORPHAN'];
    case 'pending':
      return [2, 'PENDING'];
    default: {
      if (row.cells.some((cell) => cell.mark === '!')) return [3, 'DAMAGED'];
      if (row.cells.some((cell) => cell.mark === '_')) return [3, 'MISSING'];
      if (row.same) return [0, 'OK'];
      return row.cells.some((cell) => /[B-Z]/.test(cell.mark))
        ? [2, 'ORPHAN']
        : row.cells.some((cell) => cell.mark === '?')
          ? [1, 'NODE_DOWN']
          : [1, 'UNDER_REPLICATED'];
    }
  }
}

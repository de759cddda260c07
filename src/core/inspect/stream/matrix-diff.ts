// Compares a node with the committed chain, or two nodes with each other (docs/PROTOCOL.md section 9). A diff of two
// nodes compares (height, hash).
import type { Hash, Height } from '../../protocol/types.js';
import { refuseNoAnswer } from '../view/nodes/no-answer.js';
import type { ClusterView } from '../view/cluster-view.js';
import { inspectWithProbes } from '../view/inspect.js';
import { readChunks, settledRange } from './chunks.js';
import { readStrays, type Strays } from './strays.js';
import { committedHashOf, rowsOf, type MatrixCell, type MatrixOptions, type MatrixRow } from './matrix.js';

interface Difference {
  height: Height;
  /**
   * lacks: the height is above the node's head. hole: the entry is missing in between. other: the node has another
   * block. damaged: the entry is damaged. unknown: nobody can tell.
   */
  kind: 'lacks' | 'hole' | 'other' | 'damaged' | 'unknown';
  /** The node that differs. */
  node: string;
  has: Hash | null;
  /** The committed block. Null if none is proven. */
  wanted: Hash | null;
}

export interface DiffOptions extends MatrixOptions {
  /** One node: it is compared with the committed chain. Two nodes: they are compared with each other. */
  on: readonly string[];
  from?: Height;
  to?: Height;
  limit: number;
  progress: (done: number, total: number) => void;
}

export interface Diff {
  view: ClusterView;
  range: { from: Height; to: Height } | null;
  compared: number;
  differences: Difference[];
  total: number;
  /** The number of these heights at which nobody can tell, because a node did not answer or no block is proven. */
  untold: number;
  /** Entries outside the records of the nodes that are compared. */
  strays: Strays;
}

export async function diffStreams(options: DiffOptions): Promise<Diff> {
  const { on, nodes, limit } = options;
  const { view, probes } = await inspectWithProbes({ ...options, settle: true });
  refuseNoAnswer(view);
  const held = settledRange(view, probes);
  const top = on.length === 1 ? Math.min(held?.to ?? 0, view.committed?.height ?? 0) : (held?.to ?? 0);
  const floors = view.nodes.filter((n) => on.includes(n.id) && n.floor !== null).map((n) => n.floor as number);
  const from = Math.max(
    held?.from ?? 1,
    options.from ?? 1,
    ...(on.length === 2 && floors.length === 2 ? [Math.max(...floors) + 1] : []),
  );
  const to = Math.min(top, options.to ?? top);
  const strays = await readStrays({ ...options, probes, only: new Set(on) });
  const empty = { view, range: null, compared: 0, differences: [], total: 0, untold: 0, strays };
  if (held === null || from > to) return empty;
  const differences: Difference[] = [];
  let total = 0;
  let untold = 0;
  let compared = 0;
  for await (const chunk of readChunks({ ...options, probes, from, to, newestFirst: false })) {
    for (const row of rowsOf(chunk, nodes, view.configured)) {
      const found =
        on.length === 1
          ? againstCommitted(row, on[0] as string)
          : againstEachOther(row, on[0] as string, on[1] as string);
      // A row also stands for the heights right below it that were left out because no node holds them.
      const first = from + compared;
      const count = row.height - first + 1;
      compared += count;
      if (found === null) continue;
      total += count;
      if (found.kind === 'unknown') untold += count;
      for (let height = first; height <= row.height && differences.length < limit; height++)
        differences.push({ ...found, height });
    }
    options.progress(chunk.to - from + 1, to - from + 1);
  }
  options.signal?.throwIfAborted();
  return { view, range: { from, to }, compared, differences, total, untold, strays };
}

function againstCommitted(row: MatrixRow, node: string): Difference | null {
  const cell = cellOf(row, node);
  if (cell.mark === '-') return null;
  const wanted = committedHashOf(row);
  if (cell.hash !== null && cell.mark !== '!' && cell.hash === wanted) return null;
  const kind =
    cell.mark === '!'
      ? 'damaged'
      : cell.mark === '_'
        ? 'hole'
        : cell.mark === '?' || wanted === null
          ? 'unknown'
          : cell.hash === null
            ? 'lacks'
            : 'other';
  return { height: row.height, kind, node, has: cell.hash, wanted };
}

function againstEachOther(row: MatrixRow, one: string, other: string): Difference | null {
  const a = cellOf(row, one);
  const b = cellOf(row, other);
  const wanted = committedHashOf(row);
  if (a.mark === '-' || b.mark === '-') {
    // A block that was trimmed during the read cannot be compared, but it was committed.
    const behind = [a, b].find(({ mark }) => mark === '.');
    if (behind) return { height: row.height, kind: 'lacks', node: behind.node, has: null, wanted };
    if (a.mark !== '?' && b.mark !== '?') return null;
  }
  if (a.mark !== '!' && b.mark !== '!' && a.hash === b.hash && a.mark !== '?' && b.mark !== '?') return null;
  const odd =
    [a, b].find(({ mark }) => mark === '!' || mark === '?') ??
    (wanted !== null && b.hash === wanted ? a : [a, b].find(({ hash }) => hash === null)) ??
    b;
  const kind =
    odd.mark === '!'
      ? 'damaged'
      : odd.mark === '?'
        ? 'unknown'
        : odd.mark === '_'
          ? 'hole'
          : odd.hash === null
            ? 'lacks'
            : 'other';
  return { height: row.height, kind, node: odd.node, has: odd.hash, wanted };
}

function cellOf(row: MatrixRow, node: string): MatrixCell {
  return row.cells.find((cell) => cell.node === node) as MatrixCell;
}

// Finds the first height at which two nodes hold different blocks. Every block names its parent, so all blocks above
// the first difference differ too, and a binary search needs about log2(n) single reads. It runs only when the heads
// already show a difference.
import type { Clock, NodePort } from '../../../ports/ports.js';
import { bounded } from '../../../nodes/ask-all.js';
import type { Entry, Height } from '../../../protocol/types.js';
import type { ClusterView, NodeRow } from '../cluster-view.js';
import type { Fork } from './proof.js';

interface ForkOptions {
  nodes: readonly NodePort[];
  limitMs: number;
  clock: Clock;
}

export function hasDivergence({ nodes, conflicts }: ClusterView): boolean {
  return conflicts.length > 0 || nodes.some(({ firstDivergentHeight }) => firstDivergentHeight !== null);
}

/** Compares every admitted node with one that holds the committed head. */
export async function findForks(view: ClusterView, options: ForkOptions): Promise<Fork[]> {
  if (!hasDivergence(view)) return [];
  const admitted = view.nodes.filter((row) => row.admitted).sort((a, b) => (b.head ?? 0) - (a.head ?? 0));
  const reference = admitted.find(({ headHash }) => headHash === view.committed?.hash) ?? admitted[0];
  if (reference === undefined) return [];
  const others = admitted.filter(({ headHash }) => headHash !== reference.headHash);
  const forks = await Promise.all(others.map((row) => findFork(row, reference, options)));
  return forks.filter((fork) => fork !== null);
}

async function findFork(row: NodeRow, reference: NodeRow, options: ForkOptions): Promise<Fork | null> {
  const top = Math.min(row.head ?? 0, reference.head ?? 0);
  let fork: Fork | null = null;
  let low = Math.max(row.floor ?? 0, reference.floor ?? 0) + 1;
  let high = top;
  // The search starts at the top, because the usual difference is a single orphan block there.
  for (let height = top; low <= high; height = Math.floor((low + high) / 2)) {
    const [own, other] = await Promise.all([readEntry(row, height, options), readEntry(reference, height, options)]);
    if (own === undefined || other === undefined) break;
    if (own.hash === other.hash) {
      low = height + 1;
      continue;
    }
    const isFirst = own.parent === other.parent;
    const hashes = { hash: own.hash, referenceHash: other.hash };
    fork = { node: row.id, reference: reference.id, height, ...hashes, isFirst, length: top - height + 1 };
    if (isFirst) break;
    high = height - 1;
  }
  return fork;
}

async function readEntry({ id }: NodeRow, height: Height, options: ForkOptions): Promise<Entry | undefined> {
  const { nodes, limitMs, clock } = options;
  const node = nodes.find((one) => one.id === id);
  // `seq watch` may still list a member that it has not opened yet.
  if (node === undefined) return undefined;
  const read = await bounded(node.read({ from: height, to: height, limit: 1, data: false }, limitMs), limitMs, clock);
  return read.outcome === 'accepted' ? read.value.entries.find((entry) => entry.height === height) : undefined;
}

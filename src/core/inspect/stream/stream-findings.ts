// Selects the findings of `seq status` that concern the streams. `stream inspect`, `diff`, `verify` and `repair plan`
// report these findings and their steps, so that they cannot disagree with `status`. Pure.
import type { ClusterView, Finding, ReasonCode } from '../view/cluster-view.js';

/** Most serious first. */
const STREAM_CODES: readonly ReasonCode[] = [
  'CONFLICT',
  'DIVERGED',
  'NODE_ORPHAN',
  'NODE_NOT_ADMITTED',
  'PENDING_BLOCK',
  'NODE_LAGGING',
  'NODE_FENCED',
  'NODE_FOREIGN',
  'NODE_REFUSED',
  'NODE_DOWN',
];

/** `nodes`: only findings about these nodes. */
export function streamFindings({ findings }: ClusterView, nodes?: Iterable<string>): Finding[] {
  const wanted = nodes && new Set(nodes);
  return STREAM_CODES.flatMap((code) =>
    findings.filter((one) => one.code === code && (wanted === undefined || one.nodes.some((id) => wanted.has(id)))),
  );
}

export interface Divergence {
  height: number;
  nodes: string[];
  /** At that height the nodes hold a different block, a corrupt block or a hole, or their streams end below it. */
  kind: 'different-block' | 'damaged-block' | 'missing-block';
}

/** The lowest height at which a node holds a wrong block. If there is none, the lowest height that a node lacks. */
export function firstDivergence(
  view: ClusterView,
  damage: readonly Divergence[],
  only?: ReadonlySet<string>,
): Divergence | null {
  const rows = view.nodes.filter(({ id }) => only?.has(id) ?? true);
  const different = [
    ...view.conflicts.flatMap(({ height, nodes }) =>
      rows.flatMap(({ id }) => (nodes.includes(id) ? { id, height } : [])),
    ),
    ...rows.flatMap(({ id, firstDivergentHeight: height }) => (height === null ? [] : { id, height })),
  ];
  const missing = rows.flatMap(({ id, lag, head }) => ((lag ?? 0) > 0 ? { id, height: (head ?? 0) + 1 } : []));
  const [damaged] = damage.toSorted((a, b) => a.height - b.height);
  if (damaged !== undefined && different.every(({ height }) => damaged.height < height)) return damaged;
  const found = different.length > 0 ? different : missing;
  if (found.length === 0) return null;
  const height = Math.min(...found.map((one) => one.height));
  const nodes = [...new Set(found.filter((one) => one.height === height).map(({ id }) => id))];
  return { height, nodes, kind: different.length > 0 ? 'different-block' : 'missing-block' };
}

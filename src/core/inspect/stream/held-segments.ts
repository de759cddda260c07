// Divides a range of heights at the gaps that no node holds. A node that was cut off long ago may end millions of
// heights below the floor of the others, and a reader must not pay for those. Pure.
import type { Height, NodeView } from '../../protocol/types.js';

export interface Segment {
  from: Height;
  to: Height;
}

/** A shorter gap costs less to read than the extra request that skipping it needs. */
const MIN_GAP_HEIGHTS = 256;

/**
 * The parts of `range` to read, in ascending order. They include both ends of the range, and the first and last height
 * of each gap. So every height that is left out looks, on every node, like the two heights that border on its gap.
 */
export function heldSegments(views: readonly Pick<NodeView, 'floor' | 'head'>[], range: Segment): Segment[] {
  if (range.from > range.to) return [];
  const parts = [
    { from: range.from, to: range.from },
    { from: range.to, to: range.to },
    // A node knows the hash at its floor, so that height differs from those below it.
    ...views.map(({ floor, head }) => ({
      from: Math.max(range.from, floor - 1),
      to: Math.min(range.to, Math.max(floor, head) + 1),
    })),
  ];
  const segments: Segment[] = [];
  for (const part of parts.filter(({ from, to }) => from <= to).sort((a, b) => a.from - b.from)) {
    const last = segments.at(-1);
    if (last !== undefined && part.from - last.to <= MIN_GAP_HEIGHTS) last.to = Math.max(last.to, part.to);
    else segments.push(part);
  }
  return segments;
}

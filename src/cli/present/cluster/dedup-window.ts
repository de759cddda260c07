// The line of `status` and `doctor` that gives the actual length of the de-duplication window. Pure.
import { duration } from '../../../core/text/duration.js';
import type { ClusterView } from '../../../core/inspect/view/cluster-view.js';

type Lane = Pick<ClusterView, 'dedupWindow'> & { name?: string; state?: string };

/** The lane with the shortest window, of those that have evicted a key. */
export function shortestWindow(lanes: readonly Lane[]): { lengthMs: number; name: string | undefined } | undefined {
  return lanes
    .flatMap(({ name, dedupWindow }) =>
      typeof dedupWindow?.lengthMs === 'number' ? { name, lengthMs: dedupWindow.lengthMs } : [],
    )
    .sort((a, b) => a.lengthMs - b.lengthMs)[0];
}

export function windowFact(lanes: readonly Lane[]): [string, string] {
  const shortest = shortestWindow(lanes);
  if (shortest === undefined)
    return [
      'dedup',
      lanes.every(({ dedupWindow, state = 'open' }) => dedupWindow || state !== 'open')
        ? 'no key has been evicted'
        : 'unknown',
    ];
  const where = shortest.name ? ` (lane ${shortest.name}, the shortest window)` : '';
  return ['dedup', `keys of the last ${duration(shortest.lengthMs)} are remembered${where}`];
}

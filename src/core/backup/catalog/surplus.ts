// A floor says what a backup need not hold, and not what it lacks. A mirror that never deletes gets each floor and
// keeps the files below it, and so does a backup whose prune was interrupted. This surplus can be read, and only a
// prune with an age gives it up. Its absence is no damage. Pure.
import { heightOfSnapshot } from '../../format/chain/snapshot.js';
import { floorOf } from '../layout/chain-state.js';
import { heldOf, type BackedChain } from './holdings.js';
import { within, type Range } from '../ranges.js';

export function surplusOf(chain: BackedChain): Range[] {
  return within(heldOf({ ...chain, floor: undefined }), 1, floorOf(chain) - 1);
}

/** The chain with a floor below all that it has. Gaps in the surplus count as never saved. It must not be recorded. */
export function withSurplus(chain: BackedChain): BackedChain {
  const { floor, snapshots } = chain;
  if (floor === undefined) return chain;
  const ranges = surplusOf(chain);
  const hasSnapshots = floor.snapshot !== undefined && snapshots.countBelow(heightOfSnapshot(floor.snapshot)) > 0;
  if (ranges.length === 0 && !hasSnapshots) return chain;
  const { first, keysWholeAt } = floor;
  const begins = ranges.map(({ to }, at) => ({ first: ranges[at + 1]?.from ?? first, after: to, keysWholeAt }));
  return { ...chain, floor: { first: ranges[0]?.from ?? first, keysWholeAt }, begins: [...begins, ...chain.begins] };
}

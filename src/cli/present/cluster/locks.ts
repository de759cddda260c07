// The locks of `seq lock` in the answer of `seq status`.
import { duration } from '../../../core/base/duration.js';
import { heldLocks, pausedMs, type Agreed } from '../../../core/protocol/lock.js';
import { sequencerOf, type LocksView } from '../../../core/protocol/types.js';
import type { Result, Table } from '../result.js';

/** `agreed` is null when no quorum shows the locks. Then the answer has no `locks`, because they are not known. */
export function withLocks(result: Result, agreed: Agreed<LocksView> | null): Result {
  if (agreed === null) return result;
  const locks = heldLocks(agreed).map(({ owner, ...lease }) => ({ ...lease, holder: sequencerOf(owner) }));
  const locksPausedMs = pausedMs(agreed);
  const table: Table = {
    columns: [{ key: 'name', label: 'LOCK' }, { key: 'holder' }, { key: 'fence' }, { key: 'lease', align: 'right' }],
    rows: locks.map(({ leftMs, ...lock }) => ({ ...lock, lease: duration(leftMs) })),
  };
  // A cluster in which no lock was ever taken is spared the line.
  const tellsPause = locksPausedMs > 0 && agreed.nodes.some(({ value }) => value.fence !== '0');
  return {
    ...result,
    data: { ...(result.data as object), locks, locksPausedMs },
    ...(tellsPause && {
      facts: [...(result.facts ?? []), ['locks', `new locks are paused for ${duration(locksPausedMs)}`]],
    }),
    ...(locks.length > 0 && { tables: [...(result.tables ?? []), table] }),
  };
}

// The locks of `seq lock` in the answer of `seq status`.
import { duration } from '../../../core/text/duration.js';
import { heldLocks, pausedMs, type Agreed } from '../../../core/protocol/lock.js';
import { sequencerOf, type LocksView } from '../../../core/protocol/types.js';
import type { Data } from '../../output/outputs.js';
import type { Display, Table } from '../result.js';

type Lock = NonNullable<Data<'status'>['locks']>[number];

/** `agreed` is null when no quorum shows the locks. Then the answer has no `locks`, because they are not known. */
export function locksData(agreed: Agreed<LocksView> | null): Pick<Data<'status'>, 'locks' | 'locksPausedMs'> {
  return { locks: agreed ? locksOf(agreed) : undefined, locksPausedMs: agreed ? pausedMs(agreed) : undefined };
}

function locksOf(agreed: Agreed<LocksView>): Lock[] {
  return heldLocks(agreed).map(({ owner, ...lease }) => ({ ...lease, holder: sequencerOf(owner) }));
}

export function withLocks<Shown extends Display>(result: Shown, agreed: Agreed<LocksView> | null): Shown {
  if (agreed === null) return result;
  const locks = locksOf(agreed);
  const locksPausedMs = pausedMs(agreed);
  const table: Table = {
    columns: [{ key: 'name', label: 'LOCK' }, { key: 'holder' }, { key: 'fence' }, { key: 'lease', align: 'right' }],
    rows: locks.map(({ leftMs, ...lock }) => ({ ...lock, lease: duration(leftMs) })),
  };
  // A cluster in which no lock was ever taken is spared the line.
  const tellsPause = locksPausedMs > 0 && agreed.nodes.some(({ value }) => value.fence !== '0');
  return {
    ...result,
    ...(tellsPause && {
      facts: [...(result.facts ?? []), ['locks', `new locks are paused for ${duration(locksPausedMs)}`]],
    }),
    ...(locks.length > 0 && { tables: [...(result.tables ?? []), table] }),
  };
}

// Adds a lane's newest snapshot to a backup, unless the backup has one as new, and puts back those that were lost.
import { heightOfSnapshot } from '../../format/chain/snapshot.js';
import type { Height } from '../../protocol/types.js';
import { contradicts, type Pair } from './compare.js';
import type { Copying } from './copy.js';
import { headOf, missingSnapshots } from '../catalog/holdings.js';
import { BackedSnapshots } from '../layout/snapshots.js';
import type { BackupTarget, Watcher } from '../target.js';

export interface AddedSnapshot {
  lane: string;
  height: Height;
  bytes: number;
}

/** Saves a lost snapshot again. Undefined if the source does not have it. Progress is counted in bytes. */
export async function putBackSnapshot(
  { source, chain }: Pair,
  { target, lostId }: { target: BackupTarget; lostId: string },
  progress: Watcher['progress'],
): Promise<AddedSnapshot | undefined> {
  const height = heightOfSnapshot(lostId);
  // Any replica's snapshot of that height serves an age.
  const takesAny = lostId === chain.floor?.snapshot && !chain.snapshots.hasAt(height);
  const own = (await source.snapshots?.list()) ?? [];
  const id = own.find((one) => (takesAny ? heightOfSnapshot(one) === height : one === lostId));
  if (id === undefined) return undefined;
  const bytes = await new BackedSnapshots(target, chain.folder).save(source.snapshots!, id, progress);
  chain.snapshots.add({ id, bytes });
  return { lane: chain.lane, height, bytes };
}

/**
 * After the blocks: a snapshot is saved only when the backup has its block. `isSurveyed`: the chain's listing is of
 * this round. `isShared`: other writers are active. Progress is counted in bytes.
 */
export async function copySnapshot(
  { source, chain }: Pair,
  { draft, isShared, isSurveyed }: Pick<Copying, 'draft'> & { isShared: boolean; isSurveyed: boolean },
  progress: Watcher['progress'],
): Promise<AddedSnapshot | undefined> {
  const to = Math.min(source.head, headOf(chain));
  const [id, earlier] = ((await source.snapshots?.list()) ?? []).filter((one) => heightOfSnapshot(one) <= to);
  if (id === undefined) return undefined;
  const height = heightOfSnapshot(id);
  const recorded = chain.snapshot;
  const isLost = isSurveyed && missingSnapshots(chain).includes(recorded?.id ?? '');
  // Each replica takes snapshots at heights of its own. The one that added the last snapshot adds the next one too.
  // Another one takes over when it has taken two of its own since then.
  const isOwnTurn = !isShared || (earlier !== undefined && recorded?.id === earlier);
  const enough = isOwnTurn ? height : heightOfSnapshot(earlier ?? '0');
  if (recorded && !isLost && heightOfSnapshot(recorded.id) >= enough) return undefined;
  const backed = new BackedSnapshots(draft.catalog.target, chain.folder);
  let newest = await backed.newestIn({ from: enough, to: headOf(chain) });
  const isNeeded =
    newest === undefined || !(await backed.isWhole(newest.id)) || (await contradicts(source, backed, newest));
  if (isNeeded) newest = { id, height, bytes: await backed.save(source.snapshots!, id, progress) };
  const { id: held, bytes } = newest!;
  draft.update(chain, { snapshot: { id: held, bytes, turn: (recorded?.turn ?? 0) + 1 } });
  chain.snapshots.add(newest!);
  return isNeeded ? { lane: chain.lane, height, bytes } : undefined;
}

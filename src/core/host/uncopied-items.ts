// Finds the items that only this store has when its sequencer stops, because the backup and the other stores lack them.
import { mapConcurrently } from '../base/concurrency.js';
import { pause } from '../base/pause.js';
import type { LocalStoreChain, LocalStoreFolder } from '../change/recovery/read-store.js';
import { SeqError } from '../errors/errors.js';
import { advice, blank, seq } from '../errors/steps.js';
import { itemCountOf } from '../format/chain/items.js';
import { isFollowing, OtherStores, type OtherStore } from '../lane/copies/other-stores.js';
import { findLane, memberViews, type LaneAccess } from '../nodes/discovery/find-lane.js';
import type { CommittedBlock } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';
import { namesText } from '../text/names-text.js';

const LANES_AT_ONCE = 8;
const HEARTBEAT_POLL_MS = 100;
/** Bounds the time of a stop whose backup is far behind. Older blocks are assumed to have items. */
const MAX_SEARCHED_BLOCKS = 100_000;

export interface UncopiedItemsSearch {
  ownId: string;
  folder: Pick<LocalStoreFolder, 'chainOf'>;
  access: LaneAccess;
  /** By lane: the backup has the chain up to here. */
  savedTo: ReadonlyMap<string, Height>;
  /** Until then, by the monotonic clock, a running standby may still report the items. */
  deadline: number;
}

/** The lanes whose newest item neither the backup nor another store is known to have. */
export async function findLanesWithUncopiedItems(search: UncopiedItemsSearch): Promise<string[]> {
  const lanes = await mapConcurrently([...search.savedTo], LANES_AT_ONCE, async ([lane, savedTo]) => {
    const block = newestBlockWithItems(search.folder.chainOf(lane), savedTo);
    return block === undefined || (await isInAnotherStore(search, lane, block)) ? [] : [lane];
  });
  return lanes.flat();
}

function newestBlockWithItems(chain: LocalStoreChain | undefined, above: Height): CommittedBlock | undefined {
  if (chain === undefined) return undefined;
  const head = chain.head().height;
  const lowest = Math.max(above + 1, chain.first?.() ?? 1);
  for (let height = head; height >= lowest; height--) {
    const [block] = chain.range(height);
    if (block && (itemCountOf(block.data) > 0 || head - height >= MAX_SEARCHED_BLOCKS)) return block;
  }
  return undefined;
}

async function isInAnotherStore(search: UncopiedItemsSearch, lane: string, block: CommittedBlock): Promise<boolean> {
  const { ownId, access, deadline } = search;
  // The nodes keep no height of a sequencer whose heartbeat has expired, only the time until which it ran.
  const hasBlock = ({ state, height, seenAtMs }: OtherStore, isAbsent: boolean): boolean =>
    height >= block.height || (state === 'stopped' && isAbsent && seenAtMs > block.timestamp);
  for (;;) {
    const views = memberViews(await findLane(access, lane));
    const others = new OtherStores(ownId);
    others.learn(views);
    const announced = new Set(views.flatMap(({ sequencers }) => sequencers.map(({ id }) => id)));
    if (others.all.some((store) => hasBlock(store, !announced.has(store.id)))) return true;
    if (!others.all.some(isFollowing) || access.clock.now() >= deadline) return false;
    await pause(access.clock, HEARTBEAT_POLL_MS);
  }
}

export function backupUnfinished(lanes: readonly string[], { dir, why }: { dir: string; why: string }): SeqError {
  const names = namesText(lanes.map((lane) => (lane === '' ? 'the default lane' : `lane ${lane}`)));
  return new SeqError({
    code: 'BACKUP_UNREACHABLE',
    message: `the backup lacks acknowledged items of ${names}, and no other store is known to have them`,
    why,
    changed: 'some',
    next: [
      advice(`the sequencer has stopped; keep ${dir} until the backup or another store has the items`),
      advice('when the target works, back the store up', seq('backup create', blank('TARGET'), { store: dir })),
    ],
  });
}

// Decides what a restore takes of each lane: its range of blocks, and its snapshot. Whatever a listing can show to be
// missing is refused here, before a block is written.
import type { RegistryCopy } from '../../base/ports.js';
import { entriesOf } from '../../fleet/entries.js';
import { LIST_WAS_LOST } from '../../format/process-lane.js';
import { heightOfSnapshot } from '../../format/snapshot.js';
import type { Height } from '../../protocol/types.js';
import { unsavedLanes, type Catalog } from './catalog.js';
import { floorOf } from './chain-state.js';
import { currentChains } from './current.js';
import { backupNotFound, describeDamage, laneName, notBegun, type Damage } from './errors.js';
import {
  firstOf,
  headOf,
  heldOf,
  isUnfinished,
  keysWholeAt,
  missingOf,
  missingSnapshots,
  neverSaved,
  noteMissing,
  notHeld,
  snapshotMissing,
  type BackedChain,
  type BackedSnapshot,
  type NotedChain,
} from './holdings.js';
import { rangeAt, within } from './ranges.js';
import { headersAt } from './read.js';
import { heightsAt, keyWindows, type AtTime, type KeyWindow } from './search.js';

export interface RestoreWish {
  isWanted(lane: string): boolean;
  toHeight?: Height | undefined;
  toTimeMs?: number | undefined;
  /** The store may begin here. It begins lower where its remembered keys or its snapshot need that. */
  fromHeight?: Height | undefined;
}

export interface PlannedLane {
  chain: NotedChain;
  first: Height;
  height: Height;
  /** Above `height`: the store may lack remembered keys. Infinity: the blocks that have them were lost. */
  keysWholeAt: Height;
  snapshot?: BackedSnapshot | undefined;
}

export interface RestorePlan {
  lanes: PlannedLane[];
  /** What keeps the other lanes from being restored. */
  damages: Damage[];
  warnings: string[];
}

/** Throws BACKUP_NOT_FOUND (66) or BACKUP_FOREIGN (76). */
export async function planRestore(whole: Catalog, wish: RestoreWish): Promise<RestorePlan> {
  const catalog = { ...whole, chains: whole.chains.filter(({ lane }) => wish.isWanted(lane)) };
  mustHaveBegun(catalog);
  const { toHeight, toTimeMs, fromHeight = 1 } = wish;
  const atTime = toTimeMs === undefined ? undefined : await heightsAt(catalog, catalog.chains, toTimeMs);
  const timesMs = atTime && new Map([...atTime].map(([chain, { timestamp }]) => [chain, timestamp]));
  const concerned = catalog.damages.filter(({ of, lane }) => of === 'round' || wish.isWanted(lane));
  const plan: RestorePlan = {
    lanes: [],
    damages: concerned.filter(({ isHarmless }) => !isHarmless),
    warnings: [...concerned.filter(({ isHarmless }) => isHarmless).map(describeDamage), ...doubtsOf(whole, wish)],
  };
  if (atTime) plan.warnings.push(...endsEarlier(atTime, toTimeMs!));
  const ends: { chain: NotedChain; to: Height }[] = [];
  for (const chain of await currentChains(catalog, timesMs)) {
    const to = atTime ? await heightOfTime(catalog, chain, atTime.get(chain)!) : (toHeight ?? headOf(chain));
    if (typeof to === 'number' && to > headOf(chain))
      throw backupNotFound(catalog.target.name, `block ${to}: it ends at ${headOf(chain)}`);
    if (typeof to === 'number' && to > 0 && (to < floorOf(chain) || rangeAt(neverSaved(chain), to)))
      throw backupNotFound(
        catalog.target.name,
        `block ${to} of ${laneName(chain.lane)}: it begins at ${firstOf(chain)}`,
      );
    if (chain.note === undefined) plan.damages.push(noteMissing(chain));
    else if (typeof to === 'number') ends.push({ chain: chain as NotedChain, to });
    else plan.damages.push(to);
  }
  const searched = ends.filter(({ chain, to }) => {
    const first = firstOf(chain, to);
    return to > 0 && (fromHeight > first || to < keysWholeAt(chain, first));
  });
  const windows = new Map((await keyWindows(catalog, searched)).map((window, at) => [searched[at]!.chain, window]));
  for (const { chain, to } of ends) planLane(plan, chain, { fromHeight, to, window: windows.get(chain) });
  return plan;
}

/** Throws BACKUP_NOT_FOUND (66). Chains without a block must not pass for a backup of chains that had some. */
export function mustHaveBegun({ target, chains }: Catalog): void {
  const unfinished = chains.find(isUnfinished);
  if (unfinished && chains.every((chain) => headOf(chain) === 0)) throw notBegun(target.name, unfinished.lane);
}

/** The lanes may have rested until that time, or the backup may have been behind. */
function endsEarlier(atTime: ReadonlyMap<BackedChain, AtTime>, timeMs: number): string[] {
  if ([...atTime].some(([chain, { height }]) => height < headOf(chain))) return [];
  const lastMs = [...atTime.values()].reduce((latest, { timestamp }) => Math.max(latest, timestamp), 0);
  if (lastMs === 0 || lastMs === timeMs) return [];
  return [`the backup ends before that time: its newest block is of ${new Date(lastMs).toISOString()}`];
}

/**
 * The list of lanes for a restore to a time. A lane that was removed later has no entry, so a recovery lists it again
 * for its chain. Any other store that knows of the removal still overrules that.
 */
export function registryAt(registry: RegistryCopy | undefined, timeMs = Infinity): RegistryCopy | undefined {
  if (registry === undefined) return undefined;
  const entries = entriesOf(registry.entries);
  const isRemovedLater = (name: string): boolean =>
    name !== LIST_WAS_LOST && entries.get(name)?.state === 'removed' && entries.get(name)!.atMs > timeMs;
  return { ...registry, entries: registry.entries.filter(({ name }) => !isRemovedLater(name)) };
}

async function heightOfTime(catalog: Catalog, chain: BackedChain, { height, damage }: AtTime) {
  const isUnsaved = damage ? rangeAt(neverSaved(chain), damage.range!.from) : height === 0 && floorOf(chain) > 1;
  if (!isUnsaved) return damage ?? height;
  const [first] = await headersAt(catalog, [{ chain, height: firstOf(chain) }]);
  const time = first ? `, which is of ${new Date(first.timestamp).toISOString()}` : '';
  throw backupNotFound(
    catalog.target.name,
    `the blocks of ${laneName(chain.lane)} at that time: it begins at ${firstOf(chain)}${time}`,
  );
}

function planLane(
  plan: RestorePlan,
  chain: NotedChain,
  { fromHeight, to, window }: { fromHeight: Height; to: Height; window: KeyWindow | undefined },
): void {
  const { lane } = chain;
  // A restore may begin above lost blocks only where it was asked to leave them out.
  const readable = Math.max(window?.lowest ?? 1, rangeAt(heldOf(chain), to)?.from ?? to + 1);
  const begins = to === 0 ? 1 : firstOf(chain, to);
  const lowest = readable <= Math.min(fromHeight, to) ? Math.max(readable, begins) : begins;
  const lacking = missingSnapshots(chain).filter((id) => heightOfSnapshot(id) <= to);
  const snapshot = chain.snapshots.find(
    ({ id, height }) => height <= to && height + 1 >= lowest && !lacking.includes(id),
  );
  const first = Math.max(lowest, Math.min(fromHeight, window?.from ?? lowest, (snapshot?.height ?? to) + 1));
  const gaps = within(missingOf(chain), first, to).map((range) => notHeld(lane, range));
  const lost = lacking.filter((id) => heightOfSnapshot(id) >= (snapshot?.height ?? 0));
  const snapshotDamages = lost.map((id) => snapshotMissing(lane, id));
  const isStateLost = snapshot === undefined && first > 1;
  if (gaps.length > 0 || (isStateLost && lost.length > 0)) {
    plan.damages.push(...gaps, ...snapshotDamages);
    return;
  }
  plan.warnings.push(...snapshotDamages.map(describeDamage));
  if (isStateLost && (chain.child === 'yes' || chain.snapshots.length > 0))
    plan.warnings.push(`${laneName(lane)} begins at block ${first} without a snapshot: its child cannot replay it`);
  const whole = window?.from === undefined ? keysWholeAt(chain, lowest) : to;
  plan.lanes.push({ chain, first, height: to, snapshot, keysWholeAt: whole });
}

const someOf = (names: readonly string[]): string =>
  `${names.slice(0, 10).join(', ')}${names.length > 10 ? ` and ${names.length - 10} more` : ''}`;

/** What is no damage, and may still not be what the operator expects. */
export function doubtsOf(catalog: Catalog, { isWanted }: Pick<RestoreWish, 'isWanted'>): string[] {
  const doubts: string[] = [];
  const unsaved = unsavedLanes(catalog).filter(isWanted);
  if (unsaved.length > 0) {
    const why = catalog.log ? 'no writer has had them' : 'no writer has had them, or their files were removed';
    doubts.push(`the backup lacks lanes that its list of lanes names: ${someOf(unsaved)}; ${why}`);
  }
  const unfinished = catalog.chains
    .filter((chain) => isUnfinished(chain) && isWanted(chain.lane))
    .map((chain) => `${laneName(chain.lane)} (up to block ${headOf(chain)} of ${chain.firstHead})`);
  if (unfinished.length > 0) doubts.push(`the first backup is not finished for ${someOf(unfinished)}`);
  const empty = catalog.chains
    .filter((chain) => headOf(chain) === 0 && !isUnfinished(chain) && isWanted(chain.lane))
    .map(({ lane }) => laneName(lane));
  if (empty.length > 0 && catalog.log === undefined && catalog.savedLanes.size === 0)
    doubts.push(`the backup has no block of ${someOf(empty)}: none was saved, or their files were removed`);
  if (catalog.clusters.length > 1)
    doubts.push(
      `${catalog.clusters.length} clusters were given this target: ${catalog.clusters.map(({ id }) => id).join(', ')}`,
    );
  return doubts;
}

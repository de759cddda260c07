// Decides what a restore takes of each lane: its range of blocks, and its snapshot. Whatever a listing can show to be
// missing is refused here, before a block is written.
import type { RegistryCopy } from '../../ports/ports.js';
import { advice } from '../../errors/steps.js';
import type { Tombstone } from '../../ports/tombstones.js';
import { formatDuration } from '../../text/units.js';
import { entriesOf, hasEnded, parseEntry } from '../../fleet/entries.js';
import { LIST_WAS_LOST } from '../../format/heartbeat/process-lane.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import type { Height } from '../../protocol/types.js';
import { unsavedLanes, type Catalog } from '../catalog/catalog.js';
import { floorOf, withWindowOf } from '../layout/chain-state.js';
import { currentChains } from '../catalog/current.js';
import { backupNotFound, describeDamage, laneName, notBegun, type Damage } from '../errors.js';
import { ROUNDS_ROOT } from '../layout/files.js';
import {
  firstOf,
  hasChild,
  headOf,
  heldOf,
  holesOf,
  isUnfinished,
  keysWholeAt,
  missingHistoryOf,
  missingOf,
  missingSnapshots,
  neverSaved,
  noteMissing,
  notHeld,
  snapshotMissing,
  straySnapshots,
  type BackedChain,
  type NotedChain,
} from '../catalog/holdings.js';
import { lanesSavedBeforeMove } from '../catalog/moved-lanes.js';
import { rangeAt, within, type Range } from '../ranges.js';
import { headersAt } from '../read/read.js';
import { lanesLeftBehind } from '../catalog/recoveries.js';
import { heightsAt, keyWindows, timeOfLatest, type AtTime, type KeyWindow } from '../read/search.js';
import type { BackedSnapshot } from '../catalog/snapshot-list.js';
import { withSurplus } from '../catalog/surplus.js';

export interface RestoreWish {
  isWanted(lane: string): boolean;
  toHeight?: Height | undefined;
  toTimeMs?: number | undefined;
  /** The store may begin here. It begins lower where its remembered keys or its snapshot need that. */
  fromHeight?: Height | undefined;
  /** A lane is restored although its child can then reach no block of it. */
  acceptsMissingSnapshots?: boolean;
}

export interface PlannedLane {
  chain: NotedChain;
  first: Height;
  height: Height;
  /** Above `height`: the store may lack remembered keys. Infinity: the blocks that have them were lost. */
  keysWholeAt: Height;
  snapshot?: BackedSnapshot | undefined;
  /** It begins lower than was asked, because its child must replay every block. */
  isWholeForChild?: boolean;
  /** The lane begins higher than was asked, because the backup never got these blocks. */
  hole?: Range | undefined;
}

export const lacksKeys = ({ height, keysWholeAt }: PlannedLane): boolean => height < keysWholeAt;

export interface RestorePlan {
  lanes: PlannedLane[];
  /** What keeps the other lanes from being restored. */
  damages: Damage[];
  warnings: string[];
}

/** `spoilt`: snapshots that were found damaged. Throws BACKUP_NOT_FOUND (66) or BACKUP_FOREIGN (76). */
export async function planRestore(
  whole: Catalog,
  wish: RestoreWish,
  spoilt: readonly Damage[] = [],
): Promise<RestorePlan> {
  const { toHeight, toTimeMs, fromHeight = 1 } = wish;
  const recorded = new Map(whole.chains.filter(({ lane }) => wish.isWanted(lane)).map((one) => [one.folder, one]));
  const chains = [...recorded.values()];
  const catalog = { ...whole, chains: (toHeight ?? toTimeMs) === undefined ? chains : chains.map(withSurplus) };
  mustHaveBegun(catalog);
  const atTime = toTimeMs === undefined ? undefined : await heightsAt(catalog, catalog.chains, toTimeMs);
  const timesMs = atTime && new Map([...atTime].map(([chain, { timestamp }]) => [chain, timestamp]));
  const concerned = catalog.damages.filter(({ of, lane }) => of === 'round' || wish.isWanted(lane));
  const plan: RestorePlan = {
    lanes: [],
    damages: concerned.filter(({ isHarmless }) => !isHarmless),
    warnings: [...concerned.filter(({ isHarmless }) => isHarmless).map(describeDamage), ...doubtsOf(whole, wish)],
  };
  if (atTime) plan.warnings.push(...outsideOfBackup(atTime, toTimeMs!));
  const ends: { chain: NotedChain; to: Height }[] = [];
  const widened: NotedChain[] = [];
  for (const chain of await currentChains(catalog, timesMs)) {
    const to = atTime ? await heightOfTime(catalog, chain, atTime.get(chain)!) : (toHeight ?? headOf(chain));
    if (typeof to === 'number' && to > headOf(chain))
      throw backupNotFound(catalog.target.name, `block ${to}, because it ends at block ${headOf(chain)}`);
    if (typeof to === 'number' && to > 0 && (to < floorOf(chain) || rangeAt(neverSaved(chain), to)))
      throw backupNotFound(
        catalog.target.name,
        `block ${to} of ${laneName(chain.lane)}, because it begins at block ${firstOf(chain)}`,
      );
    if (chain.note === undefined) plan.damages.push(noteMissing(chain));
    else if (typeof to !== 'number') plan.damages.push(to);
    else {
      // A prune may be removing the surplus, so only an end from before its age relies on that.
      const read = to < (chain.floor?.keysWholeAt ?? 0) ? chain : recorded.get(chain.folder)!;
      const then = withWindowOf(read as NotedChain, toTimeMs ?? (await timeOfEnd(catalog, chain, toHeight)));
      if (then !== read) widened.push(then);
      ends.push({ chain: then, to });
    }
  }
  plan.warnings.push(...describeWidened(widened), ...describeLostNotes(ends.map(({ chain }) => chain)));
  const searched = ends.filter(({ chain, to }) => {
    const first = firstOf(chain, to);
    return to > 0 && (fromHeight > first || to < keysWholeAt(chain, first));
  });
  const windows = new Map((await keyWindows(catalog, searched)).map((window, at) => [searched[at]!.chain, window]));
  for (const { chain, to } of ends) planLane(plan, chain, { ...wish, to, window: windows.get(chain), spoilt });
  return plan;
}

/** The time whose window a restore takes. One that cannot be read counts as the earliest. */
async function timeOfEnd(catalog: Catalog, chain: BackedChain, toHeight: Height | undefined): Promise<number> {
  if (toHeight === undefined || chain.windows === undefined) return Infinity;
  return (await headersAt(catalog, [{ chain, height: toHeight }]))[0]?.timestamp ?? 0;
}

function describeWidened([chain, ...others]: readonly NotedChain[]): string[] {
  if (chain === undefined) return [];
  const { dedupMs, dedupItems } = parseConfiguration(chain.note.config!)!.settings;
  const more = others.length === 0 ? '' : `; the same holds for ${someOf(others.map(({ lane }) => laneName(lane)))}`;
  return [
    `${laneName(chain.lane)} is restored with the larger de-duplication window that it had at the ` +
      `restore point (${formatDuration(dedupMs)} and ${dedupItems} keys)${more}`,
  ];
}

function describeLostNotes(chains: readonly NotedChain[]): string[] {
  const names = chains.filter(({ hasLostNotes }) => hasLostNotes).map(({ lane }) => laneName(lane));
  if (names.length === 0) return [];
  return [
    `the backup's metadata files for ${someOf(names)} are lost, so the number of past recoveries ` +
      '(the generation) and the cluster-wide settings are unknown. Run seq backup create with any ' +
      'remaining store to rewrite those files. If no store remains, start the first sequencer after ' +
      'the recovery with the former --dedup-window, --dedup-items and --max-block-bytes',
  ];
}

/** Throws BACKUP_NOT_FOUND (66). Chains without a block must not pass for a backup of chains that had some. */
export function mustHaveBegun({ target, chains }: Catalog): void {
  const unfinished = chains.find(isUnfinished);
  if (unfinished && chains.every((chain) => headOf(chain) === 0)) throw notBegun(target.name, unfinished.lane);
}

/** The time may be a slip. If it is a late one, the lanes may also have rested, or the backup may have been behind. */
function outsideOfBackup(atTime: ReadonlyMap<BackedChain, AtTime>, timeMs: number): string[] {
  if ([...atTime.values()].every(({ height }) => height === 0))
    return ['the backup has no block from that time or earlier, so every restored lane is empty'];
  if ([...atTime].some(([chain, { height }]) => height < headOf(chain))) return [];
  const lastMs = [...atTime.values()].reduce((latest, { timestamp }) => Math.max(latest, timestamp), 0);
  if (lastMs === timeMs) return [];
  return [`the backup ends before that time; its newest block is from ${new Date(lastMs).toISOString()}`];
}

/**
 * The list of lanes for a restore to a time. A lane that was removed later has no entry, so a recovery lists it again
 * for its chain. Any other store that knows of the removal still overrules that.
 */
export function registryAt(registry: RegistryCopy | undefined, timeMs = Infinity): RegistryCopy | undefined {
  if (registry === undefined) return undefined;
  const entries = entriesOf(registry.entries);
  const isRemovedLater = (name: string): boolean =>
    name !== LIST_WAS_LOST && hasEnded(entries.get(name)) && entries.get(name)!.atMs > timeMs;
  return { ...registry, entries: registry.entries.filter(({ name }) => !isRemovedLater(name)) };
}

/** The same for the tombstones. A purge holds for every time, because the lane's blocks are gone. */
export function tombstonesAt({ tombstones }: Catalog, timeMs = Infinity): Tombstone[] {
  const isPermanent = ({ name, purge }: Tombstone): boolean => purge !== undefined || name === LIST_WAS_LOST;
  return tombstones.all().filter((one) => isPermanent(one) || (parseEntry(one)?.atMs ?? 0) <= timeMs);
}

async function heightOfTime(catalog: Catalog, chain: BackedChain, { height, damage }: AtTime) {
  const isUnsaved = damage ? rangeAt(neverSaved(chain), damage.range!.from) : height === 0 && floorOf(chain) > 1;
  if (!isUnsaved) return damage ?? height;
  const [first] = await headersAt(catalog, [{ chain, height: firstOf(chain) }]);
  const time = first ? `, which was created at ${new Date(first.timestamp).toISOString()}` : '';
  const places = catalog.chains
    .filter((one) => firstOf(one) > 1)
    .map((one) => ({ chain: one, height: Math.max(firstOf(one), keysWholeAt(one, firstOf(one))) }));
  const safe = places.every((place) => place.height <= headOf(place.chain))
    ? await timeOfLatest(catalog, places)
    : undefined;
  throw backupNotFound(
    catalog.target.name,
    `the blocks of ${laneName(chain.lane)} at that time, because it begins at block ${firstOf(chain)}${time}`,
    safe === undefined
      ? []
      : [advice(`--to-time ${safe} or later restores these lanes with all their de-duplication keys`)],
  );
}

function planLane(
  plan: RestorePlan,
  chain: NotedChain,
  asked: RestoreWish & { to: Height; window: KeyWindow | undefined; spoilt: readonly Damage[] },
): void {
  const { lane } = chain;
  const { fromHeight = 1, to, window } = asked;
  // A restore may begin above lost blocks only where it was asked to leave them out.
  const readable = Math.max(window?.lowest ?? 1, rangeAt(heldOf(chain), to)?.from ?? to + 1);
  const begins = to === 0 ? 1 : firstOf(chain, to);
  const lowest = readable <= Math.min(fromHeight, to) ? Math.max(readable, begins) : begins;
  const missing = missingSnapshots(chain);
  const spoilt = asked.spoilt.filter((damage) => damage.lane === lane);
  const lacking = [...missing.map((id) => snapshotMissing(lane, id)), ...spoilt];
  const isUsable = ({ id, height }: BackedSnapshot): boolean =>
    !missing.includes(id) && !spoilt.some((damage) => damage.snapshot === height);
  const snapshot = newestUsable(chain, { from: lowest - 1, to }, isUsable);
  const wished = Math.max(lowest, Math.min(fromHeight, window?.from ?? lowest, (snapshot?.height ?? to) + 1));
  const isWholeForChild = wished > 1 && lowest === 1 && !snapshot && hasChild(chain) && !asked.acceptsMissingSnapshots;
  const first = isWholeForChild ? 1 : wished;
  const gaps = within(missingOf(chain), first, to).map((range) => notHeld(lane, range));
  const lost = lacking.filter((damage) => damage.snapshot! <= to && damage.snapshot! >= (snapshot?.height ?? 0));
  const isStateLost = snapshot === undefined && first > 1;
  const refused = [...gaps, ...(isStateLost && asked.acceptsMissingSnapshots !== true ? lost : [])];
  plan.damages.push(...refused);
  if (refused.length > 0) return;
  const history = within(missingHistoryOf(chain), first, to);
  plan.warnings.push(
    ...[...lost, ...straySnapshots(chain).slice(0, 1)].map(describeDamage),
    ...history.map((range) => `${describeDamage({ ...notHeld(lane, range), of: 'history' })}, so it is left out`),
  );
  if (isStateLost && (hasChild(chain) || lost.length > 0))
    plan.warnings.push(
      `${laneName(lane)} begins at block ${first} without a snapshot, so its child process cannot ` +
        'rebuild the application state',
    );
  if (isWholeForChild)
    plan.warnings.push(`${laneName(lane)} begins at block 1, because its child process has no snapshot`);
  const whole = window?.from === undefined ? keysWholeAt(chain, lowest) : to;
  const hole = holesOf(chain).findLast((one) => one.to < to && one.to >= fromHeight);
  plan.lanes.push({ chain, first, height: to, snapshot, keysWholeAt: whole, isWholeForChild, hole });
}

function newestUsable(
  { snapshots }: BackedChain,
  { from, to }: Range,
  isUsable: (snapshot: BackedSnapshot) => boolean,
): BackedSnapshot | undefined {
  for (const snapshot of snapshots.newestFirst(to)) if (snapshot.height >= from && isUsable(snapshot)) return snapshot;
  return undefined;
}

const someOf = (names: readonly string[]): string =>
  `${names.slice(0, 10).join(', ')}${names.length > 10 ? ` and ${names.length - 10} more` : ''}`;

/** What is no damage, and may still not be what the operator expects. */
export function doubtsOf(catalog: Catalog, { isWanted }: Pick<RestoreWish, 'isWanted'>): string[] {
  const doubts: string[] = [];
  const lost = new Set(catalog.damages.filter(({ of }) => of === 'lane').map(({ lane }) => lane));
  if (catalog.log === undefined && catalog.spares.length > 0 && !catalog.hasMarker)
    doubts.push(`the folder ${ROUNDS_ROOT} is missing, so each lane may lack its newest blocks`);
  const unsaved = unsavedLanes(catalog).filter((lane) => isWanted(lane) && !lost.has(lane));
  if (unsaved.length > 0) {
    const why =
      'they are too new to have been saved, or no sequencer that writes this backup runs them' +
      `${catalog.log ? '' : ', or their files were removed'}`;
    doubts.push(`the backup does not contain these registered lanes: ${someOf(unsaved)}; ${why}`);
  }
  const unfinished = catalog.chains
    .filter((chain) => isUnfinished(chain) && isWanted(chain.lane))
    .map((chain) => `${laneName(chain.lane)} (up to block ${headOf(chain)} of ${chain.firstHead})`);
  if (unfinished.length > 0) doubts.push(`the first backup has not finished for ${someOf(unfinished)}`);
  const empty = catalog.chains
    .filter((chain) => headOf(chain) === 0 && !isUnfinished(chain) && isWanted(chain.lane) && !lost.has(chain.lane))
    .map(({ lane }) => laneName(lane));
  if (empty.length > 0 && catalog.log === undefined && catalog.savedLanes.size === 0)
    doubts.push(`the backup has no block of ${someOf(empty)}; none was saved, or their files were removed`);
  const behind = lanesLeftBehind(catalog).filter(isWanted);
  if (behind.length > 0)
    doubts.push(
      `the backup of ${someOf(behind.map(laneName))} has not been updated since a cluster recovery, so ` +
        'it may hold blocks that the recovery discarded',
    );
  const moved = lanesSavedBeforeMove(catalog).filter(isWanted);
  if (moved.length > 0)
    doubts.push(
      `the backup has only an old copy of ${someOf(moved.map(laneName))}, from before a move to another group; ` +
        'back up every group to the same target',
    );
  if (catalog.clusters.length > 1)
    doubts.push(
      `${catalog.clusters.length} clusters have written to this target: ` +
        `${catalog.clusters.map(({ id }) => id).join(', ')}`,
    );
  return doubts;
}

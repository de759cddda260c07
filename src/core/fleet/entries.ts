// One entry of the lane registry, and how the registries of several nodes are merged (docs/decisions/0015). The
// registry says which lanes there are. No rule of consensus depends on it. Pure, but for a cache.
import { quorumOf } from '../timings/config.js';
import { isLaneName } from '../text/lane-name.js';
import { formatNewer } from '../format/versions/newer.js';
import { parseServices, type Service } from '../format/heartbeat/presence.js';
import { LIST_WAS_LOST } from '../format/heartbeat/process-lane.js';
import { MAX_NUMBER, type Height, type LaneText } from '../protocol/types.js';

/**
 * `removed` stays for good: a lane's name is used once, because stores of the old chain would fit a new one. `newer`:
 * this release cannot read the entry. It shows the lane, but never runs it and never writes that entry.
 */
export type LaneState = 'open' | 'closed' | 'removed' | 'newer';

export interface LaneEntry {
  name: string;
  /** Grows with every change of this lane. */
  version: number;
  state: LaneState;
  /** Hex, new for each change. It decides between two changes that did not know each other. */
  writer: string;
  /** user@host */
  by: string;
  /** When it was written, by the writer's clock, ms. */
  atMs: number;
  /** The process that an operator wants to lead it. `seq lane balance` forgets a place that is not pinned. */
  place?: { on: string; pinned: boolean };
  /** The purge mark of a removed lane, which names the chain that stores must delete (purge-mark.ts). */
  purge?: string;
  /** When the lane was removed, if a later purge has changed `atMs`. A stored entry may lack it. */
  removedAtMs?: number;
  /** Of a removed lane. Absent if that is unknown. */
  finalBlock?: FinalBlock;
  /** The group that stores and executes the lane, or to which it is moving. Absent if it is unassigned (groups.ts). */
  group?: string;
  /** During a move, the groups that keep running the lane until `group` is ready. */
  movingFrom?: readonly string[];
  /** The new group had a standby when the move began, so the move waits for one even if processes die. */
  needsStandby?: true;
  /** What the old group provided when the move began, so the move waits until the new group does. */
  needs?: readonly Service[];
  /** The move does not wait for these (`--accept-missing`). */
  accepts?: readonly Service[];
}

export const HASH_PREFIX_CHARACTERS = 16;

/** No committed block is above this one. */
export interface FinalBlock {
  height: Height;
  hashPrefix: string;
  /** Null if the lane has no items, and absent if that is unknown. */
  lastItem?: LastItem | null;
}

/** It proves that a consumer has every item of a lane whose blocks are deleted. */
interface LastItem {
  height: Height;
  index: number;
  timestamp: number;
  hashPrefix: string;
}

/** As lua/note_lanes.lua takes it. Later versions of seq may add words behind these. */
const ENTRY = new RegExp(
  /^(0|[1-9]\d{0,14}) (open|closed|removed) ([0-9a-f]+) at=(0|[1-9]\d{0,14})/.source +
    / by=([!-~]+)(?: (pin|moved)=([!-~]+))?(?: purge=([!-~]+))?/.source +
    /(?: final=(\d{1,15})-([0-9a-f]+))?/.source +
    /(?: group=([a-z0-9-]+)(?: from=([a-z0-9*,-]+)( standby)?)?)?/.source +
    /(?: needs=([a-z,]+))?(?: accepts=([a-z,]+))?(?: removed=(\d{1,15}))?/.source +
    /(?: last=(none|(?:\d{1,15}-){3}[0-9a-f]+))?(?: [ -~]*)?$/.source,
);
const MOST_BYTES = 512;

export function entryText(entry: LaneEntry): string {
  const { version, state, writer, atMs, by, place, purge, finalBlock, group, movingFrom } = entry;
  const services = (['needs', 'accepts'] as const).map((word) => (entry[word] ? ` ${word}=${entry[word].join()}` : ''));
  const moving = movingFrom
    ? ` from=${movingFrom.join()}${entry.needsStandby ? ' standby' : ''}${services.join('')}`
    : '';
  const assigned = group === undefined ? '' : ` group=${group}${moving}`;
  const final = finalBlock ? ` final=${finalBlock.height}-${finalBlock.hashPrefix}` : '';
  const placed = place ? ` ${place.pinned ? 'pin' : 'moved'}=${place.on}` : '';
  const last = finalBlock?.lastItem === undefined ? '' : ` last=${formatLastItem(finalBlock.lastItem)}`;
  const author = by.replace(/[^!-~]/g, '_').slice(0, Math.max(0, 200 - assigned.length - last.length)) || '-';
  const mark = purge ? ` purge=${purge}` : '';
  const removed = entry.removedAtMs === undefined ? '' : ` removed=${entry.removedAtMs}`;
  return `${version} ${state} ${writer} at=${atMs} by=${author}${placed}${mark}${final}${assigned}${removed}${last}`;
}

function formatLastItem(item: LastItem | null): string {
  return item ? `${item.height}-${item.index}-${item.timestamp}-${item.hashPrefix}` : 'none';
}

function parseLastItem(text: string): LastItem | null {
  const [height, index, timestamp, hashPrefix] = text.split('-');
  if (hashPrefix === undefined) return null;
  return { height: Number(height), index: Number(index), timestamp: Number(timestamp), hashPrefix };
}

/** Null for a text that this release cannot read. */
export function parseEntry({ name, text }: LaneText): LaneEntry | null {
  const [, digits, state, writer = '', at, by = '', how, on, purge, height, hashPrefix, ...assignment] =
    ENTRY.exec(text) ?? [];
  const [group, from, standby, needs, accepts, removedAt, last] = assignment;
  if (digits === undefined || text.length > MOST_BYTES || !isLaneName(name)) return null;
  const version = Number(digits);
  const atMs = Number(at);
  if (version > MAX_NUMBER || atMs > MAX_NUMBER) return null;
  return {
    name,
    version,
    state: state as LaneState,
    writer,
    by,
    atMs,
    ...(on === undefined ? {} : { place: { on, pinned: how === 'pin' } }),
    ...(purge !== undefined && state === 'removed' && { purge }),
    ...(hashPrefix !== undefined &&
      state === 'removed' && {
        finalBlock: {
          height: Number(height),
          hashPrefix,
          ...(last !== undefined && { lastItem: parseLastItem(last) }),
        },
      }),
    ...(removedAt !== undefined && state === 'removed' && { removedAtMs: Number(removedAt) }),
    ...(group !== undefined && { group }),
    ...(from !== undefined && { movingFrom: from.split(',') }),
    ...(standby !== undefined && { needsStandby: true }),
    ...(needs !== undefined && { needs: parseServices(needs) }),
    ...(accepts !== undefined && { accepts: parseServices(accepts) }),
  };
}

/**
 * An entry that cannot be read keeps its version, where it begins with one. Like any entry it counts only on a quorum:
 * on fewer nodes it was written by hand, or its change was interrupted.
 */
function newerEntry({ name, text }: LaneText): LaneEntry | null {
  if (!isLaneName(name)) return null;
  const version = Math.min(Number(/^\d{1,15}(?= )/.exec(text)?.[0] ?? 0), MAX_NUMBER);
  return { name, version, state: 'newer', writer: '', by: '', atMs: 0 };
}

/** Throws FORMAT_NEWER when the entry of one of these lanes is, or may be, of a later release. */
export function refuseNewerEntries({ lanes, possible }: Omit<Judged, 'highest'>, names: readonly string[]): void {
  const newer = names.filter((name) => [lanes, possible].some((some) => some.get(name)?.state === 'newer'));
  if (newer.length > 0) throw formatNewer(whyNewerEntry(newer.slice(0, 5).join(', ')));
}

export function whyNewerEntry(lane: string): string {
  return `the registry entry of lane ${lane} was written by a newer seq, and this release cannot read it`;
}

export function lostListEntry(stamp: Pick<LaneEntry, 'writer' | 'by' | 'atMs'>): LaneEntry {
  return { name: LIST_WAS_LOST, version: 1, state: 'removed', ...stamp };
}

export type Lanes = ReadonlyMap<string, LaneEntry>;

/**
 * A cache. As a rule all nodes show the same registry, reading after reading. To parse and compare a thousand entries
 * each time would hold up every lane of a process for a tenth of a second.
 */
let last = { texts: new Map<string, string>(), lanes: new Map() as Lanes };

/** By name. The same texts as last time, in any order, give the same object. */
export function entriesOf(texts: readonly LaneText[]): Lanes {
  if (texts.length === last.texts.size && texts.every(({ name, text }) => last.texts.get(name) === text))
    return last.lanes;
  const lanes = parseEntries(texts);
  last = { texts: new Map(texts.map(({ name, text }) => [name, text])), lanes };
  return lanes;
}

/** As `entriesOf`, for a few entries that must not displace the cached registry. */
export function parseEntries(texts: readonly LaneText[]): Lanes {
  return byName(
    new Map(texts.flatMap((one) => parseEntry(one) ?? newerEntry(one) ?? []).map((entry) => [entry.name, entry])),
  );
}

/** The one registry that all of these are, if so. */
function soleOf(registries: readonly Lanes[]): Lanes | undefined {
  return registries.every((one) => one === registries[0]) ? registries[0] : undefined;
}

/** As lua/note_lanes.lua decides: the higher version, then the greater writer. */
export function isNewer(entry: LaneEntry, than: LaneEntry | undefined): boolean {
  if (than === undefined) return true;
  return entry.version > than.version || (entry.version === than.version && entry.writer > than.writer);
}

/** The newest entry of each lane. Where one of the registries has all of them, that one is returned. */
export function mergeLanes(registries: readonly Lanes[]): Lanes {
  const sole = soleOf(registries);
  if (sole !== undefined) return sole;
  const merged = new Map<string, LaneEntry>();
  for (const lanes of registries)
    for (const entry of lanes.values()) if (isNewer(entry, merged.get(entry.name))) merged.set(entry.name, entry);
  return registries.findLast((one) => isAllOf(one, merged)) ?? byName(merged);
}

function isAllOf(lanes: Lanes, merged: Lanes): boolean {
  return lanes.size === merged.size && missingFrom(lanes, merged).length === 0;
}

function byName(lanes: Lanes): Lanes {
  return new Map([...lanes].sort(([a], [b]) => (a < b ? -1 : 1)));
}

export interface Judged {
  /** The newest change of each lane that counts: q nodes have it, or a later one. */
  lanes: Lanes;
  /** The newest change of each lane that may count, by the nodes that did not answer. At least that of `lanes`. */
  possible: Lanes;
  /** The newest change of each lane, regardless of its author. */
  highest: Lanes;
}

/**
 * What the nodes that remember the registry say together. A change that only one node has does not count. It was
 * interrupted, or written by hand.
 */
export function judgeLanes(registries: readonly Lanes[], members: number): Judged {
  const quorum = quorumOf(members);
  const sole = registries.length >= quorum ? soleOf(registries) : undefined;
  if (sole !== undefined) return { lanes: sole, possible: sole, highest: sole };
  const silent = members - registries.length;
  const lanes = new Map<string, LaneEntry>();
  const possible = new Map<string, LaneEntry>();
  const highest = new Map<string, LaneEntry>();
  for (const name of new Set(registries.flatMap((one) => [...one.keys()]))) {
    const told = registries.flatMap((one) => one.get(name) ?? []).sort((a, b) => (isNewer(a, b) ? -1 : 1));
    highest.set(name, told[0]!);
    // A node that has a later change counts for this one too.
    const maybe = told[Math.max(0, quorum - silent - 1)];
    // A lane is made before it is listed. So a first entry that may have counted names a lane, and hides none.
    const counted = told[quorum - 1] ?? (maybe?.state === 'removed' ? undefined : maybe);
    if (counted !== undefined) lanes.set(name, counted);
    if (maybe !== undefined) possible.set(name, maybe);
  }
  return { lanes: byName(lanes), possible: byName(possible), highest };
}

/**
 * The version of the next change. A version at the largest number can only have been written by hand. Then the count
 * continues from the version that a quorum has.
 */
export function nextVersion({ lanes, highest }: Judged, name: string): number {
  const greatest = highest.get(name)?.version ?? 0;
  return (greatest < MAX_NUMBER ? greatest : Math.min(lanes.get(name)?.version ?? 0, MAX_NUMBER - 1)) + 1;
}

/** The entries that a node lacks, or has in an older version. */
export function missingFrom(lanes: Lanes, merged: Lanes): LaneEntry[] {
  if (lanes === merged) return [];
  return [...merged.values()].filter((entry) => isNewer(entry, lanes.get(entry.name)));
}

/** Of a removed lane. A purge does not change it, because consumers' checkpoints order removals by it. */
export function removalTimeOf({ removedAtMs, atMs }: LaneEntry): number {
  return removedAtMs ?? atMs;
}

/** `seq lane rm` has closed or removed the lane. */
export function hasEnded(entry: LaneEntry | undefined): boolean {
  return entry?.state === 'closed' || entry?.state === 'removed';
}

/** A registry without such a lane need not be empty, because it keeps removed lanes and the mark of a lost list. */
export function hasOpenLane(texts: readonly LaneText[]): boolean {
  return texts.some((text) => {
    const entry = parseEntry(text) ?? newerEntry(text);
    return entry !== null && !hasEnded(entry);
  });
}

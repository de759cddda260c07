// What a backup holds of one chain, held against what it should hold. Each height is held, pruned, never saved, or
// missing. Only the last is damage. Pure.
import { heightOfSnapshot } from '../../format/chain/snapshot.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { AGREED_PRODUCERS } from '../../protocol/producers.js';
import type { Height } from '../../protocol/types.js';
import { floorOf, type ChainState, type Track } from '../layout/chain-state.js';
import { laneName, type Damage } from '../errors.js';
import type { ChainNote } from '../layout/files.js';
import { gapsIn, rangeAt, union, within, without, type Range } from '../ranges.js';
import type { SnapshotList } from './snapshot-list.js';

export const NOT_HELD = 'no backup file contains these blocks';

/** What a listing shows of a chain's folder. */
export interface ListedChain {
  folder: string;
  lane: string;
  filed: Record<Track, Range[]>;
  /** Some of `filed` lies only in rounds (left-over.ts). */
  hasLeftOver?: boolean;
  /** Other files have shown whose chain it is (lost-notes.ts). */
  hasLostNotes?: boolean;
  /** The first height of the segment that reaches highest. */
  lastFrom: Height;
  /** Its segments. */
  files: number;
  bytes: number;
  /** Those that have an index. */
  snapshots: SnapshotList;
  /** The height of a snapshot above all that the rounds record: the newest of them are missing. */
  strayAt?: Height;
  /** What missing rounds held. */
  lost: Record<Track, Range[]>;
}

export type BackedChain = ChainState & ListedChain;
export type NotedChain = BackedChain & { note: ChainNote };

export const headOf = ({ blocks }: Pick<ChainState, 'blocks'>): Height => blocks.last;

/** A snapshot is saved only after its block, so the chain once went this far. */
export const reachOf = (chain: BackedChain): Height => Math.max(headOf(chain), chain.strayAt ?? 0);

/** Its first backup was interrupted, or is under way. */
export const isUnfinished = (chain: ChainState): boolean => headOf(chain) < (chain.firstHead ?? 0);

export function heldOf(chain: BackedChain, track: Track = 'blocks'): Range[] {
  const { filedTo, last } = chain[track];
  const inRounds = gapsIn(union(chain.lost[track], track === 'blocks' ? chain.skipped : []), filedTo + 1, last);
  return within(union(chain.filed[track], inRounds), floorOf(chain), last);
}

/** The ranges that were trimmed from the writers' stores before the backup got them. */
export function neverSaved(chain: BackedChain, held: readonly Range[] = heldOf(chain)): Range[] {
  const gaps = gapsIn(held, floorOf(chain), headOf(chain));
  return union(
    ...chain.begins.map(({ first, after }) =>
      within(gaps, after === undefined ? (rangeAt(gaps, first - 1)?.from ?? first) : after + 1, first - 1),
    ),
  );
}

/** The ranges that were never saved, between blocks that were. Blocks below the backup's beginning are no hole. */
export function holesOf(chain: BackedChain): Range[] {
  return neverSaved(chain).filter(({ from }) => from > floorOf(chain));
}

export function describeHole(lane: string, { from, to }: Range): string {
  return `blocks ${from} to ${to} of ${laneName(lane)} were trimmed before they were backed up`;
}

/** A warning for each hole above `height`. */
export function trimmedGaps(chain: BackedChain, height: Height = 1): string[] {
  return holesOf(chain).flatMap((hole) => (hole.from > height ? describeHole(chain.lane, hole) : []));
}

export function missingOf(chain: BackedChain, held: readonly Range[] = heldOf(chain)): Range[] {
  return without(gapsIn(held, floorOf(chain), headOf(chain)), neverSaved(chain, held));
}

export function missingHistoryOf(chain: BackedChain): Range[] {
  return gapsIn(heldOf(chain, 'history'), Math.max(firstOf(chain), chain.history.first), chain.history.last);
}

/** The block with which a chain that ends at `to` begins in this backup. */
export function firstOf(chain: BackedChain, to: Height = headOf(chain)): Height {
  return (neverSaved(chain).findLast((gap) => gap.to < to)?.to ?? floorOf(chain) - 1) + 1;
}

/** The lowest height at which all remembered keys are known to lie in blocks from `from` on. */
export function keysWholeAt(chain: BackedChain, from: Height): Height {
  if (from === 1) return 0;
  const noted = [...chain.begins, ...(chain.floor ? [chain.floor] : [])].filter(({ first }) => first >= from);
  return Math.min(...noted.map((one) => one.keysWholeAt ?? headOf(chain)));
}

/** The ids of the recorded snapshots that a listing does not show whole. */
export function missingSnapshots({ snapshot, floor, snapshots }: BackedChain): string[] {
  const missing = new Set<string>();
  if (snapshot && (snapshots.get(snapshot.id)?.bytes ?? -1) < snapshot.bytes) missing.add(snapshot.id);
  // Each replica gives its snapshot of a height another id, and any of them serves the age.
  if (floor?.snapshot !== undefined && !snapshots.hasAt(heightOfSnapshot(floor.snapshot))) missing.add(floor.snapshot);
  return [...missing];
}

/** The sequencers that have the child need not be those that write the backup. */
export function hasChild({ child, snapshots, snapshot, note }: BackedChain): boolean {
  const isProduced = parseConfiguration(note?.config ?? '')?.settings.producer === AGREED_PRODUCERS.exec;
  return child === 'yes' || snapshots.length > 0 || snapshot !== undefined || isProduced;
}

export const mayHaveChild = (chain: BackedChain): boolean => chain.child !== 'no' || hasChild(chain);

/** A warning, where no restore could bring up the lane's child: it came after a prune, or the store was trimmed. */
export function childUnserved(chain: BackedChain): string[] {
  const first = firstOf(chain);
  const newest = Math.max(
    chain.snapshots.newest?.height ?? 0,
    chain.snapshot ? heightOfSnapshot(chain.snapshot.id) : 0,
  );
  if (newest + 1 >= first || !hasChild(chain)) return [];
  return [
    `${laneName(chain.lane)} has a child process, but its backup begins at block ${first} without a snapshot; ` +
      'back up a store that has a snapshot, or start a new backup from a store that has block 1',
  ];
}

export const notHeld = (lane: string, range: Range): Damage => ({ lane, range, file: null, why: NOT_HELD });

export function noteMissing({ lane }: BackedChain): Damage {
  return { lane, range: null, file: null, why: 'no valid metadata file identifies the cluster of this chain' };
}

export function snapshotMissing(lane: string, id: string): Damage {
  return {
    lane,
    range: null,
    snapshot: heightOfSnapshot(id),
    file: null,
    why: "the snapshot's files are missing or truncated",
  };
}

/** They are named by their folders. */
export function straySnapshots(chain: BackedChain): Damage[] {
  const { lane, folder, snapshots } = chain;
  const why =
    `the backup's blocks end before this snapshot, at height ${headOf(chain)}; the latest ` +
    'incremental backups are missing, perhaps after an incomplete copy';
  const strays: Damage[] = [];
  for (const { id, height } of snapshots.newestFirst(reachOf(chain))) {
    if (height <= headOf(chain)) break;
    strays.push({ lane, range: null, snapshot: height, file: `${folder}/snapshots/${id}`, why });
  }
  return strays;
}

/** All that a listing shows to be missing. */
export function absencesOf(chain: BackedChain): Damage[] {
  const { lane } = chain;
  return [
    ...(chain.note ? [] : [noteMissing(chain)]),
    ...missingOf(chain).map((range) => notHeld(lane, range)),
    ...missingHistoryOf(chain).map((range): Damage => ({ ...notHeld(lane, range), of: 'history' })),
    ...missingSnapshots(chain).map((id) => snapshotMissing(lane, id)),
    ...straySnapshots(chain),
  ];
}

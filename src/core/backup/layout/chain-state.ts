// What a backup should hold of one chain. Each round records it. In layout 1 it follows from the notes and the names of
// the files. Writers work side by side, so two states can always be merged, and merging loses nothing. Pure.
import type { EarlierWindow } from '../../ports/store-folder.js';
import { mergeWindows, widenedSince } from '../../format/chain/earlier-windows.js';
import { heightOfSnapshot } from '../../format/chain/snapshot.js';
import { compareVersions, parseConfiguration } from '../../protocol/configuration.js';
import type { Height } from '../../protocol/types.js';
import type { ChainNote } from './files.js';
import { union, within, type Range } from '../ranges.js';

/** Blocks and history are each saved from below: first into the lane's own files, and above those into rounds. */
export type Track = 'blocks' | 'history';

interface Extent {
  last: Height;
  /** The lane's own files hold what there is up to here. */
  filedTo: Height;
}

/** A writer's store began at this block, and the backup lacked the one below. That gap is no damage. */
export interface Beginning {
  first: Height;
  /** The backup went up to here before. Absent in old notes. */
  after?: Height | undefined;
  /** From this height on, the de-duplication window does not reach below `first`. */
  keysWholeAt?: Height | undefined;
}

/** A prune has given up every block below `first`, and the snapshots that are older than `snapshot`. */
export interface Floor {
  first: Height;
  keysWholeAt: Height;
  snapshot?: string | undefined;
}

interface RecordedSnapshot {
  id: string;
  /** Of its files. When a listing shows fewer, one is missing. */
  bytes: number;
  /** Rises with each change, because a lost snapshot may be replaced by a lower one. */
  turn: number;
}

export interface ChainState {
  /** undefined when no sound note or round says whose chain it is. */
  note: ChainNote | undefined;
  /** When it was first saved. */
  begunAtMs: number;
  /** The head of the source then. While the blocks end below it, the first backup of the chain is not finished. */
  firstHead?: Height | undefined;
  /** The time of the newest note file that this state includes. */
  notedAtMs: number;
  /** `ends` begins the hash of the last block, and `lastMs` is its timestamp. */
  blocks: Extent & { ends?: string | undefined; lastMs?: number | undefined };
  /** It has no gap from `first` on. `revision`: the highest that a writer's store has had (HistoryMark). */
  history: Extent & { first: Height; revision: number };
  /** Heights above `blocks.filedTo` that the rounds leave out. */
  skipped: Range[];
  begins: Beginning[];
  floor?: Floor | undefined;
  /** The de-duplication windows that were wider than a later one. */
  windows?: EarlierWindow[] | undefined;
  /** The newest. */
  snapshot?: RecordedSnapshot | undefined;
  /** 'yes' stays for good: the writer that has the child need not be the one that writes. */
  child?: 'yes' | 'no' | 'unknown' | undefined;
  /** The groups whose stores have been its source. ALL_GROUPS stands for a later source without a known group. */
  groups?: string[] | undefined;
}

export const NO_CHAIN: ChainState = {
  note: undefined,
  begunAtMs: Infinity,
  notedAtMs: 0,
  blocks: { last: 0, filedTo: 0 },
  history: { first: 0, last: 0, filedTo: 0, revision: 0 },
  skipped: [],
  begins: [],
};

/** A sequencer that lags may write older settings later. */
export function isNewerNote(note: ChainNote, than: ChainNote | undefined): boolean {
  if (than === undefined) return true;
  if (note.generation !== than.generation) return note.generation > than.generation;
  if (note.config === than.config) return false;
  const [own, theirs] = [note, than].map(({ config }) => parseConfiguration(config ?? ''));
  return own ? !theirs || compareVersions(own.version, theirs.version) > 0 : false;
}

/** `rank`: numbers, the most important first. */
function higher<Value>(a: Value | undefined, b: Value | undefined, rank: (one: Value) => number[]): Value | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const others = rank(b);
  const order = rank(a).map((number, at) => number - others[at]!);
  return (order.find(Boolean) ?? 0) >= 0 ? a : b;
}

export function higherFloor(older: Floor | undefined, newer: Floor | undefined): Floor | undefined {
  return higher(older, newer, ({ first, keysWholeAt, snapshot }) => [
    first,
    keysWholeAt,
    snapshot === undefined ? 0 : heightOfSnapshot(snapshot),
  ]);
}

export function mergeStates(older: ChainState, newer: ChainState): ChainState {
  const tip = higher(older.blocks, newer.blocks, ({ last, ends, lastMs }) => [last, ends ? 1 : 0, lastMs ?? 0])!;
  const filedTo = Math.max(older.blocks.filedTo, newer.blocks.filedTo);
  const floor = higherFloor(older.floor, newer.floor);
  const begins = new Map([...older.begins, ...newer.begins].map((one) => [`${one.first} ${one.keysWholeAt}`, one]));
  return {
    note: newer.note && isNewerNote(newer.note, older.note) ? newer.note : older.note,
    begunAtMs: Math.min(older.begunAtMs, newer.begunAtMs),
    firstHead: older.firstHead ?? newer.firstHead,
    notedAtMs: Math.max(older.notedAtMs, newer.notedAtMs),
    blocks: { ...tip, filedTo },
    history: {
      first: Math.max(older.history.first, newer.history.first),
      last: Math.max(older.history.last, newer.history.last),
      filedTo: Math.max(older.history.filedTo, newer.history.filedTo),
      revision: Math.max(older.history.revision, newer.history.revision),
    },
    skipped: within(union(older.skipped, newer.skipped), filedTo + 1, Infinity),
    begins: [...begins.values()].filter(({ first }) => first >= (floor?.first ?? 1)),
    floor,
    windows: mergeWindows(older.windows, newer.windows),
    snapshot: higher(older.snapshot, newer.snapshot, ({ turn, id }) => [turn, Number.parseInt(id, 10)]),
    child: older.child === 'yes' ? 'yes' : (newer.child ?? older.child),
    groups: newer.groups ? [...new Set([...(older.groups ?? []), ...newer.groups])].sort() : older.groups,
  };
}

/** The chain with a window that has every key that it remembered at that time. Its other settings are the newest. */
export function withWindowOf<Chain extends ChainState>(chain: Chain, timeMs: number): Chain {
  const { note, windows } = chain;
  if (note?.config === undefined || windows === undefined) return chain;
  const config = widenedSince(note.config, windows, timeMs);
  return config === note.config ? chain : { ...chain, note: { ...note, config } };
}

export const floorOf = ({ floor }: Pick<ChainState, 'floor'>): Height => floor?.first ?? 1;

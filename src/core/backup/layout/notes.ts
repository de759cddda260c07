// The notes of layout 1: whose chain a folder holds, where it begins, and the list of lanes.
import { parseObject } from '../../net/http-answer.js';
import type { RegistryCopy } from '../../ports/ports.js';
import { entriesOf, hasEnded, missingFrom, type LaneEntry } from '../../fleet/entries.js';
import { generationOf } from '../../format/chain/generation.js';
import { LIST_WAS_LOST } from '../../format/heartbeat/process-lane.js';
import { NO_CHAIN, type Beginning, type ChainState, type Floor } from './chain-state.js';
import { chainFolder, digestOf, digits, type ChainNote, type NewFile, type NoteFile } from './files.js';

/**
 * `saved`: the lanes of which the backup held blocks. A listed lane need not have been in any writer's store.
 * Absent in old notes.
 */
export type RegistryNote = RegistryCopy & { saved?: string[] | undefined };

/** A note is stored twice, because no restore can do without it. */
export async function encodeNote(folder: string, note: object, atMs: number): Promise<NewFile[]> {
  const bytes = Buffer.from(`${JSON.stringify(note)}\n`);
  const name = `${folder}/note-${digits(atMs, 15)}-${await digestOf(bytes)}.json`;
  return [name, twinOf(name)].map((each) => ({ name: each, bytes }));
}

export const timeOfNote = (name: string): number => Number(/note-(\d+)-/.exec(name)?.[1]);

/** The twin is dated a millisecond later. */
export const twinOf = (name: string): string => name.replace(/note-\d+-/, `note-${digits(timeOfNote(name) + 1, 15)}-`);

/** The same for all notes of a folder that were written with the same bytes. */
export const contentOfNote = (name: string): string => name.replace(/note-\d+-/, '');

export function beginningNote(note: ChainNote, { first, after, keysWholeAt }: Beginning): object {
  return { ...note, begins: first, keysWholeAt, after };
}

/** It has the form of a beginning, so the blocks below it do not count as lost. */
export function floorNote(note: ChainNote, { first, keysWholeAt, snapshot }: Floor): object {
  return { ...note, begins: first, keysWholeAt, pruned: true, snapshot };
}

const numberOr = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined);
const textOr = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);

export function decodeChainNote({ name, folder }: NoteFile, bytes: Buffer): ChainState | undefined {
  const { cluster, lane, generation, config, begins, pruned, ...more } = parseObject(bytes) ?? {};
  if (typeof cluster !== 'string' || typeof lane !== 'string' || typeof generation !== 'number') return undefined;
  const note = { cluster, lane, generation, config: textOr(config) };
  if (chainFolder(note) !== folder) return undefined;
  const firstHead = numberOr(more['firstHead']);
  const windows = Array.isArray(more['windows']) ? (more['windows'] as ChainState['windows']) : undefined;
  const state = { ...NO_CHAIN, note, firstHead, windows, begunAtMs: timeOfNote(name), notedAtMs: timeOfNote(name) };
  if (typeof begins !== 'number') return state;
  const keysWholeAt = numberOr(more['keysWholeAt']);
  if (pruned === true && keysWholeAt !== undefined)
    return { ...state, floor: { first: begins, keysWholeAt, snapshot: textOr(more['snapshot']) } };
  return { ...state, begins: [{ first: begins, keysWholeAt, after: numberOr(more['after']) }] };
}

export function decodeRegistryNote(bytes: Buffer): RegistryNote | undefined {
  const { cluster, entries, saved } = (parseObject(bytes) ?? {}) as Partial<RegistryNote>;
  if (typeof cluster !== 'string' || !Array.isArray(entries)) return undefined;
  return { cluster, entries, saved: Array.isArray(saved) ? saved : undefined };
}

/** Operators' clocks are trusted only for changes that lie further apart than this. */
const CLOCKS_DIFFER_MS = 600_000;

/**
 * The lane was listed again after its end, by a recovery (version 0) or after a loss of the list. Versions cannot show
 * that. If the end counted, a recovery from the backup would pass over a lane that is in use.
 */
function cameBack(entry: LaneEntry, ended: LaneEntry, lossesMs: readonly number[]): boolean {
  if (entry.state !== 'open' || !hasEnded(ended) || entry.atMs <= ended.atMs) return false;
  return entry.version === 0 || lossesMs.some((atMs) => ended.atMs < atMs && atMs <= entry.atMs);
}

/**
 * A store that lags may write an older list of lanes later, so the newest entry of each lane counts. That is the one
 * with the higher version, unless it is clearly older: versions begin again after a list was lost. `held` itself is
 * returned when `other` adds nothing to it.
 */
export function mergeRegistries(
  held: RegistryCopy | undefined,
  other: RegistryCopy | undefined,
): RegistryCopy | undefined {
  if (held === undefined || other === undefined) return held ?? other;
  const before = entriesOf(held.entries);
  const after = entriesOf(other.entries);
  const higher = new Set(missingFrom(before, after));
  const lossesMs = [before, after].flatMap((lanes) => lanes.get(LIST_WAS_LOST)?.atMs ?? []);
  const isAhead = (entry: LaneEntry): boolean => {
    const known = before.get(entry.name);
    if (known === undefined || cameBack(entry, known, lossesMs)) return true;
    if (cameBack(known, entry, lossesMs)) return false;
    const laterMs = known.atMs && entry.atMs ? entry.atMs - known.atMs : 0;
    return Math.abs(laterMs) > CLOCKS_DIFFER_MS ? laterMs > 0 : higher.has(entry);
  };
  const ahead = new Set([...after.values()].filter(isAhead).map(({ name }) => name));
  const cluster = generationOf(other.cluster) > generationOf(held.cluster) ? other.cluster : held.cluster;
  if (ahead.size === 0 && cluster === held.cluster) return held;
  const kept = held.entries.filter(({ name }) => !ahead.has(name));
  return { cluster, entries: [...kept, ...other.entries.filter(({ name }) => ahead.has(name))] };
}

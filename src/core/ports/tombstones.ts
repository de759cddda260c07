// What stores and backups keep of a removed lane. Tombstones only accumulate, so they are stored apart from the copy of
// the lane registry, which is rewritten at every change.
import type { LaneText } from '../protocol/types.js';
import type { RegistryCopy } from './ports.js';

/** The registry entry of a removed lane. */
export interface Tombstone extends LaneText {
  /** The purge mark, which is the cluster id (without a generation) of the chain to delete. It is never withdrawn. */
  purge?: string | undefined;
}

export interface TombstoneReader {
  get(name: string): Tombstone | undefined;
  /**
   * In the order in which they were written. Positions begin at 1. A tombstone that has changed appears again, with
   * `isRepeat` if the stored entry has that mark.
   */
  after(position: number): Iterable<{ position: number; tombstone: Tombstone; isRepeat?: true }>;
  /** Up to `count` of those that were written last. */
  newest(count: number): Tombstone[];
  /** Up to `count` names in ascending order, beginning behind `name`. */
  namesAfter(name: string, count: number): string[];
}

/** An entry of `copy` overrides a tombstone, because a recovery may have listed the name again. */
export function withTombstones(copy: RegistryCopy, tombstones: Iterable<Tombstone>): RegistryCopy {
  const entries = new Map(copy.entries.map((entry) => [entry.name, entry]));
  for (const { name, text } of tombstones) if (!entries.has(name)) entries.set(name, { name, text });
  return { ...copy, entries: [...entries.values()] };
}

/** A store's copy of the registry with every removed name. It reads all tombstones, so it is only for recoveries. */
export function completeRegistry(folder: {
  registry: RegistryCopy | undefined;
  tombstones?: TombstoneReader | undefined;
}): RegistryCopy | undefined {
  const tombstones = Array.from(folder.tombstones?.after(0) ?? [], ({ tombstone }) => tombstone);
  return folder.registry && withTombstones(folder.registry, tombstones);
}

// Adds a store's tombstones to a backup. A running writer reads only those that are new since its last round.
import type { Tombstone } from '../../ports/tombstones.js';
import { parseEntry } from '../../fleet/entries.js';
import type { Draft } from './draft.js';
import { headOf } from '../catalog/holdings.js';
import { followOrigin, originOf } from './origin.js';
import type { BackupSource } from '../source.js';

/** How far the store's tombstones have been read, and under which conditions. */
interface Progress {
  position: number;
  /** Of the tombstone at that position. Another name there shows that the store was replaced. */
  name: string;
  acceptsMarks: boolean;
  losses: number;
  /** The first lane whose purge mark the backup did not accept. */
  rejected?: string;
}

export class TombstoneCopier {
  private progress: Progress | undefined;

  /** Call it before the round notes any chain. `hasForeignChain`: one contradicts the backup. Returns warnings. */
  async copy(draft: Draft, source: BackupSource, { hasForeignChain }: { hasForeignChain: boolean }): Promise<string[]> {
    const { catalog } = draft;
    const { log, tombstones, target } = catalog;
    if (log === undefined || (source.registry ?? catalog.registry) === undefined) return [];
    const isNew = catalog.registry === undefined && catalog.chains.every((chain) => headOf(chain) === 0);
    const recorded = log.record.origin ?? originOf(isNew ? source : catalog);
    const followed = hasForeignChain ? undefined : followOrigin(recorded, source);
    draft.origin = followed ?? recorded;
    const progress = this.resume(source, { acceptsMarks: followed !== undefined, losses: tombstones.losses });
    const added = new Map<string, Tombstone>();
    for (const { position, tombstone } of source.tombstones?.after(progress.position) ?? []) {
      progress.position = position;
      progress.name = tombstone.name;
      if (!tombstones.lacks(tombstone)) continue;
      const isMarked = (tombstone.purge ?? parseEntry(tombstone)?.purge) !== undefined;
      if (!isMarked || progress.acceptsMarks) added.set(tombstone.name, tombstone);
      else progress.rejected ??= tombstone.name;
    }
    await draft.addTombstones([...added.values()]);
    this.progress = progress;
    if (progress.rejected === undefined) return [];
    return [
      `the backup in ${target.name} ignores this store's purges, beginning with lane ${progress.rejected}, because ` +
        "the store may belong to a drill or another copy of the backup's cluster; use a new backup target for this " +
        'cluster',
    ];
  }

  private resume({ tombstones }: BackupSource, now: Pick<Progress, 'acceptsMarks' | 'losses'>): Progress {
    const { progress } = this;
    const start = { ...now, position: 0, name: '' };
    if (progress?.acceptsMarks !== now.acceptsMarks || progress.losses !== now.losses) return start;
    const [last] = tombstones?.after(Math.max(0, progress.position - 1)) ?? [];
    return last?.tombstone.name === progress.name ? { ...progress } : start;
  }
}

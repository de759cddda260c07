// Tells whether the files of a backup may still hold data of a purged lane, which a prune would delete (LIMITS.md).
import type { Catalog } from './catalog.js';

export async function mayHoldPurgedData({ target, log, purged, tombstones }: Catalog): Promise<boolean> {
  if (log === undefined || !tombstones.all().some(({ purge }) => purge !== undefined)) return false;
  for (const folder of purged) if (await firstOf(target.list(`${folder}/`), () => true)) return true;
  // A prune takes the blocks out of all rounds. So the oldest round with blocks shows which tombstones came later.
  const oldest = await firstOf(log.list(), ({ parts }) => parts > 0);
  const { round } = (oldest && (await firstOf(log.read([oldest]), () => true))) ?? {};
  if (round === undefined) return false;
  return typeof round === 'string' || (round.record().tombstones ?? 0) < tombstones.count;
}

async function firstOf<T>(values: AsyncIterable<T>, matches: (value: T) => boolean): Promise<T | undefined> {
  for await (const value of values) if (matches(value)) return value;
  return undefined;
}

// What a store holds of lanes that its process does not run. A fleet's process that starts on nodes without a quorum
// opens no lane, and the plan of a recovery on another host must still see how far its chains reach.
import type { LocalStoreFolder } from '../../change/recovery/read-store.js';
import { headsOf } from '../../change/recovery/automatic-recovery.js';
import { entriesOf } from '../../fleet/entries.js';
import type { Head } from '../../protocol/roster.js';

/** A store keeps the chain of a removed lane, which no recovery must bring back. */
export function idleHeads(folder: LocalStoreFolder | undefined, runs: (lane: string) => boolean): Map<string, Head> {
  if (folder === undefined) return new Map();
  const listed = entriesOf(folder.registry?.entries ?? []);
  return headsOf(
    folder,
    folder.lanes.filter((lane) => !runs(lane) && (listed.get(lane)?.state ?? 'open') === 'open'),
  );
}

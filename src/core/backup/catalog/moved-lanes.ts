// Finds the lanes that a backup has only from a group that they have left. Pure.
import { entriesOf } from '../../fleet/entries.js';
import { ALL_GROUPS } from '../../fleet/groups.js';
import { runsElsewhere } from '../../fleet/old-copies.js';
import type { Catalog } from './catalog.js';

export function lanesSavedBeforeMove({ registry, chains }: Catalog): string[] {
  const listed = entriesOf(registry?.entries ?? []);
  return chains
    .filter(({ lane, groups }) =>
      groups?.every((group) => group !== ALL_GROUPS && runsElsewhere(listed.get(lane), group)),
    )
    .map(({ lane }) => lane);
}

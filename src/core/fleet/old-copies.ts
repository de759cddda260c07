// A store keeps the chain of a lane that has moved to another group. Such an old copy is valid as far as it goes, but
// a backup or a recovery must not take it for the whole lane. Pure.
import { parseObject } from '../net/http-answer.js';
import type { RegistryCopy } from '../ports/ports.js';
import { entriesOf } from './entries.js';
import { runsLane, type Assignment } from './groups.js';

/** The `--group` with which a store last ran. The host records it with its copy of the registry. */
export function groupOfStore(registry: RegistryCopy | undefined): string | undefined {
  const group = parseObject(Buffer.from(registry?.cursor ?? '{}'))?.['group'];
  return typeof group === 'string' ? group : undefined;
}

/** The open lanes that continue without the store that has this copy of the registry. */
export function lanesOfOtherGroups(registry: RegistryCopy | undefined): string[] {
  const group = groupOfStore(registry);
  const entries = group === undefined ? [] : [...entriesOf(registry!.entries).values()];
  return entries.flatMap((entry) => (entry.state === 'open' && runsElsewhere(entry, group) ? entry.name : []));
}

/** Whether the lane continues without the stores of this group. */
export function runsElsewhere(lane: Assignment | undefined, group: string | undefined): boolean {
  return lane !== undefined && !runsLane({ group, runs: () => true }, lane);
}

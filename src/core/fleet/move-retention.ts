// Warns of a move to a group that keeps less history, or that has another backup target. Neither holds up the move,
// because an operator may move a lane for exactly that reason. Pure.
import { tryParseBound } from '../base/bound.js';
import { namesText } from '../text/names-text.js';
import { sourcesOf, targetsOf, type Assignment } from './groups.js';
import { asRunning, type MoveContext } from './move-needs.js';

/** By process id, as its summary has them. A process whose settings are unknown has no entry. */
export type KnownSettings = ReadonlyMap<string, Readonly<Record<string, string>>>;

/** The texts name no lane, so that many lanes share them. */
export function retentionWarnings(
  lane: Assignment,
  { processes, absent = [] }: MoveContext,
  settings: KnownSettings,
): string[] {
  const targets = targetsOf(lane, processes);
  if (targets.length === 0 || targets.some(({ id }) => !settings.has(id))) return [];
  const sources = sourcesOf(lane, [...processes, ...absent.map(asRunning)]).filter(({ id }) => settings.has(id));
  const valuesOf = (members: readonly { id: string }[], name: string): string[] => [
    ...new Set(members.map(({ id }) => settings.get(id)![name] ?? '')),
  ];
  const oldKeeps = valuesOf(sources, 'keep');
  const newKeeps = valuesOf(targets, 'keep');
  const longer = oldKeeps.filter((before) => !newKeeps.some((after) => keepsAtLeast(after, before)));
  const oldBackups = valuesOf(sources, 'backup').filter(Boolean);
  const newBackups = valuesOf(targets, 'backup').filter(Boolean);
  const left = newBackups.length === 0 ? [] : oldBackups.filter((target) => !newBackups.includes(target));
  return [
    longer.length > 0 &&
      `group ${lane.group} has --keep ${namesText(newKeeps)}, so it may not keep all the blocks that the old group ` +
        `keeps (${longer.includes('') ? 'no --keep' : `--keep ${namesText(longer)}`})`,
    left.length > 0 &&
      `group ${lane.group} backs up to ${namesText(newBackups)}, so ${namesText(left)} will get no new blocks of ` +
        'the moved lanes; keep that backup for their older blocks, or give all groups the same --backup',
  ].filter((text) => text !== false);
}

/** '' keeps everything. Bounds in different units cannot be compared. */
function keepsAtLeast(after: string, before: string): boolean {
  if (after === '' || after === before) return true;
  const newBound = tryParseBound(after);
  const oldBound = tryParseBound(before);
  return newBound !== undefined && newBound.unit === oldBound?.unit && newBound.amount >= oldBound.amount;
}

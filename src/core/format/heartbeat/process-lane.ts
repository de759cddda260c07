// How a process that hosts many lanes appears among the presence records (docs/decisions/0015).

/** The processes of a fleet announce themselves in this lane. No real lane can have this name. */
export const PROCESS_LANE = '_fleet';
/** Ends the id of a lane's presence record that lives as long as the record of its process (lua/inspect.lua). */
export const BY_PROCESS = '+';
/** In an address, the default lane that a process of a fleet holds without serving it. A recovery reads it there. */
export const HELD_LANE = '_default';
/**
 * A removed entry of this name marks a lane registry that was lost once. It may lack lanes that existed, so a name that
 * it does not list is not known to be new. Every release copies the mark like any entry, and shows no removed lane.
 */
export const LIST_WAS_LOST = '-list-was-lost-';

/** The address of one lane of the process at `processUrl`. */
export function laneAddress(processUrl: string, lane: string): string {
  return `${processUrl.replace(/\/+$/, '')}/lanes/${lane}`;
}

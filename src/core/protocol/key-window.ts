// The one rule for which blocks are in the de-duplication window (docs/PROTOCOL.md section 10). Running stores, index
// rebuilds, restores and prunes must agree, or one of them would lack keys that another has promised. Pure.

/** The window holds whole blocks. Its time is the time of the blocks. */
export interface KeyLimits {
  dedupItems: number;
  dedupMs: number;
}

/** How long a key is remembered at any rate. */
export const KEY_FLOOR_MS = 5 * 60_000;
/** A lower `dedupItems` is a request to save memory or disk space, so it is a hard limit. */
export const MIN_ITEMS_FOR_FLOOR = 1_000_000;

/** The age up to which `dedupItems` evicts no key. 0: there is no floor. */
export function keyFloorMs({ dedupItems, dedupMs }: KeyLimits): number {
  return dedupItems >= MIN_ITEMS_FOR_FLOOR ? Math.min(KEY_FLOOR_MS, dedupMs) : 0;
}

/** A block below the newest one. */
export interface WindowBlock {
  /** The number of keys in the blocks above it. */
  newerKeys: number;
  /** Whether it is more than this much older than the newest block. */
  isOlderThan(ageMs: number): boolean;
}

/** The limit that keeps this block out of the window. Undefined: it is inside. */
export function evictionCause(limits: KeyLimits, block: WindowBlock): 'age' | 'count' | undefined {
  if (block.isOlderThan(limits.dedupMs)) return 'age';
  if (block.newerKeys < limits.dedupItems) return undefined;
  const floorMs = keyFloorMs(limits);
  return floorMs === 0 || block.isOlderThan(floorMs) ? 'count' : undefined;
}

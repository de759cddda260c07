// How much of a node's memory the blocks without a second copy may use (docs/PROTOCOL.md section 6). Pure.
import type { MemoryUse } from '../../ports/schedule.js';

/** The other half is left for the refill after a restart. lua/announce.lua frees memory down to the same share. */
const MAXMEMORY_SHARE = 1 / 2;
/** Until a heartbeat has deleted its expendable streams, a node may use this share of its free memory. */
const ADVANCE_SHARE = 1 / 4;

/** How much the node may grow once its expendable streams are deleted. It is negative if the node must shrink. */
export function roomBytes({ usedMemory, maxMemory, expendableMemory = 0 }: MemoryUse): number {
  return maxMemory === 0 ? Infinity : maxMemory * MAXMEMORY_SHARE - usedMemory + expendableMemory;
}

/** How much the node may grow until the next heartbeat. */
export function headroomBytes(node: MemoryUse): number {
  const { usedMemory, maxMemory, expendableMemory = 0 } = node;
  const headroom = roomBytes(node) - expendableMemory;
  return expendableMemory === 0 ? headroom : Math.max(headroom, (maxMemory - usedMemory) * ADVANCE_SHARE);
}

export function isOverShare(node: MemoryUse): boolean {
  return roomBytes(node) < (node.expendableMemory ?? 0);
}

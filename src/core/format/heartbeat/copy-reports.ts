// The heartbeat facts about the copies of a lane's blocks (docs/PROTOCOL.md section 6). Pure.
import type { Height } from '../../protocol/types.js';

/** What can keep the nodes from retaining a block that has no second copy. */
export const UNCOPIED_LIMITS = ['cap', 'off', 'retain-blocks', 'retain-bytes', 'maxmemory', 'keep'] as const;
export type UncopiedLimit = (typeof UNCOPIED_LIMITS)[number];

/** Both ends are included. */
export interface HeightRange {
  from: Height;
  to: Height;
}

export function writeRange({ from, to }: HeightRange): string {
  return `${from}-${to}`;
}

export function readRange(text: string): HeightRange | undefined {
  const [, from, to] = /^(\d{1,15})-(\d{1,15})$/.exec(text) ?? [];
  return Number(from) <= Number(to) ? { from: Number(from), to: Number(to) } : undefined;
}

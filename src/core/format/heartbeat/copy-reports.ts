// The heartbeat facts about the copies of a lane's blocks (docs/PROTOCOL.md section 6). Pure.
import { parseObject } from '../../net/http-answer.js';
import type { StoreFault } from '../../ports/block-check.js';
import type { Height } from '../../protocol/types.js';

/** What can keep the nodes from retaining a block that has no second copy. */
export const UNCOPIED_LIMITS = ['cap', 'off', 'retain-blocks', 'retain-bytes', 'maxmemory', 'keep'] as const;
export type UncopiedLimit = (typeof UNCOPIED_LIMITS)[number];

/** Both ends are included. */
export interface HeightRange {
  from: Height;
  to: Height;
}

/** A fault of a later release keeps its code. */
export function readStoreFaults(text: string): StoreFault[] | undefined {
  const { faults } = parseObject(`{"faults":${text}}`) ?? {};
  if (!Array.isArray(faults)) return undefined;
  return faults.filter((one: Partial<StoreFault> | null): one is StoreFault => typeof one?.why === 'string');
}

export function writeRange({ from, to }: HeightRange): string {
  return `${from}-${to}`;
}

export function readRange(text: string): HeightRange | undefined {
  const [, from, to] = /^(\d{1,15})-(\d{1,15})$/.exec(text) ?? [];
  return Number(from) <= Number(to) ? { from: Number(from), to: Number(to) } : undefined;
}

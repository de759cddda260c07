// How a command marks the stores that it forgets, so that they cannot recover alone after a power cut
// (docs/PROTOCOL.md section 8).
import type { Seat } from '../../protocol/roster.js';

export type RosterSeat = Seat & { id: string };

export interface StoreMarks {
  /** Returns those that can be marked from this host. */
  findMarkable(stores: readonly RosterSeat[]): Promise<RosterSeat[]>;
  /** Returns those that could not be marked after all, as on a full disk. */
  mark(stores: readonly RosterSeat[]): RosterSeat[];
}

export function describeMark({ dir }: Seat): string {
  return `${dir} will be marked, so that it never recovers alone`;
}

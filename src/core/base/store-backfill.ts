// The port through which a new store gets the blocks below its first one (docs/DISK.md, "A sequencer that joins").
import type { Height } from '../protocol/types.js';
import { SeqError } from './errors.js';
import type { CommittedBlock } from './public-types.js';
import { advice } from './steps.js';

export interface BackfillState {
  /** The lowest block to copy. It is below the store's first block. */
  target: Height;
  /** No source supplies the next block, so nobody waits for it. */
  isSuspended: boolean;
}

/** Each method resolves once its change is synced, and throws STORE_WRITE_FAILED. */
export interface StoreBackfill {
  /** Undefined if the store has no backfill. A trim ends a backfill. */
  readonly state: BackfillState | undefined;
  /**
   * Stores verified, consecutive blocks, and resumes a suspended backfill. Does nothing unless the last block is the
   * parent of the store's first one.
   */
  prepend(blocks: readonly CommittedBlock[]): Promise<void>;
  suspend(): Promise<void>;
  /** Ends the backfill above its target. */
  end(): Promise<void>;
}

/** The lowest block that is on its way into the store. Undefined if none is. */
export function pendingFrom(state: BackfillState | undefined): Height | undefined {
  return state === undefined || state.isSuspended ? undefined : state.target;
}

export class BlockPending extends SeqError {
  /** `where` completes "block 5 is not in …". */
  constructor(height: Height, where: string) {
    super({
      code: 'BLOCK_PENDING',
      message: `block ${height} is not in ${where} yet`,
      why: 'the store is new, and its sequencer has not finished copying the older blocks',
      changed: 'nothing',
      retryable: true,
      next: [advice('use another sequencer or store, or let this sequencer run until seq status shows no backfill')],
    });
  }
}

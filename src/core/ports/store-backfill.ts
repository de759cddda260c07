// The port through which a new store gets the blocks below its first one (docs/DISK.md, "A sequencer that joins").
import type { Height } from '../protocol/types.js';
import { SeqError } from '../errors/errors.js';
import type { CommittedBlock } from './public-types.js';
import { advice, seq } from '../errors/steps.js';
import { BlockTrimmed } from './trimmed.js';

export interface BackfillState {
  /** The lowest block to copy. It is below the store's first block. */
  target: Height;
  /** No source supplies the next block, so readiness, drains and backups do not wait for it. */
  isSuspended: boolean;
  /** Only while it is suspended. A source that may have the block has not responded, so readers may retry. */
  awaitsSource?: true | undefined;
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
  suspend(options?: { awaitsSource: boolean }): Promise<void>;
  /** Ends the backfill above its target. */
  end(): Promise<void>;
}

/** The lowest block that is on its way into the store. Undefined if none is. */
export function pendingFrom(state: BackfillState | undefined): Height | undefined {
  return state === undefined || state.isSuspended ? undefined : state.target;
}

/** The lowest block for which a reader gets BLOCK_PENDING. Undefined if there is none. */
export function expectedFrom(state: BackfillState | undefined): Height | undefined {
  return state?.awaitsSource ? state.target : pendingFrom(state);
}

export class BlockPending extends SeqError {
  /** `where` completes "block 5 is not in …". `firstHeight`: the lowest block that can be read there now. */
  constructor(
    height: Height,
    where: string,
    readonly firstHeight?: Height,
  ) {
    super({
      code: 'BLOCK_PENDING',
      message:
        `block ${height} is not in ${where} yet` + (firstHeight ? `; the first block there is ${firstHeight}` : ''),
      why: 'the store is new, and its sequencer has not finished copying the older blocks',
      changed: 'nothing',
      retryable: true,
      next: [
        advice('use another sequencer or store, or let this sequencer run until seq status shows no backfill'),
        advice('if the sequencer with the older blocks is down, start it; the backfill then continues'),
        advice(
          'only if its store is lost for good, declare that with seq store forget ID, and readers get BLOCK_TRIMMED; ' +
            'this lists the ids',
          seq('store forget', { 'dry-run': true }),
        ),
      ],
    });
  }

  /** The fields that programs get with this error over HTTP. */
  get facts(): Record<string, number> {
    return this.firstHeight === undefined ? {} : { firstHeight: this.firstHeight };
  }
}

/** BLOCK_PENDING from a suspended backfill. Its source may never return, so other sequencers must not wait for it. */
export class BlockAwaitsSource extends BlockPending {
  /** The error for another sequencer. */
  readonly trimmed: BlockTrimmed;

  constructor(height: Height, firstHeight: Height, where: string) {
    super(height, where, firstHeight);
    this.trimmed = new BlockTrimmed(height, firstHeight, where);
  }
}

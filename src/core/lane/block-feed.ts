// Gives readers the committed blocks from any height on, each one as soon as it is synced and reported (I10).
import { advice } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';
import type { ChainStore, Clock, CommittedBlock } from '../ports/ports.js';
import type { BackedBlocks } from '../ports/trimmed.js';
import type { Height } from '../protocol/types.js';
import { settledWithin } from '../base/pause.js';
import { olderBlocks } from './older-blocks.js';

/** How long a reader waits for the next block of the backup. It is below the time after which a peer gives up. */
const BACKUP_WAIT_MS = 8000;

export interface BlockFeedOptions {
  store: ChainStore;
  clock: Clock;
  backup?: BackedBlocks | undefined;
  /** The sequencer runs with `--keep`. */
  bounded?: boolean | undefined;
  /** Highest height that readers may see. */
  reached(): Height;
  /** True when no more blocks will come. */
  over(): boolean;
  /** A reader has begun to wait for the next block. */
  onWait?(): void;
}

export class BlockFeed {
  /** Replaced at each block. A set that is emptied and filled again keeps its old tables until a full collection. */
  private watchers = new Set<() => void>();

  constructor(private readonly options: BlockFeedOptions) {}

  /** A reader waits for the next block. */
  get isFollowed(): boolean {
    return this.watchers.size > 0;
  }

  /** Call it when there is a new block, or when no more blocks will come. */
  wake(): void {
    const { watchers } = this;
    if (watchers.size === 0) return;
    this.watchers = new Set();
    for (const wake of watchers) wake();
  }

  block(height: Height): CommittedBlock | undefined {
    return height <= this.options.reached() ? this.options.store.get(height) : undefined;
  }

  /** As `block`, for one reader: throws STORE_DAMAGED where the store holds the block and may not give it out. */
  proven(height: Height): CommittedBlock | undefined {
    const block = this.block(height);
    if (block === undefined && this.options.store.damaged?.has(height)) throw damagedBlock(height);
    return block;
  }

  async *follow(from: Height, signal: AbortSignal): AsyncIterable<CommittedBlock> {
    let resume = (): void => {};
    const wake = (): void => {
      this.watchers.delete(wake);
      resume();
    };
    signal.addEventListener('abort', wake, { once: true });
    try {
      for (let height = Math.max(1, from); !signal.aborted;) {
        const block = this.block(height);
        if (block) {
          yield block;
          height++;
        } else if (this.options.store.damaged?.has(height)) {
          throw damagedBlock(height);
        } else if (height < this.options.store.first()) {
          for await (const older of this.older(height)) {
            if (signal.aborted) return;
            yield older;
            height++;
          }
        } else {
          if (this.options.over()) return;
          this.watchers.add(wake);
          this.options.onWait?.();
          await new Promise<void>((resolve) => (resume = resolve));
        }
      }
    } finally {
      signal.removeEventListener('abort', wake);
    }
  }

  /** A listing that outlasts its reader goes on, and serves that reader's retry. */
  private async *older(from: Height): AsyncGenerator<CommittedBlock> {
    const blocks = olderBlocks(this.options, from);
    try {
      for (let height = from; ; height++) {
        const next = await settledWithin(this.options.clock, BACKUP_WAIT_MS, blocks.next());
        if (next === undefined) throw silentBackup(height);
        if (next.done) return;
        yield next.value;
      }
    } finally {
      blocks.return(undefined).catch(() => undefined);
    }
  }
}

function silentBackup(height: Height): SeqError {
  return new SeqError({
    code: 'BACKUP_UNREACHABLE',
    message: `block ${height} is below this sequencer's store, and could not be read from its backup`,
    why: `the backup did not respond within ${BACKUP_WAIT_MS} ms`,
    changed: 'nothing',
    next: [advice('retry, or use another sequencer; seq status shows whether the backup still hangs')],
    retryable: true,
  });
}

function damagedBlock(height: Height): SeqError {
  return new SeqError({
    code: 'STORE_DAMAGED',
    message: `block ${height} in this sequencer's store is damaged`,
    why: 'the block does not match its hash, and is not served until a valid copy is fetched from the nodes or a peer',
    changed: 'nothing',
    next: [advice('retry, or use another sequencer; seq status lists the blocks that are not repaired yet')],
    retryable: true,
  });
}

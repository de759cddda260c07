// A store or a backup may begin above block 1 (docs/DISK.md). A reader below that is told where, and gets no gap.
import type { HistoryRecord } from './state-history.js';
import type { Hash, Height } from '../protocol/types.js';
import { SeqError } from '../errors/errors.js';
import type { CommittedBlock } from './public-types.js';
import { advice, blank, seq, type NextStep } from '../errors/steps.js';

/** The value of `--keep`. */
export interface Bound {
  unit: 'blocks' | 'ms' | 'bytes';
  amount: number;
  /** As the operator wrote it. */
  text: string;
}

export class BlockTrimmed extends SeqError {
  /** `where` completes "block 5 is not in …". `firstHeight`: the lowest block that can be read there. */
  constructor(
    readonly height: Height,
    readonly firstHeight: Height,
    where: string,
    explanation?: { message?: string; why: string; next?: NextStep[] },
  ) {
    super({
      code: 'BLOCK_TRIMMED',
      message: `block ${height} is not in ${where}, which now begins at height ${firstHeight}`,
      why: 'the older blocks were never copied into that store, or were deleted from it later',
      changed: 'nothing',
      next: [
        seq('stream tail', { from: height, backup: blank('TARGET') }),
        advice('if a stopped sequencer has the older blocks, start it and try again'),
        advice(`if no backup and no other sequencer has the older blocks, read from block ${firstHeight} instead`),
      ],
      ...explanation,
    });
  }

  /** The fields that programs get with this error, over HTTP and from the client. */
  get facts(): Record<string, number> {
    return { firstHeight: this.firstHeight };
  }
}

/** The reader has named a backup already, so the advice for a trimmed store would lead back here. */
export class BelowBackup extends BlockTrimmed {
  constructor(
    height: Height,
    firstHeight: Height,
    readonly target: string,
  ) {
    super(height, firstHeight, `the backup ${target}`, {
      why: 'the block was never backed up there, or it has been pruned',
      next: [advice(`read from block ${firstHeight}, or from another store or backup that has the older blocks`)],
    });
  }
}

/** One lane's blocks in the backup of `seq run --backup`. Reads throw BACKUP_UNREACHABLE or BACKUP_DAMAGED. */
export interface BackedBlocks {
  /** When the process began to use the backup, by the wall clock. A fleet opens many of its lanes much later. */
  readonly startedAtMs?: number;
  /** This process has seen that the backup holds its chain up to here. */
  savedTo(): Height;
  report?(): BackupReport;
  /** The backup would be lost together with the store. */
  isOnStoreDevice?(): boolean;
  /** Asks for a round before its time. */
  saveSoon?(): void;
  /** The lowest height from which the backup holds every block up to `to`. Undefined when it lacks `to`. */
  firstBelow(to: Height): Promise<Height | undefined>;
  /** The lowest block of the de-duplication window at the backup's head. Undefined when it holds no block. */
  keysFrom(): Promise<Height | undefined>;
  /** Linked blocks, as far as the backup goes. Throws BLOCK_TRIMMED below its first block. */
  read(from: Height, to: Height): AsyncIterable<CommittedBlock>;
  /** What the lane's child made of its blocks. Undefined when the backup does not hold the lane. */
  records(): Promise<BackedRecords | undefined>;
}

/** What a process knows of one lane in its backup. The ranges outlast a restart. */
export interface BackupReport {
  /** Equal for processes that use the same files, which equal paths do not prove. Undefined while rounds fail. */
  id?: string | undefined;
  /** The newest blocks that it holds without a gap. */
  range?: { from: Height; to: Height } | undefined;
  /** From the first to the last block that it has lost, unless an operator has acknowledged that. */
  lost?: { from: Height; to: Height } | undefined;
}

export interface BackedRecords {
  /** No block above this one has a record. */
  last: Height;
  /** It is fastest in rising heights. */
  get(block: { height: Height; hash: Hash }): Promise<HistoryRecord | undefined>;
}

// Decides whether the work ahead of a new request exceeds `--max-queue-time` (docs/HTTP.md, "Overload"). The queue
// drains at the speed of the child, or of full blocks, whichever is slower. What is not measured yet refuses nothing.
import type { ChildPace } from '../../ports/child-pace.js';
import type { SubmitOutcome } from '../../ports/ports.js';

/** The fastest of the last full blocks counts, so that one slow commit refuses nothing. */
const FULL_BLOCKS = { min: 2, max: 3 };
const MAX_RETRY_AFTER_MS = 30_000;

interface Amount {
  items: number;
  bytes: number;
}

export class QueueTimeLimit {
  /** The consecutive full blocks, each with the time until the next block. */
  private fullBlocks: (Amount & { ms: number })[] = [];
  private lastFull: (Amount & { at: number }) | undefined;

  constructor(
    private readonly maxMs: number,
    private readonly child: Pick<ChildPace, 'estimateWaitMs'> | undefined,
  ) {}

  /** A block has left items in the queue, because it had no room or its producer took no more. */
  recordFullBlock(taken: Amount, now: number): void {
    const { lastFull } = this;
    if (lastFull !== undefined) this.fullBlocks.push({ ...lastFull, ms: now - lastFull.at });
    if (this.fullBlocks.length > FULL_BLOCKS.max) this.fullBlocks.shift();
    this.lastFull = { ...taken, at: now };
  }

  /** The size of a block no longer limits the lane. */
  reset(): void {
    this.fullBlocks.length = 0;
    this.lastFull = undefined;
  }

  /** The refusal for the new items of a request that finds this queue. Undefined: the request is admitted. */
  check(items: number, bytes: number): SubmitOutcome | undefined {
    if (items === 0) return undefined;
    const childMs = this.child?.estimateWaitMs(items) ?? 0;
    const waitMs = Math.max(childMs, this.estimateBlocksMs(items, bytes));
    if (waitMs <= this.maxMs) return undefined;
    const cause = waitMs === childMs ? 'at the speed of the child process' : 'because the blocks are full';
    return {
      outcome: 'refused',
      reason: 'busy',
      why:
        `the items ahead of this request need about ${Math.ceil(waitMs)} ms ${cause}, ` +
        `and --max-queue-time is ${this.maxMs} ms`,
      retryAfterMs: Math.min(MAX_RETRY_AFTER_MS, Math.ceil(waitMs - this.maxMs)),
    };
  }

  /** Only complete blocks count, and not the wait for the block that takes the request. */
  private estimateBlocksMs(items: number, bytes: number): number {
    if (this.fullBlocks.length < FULL_BLOCKS.min) return 0;
    return Math.min(
      ...this.fullBlocks.map((one) => one.ms * Math.floor(Math.min(items / one.items, bytes / one.bytes))),
    );
  }
}

// The chain of a replay as a feed reads it: in order, and with only a few blocks in memory.
import type { Clock, CommittedBlock } from '../ports/ports.js';
import type { Applied } from '../ports/state-history.js';
import type { Height } from '../protocol/types.js';
import type { FeedChain } from '../child/child-feed.js';

export interface RecordedBlock {
  block: CommittedBlock;
  /** What history says that a child made of it. */
  record: Applied | undefined;
}

const BLOCKS_AT_ONCE = 64;
const BYTES_AT_ONCE = 256 * 1024;
const SLICE_MS = 20;

export class ReadAhead implements FeedChain {
  /** The block that `get` gave last. */
  given: RecordedBlock | undefined;
  private readonly ready: RecordedBlock[] = [];
  private reader: AsyncIterator<RecordedBlock> | undefined;
  private yieldedAt = 0;
  private reading: Promise<void> | undefined;

  /** `failed`: a block that the child needs cannot be read. That is no fault of the child. */
  constructor(
    private readonly source: { to: Height; clock: Clock; read(from: Height, to: Height): AsyncIterable<RecordedBlock> },
    private readonly failed: (error: Error) => void,
  ) {}

  head(): { height: Height } {
    return { height: this.source.to };
  }

  get(): CommittedBlock | undefined {
    this.given = this.ready.shift();
    return this.given?.block;
  }

  /** A digest may cost a child seconds. So it is asked for the last one of each reading, and for those near the end. */
  get needsDigest(): boolean {
    const { given, ready, source } = this;
    if (given?.record?.digest === undefined) return false;
    return source.to - given.block.height < BLOCKS_AT_ONCE || ready.every(({ record }) => record?.digest === undefined);
  }

  fetch(from: Height): Promise<void> {
    return (this.reading ??= this.read(from)
      .catch(this.failed)
      .finally(() => (this.reading = undefined)));
  }

  async close(): Promise<void> {
    await this.reading;
    await this.reader?.return?.();
  }

  private async read(from: Height): Promise<void> {
    const { source } = this;
    // A long run of empty blocks waits for no child, and must not keep signals and progress waiting.
    if (source.clock.now() - this.yieldedAt >= SLICE_MS) {
      await new Promise<void>((resolve) => source.clock.after(0, resolve));
      this.yieldedAt = source.clock.now();
    }
    this.reader ??= source.read(from, source.to)[Symbol.asyncIterator]();
    const last = Math.min(source.to, from + BLOCKS_AT_ONCE - 1);
    const blocks: RecordedBlock[] = [];
    for (let height = from, bytes = 0; height <= last && bytes < BYTES_AT_ONCE; height++) {
      const next = await this.reader.next();
      if (next.done || next.value.block.height !== height) throw new Error(`the source did not return block ${height}`);
      blocks.push(next.value);
      bytes += next.value.block.data.length;
    }
    this.ready.push(...blocks);
  }
}

// The part of the scrub that only the store can do (docs/PROTOCOL.md section 7). It verifies the pages of the key
// index, and then the headers of the de-duplication window. Other threads bring pages into memory first: a disk that
// hangs must not stop the main loop.
import type { CommittedBlock } from '../../../core/ports/ports.js';
import { keyNamesOf } from '../../../core/format/chain/items.js';
import type { Height } from '../../../core/protocol/types.js';
import { commitReason, readHeader, type ChainFile } from '../chain-file.js';
import type { KeyIndex } from '../keys/key-index.js';
import { encodeHeader, headerOf, heightKey } from '../records/records.js';

/** The limits of one step in blocks and in bytes, which keep it to a few milliseconds. */
const STEP_BLOCKS = 256;
const STEP_BYTES = 1024 * 1024;

export interface ScrubOptions {
  file: ChainFile;
  keys: KeyIndex;
  /** A proven block; undefined when it is damaged. */
  read(height: Height): CommittedBlock | undefined;
  /** The lowest block of the store. */
  first(): Height;
  /** The highest block that is on disk. */
  synced(): Height;
  closed(): boolean;
}

export class Scrub {
  /** The next height of this pass, and the last one. */
  private at = 0;
  private end = 0;
  /** The next page of the key log. Undefined: this pass has verified all pages. */
  private page: number | undefined;

  constructor(private readonly options: ScrubOptions) {}

  /** True: there is more to look at in this pass. */
  async step(): Promise<boolean> {
    const { options } = this;
    if (this.at === 0) this.begin();
    if (this.page !== undefined) {
      this.page = await options.keys.log.verify(this.page, options.closed);
      options.keys.replaceDamagedLog();
      return !options.closed();
    }
    const heights = await this.next();
    for (const height of heights) {
      if (options.closed()) return false;
      const block = options.read(height);
      if (block !== undefined) await this.repairHeader(block);
    }
    if (this.at <= this.end) return true;
    this.at = 0;
    return false;
  }

  private begin(): void {
    this.at = Math.max(1, this.options.keys.from);
    this.end = this.options.synced();
    this.page = 0;
  }

  private async next(): Promise<Height[]> {
    const { file } = this.options;
    const from = (this.at = Math.max(this.at, this.options.first()));
    const limits = { blocks: Math.min(STEP_BLOCKS, this.end - from + 1), bytes: STEP_BYTES };
    const heights = await warmBlocks(file, from, limits, () => this.options.closed());
    this.at += heights.length;
    return heights;
  }

  /** No hash covers the size and the key count in a header. */
  private async repairHeader(block: CommittedBlock): Promise<void> {
    const { file } = this.options;
    const { height, data } = block;
    const stored = readHeader(file, height)!;
    const keyed = keyNamesOf(data).length;
    if (stored.keyed === keyed && stored.size === data.length) return;
    await written(file.headers.put(heightKey(height), encodeHeader(headerOf(block, keyed))));
    file.meta.report(`header ${height}`, 'rebuilt');
  }
}

/** Reads the first blocks from `from` on into memory, on another thread. Returns their heights. */
export async function warmBlocks(
  file: ChainFile,
  from: Height,
  limits: { blocks: number; bytes: number },
  isClosed: () => boolean,
): Promise<Height[]> {
  const wanted = Array.from({ length: Math.max(0, limits.blocks) }, (_, i) => from + i);
  await file.headers.prefetch(wanted.map(heightKey));
  const heights: Height[] = [];
  for (let bytes = 0; heights.length < wanted.length && bytes < limits.bytes;) {
    if (isClosed()) return [];
    const height = wanted[heights.length]!;
    bytes += sizeOf(file, height);
    heights.push(height);
  }
  await file.blocks.prefetch(heights.map(heightKey));
  return heights;
}

async function written(write: Promise<unknown>): Promise<void> {
  try {
    await write;
  } catch (error) {
    throw await commitReason(error);
  }
}

function sizeOf(file: ChainFile, height: Height): number {
  try {
    return readHeader(file, height)?.size ?? 0;
  } catch {
    return 0; // The block is read next, and reported as damaged then.
  }
}

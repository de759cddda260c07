// Remembers the results that a child gave for its blocks, so that a repeated key gets the same result. They are kept
// in memory, within one bound for all lanes of a process. A result is never replaced: a child that applies a block
// again after its restart cannot change what a submitter was told.
import type { ItemResult, UnknownResult } from '../ports/state-machine.js';
import type { Height } from '../protocol/types.js';
import { fieldOf, partsOf } from '../format/json/json-text.js';
import { MAX_RESULT_BYTES } from '../format/chain/state-history.js';

const MEMORY_BYTES = 128 * 1024 * 1024;
/** What the entry of a block costs beside its text. */
const ENTRY_BYTES = 128;

/** The line of the child's `ack`, which is cut up again when somebody asks later; or why the block has no results. */
export type BlockResults = { line: string } | UnknownResult;

/** The bound that the lanes of a process share. The lane that holds most forgets first. */
export class ResultMemory {
  readonly lanes = new Set<Results>();
  bytes = 0;

  constructor(private readonly mostBytes = MEMORY_BYTES) {}

  makeRoom(): void {
    while (this.bytes > this.mostBytes) {
      const largest = [...this.lanes].reduce((one, other) => (other.bytes > one.bytes ? other : one));
      largest.forgetOldest(this.mostBytes / 64);
    }
  }
}

export class Results {
  bytes = 0;
  private readonly blocks = new Map<Height, BlockResults>();
  private forgottenUpTo: Height = 0;
  /** The submitters of one block ask one after the other. */
  private cut: { of: BlockResults; values: readonly string[] } | null = null;

  constructor(private readonly memory: ResultMemory) {}

  has(height: Height): boolean {
    return this.blocks.has(height);
  }

  /** `texts`: the results of that line, where it has been cut up already. */
  keep(height: Height, results: BlockResults, texts?: readonly string[]): void {
    const before = this.blocks.get(height);
    // A child that was fixed may give the results that its predecessor did not.
    if (height <= this.forgottenUpTo || (before !== undefined && 'line' in before)) return;
    if (before !== undefined) this.count(-sizeOf(before));
    this.blocks.set(height, results);
    if (texts !== undefined) this.cut = { of: results, values: texts };
    this.count(sizeOf(results));
    this.memory.lanes.add(this);
    this.memory.makeRoom();
  }

  /** Undefined when the child has given none for this block. */
  at(height: Height, index: number): ItemResult | undefined {
    const block = this.blocks.get(height);
    if (block === undefined)
      return height > this.forgottenUpTo
        ? undefined
        : {
            unknown: `this sequencer keeps results only from block ${this.forgottenUpTo + 1} onward`,
            code: 'RESULT_NOT_KEPT',
          };
    if ('unknown' in block) return block;
    if (this.cut?.of !== block) this.cut = { of: block, values: partsOf(fieldOf(block.line, 'results') ?? '[]') };
    const json = this.cut.values[index];
    if (json === undefined) return { unknown: `block ${height} has no item ${index}`, code: 'RESULT_NOT_GIVEN' };
    const bytes = Buffer.byteLength(json);
    if (bytes <= MAX_RESULT_BYTES) return { json };
    const unknown = `the result has ${bytes} bytes, and the limit is ${MAX_RESULT_BYTES}; use a query instead`;
    return { unknown, code: 'RESULT_TOO_LARGE' };
  }

  forgetOldest(bytes: number): void {
    const goal = this.bytes - bytes;
    for (const [height, results] of this.blocks) {
      if (this.bytes <= goal) return;
      this.blocks.delete(height);
      if (this.cut?.of === results) this.cut = null;
      this.count(-sizeOf(results));
      this.forgottenUpTo = Math.max(this.forgottenUpTo, height);
    }
  }

  /** Forgets everything. Blocks that are applied again are remembered again. */
  clear(): void {
    this.forgetOldest(Infinity);
    this.forgottenUpTo = 0;
    this.memory.lanes.delete(this);
  }

  private count(bytes: number): void {
    this.bytes += bytes;
    this.memory.bytes += bytes;
  }
}

function sizeOf(results: BlockResults): number {
  return ENTRY_BYTES + ('line' in results ? results.line : results.unknown).length;
}

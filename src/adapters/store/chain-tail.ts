// The newest blocks of one chain: those that are appended and not in LMDB yet. Keeps I5 (docs/PROTOCOL.md section 3):
// blocks are appended in order. A block reaches LMDB with its header, its part of the key index and the head in one
// transaction, when commits.ts asks for it.
import { invariant } from '../../core/errors/errors.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import { blockHash } from '../../core/format/chain/block.js';
import type { Hash, Height } from '../../core/protocol/types.js';
import { META, putBlock, type ChainFile, type Writes } from './chain-file.js';
import type { Appended, Commits } from './commits.js';
import type { KeyIndex } from './keys/key-index.js';
import type { StoredHistory } from './records/stored-history.js';

export function mustFollow(head: { height: Height; hash: Hash; timestamp: number }, block: CommittedBlock): void {
  invariant(
    block.height === head.height + 1,
    `I5: block ${block.height} appended to a store whose head is ${head.height}`,
  );
  invariant(
    block.parent === head.hash,
    `I5: block ${block.height} appended with parent ${block.parent}, but the head is ${head.hash}`,
  );
  invariant(block.timestamp >= head.timestamp, `I5: block ${block.height} is older than its parent`);
  invariant(blockHash(block) === block.hash, `I6: block ${block.height} does not match its hash ${block.hash}`);
}

export class ChainTail {
  /** By height, in order. */
  private readonly blocks = new Map<Height, Appended>();
  private lastAppend: Promise<void> | undefined;

  constructor(
    private readonly file: ChainFile,
    private readonly commits: Commits,
    private readonly keys: KeyIndex,
    private readonly history: StoredHistory,
  ) {}

  /** undefined: LMDB has every block. */
  get lowest(): Height | undefined {
    return this.blocks.keys().next().value;
  }

  at(height: Height): Appended | undefined {
    return this.blocks.get(height);
  }

  /** Resolves when the block is synced. Rejects with STORE_WRITE_FAILED. */
  append({ lane, block, header, keys }: Pick<Appended, 'lane' | 'block' | 'header' | 'keys'>): Promise<void> {
    const appended = { lane, block, header, keys, limits: this.keys.limits, writesOf: this.writesOf };
    this.blocks.set(block.height, appended);
    this.lastAppend = this.commits.append(appended);
    return this.lastAppend;
  }

  /** Resolves when LMDB has every block that was appended so far. Rejects with STORE_WRITE_FAILED. */
  async flush(): Promise<void> {
    await this.lastAppend;
    if (this.blocks.size > 0) await this.commits.flush();
  }

  private readonly writesOf = (batch: readonly Appended[]): Writes => {
    const keys = this.keys.writesOf(batch.at(-1)!.keys);
    let historySynced = (): void => {};
    return {
      put: () => {
        keys.put();
        for (const { block, header } of batch) putBlock(this.file, header, block.data);
        void this.file.meta.put(META.head, Buffer.from(String(batch.at(-1)!.block.height)));
        historySynced = this.history.join();
      },
      done: () => {
        for (const { block } of batch) this.blocks.delete(block.height);
        keys.done();
        historySynced();
      },
    };
  };
}

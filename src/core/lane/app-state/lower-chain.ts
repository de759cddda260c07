// The blocks below the store's first one, for a child that cannot begin from a snapshot above them (docs/EXEC.md,
// "Snapshots"). They go from the backup or a peer straight to the child, and are not stored. Those of a
// peer are proven by the parent of the store's first block.
import { BlockTrimmed } from '../../ports/trimmed.js';
import type { CommittedBlock } from '../../ports/ports.js';
import { backupCopy, peerCopy } from '../../block-source/block-copies.js';
import { BlockSource, BlockUnavailable, type BlockCopy } from '../../block-source/block-source.js';
import { SILENCE_MS } from '../../block-source/open-reads.js';
import { settledWithin } from '../../base/pause.js';
import type { Hash, Height } from '../../protocol/types.js';
import { lowestBacked } from '../older-blocks.js';
import type { SequencerOptions } from '../options.js';

type LowerChainOptions = Pick<SequencerOptions, 'store' | 'backup' | 'peerPort' | 'emit' | 'clock'>;

export class LowerChain {
  /** Those that reached up to the store at the last search. */
  private sources: BlockCopy[] = [];
  /** The lowest block that the backup gives by itself. */
  private backedFrom: Height = Infinity;

  constructor(
    private readonly options: LowerChainOptions,
    private readonly stopping: AbortSignal,
  ) {}

  /** The lowest block from which the child can be led up to the store. A source that gives no answer is left out. */
  async search(peers: readonly string[]): Promise<Height> {
    const { store, backup, peerPort, emit, clock } = this.options;
    const skipBackup = (error: Error): Height => {
      const why = `the blocks below ${store.first()} could not be read from the backup (${error.message})`;
      emit({ type: 'copy-skipped', source: 'the backup', height: store.first() - 1, why });
      return store.first();
    };
    const feeds = peers.map((url) => peerCopy(url, peerPort, this.stopping));
    const asked = [
      lowestBacked(this.options).catch(skipBackup),
      ...feeds.map((feed) => this.firstOf(feed).catch(() => Infinity)),
    ];
    // No source can add anything to one that has block 1, so a silent one is not waited for then.
    const complete = new Promise((resolve) =>
      asked.forEach((one) => void one.then((first) => first === 1 && resolve(1))),
    );
    await Promise.race([Promise.all(asked), complete]);
    const answers = await Promise.all(asked.map((one) => settledWithin(clock, SILENCE_MS, one)));
    const backedFrom = answers[0] ?? store.first();
    const firsts = answers.slice(1).map((first) => first ?? Infinity);
    this.backedFrom = backedFrom;
    this.sources = feeds.filter((_, at) => firsts[at] !== Infinity);
    if (backup && backedFrom < store.first()) this.sources.push(backupCopy(backup));
    return Math.min(backedFrom, ...firsts);
  }

  /** The hash of a block below the store, as the block after it names it. `blocks` proves that link. */
  async hashAt(height: Height): Promise<Hash> {
    const found = await new BlockSource(this.sources, { silenceClock: this.options.clock }).find(
      height + 1,
      () => true,
    );
    if (found) return found.block.parent;
    throw new Error(`neither a peer nor the backup returned block ${height + 1}`);
  }

  /** From here up to the store. Undefined: no peer is needed for them, or none has them. */
  blocks(from: Height): AsyncGenerator<CommittedBlock> | undefined {
    const { store } = this.options;
    const anchor = store.header(store.first())?.parent;
    if (anchor === undefined || from >= this.backedFrom || this.sources.length === 0) return undefined;
    return this.read(from, store.first() - 1, anchor);
  }

  private async *read(from: Height, to: Height, anchor: Hash): AsyncGenerator<CommittedBlock> {
    const source = new BlockSource(this.sources, {
      signal: this.stopping,
      silenceClock: this.options.clock,
      onFailover: (why, { copy, height }) =>
        this.options.emit({ type: 'copy-skipped', source: copy.name, height, why }),
    });
    try {
      yield* source.readAnchored({ from, to, anchor });
    } catch (error) {
      throw (error instanceof BlockUnavailable && error.trimmed) || error;
    }
  }

  /** Infinity: it does not have the block with which the store's chain goes on downwards. */
  private async firstOf({ read }: BlockCopy): Promise<Height> {
    const { store } = this.options;
    const last = store.first() - 1;
    const parent = store.header(last + 1)?.parent;
    let links = false;
    for await (const { hash } of read(last, last)) links = hash === parent;
    if (!links) return Infinity;
    try {
      for await (const { height } of read(1, 1)) return height;
    } catch (error) {
      if (error instanceof BlockTrimmed) return error.firstHeight;
    }
    return Infinity;
  }
}

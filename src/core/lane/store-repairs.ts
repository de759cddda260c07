// Repairs damaged blocks of the local store while the sequencer runs (docs/PROTOCOL.md section 7). The store gives a
// damaged block to nobody. Here the right bytes are fetched, from the nodes, the peers or the backup. The
// store checks them against the hashes that it has, so no source has to be trusted.
import type { PeerPort } from '../ports/peer-port.js';
import type { EmitEvent } from '../ports/events.js';
import { feedOf, type SequencerFacts } from '../format/heartbeat/presence.js';
import type { BackedBlocks } from '../ports/trimmed.js';
import { backupCopy, nodeCopy, peerCopy } from '../block-source/block-copies.js';
import { BlockSource, type BlockCopy } from '../block-source/block-source.js';
import { pause } from '../base/pause.js';
import type { ProbeResult } from '../nodes/probe.js';
import type { ChainStore, Clock, DamagedBlock, NodePort } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';
import { TIMES } from '../timings/times.js';

/** How many damaged heights a presence record names. */
const MOST_ANNOUNCED = 3;

export interface StoreRepairsOptions {
  store: ChainStore;
  clock: Clock;
  emit: EmitEvent;
  /** This sequencer's own address. It is never asked. */
  url: string;
  peers: readonly string[];
  peerPort: PeerPort;
  backup?: BackedBlocks | undefined;
}

export class StoreRepairs {
  private running = false;

  constructor(
    private readonly options: StoreRepairsOptions,
    private readonly nodes: () => readonly NodePort[],
    private readonly probeNodes: () => Promise<ProbeResult>,
    private readonly signal: AbortSignal,
  ) {
    options.store.onDamage?.((damaged) => this.found(damaged));
    options.store.onKeysRepaired?.((height, what) => this.keysRepaired(height, what));
  }

  /** For the presence record, while something is damaged. */
  facts(): SequencerFacts {
    const heights = [...(this.options.store.damaged?.keys() ?? [])].sort((a, b) => a - b);
    if (heights.length === 0) return {};
    const more = heights.length > MOST_ANNOUNCED ? ` and ${heights.length - MOST_ANNOUNCED} more` : '';
    const storeDamaged = `${heights.slice(0, MOST_ANNOUNCED).join(', ')}${more}`;
    return { storeDamaged, storeUnrepairable: this.isUnrepairable || undefined };
  }

  /** A write that fails takes the others in its transaction with it, so no further repair is tried. */
  get isUnrepairable(): boolean {
    return this.options.store.damaged?.values().some(({ isUnrepairable }) => isUnrepairable) ?? false;
  }

  private keysRepaired(height: Height, what: string): void {
    const why = `the index of idempotency keys was rebuilt: ${what}`;
    this.options.emit({ type: 'store', state: 'damaged', height, why });
    this.options.emit({ type: 'store', state: 'repaired', height, why });
  }

  private found({ height, why }: DamagedBlock): void {
    this.options.emit({
      type: 'store',
      state: 'damaged',
      height,
      why: `${why}; the block is not served until a valid copy is fetched from the nodes, a peer or the backup`,
    });
    if (this.running) return;
    this.running = true;
    void this.run();
  }

  private async run(): Promise<void> {
    const { store, clock } = this.options;
    // The current reader of the store must finish first: a repaired block must not appear in the middle of its read.
    await Promise.resolve();
    while (store.damaged !== undefined && store.damaged.size > 0 && !this.isUnrepairable && !this.signal.aborted) {
      const source = new BlockSource(await this.copies(), { signal: this.signal, silenceClock: clock });
      for (const height of [...store.damaged.keys()]) if (!this.isUnrepairable) await this.repair(height, source);
      if (store.damaged.size > 0) await pause(clock, TIMES.storeRepairMs);
    }
    this.running = false;
  }

  private async repair(height: Height, source: BlockSource): Promise<void> {
    const { store, emit } = this.options;
    try {
      const found = await source.find(height, (block) => store.repair!(block));
      if (found === undefined) return;
      const why = `a valid copy of the block was fetched from ${found.copy.name}`;
      emit({ type: 'store', state: 'repaired', height, why });
    } catch (error) {
      if (this.signal.aborted) return;
      const failure = error instanceof Error ? error.message : String(error);
      const why = this.isUnrepairable ? 'the database file is damaged, so replace the store (see seq status)' : failure;
      emit({ type: 'store', state: 'damaged', height, why: `the block could not be repaired: ${why}` });
    }
  }

  private async copies(): Promise<BlockCopy[]> {
    const { url, peers, peerPort, backup } = this.options;
    const seen = await this.probeNodes();
    const shown = seen.replies.flatMap((reply) =>
      reply?.outcome === 'accepted' ? reply.value.sequencers.map(feedOf) : [],
    );
    const others = [...new Set([...peers, ...shown])].filter((peer) => peer !== '' && peer !== url);
    return [
      ...this.nodes().map((node) => nodeCopy(node, TIMES.storeRepairMs)),
      ...others.map((peer) => peerCopy(peer, peerPort, this.signal)),
      ...(backup ? [backupCopy(backup)] : []),
    ];
  }
}

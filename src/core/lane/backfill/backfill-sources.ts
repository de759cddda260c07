// The peers and the backup that a backfill may read.
import { factOf, feedOf } from '../../format/heartbeat/presence.js';
import { backupCopy, formerPeerCopy, peerCopy } from '../../block-source/block-copies.js';
import { BlockSource, type BlockUnavailable } from '../../block-source/block-source.js';
import { admittedViews, type ProbeResult } from '../../nodes/probe.js';
import type { Presence } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';

export type SourceOptions = Pick<
  SequencerOptions,
  'id' | 'url' | 'peers' | 'peerPort' | 'backup' | 'store' | 'emit' | 'uncopied' | 'clock'
> & {
  schedule: Pick<SequencerOptions['schedule'], 'fleetUrls'>;
};

export class BackfillSources {
  /** The last heartbeat of each peer, by id. A peer that restarts sends none, but still has its blocks. */
  private readonly heartbeats = new Map<string, Presence>();
  /** The names of the copies that lacked the next block when the backfill was suspended. */
  private readonly exhausted = new Set<string>();
  /** It remembers which copy responded last, so it is replaced only when the list of copies changes. */
  private current: { names: string; source: BlockSource } | undefined;
  /** The sequencers that the nodes list as stopped. Their addresses and blocks are unknown. */
  private stoppedIds: string[] = [];

  constructor(
    private readonly options: SourceOptions,
    private readonly signal: AbortSignal,
  ) {}

  /** The size of the largest store of a peer. 0 if none is known. */
  get peerStoreBytes(): number {
    return Math.max(0, ...[...this.heartbeats.values()].map((one) => factOf(one, 'storeBytes') ?? 0));
  }

  /** Whether every source has replied that it lacks the block, and no stopped sequencer may still have it. */
  isFinal({ faults }: BlockUnavailable): boolean {
    const { id: ownId, uncopied } = this.options;
    const hasStoppedPeer = this.stoppedIds.some((id) => id !== ownId && !uncopied?.isRetired(id));
    return !hasStoppedPeer && faults.length + this.exhausted.size > 0 && faults.every(({ kind }) => kind !== 'failed');
  }

  learn(seen: ProbeResult): void {
    const views = admittedViews(seen);
    if (views.length > 0) this.stoppedIds = views.flatMap(({ absent = [] }) => absent.map(({ id }) => id));
    for (const one of views.flatMap(({ sequencers }) => sequencers)) {
      if (one.id === this.options.id || feedOf(one) === '') continue;
      const before = this.heartbeats.get(one.id);
      // A peer may have been restarted with another store or with a backup.
      if (factOf(one, 'startedAtMs') !== factOf(before, 'startedAtMs')) this.exhausted.delete(feedOf(one));
      this.heartbeats.set(one.id, one);
    }
  }

  /** A suspended backfill may last for ever, and must not keep listing a backup that lacks the blocks. */
  excludeExhausted({ faults }: BlockUnavailable): void {
    for (const { kind, copy } of faults) if (kind !== 'failed') this.exhausted.add(copy.name);
  }

  includeAll(): void {
    this.exhausted.clear();
  }

  open(): BlockSource {
    const { url, peers, peerPort, backup, store, schedule, emit, clock } = this.options;
    const { signal } = this;
    const heartbeats = [...this.heartbeats.values()];
    // A feed waits for the blocks above the peer's head.
    const feeds = heartbeats.filter(({ height }) => height >= store.first() - 1).map(feedOf);
    const known = new Set([url, ...peers, ...heartbeats.map(feedOf)]);
    const formerPeers = schedule.fleetUrls?.().filter((one) => !known.has(one)) ?? [];
    const copies = [
      ...[...new Set([...peers, ...feeds])].filter((one) => one !== url).map((one) => peerCopy(one, peerPort, signal)),
      ...(backup ? [backupCopy(backup)] : []),
      ...formerPeers.map((one) => formerPeerCopy(one, peerPort, signal)),
    ].filter(({ name }) => !this.exhausted.has(name));
    const names = copies.map(({ name }) => name).join();
    if (this.current?.names === names) return this.current.source;
    const source = new BlockSource(copies, {
      signal,
      silenceClock: clock,
      onFailover: (why, { copy, height }) => emit({ type: 'copy-skipped', source: copy.name, height, why }),
    });
    this.current = { names, source };
    return source;
  }
}

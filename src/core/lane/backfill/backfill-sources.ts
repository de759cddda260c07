// The peers and the backup that a backfill may read, and what follows when none of them supplies the next block.
import { factOf } from '../../format/heartbeat/presence.js';
import { backupCopy, formerPeerCopy, peerCopy } from '../../block-source/block-copies.js';
import { BlockSource, type BlockUnavailable } from '../../block-source/block-source.js';
import { admittedViews, type ProbeResult } from '../../nodes/probe.js';
import type { Height, Presence } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import { KnownSequencers, type KnownSequencer } from './known-sequencers.js';

export type SourceOptions = Pick<
  SequencerOptions,
  'id' | 'url' | 'peers' | 'peerPort' | 'backup' | 'store' | 'emit' | 'uncopied' | 'clock'
> & {
  schedule: Pick<SequencerOptions['schedule'], 'fleetUrls'>;
};

/**
 * Why no source has supplied a block.
 * - `failing`: a source that may have it cannot be read.
 * - `stopped`: the others lack it, but a stopped sequencer whose address is unknown may have it.
 * - `unproven`: no source is expected to supply it, but a store may still have it, such as one that was declared lost.
 * - `trimmed`: every store and backup that could have it has shown that it does not.
 */
export type Shortage = 'failing' | 'stopped' | 'unproven' | 'trimmed';

export class BackfillSources {
  private readonly sequencers: KnownSequencers;
  /** The names of the copies that lack the next block. They are not asked again until their sequencer changes. */
  private readonly exhausted = new Set<string>();
  /** It remembers which copy responded last, so it is replaced only when the list of copies changes. */
  private current: { names: string; source: BlockSource } | undefined;

  constructor(
    private readonly options: SourceOptions,
    private readonly signal: AbortSignal,
  ) {
    this.sequencers = new KnownSequencers(options, options.store);
  }

  /** The size of the largest store of a peer. 0 if none is known. */
  get peerStoreBytes(): number {
    return Math.max(0, ...this.sequencers.all.map(({ heartbeat }) => factOf(heartbeat, 'storeBytes') ?? 0));
  }

  /** The sequencers that do not run, and that readers of the missing blocks are told to wait for. */
  get awaitedIds(): string[] {
    return this.sequencers.all.filter((one) => this.isAwaited(one)).map(({ id }) => id);
  }

  /** The lowest block that a source reports having. It is 1 if one of them reports no range. */
  get lowestOffered(): Height {
    const { backup } = this.options;
    const peers = this.sequencers.all.filter((one) => !this.isLost(one)).map(({ heartbeat }) => lowestOf(heartbeat));
    return Math.min(...peers, backup ? (backup.report?.().range?.from ?? 1) : Infinity);
  }

  learn(seen: ProbeResult): void {
    const views = admittedViews(seen);
    if (views.length === 0) return;
    const before = new Map(this.sequencers.all.map((one) => [one.id, { ...one }]));
    this.sequencers.learn(views);
    for (const one of this.sequencers.all)
      if (mayHaveGainedBlocks(before.get(one.id), one)) this.exhausted.delete(one.url);
  }

  /** A suspended backfill may last for ever, and must not keep listing a backup that lacks the blocks. */
  excludeExhausted({ faults }: BlockUnavailable): void {
    for (const { kind, copy } of faults) if (kind !== 'failed') this.exhausted.add(copy.name);
  }

  includeAll(): void {
    this.exhausted.clear();
  }

  /** Call it when the backfill has ended. */
  clear(): void {
    this.includeAll();
    this.sequencers.clear();
  }

  /** Whether there was no copy to ask, and no store was declared lost. */
  isEmpty({ faults }: BlockUnavailable): boolean {
    return faults.length === 0 && !this.sequencers.all.some((one) => this.isLost(one));
  }

  evaluate({ faults }: BlockUnavailable): Shortage {
    const { all, isComplete } = this.sequencers;
    const failed = faults.flatMap(({ kind, copy }) => (kind === 'failed' ? copy.name : []));
    const lacking = new Set([...this.exhausted, ...faults.map(({ copy }) => copy.name)]);
    for (const name of failed) lacking.delete(name);
    if (failed.some((name) => this.isExpectedBack(name))) return 'failing';
    if (all.some((one) => this.isAwaited(one) && !lacking.has(one.url))) return 'stopped';
    const isProven = failed.length === 0 && lacking.size > 0 && all.every((one) => this.isRuledOut(one, lacking));
    return isComplete && isProven ? 'trimmed' : 'unproven';
  }

  open(): BlockSource {
    const { url, peers, peerPort, backup, store, schedule, emit, clock } = this.options;
    const { signal } = this;
    const { all } = this.sequencers;
    // A feed waits for the blocks above the peer's head.
    const feeds = all
      .filter((one) => one.url !== '' && !this.isLost(one) && (one.heartbeat?.height ?? Infinity) >= store.first() - 1)
      .map((one) => one.url);
    const known = new Set([url, ...peers, ...all.flatMap((one) => (this.isLost(one) ? [] : one.url))]);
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

  private isLost({ id, kind, state }: KnownSequencer): boolean {
    return state !== 'running' && (kind === 'lost' || this.options.uncopied?.isRetired(id) === true);
  }

  private isAwaited(one: KnownSequencer): boolean {
    if (one.state === 'running' || this.isLost(one) || this.exhausted.has(one.url)) return false;
    return one.kind === 'source' || one.state === 'stopped';
  }

  /** Whether readers should wait for a copy that has failed. */
  private isExpectedBack(name: string): boolean {
    const { all } = this.sequencers;
    const owner = all.find(({ url }) => url === name);
    if (owner) return owner.state === 'running' || this.isAwaited(owner);
    // A `--peer` may be another address of the sequencer that was declared lost.
    return !this.options.peers.includes(name) || !all.some((one) => this.isLost(one));
  }

  /** Whether this sequencer lacks the next block, and cannot get it later. */
  private isRuledOut({ url, heartbeat, state }: KnownSequencer, lacking: ReadonlySet<string>): boolean {
    const first = this.options.store.first();
    if (factOf(heartbeat, 'backfillSuspended') || (factOf(heartbeat, 'backfillTo') ?? first) < first) return false;
    if (lacking.has(url)) return true;
    // It was not asked, because its store ends below the block or it has no feed.
    return state === 'running' && (factOf(heartbeat, 'margin') === 'outside' || lowestOf(heartbeat) >= first);
  }
}

/** The lowest block that a sequencer has in its store or its backup, or is about to copy. */
function lowestOf(heartbeat: Presence | undefined): Height {
  const stored = factOf(heartbeat, 'backfillTo') ?? factOf(heartbeat, 'firstHeight') ?? 1;
  return Math.min(stored, factOf(heartbeat, 'backupRange')?.from ?? Infinity);
}

/** It may have been restarted with another store or with a backup, or its own backfill may have advanced. */
function mayHaveGainedBlocks(before: KnownSequencer | undefined, now: KnownSequencer): boolean {
  return (
    before?.state !== now.state ||
    factOf(before.heartbeat, 'startedAtMs') !== factOf(now.heartbeat, 'startedAtMs') ||
    (factOf(now.heartbeat, 'firstHeight') ?? 1) < (factOf(before.heartbeat, 'firstHeight') ?? 1) ||
    lowestOf(now.heartbeat) < lowestOf(before.heartbeat)
  );
}

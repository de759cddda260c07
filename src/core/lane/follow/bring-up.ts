// Fills a follower's store that ends below the nodes' retained range (docs/PROTOCOL.md section 7). The blocks come from
// peers' feeds and the backup, one attempt at a time, up to a floor that a node shows. It decides whether the store may
// begin anew above its head (docs/DISK.md).
import type { PeerPort } from '../../ports/peer-port.js';
import { SeqError } from '../../errors/errors.js';
import type { EmitEvent } from '../../ports/events.js';
import type { ChainStore, Clock, CommittedBlock, Producer } from '../../ports/ports.js';
import type { Schedule } from '../../ports/schedule.js';
import { BlockTrimmed, type BackedBlocks, type Bound } from '../../ports/trimmed.js';
import { factOf, feedOf, isOrder } from '../../format/heartbeat/presence.js';
import type { Block, Epoch, Height, NodeView, Presence } from '../../protocol/types.js';
import { estimateStoredBytes, type BackfillBudget } from './backfill-budget.js';
import { catchUpFromPeers, OtherChain, type BeginAnew, type CatchUpOptions } from './catch-up.js';
import { CatchUpProgress } from './catch-up-progress.js';
import { admittedViews, type ProbeResult } from '../../nodes/probe.js';

const NO_SPACE = 'the blocks that this store needs may not fit on its disk; free some space or enlarge the disk';

export interface BringUpOptions {
  id?: string;
  clock: Clock;
  schedule?: Pick<Schedule, 'fleetUrls' | 'isInTransit'>;
  backfillBudget?: BackfillBudget | undefined;
  isBackupDropped?: boolean | undefined;
  peerBackups?: { readonly savedTo: Height } | undefined;
  store: ChainStore;
  producer: Producer;
  backup?: BackedBlocks | undefined;
  /** With `--keep`, its old blocks may go. */
  keep?: Bound | undefined;
  emit: EmitEvent;
  /** This sequencer's own address. It is never asked. */
  url: string;
  /** Peers named with --peer. Peers from presence records are asked, too. */
  peers: readonly string[];
  peerPort: PeerPort;
  catchUp?: (options: CatchUpOptions) => Promise<void>;
}

/** Where blocks go that are checked against the chain. Both resolve when more may come. */
export interface Taker {
  follow(block: Block, epoch: Epoch): Promise<void> | undefined;
  begin(block: CommittedBlock, keysWholeAt: Height, backfillTo?: Height): Promise<void>;
}

interface Sources {
  target: NodeView;
  others: string[];
  formerPeers: string[];
  silentPeer: string | undefined;
  /** A store may have older blocks than those that `others` report. */
  hasUnaskedStore: boolean;
}

/** The lowest block that a producer needs. */
export function neededBy(producer: Producer): Height {
  return producer.neededFrom?.() ?? (producer.needsChain ? 1 : Infinity);
}

export class BringUp {
  /** Why it cannot catch up by itself, and what helps; '' while nothing shows that. */
  stranded = '';
  private catchingUp = false;
  /** The store holds nothing but what this catch-up has fetched. */
  private isNew = false;
  /** The last attempt found that the chain now begins above this store's head. */
  private isOvertaken = false;
  /** The block with which the chain begins at the peers, once an attempt has failed for that reason. */
  private lowestHeld: Height = 0;
  private newest: ProbeResult | undefined;
  /** The first peer of the last attempt that had one. */
  private lastPeer: string | undefined;
  /** Present from the first attempt until one succeeds. */
  private tracker: CatchUpProgress | undefined;

  constructor(
    private readonly options: BringUpOptions,
    private readonly signal: AbortSignal,
    private readonly taker: Taker,
    private readonly onOtherChain: (why: string) => void,
  ) {}

  /** How far the current attempt is; '' while no blocks arrive. */
  get progress(): string {
    return this.tracker?.text ?? '';
  }

  /** Resolves with whether the store has got blocks by this attempt, and has reached the floor that it was after. */
  async from(seen: ProbeResult): Promise<boolean> {
    const { store, emit, producer } = this.options;
    this.newest = seen;
    if (this.catchingUp) return false;
    const { height } = store.head();
    this.catchingUp = true;
    try {
      const mayBeginAnew = this.mayBeginAnew();
      const before = this.sourcesIn(seen);
      if (before && mayBeginAnew && producer.prepareStart) await producer.prepareStart(before.others, this.signal);
      // A snapshot takes its time to come. Meanwhile the peers may have trimmed the floor that the first probe showed.
      const sources = before && this.sourcesIn(this.newest);
      if (!sources) return false;
      this.lastPeer = sources.others[0] ?? this.lastPeer;
      await this.fetch(sources, mayBeginAnew);
      this.tracker = this.lastPeer = undefined;
      this.isNew = this.isOvertaken = false;
      this.lowestHeld = 0;
      this.stranded = '';
      return store.head().height > height;
    } catch (error) {
      if (error instanceof OtherChain) {
        this.onOtherChain(error.message);
        return false;
      }
      const couldBegin = this.mayBeginAnew();
      const trimmed = error instanceof SeqError && error.cause instanceof BlockTrimmed ? error.cause : undefined;
      this.isOvertaken = trimmed !== undefined;
      this.lowestHeld = trimmed?.firstHeight ?? this.lowestHeld;
      this.stranded = '';
      if (!couldBegin && this.mayBeginAnew()) return false; // The next attempt begins anew.
      if (trimmed) this.stranded = this.whyStranded(trimmed.firstHeight);
      const reason = error instanceof Error ? error.message : String(error);
      emit({
        type: 'alarm',
        code: error instanceof SeqError ? error.code : 'CATCH_UP_FAILED',
        reason: this.stranded === '' ? reason : `${reason}: ${this.stranded}`,
      });
      return false;
    } finally {
      this.catchingUp = false;
      this.tracker?.endAttempt();
    }
  }

  private fetch(sources: Sources, mayBeginAnew: boolean): Promise<void> {
    const { target, others, formerPeers, silentPeer, hasUnaskedStore } = sources;
    const { clock, store, emit, backup, peerPort, catchUp = catchUpFromPeers } = this.options;
    // A recovery from a trimmed store puts the floor below every store. Then a node's head proves the blocks.
    const to =
      mayBeginAnew && this.lowestHeld > target.floor && this.lowestHeld <= target.head
        ? { height: target.head, hash: target.headHash }
        : { height: target.floor, hash: target.floorHash };
    const progress = (this.tracker ??= new CatchUpProgress(clock, emit));
    let availableBytes = this.options.backfillBudget?.availableBytes() ?? Infinity;
    return catchUp({
      head: () => store.head(),
      to,
      peers: others,
      formerPeers,
      silentPeer,
      backup,
      anew: mayBeginAnew ? { ...this.anew(), hasUnaskedStore } : undefined,
      peerPort,
      signal: this.signal,
      silenceClock: clock,
      onFailover: (why, fault) => emit({ type: 'copy-skipped', source: fault.copy.name, height: fault.height, why }),
      onRead: (height) => progress.advance('verifying', height, to.height),
      apply: (block, backfillTo) => {
        progress.advance('copying', block.height, to.height);
        if (mayBeginAnew && availableBytes >= 0) {
          availableBytes -= estimateStoredBytes(block.data.length);
          if (availableBytes < 0) emit({ type: 'alarm', code: 'DISK_LOW', reason: NO_SPACE });
        }
        if (block.height <= store.head().height) return undefined; // the nodes brought it meanwhile
        if (block.height === store.head().height + 1) return this.taker.follow(block, block.epoch);
        // A node's newest block may not be committed.
        return this.begin(block, target.head - 1, backfillTo ?? store.backfill?.state?.target);
      },
    });
  }

  /** The node with the lowest floor, and the peers that have reached it. Undefined: no node is ahead of the store. */
  private sourcesIn(seen: ProbeResult): Sources | undefined {
    const { id: ownId, store, url, peers, schedule } = this.options;
    const views = admittedViews(seen).filter((view) => view.head > store.head().height);
    const target = views.sort((a, b) => a.floor - b.floor)[0];
    if (!target) return undefined;
    const shown = views.flatMap((view) => view.sequencers.filter((one) => one.height >= target.floor).map(feedOf));
    const known = new Set([...peers, ...shown]);
    const running = new Set([url, ...known, ...views.flatMap((view) => view.sequencers.map(feedOf))]);
    const formerPeers = schedule?.fleetUrls?.().filter((one) => !running.has(one)) ?? [];
    const silentPeer = running.has(this.lastPeer ?? url) ? undefined : this.lastPeer;
    const others = [...known].filter((one) => one !== '' && one !== url);
    const mayHaveMore = (one: Presence): boolean =>
      factOf(one, 'backfillSuspended') === true || (one.height > 0 && !others.includes(feedOf(one)));
    const hasUnaskedStore = views
      .flatMap(({ sequencers, absent = [] }) => [...sequencers.filter(mayHaveMore), ...absent])
      .some((one) => one.id !== ownId && !isOrder(one));
    return { target, formerPeers, silentPeer, others, hasUnaskedStore };
  }

  /**
   * Old blocks are given up only with `--keep`, and when nobody can continue them. Its own backup must have them.
   * Without one, they must be blocks that `--keep` would delete anyway.
   */
  private mayBeginAnew(): boolean {
    const { store, keep, backup, isBackupDropped, peerBackups } = this.options;
    const { height } = store.head();
    this.isNew ||= height === 0;
    if (this.isNew) return true;
    if (!this.isOvertaken || keep === undefined || isBackupDropped) return false;
    if (backup) return backup.savedTo() >= height;
    return (peerBackups?.savedTo ?? height) >= height && this.isBeyond(keep);
  }

  /** Whether the store's newest block would be outside this bound if the store had followed the chain. */
  private isBeyond({ unit, amount }: Bound): boolean {
    const { height, timestamp } = this.options.store.head();
    const views = (this.newest ? admittedViews(this.newest) : []).filter(({ head }) => head > height);
    if (unit === 'blocks') return views.some(({ head }) => head - height >= amount);
    if (unit === 'ms') return views.length > 0 && views.every(({ timeMs }) => timeMs - timestamp > amount);
    // The size of the missed blocks is unknown, but they have filled a store that is at least as large.
    const isFilled = (one: Presence): boolean =>
      (factOf(one, 'firstHeight') ?? 1) > height &&
      (factOf(one, 'storeLimitBytes') ?? 0) >= amount &&
      factOf(one, 'shortOfKeep') !== true;
    return views.some(({ sequencers }) => sequencers.some(isFilled));
  }

  /** It names no height that moves, because the text is announced whenever it changes. */
  private whyStranded(firstHeld: Height): string {
    const { keep, producer } = this.options;
    if (this.mayBeginAnew())
      return neededBy(producer) < firstHeld
        ? 'its child process needs older blocks, so it is waiting for a snapshot (seq ' +
            'snapshot) or a --backup that holds them'
        : '';
    if (keep && this.options.isBackupDropped)
      return 'restart it with its earlier --backup, or with --intended backup (which lets it drop its old blocks)';
    if (keep && this.options.backup)
      return 'it will drop its old blocks and resynchronize as soon as its --backup holds them';
    return keep
      ? 'it may have the only copy of old blocks that its --keep or a backup still needs; restart it with a ' +
          '--backup, or archive its store and restart it with an empty --store'
      : 'restart it with a --backup that has the missing blocks, with --keep (which drops ' +
          'its old blocks once they are beyond that limit), or with an empty --store';
  }

  /** The table in docs/LIMITS.md, "Filling a new store". The backfill applies `--keep` itself. */
  private anew(): BeginAnew {
    const { store, producer, keep, schedule, backup } = this.options;
    const needed = neededBy(producer);
    const backfills = store.backfill !== undefined;
    // A store that has begun continues from its head while it can.
    if (store.head().height > 0 && !this.isOvertaken) return { needed, takes: 'all' };
    if (keep === undefined) return { needed, backfills, takes: 'all' };
    // After a move, consumers can no longer read the old group's history. A backup may hold far more than a size
    // allows, and the store can serve those blocks from there.
    if (schedule?.isInTransit?.())
      return { needed, backfills, takes: keep.unit === 'bytes' && backup ? 'stored' : 'all' };
    const hasSnapshot = needed > 1 && needed < Infinity;
    return { needed, backfills, takes: hasSnapshot ? 'needed' : 'stored' };
  }

  private async begin(block: CommittedBlock, keysWholeAt: Height, backfillTo: Height | undefined): Promise<void> {
    const { store, emit, keep } = this.options;
    const { height } = store.head();
    await this.taker.begin(block, keysWholeAt, keep === undefined ? 1 : backfillTo);
    const why =
      height === 0
        ? 'the store was empty'
        : `its blocks up to ${height} were dropped, because no node or peer supplied the blocks that follow them`;
    const outlook = store.backfill?.state ? '; older blocks are backfilled once it has caught up' : '';
    emit({ type: 'store-begun', height: block.height, why: why + outlook });
  }
}

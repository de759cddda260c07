// Keeps I20 for one lane (docs/PROTOCOL.md section 6). While this sequencer leads, it reads the other sequencers'
// heartbeats beside the commits, tells the uncopied tail what may go, starts the backup early, and reports the blocks
// that the nodes have trimmed without a second copy.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { ChainStore } from '../../ports/ports.js';
import type { Cancel } from '../../ports/schedule.js';
import type { BackedBlocks } from '../../ports/trimmed.js';
import type { HeightRange, UncopiedLimit } from '../../format/heartbeat/copy-reports.js';
import type { SequencerFacts } from '../../format/heartbeat/presence.js';
import { admittedViews, probe, type ProbeResult } from '../../nodes/probe.js';
import type { NodeIndex } from '../../protocol/node-progress.js';
import type { Height } from '../../protocol/types.js';
import { DEFAULT_UNCOPIED_BYTES } from '../../timings/config.js';
import type { Leadership } from '../lead/leadership.js';
import type { Membership } from '../lead/membership.js';
import type { MemoryFact, Retention } from '../lead/retention.js';
import type { ExtraRetention } from '../local-chain.js';
import type { SequencerOptions, UncopiedOptions } from '../options.js';
import type { Presences } from '../presence.js';
import { isOverShare, roomBytes } from './memory-room.js';
import { coverageOf, isFollowing, OtherStores, type Coverage, type OtherStore } from './other-stores.js';
import { heldFloor, TailsByNode, type NodeRange } from './tails-by-node.js';
import type { Forecast } from './uncopied-tail.js';

/** The heartbeats are read again after this share of the ordinary retention, before old heights would delay a trim. */
const PROBE_SHARE = 1 / 4;
/** The backup starts early when the blocks without a copy take this share of all that the nodes may retain. */
const EARLY_BACKUP_SHARE = 1 / 2;
/** A node whose room is below this share of `--retain-uncopied` counts as having none. */
const MIN_ROOM_SHARE = 1 / 32;

export interface SecondCopyParts {
  leadership: Leadership;
  membership: Membership;
  presences: Presences;
  retention: Retention;
}

/** The state of one period as leader, which outlasts the renewals of its term. */
interface Tenure {
  tails: TailsByNode;
  inheritedFloor: Height;
  /** The nodes have trimmed no block up to here that lacks its second copy. Undefined before the first probe. */
  safeTo?: Height;
  /** The trimmed blocks above `safeTo`, as of the last probe. */
  singleCopy?: HeightRange | undefined;
  forecast?: Forecast | undefined;
  probedAt: number;
  appendedAt: number;
  /** The share of the ordinary retention that was appended since the last probe. */
  appendedShare: number;
  /** Set while a check is scheduled or under way. */
  cancelCheck?: Cancel | undefined;
}

export class SecondCopy implements ExtraRetention {
  private readonly others: OtherStores;
  /** As of the last probe in any role. Nothing counts as copied before the first one. */
  private coverage: Coverage = { copiedTo: 0, releasableTo: 0 };
  private hasProbed = false;
  private tenure: Tenure | undefined;
  /** The store's list of the stopped sequencers. The nodes lose theirs when they restart. */
  private savedStopped: string;

  constructor(
    private readonly options: SequencerOptions,
    private readonly uncopied: UncopiedOptions,
    private readonly parts: SecondCopyParts,
  ) {
    this.others = new OtherStores(options.id, uncopied.formerIds);
    const [cluster, ...lines] = (options.store.savedLog?.('standbys') ?? '').split('\n');
    this.savedStopped = cluster === options.identity.cluster ? lines.join('\n') : '';
    this.others.restore(this.savedStopped);
  }

  /** Undefined unless this sequencer leads. */
  get tails(): TailsByNode | undefined {
    return this.tenure?.tails;
  }

  /** Returns false if too few nodes have answered to learn anything. */
  learn(seen: ProbeResult): boolean {
    const views = admittedViews(seen);
    if (views.length < this.parts.membership.quorum) return false;
    const { peerBackups } = this.options;
    const backup = this.countedBackup;
    this.hasProbed = true;
    this.others.learn(views);
    peerBackups?.learn(views);
    const coverage = coverageOf(this.stores(), backup && { id: backup.report?.().id, savedTo: backup.savedTo() });
    this.coverage = { ...coverage, releasableTo: Math.min(coverage.releasableTo, this.groupBackupTo()) };
    return true;
  }

  learnMemory(facts: readonly MemoryFact[]): void {
    const before = this.noRoomBy();
    this.tails?.learnMemory(facts);
    if (this.noRoomBy() !== before) this.parts.presences.checkSoon();
  }

  trimTo(ordinaryFloor: Height, nextBytes: number): Height[] {
    const { clock, limits } = this.options;
    const tenure = (this.tenure ??= this.beginTenure());
    tenure.appendedAt = clock.now();
    tenure.appendedShare += Math.max(1 / limits.retainBlocks, nextBytes / limits.retainBytes);
    const floors = tenure.tails.advance(ordinaryFloor, nextBytes);
    this.scheduleCheck(tenure);
    return floors;
  }

  refillFloor(ordinaryFloor: Height, node: NodeIndex): Height {
    if (this.disabledBy() !== undefined) return ordinaryFloor;
    const floor = Math.max(this.tails?.floorOf(node) ?? heldFloor(this.ranges()), this.options.store.first() - 1);
    return Math.min(ordinaryFloor, floor);
  }

  canShrink(): boolean {
    return this.tails?.canShrink() ?? false;
  }

  onLeadershipEnded(): void {
    this.tenure?.cancelCheck?.();
    this.tenure?.tails.close();
    this.tenure = undefined;
  }

  facts(): SequencerFacts {
    if (this.tenure === undefined) return {};
    const { tails, forecast, singleCopy } = this.tenure;
    const tail = tails.longest;
    const unlisted = this.unlistedStandbys();
    return {
      spareBlocks: forecast?.spareBlocks,
      uncopiedCapBytes: Math.round(tail.capBytes),
      unlistedStandbys: unlisted.length > 0 ? unlisted : undefined,
      noRoomBy: this.noRoomBy(),
      uncopiedBlocks: tail.blocks || undefined,
      uncopiedBytes: tail.bytes || undefined,
      uncopiedLastsMs: forecast?.lastsMs,
      singleCopy,
      singleCopyLimit: singleCopy && (tail.limitedBy ?? this.disabledBy() ?? 'cap'),
      acceptsSingleCopy: singleCopy && this.uncopied.requiresSecondDisk ? false : undefined,
      soleCopyTo: this.soleCopyTo(),
    };
  }

  /** Changes when a resting lane of a fleet must write its heartbeat, whose replies also have the nodes' memory. */
  get news(): string {
    if (this.tenure === undefined) return '';
    const { tails, singleCopy, forecast } = this.tenure;
    const memory = this.options.schedule.nodeMemory?.() ?? [];
    const overShare = tails.blocks > 0 ? memory.filter(isOverShare).length : 0;
    const withoutRoom = memory.filter((node) => roomBytes(node) < this.minRoomBytes).length;
    const isHolding = forecast?.lastsMs !== undefined;
    return [
      singleCopy?.from,
      singleCopy?.to,
      this.soleCopyTo() !== undefined,
      isHolding,
      overShare,
      withoutRoom,
      this.noRoomBy(),
      this.unlistedStandbys(),
    ].join();
  }

  private get minRoomBytes(): number {
    return (this.uncopied.budgets.capBytes ?? DEFAULT_UNCOPIED_BYTES.withoutMaxmemory) * MIN_ROOM_SHARE;
  }

  /** The lane has neither a standby nor a backup. */
  private get isAlone(): boolean {
    return this.coverage.copiedTo === Infinity;
  }

  /** The backup, unless it would be lost together with the store. `--keep` and moves trust it even then. */
  private get countedBackup(): BackedBlocks | undefined {
    const { backup } = this.options;
    return this.uncopied.requiresSecondDisk && backup?.isOnStoreDevice?.() ? undefined : backup;
  }

  /** The highest block that only this host's disk has, in a lane for which no second copy is being made. */
  private soleCopyTo(): Height | undefined {
    const { store, backup } = this.options;
    if (!this.uncopied.requiresSecondDisk || !this.hasProbed || this.countedBackup) return undefined;
    const floor = this.tails?.longest.floor ?? 0;
    return floor >= (backup ? 1 : store.first()) && this.knownStores().length === 0 ? floor : undefined;
  }

  /** How far a backup has the lane of a group. Infinity outside a group, and if no sequencer writes one. */
  private groupBackupTo(): Height {
    if (!this.uncopied.isInGroup) return Infinity;
    const peers = this.stores().flatMap(({ backupTo }) => backupTo ?? []);
    const heights = this.options.backup ? [this.options.backup.savedTo(), ...peers] : peers;
    return heights.length === 0 ? Infinity : Math.max(...heights);
  }

  private unlistedStandbys(): string[] {
    return this.others.unlistedIds.filter((id) => !this.uncopied.isRetired(id));
  }

  /** Why no node could hold blocks for a standby that stopped now, although the holding is turned on. */
  private noRoomBy(): UncopiedLimit | undefined {
    if (this.tenure === undefined || this.disabledBy() !== undefined) return undefined;
    if (this.tenure.tails.roomBytes < this.minRoomBytes) return 'maxmemory';
    return this.tenure.forecast?.isAtRetainBytes ? 'retain-bytes' : undefined;
  }

  private beginTenure(): Tenure {
    const { store, nodes, limits, clock } = this.options;
    const tails = new TailsByNode({
      store,
      nodes,
      budgets: this.uncopied.budgets,
      ranges: () => this.ranges(),
      isShortOfMemory: () => this.parts.retention.shortage !== null,
      retainBytes: limits.retainBytes,
      // A new store could continue a lone sequencer's chain only from a node that still has block 1.
      releasableTo: (floor) => (this.isAlone && floor === 0 ? 0 : this.coverage.releasableTo),
      disabledBy: () => this.disabledBy(),
    });
    const inheritedFloor = tails.longest.floor;
    return { tails, inheritedFloor, probedAt: -Infinity, appendedAt: clock.now(), appendedShare: 0 };
  }

  private ranges(): readonly NodeRange[] {
    return this.parts.leadership.driver?.state.nodes ?? [];
  }

  private disabledBy(): UncopiedLimit | undefined {
    return this.uncopied.budgets.capBytes === 0 ? 'off' : undefined;
  }

  private get isInFleet(): boolean {
    return this.options.facts.lanes === 'many';
  }

  private knownStores(): OtherStore[] {
    return this.others.all.filter(({ id, state }) => state !== 'stopped' || !this.uncopied.isRetired(id));
  }

  /** The stores that count as copies. It is empty if the lane has no standby, by the rule of NO_STANDBY. */
  private stores(): OtherStore[] {
    const stores = this.knownStores();
    const servesDefaultLane = this.options.identity.lane === DEFAULT_LANE && !this.isInFleet;
    return servesDefaultLane && stores.every(({ isFleet }) => isFleet) ? [] : stores;
  }

  /** A quiet lane of a fleet has no timer while all is well. */
  private scheduleCheck(tenure: Tenure): void {
    if (tenure.cancelCheck !== undefined) return;
    const { schedule, timing } = this.options;
    const { singleCopy, appendedShare, safeTo = 0 } = tenure;
    const tail = tenure.tails.longest;
    // A lone leader looks too, because a standby may join while the lane rests.
    const mayLackCopy = tail.blocks > 0 || singleCopy || tail.floor > Math.max(safeTo, this.coverage.copiedTo);
    if (!this.isInFleet || mayLackCopy || appendedShare >= PROBE_SHARE)
      tenure.cancelCheck = schedule.tick(() => this.check(tenure), timing.pollMs);
  }

  private check(tenure: Tenure): void {
    const { nodes, schedule, clock } = this.options;
    const { membership } = this.parts;
    const checkAgain = (): void => {
      tenure.cancelCheck = undefined;
      this.scheduleCheck(tenure);
    };
    const isBusy = tenure.appendedShare >= PROBE_SHARE && this.disabledBy() === undefined;
    if (!isBusy && clock.now() - tenure.probedAt < schedule.times.copyProbeMs) return checkAgain();
    tenure.cancelCheck = schedule.probe(async () => {
      tenure.probedAt = clock.now();
      tenure.appendedShare = 0;
      const seen = await probe(nodes, membership.quorum, schedule.times.termCallMs, clock, membership.asks);
      if (this.tenure !== tenure) return;
      const copiedBefore = this.coverage.copiedTo;
      if (this.learn(seen)) this.review(tenure, copiedBefore);
      checkAgain();
    }, 'routine');
  }

  private review(tenure: Tenure, copiedBefore: Height): void {
    const { clock, store, backup } = this.options;
    const tail = tenure.tails.longest;
    const { copiedTo } = this.coverage;
    const stores = this.stores();
    const safeBefore = tenure.safeTo ?? Math.min(tenure.inheritedFloor, this.presumedCopiedTo(stores));
    // A new store that began above the unprotected blocks is no copy of them until it has backfilled them.
    const isPartial = ({ lacksTo = 0 }: OtherStore): boolean => lacksTo > Math.max(safeBefore, store.first() - 1);
    const complete = stores.filter((one) => !isPartial(one));
    const reach = stores.some(isPartial)
      ? [this.countedBackup?.savedTo() ?? 0, ...complete.map(({ height }) => height)]
      : [copiedBefore, copiedTo];
    tenure.safeTo = Math.min(tail.floor, Math.max(safeBefore, ...reach));
    // The heartbeat of a standby that follows is older than its store.
    const exposedTo = Math.min(
      tail.floor,
      ...stores.filter(isFollowing).map((one) => (isPartial(one) ? one.lacksTo! : 0)),
    );
    tenure.singleCopy = tenure.safeTo < exposedTo ? { from: tenure.safeTo + 1, to: exposedTo } : undefined;
    tenure.forecast = copiedTo === Infinity ? undefined : tail.forecast(clock.now() - tenure.appendedAt);
    this.parts.presences.checkSoon();
    this.saveStopped();

    if (this.disabledBy() !== undefined) return;
    const hasStandby = stores.some(({ state }) => state === 'ready');
    const coveredTo = Math.min(hasStandby ? Infinity : copiedTo, this.groupBackupTo());
    const { height } = store.head();
    const capacity = height - tail.floor + (tenure.forecast?.spareBlocks ?? 0);
    if (height - coveredTo > capacity * EARLY_BACKUP_SHARE) backup?.saveSoon?.();
  }

  private saveStopped(): void {
    const { store, identity } = this.options;
    const text = this.others.stoppedText();
    if (text !== this.savedStopped) store.saveLog?.('standbys', `${identity.cluster}\n${text}`);
    this.savedStopped = text;
  }

  /**
   * How far the copies can reach that this process has not seen being made. It decides only what is reported about the
   * trims of earlier leaders, and never what is trimmed.
   */
  private presumedCopiedTo(stores: readonly OtherStore[]): Height {
    const { store, timing } = this.options;
    const backup = this.countedBackup;
    const reach = stores.map((one) => {
      if (one.state === 'stopped') return heightAt(store, one.seenAtMs + 2 * timing.pollMs);
      // No earlier leader could wait for a store that is new.
      return isFollowing(one) || one.height === 0 ? Infinity : one.height;
    });
    return Math.max(...reach, backup?.report?.().range?.to ?? (stores.length === 0 ? Infinity : 0));
  }
}

/** The last block up to that time, or the height below the store's first block. */
function heightAt(store: ChainStore, timeMs: number): Height {
  let low = store.first() - 1;
  let high = store.head().height;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (store.header(middle)!.timestamp <= timeMs) low = middle;
    else high = middle - 1;
  }
  return low;
}

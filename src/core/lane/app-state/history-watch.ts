// Compares what the child makes of a block with what was recorded for it, before any result is given, and records
// what is new (docs/EXEC.md, "History"). A record is written at once: a deploy may follow a result within a moment.
// It is this replica's own word until the replicas have agreed, and it is withdrawn when this replica is outvoted.
import type { OpenedState, SnapshotOffer } from '../../ports/snapshots.js';
import type { StateHistory, Applied, DigestStage, HistoryMark, Rewrite } from '../../ports/state-history.js';
import { writeCarriedHistory, type CarriedHistory } from '../../format/node-records/carried-history.js';
import { describeRewrite, describeTakeOver } from '../../format/heartbeat/child-report.js';
import { differences } from '../../format/chain/state-history.js';
import { isOpen, type Dispute } from '../../protocol/divergence.js';
import type { Height } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import { OthersRecords, type Shown } from './others-records.js';
import { NewestRecords } from './newest-records.js';

/** A child that applies blocks again is asked for the last recorded digest among so many. Each may cost it seconds. */
const BLOCKS_PER_DIGEST = 64;

export type HistoryOptions = Pick<SequencerOptions, 'store' | 'clock' | 'emit' | 'trustsState'>;

export class HistoryWatch {
  /** What `--trust-state` has kept of another build's state. */
  remark: string | undefined;
  /** At the start. */
  private readonly wasDisputed: boolean;
  /** With `--trust-state`: the head of the store at the start. Otherwise 0. */
  private readonly trustedUpTo: Height;
  /** The operator's word is for the first child that applies a block, and not for a later build. */
  private appliedUpTo: Height = 0;
  /** What it has agreed on alone since its start does not count against the records of a replica that starts later. */
  private provenUpTo: Height;
  private caughtUpTo: Height = 0;
  /** The first block that this process has recorded. Older records do not yield to what the nodes carry. */
  private recordedFrom: Height = Infinity;
  /** The last child differed at this block. If this one does too, it must have left no records below it. */
  private suspectBelow: Height = 0;
  private givesDigests = false;
  /** The record of this block may yet get a digest, so nobody can have agreed on it. */
  private incompleteAt: Height = Infinity;
  private openedAt: Height = 0;
  /** The records were replaced before the first child said where it begins. */
  private isTrustPending: boolean;
  /** Whether the child began from a snapshot, and whether a digest has shown that it got the right state from it. */
  private load: 'none' | 'unchecked' | 'checked' = 'none';
  /** The loaded snapshot, while only its own digest stands for it. `--trust-state` may have replaced its history. */
  private unconfirmed: Applied | undefined;
  /** What the child said last about its state. */
  private last: { height: Height; applied: Applied } = { height: 0, applied: {} };
  /** The blocks above `last`, up to here, are empty, and the child did not get them. */
  private reachedUpTo: Height = 0;
  /** The digest in the newest snapshot that a child was offered. The blocks below the store have no other record. */
  private landmark: { height: Height; recorded: Applied; isDue: boolean } | undefined;
  private newest = new NewestRecords();
  private readonly others: OthersRecords;

  /** `changed`: the rewrite has come or gone. */
  constructor(
    private readonly options: HistoryOptions,
    private readonly history: StateHistory,
    private readonly changed: () => void,
  ) {
    const { height } = options.store.head();
    this.others = new OthersRecords(options.store, options.trustsState === true);
    this.wasDisputed = this.mark.disputed;
    this.trustedUpTo = options.trustsState === true ? height : 0;
    if (this.mark.agreed > height) this.withdrawFrom(height + 1);
    this.isTrustPending = this.rewrite !== undefined && this.trustedUpTo > 0;
    if (this.isTrustPending) this.trust(this.rewrite!);
    this.forgetDisputed();
    this.provenUpTo = this.agreed;
  }

  get rewrite(): Rewrite | undefined {
    return this.mark.rewrite;
  }

  get reported(): Rewrite | undefined {
    return this.lacksSnapshot ? { ...this.rewrite!, lacksSnapshot: true } : this.rewrite;
  }

  /** Older logic may have made the state in the leader's snapshot. Then no build gets there from the chain alone. */
  get lacksSnapshot(): boolean {
    const version = this.rewrite?.replayed.version;
    const isFromChain = this.landmark === undefined && this.openedAt === 0 && this.appliedUpTo > 0;
    return version !== undefined && isFromChain && this.others.newest?.loaded?.version === version;
  }

  get trustedFrom(): Height | undefined {
    return this.mark.trustedFrom;
  }

  /** Why this state gives no answers, results, votes or snapshots. */
  get obstacle(): string | undefined {
    const rewrite = this.reported;
    return rewrite && `its application state is not trusted: ${describeRewrite(rewrite)}`;
  }

  /** The difference may come from the snapshot that the child began with, and not from its logic. */
  get suspectsSnapshot(): boolean {
    const { rewrite, load, unconfirmed } = this;
    if (rewrite === undefined || load === 'none') return false;
    const { isOfLoad, recorded, replayed } = rewrite;
    const mayBeReplaced = unconfirmed !== undefined && unconfirmed.version !== recorded.version;
    // A child that names no version may have changed its logic, so its load is not blamed for a difference.
    const mayBeOfLoad = (load === 'unchecked' || mayBeReplaced) && replayed.version !== undefined;
    return isOfLoad === true || (mayBeOfLoad && differences(recorded, replayed).includes('digest'));
  }

  /** Up to here, the replicas or an operator stand for its records. */
  get agreed(): Height {
    return Math.max(this.mark.agreed, this.trustedUpTo);
  }

  /** It has recorded blocks that were committed without it, and no other replica has stood for them. */
  get isUnproven(): boolean {
    return this.caughtUpTo > this.provenUpTo;
  }

  get isRewrittenElsewhere(): boolean {
    return this.others.rewrites.length > 0;
  }

  /** A state below this block has yet to meet a record that the nodes carry. */
  get uncheckedBelow(): Height {
    return Math.max(0, ...this.others.carriedHeights);
  }

  /** What a leader leaves on the nodes. Undefined: it has nothing to put in the place of what they carry. */
  carried({
    version,
    ledAbove,
    isMixed,
  }: Pick<CarriedHistory, 'version' | 'ledAbove'> & { isMixed: boolean }): string | undefined {
    const { store, clock } = this.options;
    const { agreed, disputed } = this.mark;
    const all = this.newest.toCarry(clock.now(), isMixed);
    if (this.obstacle !== undefined) return undefined;
    const loaded = this.load === 'none' ? undefined : { version, trustedFrom: this.trustedFrom };
    if (all.length === 0) {
      const before = this.others.newest;
      return loaded && before && before.version !== version ? writeCarriedHistory({ ...before, loaded }) : undefined;
    }
    const records = all.flatMap((record) => {
      const hash = disputed && record.height > agreed ? undefined : store.header(record.height)?.hash;
      return hash === undefined ? [] : { ...record, hash };
    });
    return writeCarriedHistory({ head: store.head().height, ledAbove, version, records, loaded });
  }

  /** See `NewestRecords`. */
  takeUrgency(now: number): boolean {
    return this.newest.takeUrgency(now);
  }

  offered({ height, state: digest, version }: SnapshotOffer): void {
    if (height > (this.landmark?.height ?? 0)) this.landmark = { height, recorded: { digest, version }, isDue: false };
  }

  /** The child's state includes this block. */
  reached(height: Height): void {
    this.reachedUpTo = height;
    this.checkSkipped();
    const { landmark, last } = this;
    if (landmark?.isDue !== true || height < landmark.height) return;
    landmark.isDue = false;
    if (last.height >= this.options.store.first() || this.options.trustsState === true) return;
    const rewrite = this.rewriteOf(landmark.height, landmark.recorded, last.applied);
    if (rewrite !== undefined) this.found(rewrite);
  }

  opened({ height, loaded, snapshot }: OpenedState): void {
    this.load = snapshot === undefined ? 'none' : 'unchecked';
    this.unconfirmed = undefined;
    this.last = { height, applied: loaded };
    this.reachedUpTo = height;
    if (this.landmark) this.landmark.isDue = height < this.landmark.height;
    this.givesDigests = false;
    this.incompleteAt = Infinity;
    this.openedAt = height;
    // With an empty store, the operator's word is for a snapshot that was fetched since.
    const isTrusted = this.options.trustsState === true && this.appliedUpTo === 0;
    // No record above the snapshot has to differ. Without versions, only a tie shows that the flag is for no deploy.
    const isOtherBuild = snapshot?.version !== loaded.version || (loaded.version === undefined && !this.wasDisputed);
    const takesOver = isTrusted && snapshot !== undefined && isOtherBuild;
    if (takesOver) this.remark = describeTakeOver(height, snapshot);
    if (this.isTrustPending || takesOver) this.note({ trustedFrom: height });
    else this.inheritTrust(snapshot?.trustedFrom);
    this.isTrustPending = false;
    this.newest = new NewestRecords();
    this.forgetDisputed();
    this.suspectBelow = this.rewrite?.height ?? 0;
    if (this.rewrite !== undefined && (snapshot !== undefined || height < this.rewrite.height)) this.lift();
    if (height === 0 || loaded.digest === undefined) return;
    const own = this.history.get(height);
    const recorded = own?.digest === undefined ? snapshot : own;
    if (recorded?.digest !== undefined) this.checkedLoad();
    if (own?.digest === undefined && !isTrusted) this.unconfirmed = snapshot;
    const rewrite = recorded && this.rewriteOf(height, recorded, loaded);
    if (rewrite === undefined) return;
    if (!isTrusted) return this.found({ ...rewrite, isOfLoad: snapshot !== undefined });
    this.trust(rewrite);
    this.keep(height, { ...loaded, results: own?.results });
  }

  /** This replica has applied the block before, or the nodes carry a leader's record of it or of a later one. */
  wasApplied(height: Height): boolean {
    return this.history.get(height) !== undefined || height <= Math.max(this.mark.agreed, this.uncheckedBelow);
  }

  needsDigest(height: Height): boolean {
    const isRecorded = (at: Height): boolean => this.history.get(at)?.digest !== undefined;
    if (this.others.hasDigestOf(height)) return true;
    if (!isRecorded(height)) return false;
    // The records are replaced from the first difference on, so none may be passed over.
    if (height <= this.trustedUpTo) return true;
    for (let later = height + 1; later % BLOCKS_PER_DIGEST !== 1; later++) if (isRecorded(later)) return false;
    return true;
  }

  /** Returns why the results of this block must not be given. Undefined: they may. */
  judge(height: Height, applied: Applied, stage?: DigestStage): string | undefined {
    const isTrusted = height > this.appliedUpTo && height <= this.trustedUpTo;
    this.incompleteAt = stage === 'awaited' ? height : Infinity;
    this.appliedUpTo = Math.max(this.appliedUpTo, height);
    this.givesDigests ||= applied.digest !== undefined;
    this.last = { height, applied };
    if (this.obstacle !== undefined) return this.obstacle;
    if (applied.digest === undefined && applied.results === undefined) return undefined;
    const own = this.history.get(height);
    const completes = stage === 'late' && own?.digest === undefined && differences(own ?? {}, applied).length === 0;
    const recorded = completes ? undefined : own;
    const rewrite = recorded ? this.rewriteOf(height, recorded, applied) : this.sharedRewrite(height, applied);
    if (rewrite !== undefined && !isTrusted) {
      if (recorded === undefined) this.adopt(rewrite);
      this.found(rewrite);
      return describeRewrite(rewrite);
    }
    if (applied.digest !== undefined && recorded?.digest !== undefined) this.checkedLoad();
    this.newest.add(height, applied, this.options.clock.now());
    if (rewrite !== undefined) this.trust(rewrite);
    else if (recorded !== undefined) return this.agreeAlone(height);
    if (height <= this.others.missedUpTo) this.caughtUpTo = height;
    this.recordedFrom = Math.min(this.recordedFrom, height);
    if (height >= this.suspectBelow || rewrite !== undefined) this.keep(height, applied);
    return this.agreeAlone(height);
  }

  /** Every replica that counts has the same state after this block. */
  agree(upTo: Height): void {
    const height = Math.min(upTo, this.incompleteAt - 1);
    const { agreed, disputed } = this.mark;
    if (height > agreed && !disputed && this.obstacle === undefined) this.note({ agreed: height });
  }

  /** The verdict that the store remembers was acted on when it came, unless its mark has no agreed height. */
  started(dispute: Dispute | null): void {
    if (!isOpen(dispute) || this.mark.agreed === 0) this.disputed(dispute);
  }

  /** The verdict of the replicas on this state has changed. */
  disputed(dispute: Dispute | null): void {
    const disputed = isOpen(dispute);
    // Replicas that contradict their own records cannot take history away, and neither can a new build here.
    if (disputed && (this.rewrite !== undefined || this.isRewrittenElsewhere)) return;
    if (dispute?.standing === 'outvoted') this.withdrawFrom(dispute.height);
    if (disputed === this.mark.disputed) return;
    this.note({ disputed });
    void this.history.flush();
  }

  seen(shown: Shown, version: string | undefined): void {
    const { others } = this;
    const lackedSnapshot = this.lacksSnapshot;
    others.take(shown, this.provenUpTo);
    const loaded = others.newest?.loaded;
    if (loaded?.version === version && this.rewrite === undefined) this.inheritTrust(loaded?.trustedFrom);
    if (this.lacksSnapshot !== lackedSnapshot) this.changed();
    this.yieldToLeader();
    const ofRewrites = shown.rewrites.map((rewrite) => rewrite.height);
    for (const height of [...ofRewrites, ...others.carriedHeights, ...others.liveHeights(version)]) {
      if (this.rewrite !== undefined) return;
      const own = this.history.get(height);
      const shared =
        own && this.sharedRewrite(height, { digest: own.digest, results: own.results, version: own.version });
      if (shared === undefined) continue;
      this.adopt(shared);
      this.found(shared);
    }
    this.checkSkipped();
  }

  /** This state differs from the history that another replica has recorded, where this store has none. */
  contradicts(rewrite: Rewrite): void {
    if (this.rewrite !== undefined) return;
    this.forgetFrom(rewrite.height);
    this.found(rewrite);
  }

  /** Another replica has this state after this block, and stands for it. A record that nobody agreed on yields. */
  vouchedFor(height: Height): void {
    const { rewrite } = this;
    this.provenUpTo = Math.max(this.provenUpTo, height);
    if (rewrite === undefined && height > this.openedAt) this.unconfirmed = undefined;
    if (rewrite === undefined || rewrite.wasAgreed || rewrite.height > height) return;
    // An equal state says nothing about results.
    if (rewrite.recorded.digest !== undefined && rewrite.recorded.digest === rewrite.replayed.digest) return;
    this.history.forgetAbove(this.mark.agreed);
    this.lift();
  }

  /** A standby may be stopped before it has read the leader's record. No caller has got the results of its own. */
  private yieldToLeader(): void {
    const { agreed, trustedFrom } = this.mark;
    // An operator's word outranks what nodes still carry from before it.
    const above = trustedFrom === undefined ? 0 : agreed;
    const overruled = this.others.overruled((height) => (height > above ? this.history.get(height) : undefined));
    const { rewrite } = this;
    if (overruled === undefined || (rewrite !== undefined && rewrite.height < overruled.height)) return;
    const { height, recorded } = overruled;
    this.forgetFrom(height);
    this.keep(height, recorded);
    if (rewrite?.height === height && differences(recorded, rewrite.replayed).length === 0) this.lift();
    else if (this.appliedUpTo >= height) this.found(overruled);
  }

  /**
   * A build without timers skips the empty blocks in which another build has changed its state. Only a leader's record
   * decides that: this store's record of an empty block may be that of a standby's build which was taken back.
   */
  private checkSkipped(): void {
    const { last, reachedUpTo } = this;
    const { digest, version } = last.applied;
    if (reachedUpTo <= last.height || digest === undefined || this.rewrite !== undefined) return;
    const ofLeader = this.others.skippedRewrite({ above: last.height, upTo: reachedUpTo }, { digest, version });
    if (ofLeader === undefined) return;
    // The nodes carry only the newest digest. The store may know where the difference began.
    for (let height = Math.max(last.height + 1, this.options.store.first()); height <= ofLeader.height; height++) {
      const own = this.history.get(height);
      const first = own && this.rewriteOf(height, own, ofLeader.replayed);
      if (first !== undefined) return this.found(first);
    }
    this.found(ofLeader);
  }

  /** This state goes back to one that an operator has trusted on another store. */
  private inheritTrust(trustedFrom: Height = 0): void {
    if (trustedFrom > (this.trustedFrom ?? 0) && trustedFrom <= this.openedAt) this.note({ trustedFrom });
  }

  private checkedLoad(): void {
    if (this.load === 'unchecked') this.load = 'checked';
    this.unconfirmed = undefined;
  }

  private get mark(): HistoryMark {
    return this.history.mark();
  }

  private note(change: Partial<HistoryMark>): void {
    this.history.note({ ...this.mark, ...change });
  }

  /** The child may have been fixed. What its predecessor said in a dispute must not be held against it. */
  private forgetDisputed(): void {
    if (this.mark.disputed) this.history.forgetAbove(this.mark.agreed);
  }

  /** Results alone are not compared between replicas. */
  private agreeAlone(height: Height): undefined {
    if (!this.givesDigests) this.agree(height);
  }

  private rewriteOf(height: Height, { digest, results, version }: Applied, replayed: Applied): Rewrite | undefined {
    const recorded = { digest, results, version };
    if (differences(recorded, replayed).length === 0) return undefined;
    return { height, recorded, replayed, wasAgreed: height <= this.mark.agreed };
  }

  private sharedRewrite(height: Height, replayed: Applied): Rewrite | undefined {
    const { others } = this;
    if (height > others.missedUpTo) {
      const live = others.liveRewrite(height, replayed);
      if (live?.recorded.version !== undefined && replayed.version !== undefined) return live;
      // Without both versions, another state is for the vote, also where only a later digest will show it.
      if (live?.wasAgreed !== true) return undefined;
      const hasDigests = replayed.digest !== undefined && live.recorded.digest !== undefined;
      return hasDigests || !this.givesDigests || height <= this.mark.agreed ? live : undefined;
    }
    if (height <= this.provenUpTo) return undefined;
    const isOwnWord = height < this.recordedFrom && this.history.get(height) !== undefined;
    return others.sharedRewrite(height, replayed) ?? (isOwnWord ? undefined : others.carriedRewrite(height, replayed));
  }

  /**
   * The record of another sequencer becomes this store's own. A difference in a missed block may have begun at any
   * missed block before it, so what this process has recorded of those is void.
   */
  private adopt({ height, recorded }: Rewrite): void {
    const firstMissed = height > this.others.missedUpTo ? height : Math.max(this.recordedFrom, this.provenUpTo + 1);
    if (this.rewrite === undefined) this.forgetFrom(Math.min(height, firstMissed));
    this.keep(height, recorded);
  }

  private keep(height: Height, applied: Applied): void {
    const hash = this.options.store.header(height)?.hash;
    if (hash !== undefined) this.history.keep({ ...applied, height, hash });
  }

  private found(rewrite: Rewrite): void {
    if (this.rewrite !== undefined) return;
    this.note({ rewrite });
    void this.history.flush();
    this.options.emit({ type: 'alarm', code: 'STATE_DIVERGED', reason: this.obstacle!, height: rewrite.height });
    this.changed();
  }

  private lift(): void {
    this.note({ rewrite: undefined });
    this.changed();
  }

  private trust(rewrite: Rewrite): void {
    this.forgetFrom(rewrite.height);
    this.note({ rewrite: undefined, trustedFrom: this.openedAt });
    const why = `--trust-state replaces the recorded state history: ${describeRewrite(rewrite)}`;
    this.options.emit({ type: 'producer', state: 'ready', why });
  }

  private forgetFrom(height: Height): void {
    this.withdrawFrom(height);
    this.history.forgetAbove(height - 1);
  }

  private withdrawFrom(height: Height): void {
    const { agreed, revision } = this.mark;
    if (agreed >= height) this.note({ agreed: height - 1, revision: revision + 1 });
  }
}

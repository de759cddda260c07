// Compares what the child makes of a block with what was recorded for it, before any result is given, and records
// what is new (docs/EXEC.md, "History"). A record is written at once: a deploy may follow a result within a moment.
// It is this replica's own word until the replicas have agreed, and it is withdrawn when this replica is outvoted.
import type { StateHistory, Applied, HistoryMark, Rewrite } from '../../base/state-history.js';
import { describeRewrite } from '../../format/child-report.js';
import { differences } from '../../format/state-history.js';
import { isOpen, type Dispute } from '../../protocol/divergence.js';
import type { Height } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import { ResultSamples } from './result-samples.js';

export type HistoryOptions = Pick<SequencerOptions, 'store' | 'emit' | 'trustsState'>;

export class HistoryWatch {
  /** With `--trust-state`: the head of the store at the start. Otherwise 0. */
  private readonly trustedUpTo: Height;
  /** The operator's word is for the first child that applies a block, and not for a later build. */
  private appliedUpTo: Height = 0;
  /** The head of the store when the rewrite was found. Callers may have got results of the blocks up to there. */
  private answeredUpTo: Height = 0;
  /** The head of the chain when this process first saw it. It has applied the blocks above with the others. */
  private joinedAt: Height = Infinity;
  /** What it has agreed on alone since its start does not count against the records of a replica that starts later. */
  private provenUpTo: Height;
  private caughtUpTo: Height = 0;
  /** The first block that this process has recorded. Older records do not yield to what a leader shows. */
  private recordedFrom: Height = Infinity;
  private othersRewrites: readonly Rewrite[] = [];
  private givesDigests = false;
  private samples = new ResultSamples();
  /** What a leader has shown of blocks that were committed without this replica. */
  private readonly leadersRecords = new Map<Height, Applied>();

  /** `changed`: the rewrite has come or gone. */
  constructor(
    private readonly options: HistoryOptions,
    private readonly history: StateHistory,
    private readonly changed: () => void,
  ) {
    const { height } = options.store.head();
    this.trustedUpTo = options.trustsState === true ? height : 0;
    if (this.mark.agreed > height) this.withdrawFrom(height + 1);
    if (this.rewrite !== undefined && this.trustedUpTo > 0) this.trust(this.rewrite);
    this.forgetDisputed();
    this.provenUpTo = this.agreed;
  }

  get rewrite(): Rewrite | undefined {
    return this.mark.rewrite;
  }

  /** Why this state neither leads, answers nor votes. Children of earlier releases name no version, and go on. */
  get obstacle(): string | undefined {
    const { rewrite } = this;
    return rewrite?.replayed.version === undefined
      ? undefined
      : `its state is not trusted: ${describeRewrite(rewrite)}`;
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
    return this.othersRewrites.length > 0;
  }

  /** The hashes of the results of a few agreed blocks, for replicas that have no records of them. */
  get shownResults(): [Height, string][] {
    return this.samples.upTo(this.mark.agreed).flatMap((height): [Height, string][] => {
      const results = this.history.get(height)?.results;
      return results === undefined ? [] : [[height, results]];
    });
  }

  /** `fromSnapshot`: the state is that of the offered snapshot, and not one that the child had kept itself. */
  opened(height: Height, fromSnapshot: boolean): void {
    this.givesDigests = false;
    this.samples = new ResultSamples();
    this.forgetDisputed();
    if (this.rewrite !== undefined && (fromSnapshot || height < this.rewrite.height)) this.lift();
  }

  /** Returns why the results of this block must not be given. Undefined: they may. */
  judge(height: Height, applied: Applied): string | undefined {
    const isTrusted = height > this.appliedUpTo && height <= this.trustedUpTo;
    this.appliedUpTo = Math.max(this.appliedUpTo, height);
    this.givesDigests ||= applied.digest !== undefined;
    if (this.obstacle !== undefined) return this.obstacle;
    if (applied.digest === undefined && applied.results === undefined) return undefined;
    const recorded = this.history.get(height);
    const rewrite = recorded ? this.rewriteOf(height, recorded, applied) : this.sharedRewrite(height, applied);
    if (rewrite !== undefined && !isTrusted) {
      this.found(rewrite);
      return describeRewrite(rewrite);
    }
    if (applied.results !== undefined) this.samples.add(height, this.mark.agreed);
    if (rewrite !== undefined) this.trust(rewrite);
    else if (recorded !== undefined) return this.agreeAlone(height);
    else if (this.rewrite !== undefined && height <= this.answeredUpTo) return describeRewrite(this.rewrite);
    if (height <= this.joinedAt) this.caughtUpTo = height;
    this.recordedFrom = Math.min(this.recordedFrom, height);
    const hash = this.options.store.header(height)?.hash;
    if (hash !== undefined) this.history.keep({ ...applied, height, hash });
    return this.agreeAlone(height);
  }

  /** Every replica that counts has the same state after this block. */
  agree(height: Height): void {
    const { agreed, disputed } = this.mark;
    if (height > agreed && !disputed && this.obstacle === undefined) this.note({ agreed: height });
  }

  /** The verdict that the store remembers was acted on when it came, unless an earlier release gave it. */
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

  /** The head of the chain, the rewrites that the other sequencers show, and the results that a leader shows. */
  seen(head: Height, rewrites: readonly Rewrite[], shown: readonly (Applied & { height: Height })[]): void {
    this.joinedAt = Math.min(this.joinedAt, head);
    this.othersRewrites = rewrites;
    const missed = shown.filter(({ height }) => height > this.provenUpTo && height <= this.joinedAt);
    // The operator has said that this build's results are meant to differ.
    if (this.options.trustsState !== true)
      for (const { height, ...record } of missed) this.leadersRecords.set(height, record);
    for (const { height } of [...rewrites, ...missed]) {
      const own = this.history.get(height);
      const shared =
        own && this.sharedRewrite(height, { digest: own.digest, results: own.results, version: own.version });
      if (shared !== undefined) this.contradicts(shared);
    }
  }

  /** This state differs from the history that another replica has recorded, where this store has none. */
  contradicts(rewrite: Rewrite): void {
    if (this.rewrite !== undefined) return;
    this.withdrawFrom(rewrite.height);
    this.history.forgetAbove(rewrite.height - 1);
    this.found(rewrite);
  }

  /** Another replica has this state after this block, and stands for it. A record that nobody agreed on yields. */
  vouchedFor(height: Height): void {
    const { rewrite } = this;
    this.provenUpTo = Math.max(this.provenUpTo, height);
    if (rewrite === undefined || rewrite.wasAgreed || rewrite.height > height) return;
    this.history.forgetAbove(this.mark.agreed);
    this.lift();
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

  /** A store without records, such as a new one, is no way around the records of the others. */
  private sharedRewrite(height: Height, replayed: Applied): Rewrite | undefined {
    if (height <= this.provenUpTo || height > this.joinedAt) return undefined;
    const theirs = this.othersRewrites.find(
      (other) =>
        other.height === height &&
        (other.wasAgreed || other.recorded.version !== replayed.version) &&
        differences(other.recorded, replayed).length > 0 &&
        differences(other.replayed, replayed).length === 0,
    );
    if (theirs !== undefined) return { ...theirs, replayed };
    const isOwnWord = height < this.recordedFrom && this.history.get(height) !== undefined;
    const recorded = isOwnWord ? undefined : this.leadersRecords.get(height);
    if (recorded === undefined || replayed.version === undefined || replayed.version === recorded.version)
      return undefined;
    return differences(recorded, replayed).length > 0 ? { height, recorded, replayed, wasAgreed: true } : undefined;
  }

  private found(rewrite: Rewrite): void {
    if (this.rewrite !== undefined) return;
    this.answeredUpTo = this.options.store.head().height;
    this.note({ rewrite });
    void this.history.flush();
    const reason = this.obstacle ?? `it gives no results for blocks that changed: ${describeRewrite(rewrite)}`;
    this.options.emit({ type: 'alarm', code: 'STATE_DIVERGED', reason, height: rewrite.height });
    this.changed();
  }

  private lift(): void {
    this.note({ rewrite: undefined });
    this.changed();
  }

  private trust(rewrite: Rewrite): void {
    this.withdrawFrom(rewrite.height);
    this.history.forgetAbove(rewrite.height - 1);
    this.note({ rewrite: undefined });
    const why = `--trust-state replaces its history: ${describeRewrite(rewrite)}`;
    this.options.emit({ type: 'producer', state: 'ready', why });
  }

  private withdrawFrom(height: Height): void {
    const { agreed, revision } = this.mark;
    if (agreed >= height) this.note({ agreed: height - 1, revision: revision + 1 });
  }
}

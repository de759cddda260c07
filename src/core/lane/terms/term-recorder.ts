// Records this sequencer's terms in the term log, and logs every leader change of the lane. It works on timers through
// the host's schedule, so that it delays neither a commit nor a failover.
import { SeqError } from '../../errors/errors.js';
import type { Cancel } from '../../ports/schedule.js';
import { TIMES } from '../../timings/times.js';
import type { ChainStore, NodePort } from '../../ports/ports.js';
import {
  readTermRecords,
  writeTermRecord,
  type Stamp,
  type TermRecord,
} from '../../format/node-records/term-record.js';
import { backoffMs } from '../../protocol/backoff.js';
import type { TermEnd } from '../../protocol/term-codes.js';
import type { Epoch, Header, HeadFacts, Height } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import { storedTerms } from '../stored-terms.js';
import { leaderChanges, type KnownLeader } from './leader-changes.js';
import { recentFailovers, type RecentFailovers } from './recent-failovers.js';
import { ReplicatedLog } from './replicated-log.js';

/** A follower gives the new leader this long to write its record. Failed exchanges are retried with this backoff. */
const RETRY = { firstMs: 300, mostMs: 60_000 };
/** After this many exchanges without the current leader's record, the store's blocks describe its term. */
const ATTEMPTS_FOR_RECORD = 3;
/** The holder of the lock may never commit a block. */
const MAX_ATTEMPTS_TO_LOG = 10;
const MAX_UNLOGGED = 8;
/** Covers the blocks that a promotion adopts without learning their epoch. */
const STAMPED_BLOCKS = 16;

interface OwnTerm {
  epoch: Epoch;
  /** What the nodes held when the term claimed them. */
  claimedHeads: readonly HeadFacts[];
  first?: Header;
  last?: Header;
  isStartRecorded: boolean;
}

export class TermRecorder {
  /** As of the last exchange. */
  failovers: RecentFailovers | undefined;
  private readonly log: ReplicatedLog;
  private own: OwnTerm | null = null;
  /** The terms that have held the lease and are not logged yet, oldest first. */
  private unlogged: KnownLeader[] = [];
  /** Undefined until the first probe. The leader that this probe shows is not a change. */
  private logged: KnownLeader | null | undefined;
  private attempts = 0;
  private cancel: Cancel = () => {};
  private isStopped = false;

  constructor(
    private readonly options: SequencerOptions,
    nodes: () => readonly NodePort[],
    private readonly chainTime: () => number,
  ) {
    const { identity, store, schedule } = options;
    this.log = new ReplicatedLog('terms', { identity, store, nodes, timeoutMs: schedule.times.termCallMs });
  }

  /** Called after each probe of a follower. */
  observed(leader: { id: string; epoch: Epoch } | null): void {
    const seen = leader && { leader: leader.id, epoch: leader.epoch };
    if (this.logged === undefined) this.logged = seen;
    if (seen === null || seen.epoch <= ((this.unlogged.at(-1) ?? this.logged)?.epoch ?? 0)) return;
    this.noteLeader(seen);
    this.restart(RETRY.firstMs);
  }

  /** A term of this sequencer has started to lead. `renewedBecause`: it continues the previous term. */
  began(epoch: Epoch, claimedHeads: readonly HeadFacts[], renewedBecause: string | undefined): void {
    if (renewedBecause !== undefined) this.recordEnd({ code: 'RENEW', reason: renewedBecause });
    this.own = { epoch, claimedHeads, isStartRecorded: false };
    this.noteLeader({ leader: this.options.id, epoch });
  }

  /** This sequencer has committed a block. It produced the block itself if its term has begun to lead. */
  committed({ height, hash, parent, timestamp }: Header, epoch: Epoch): void {
    const { own } = this;
    if (own?.epoch !== epoch) return;
    own.last = { height, hash, parent, timestamp };
    if (own.first) return;
    own.first = own.last;
    this.restart(this.options.schedule.times.announceMs);
  }

  /** The leader has claimed a node, which may have lost its log. */
  nodeClaimed(): void {
    if (this.own?.first) this.restart(this.options.schedule.times.announceMs);
  }

  /** Call this right after the release of the locks was sent, so that the successor finds the record. */
  async ended(end: TermEnd, detail: string): Promise<void> {
    if (this.own === null) return;
    this.recordEnd(end, detail);
    await this.log.publish(TIMES.releaseLimitMs).catch(ignoreStoreError);
  }

  stop(): void {
    this.isStopped = true;
    this.cancel();
  }

  private noteLeader(leader: KnownLeader): void {
    this.unlogged = [...this.unlogged.filter(({ epoch }) => epoch < leader.epoch), leader].slice(-MAX_UNLOGGED);
  }

  private restart(afterMs: number): void {
    this.attempts = 0;
    this.exchangeAfter(afterMs);
  }

  private exchangeAfter(ms: number): void {
    const { clock, schedule } = this.options;
    this.cancel();
    if (!this.isStopped)
      this.cancel = clock.after(ms, () => void schedule.termLog(() => this.exchange().catch(ignoreStoreError)));
  }

  private async exchange(): Promise<void> {
    if (this.isStopped) return;
    this.recordStart();
    const attempt = ++this.attempts;
    const { texts, reachedAll } = await this.log.exchange();
    if (this.isStopped) return;
    const records = readTermRecords(texts, this.options.identity.cluster);
    this.failovers = recentFailovers(records, this.chainTime());
    this.logChanges(records, attempt >= ATTEMPTS_FOR_RECORD);
    const isUnlogged = this.unlogged.length > 0 && attempt < MAX_ATTEMPTS_TO_LOG;
    // Another exchange is already planned if the attempts were reset meanwhile.
    if (this.attempts === attempt && (isUnlogged || (this.own !== null && !reachedAll)))
      this.exchangeAfter(backoffMs(RETRY, attempt + 1));
  }

  private logChanges(records: readonly TermRecord[], isRecordOverdue: boolean): void {
    const { identity, timing, store, emit } = this.options;
    const seen = this.unlogged;
    const awaitedEpoch = isRecordOverdue ? Infinity : (seen.at(-1)?.epoch ?? 0);
    const needsStore = seen.some(({ epoch }) => epoch < awaitedEpoch);
    const stored = needsStore ? storedTerms(store, Infinity, seen.length) : [];
    const { changes, last } = leaderChanges({
      cluster: identity.cluster,
      ttlMs: timing.ttlMs,
      records,
      last: this.logged ?? null,
      seen,
      stored: stored.filter(({ epoch }) => epoch < awaitedEpoch),
    });
    this.logged = last;
    this.unlogged = seen.filter(({ epoch }) => epoch > (last?.epoch ?? 0));
    for (const change of changes) emit({ type: 'leader-changed', ...change });
  }

  private recordStart(): void {
    const { id, identity } = this.options;
    const { own } = this;
    if (!own?.first || own.isStartRecorded) return;
    own.isStartRecorded = true;
    const { height, timestamp } = own.first;
    this.add({
      kind: 'start',
      cluster: identity.cluster,
      epoch: own.epoch,
      leader: id,
      height,
      timestamp,
      parentTimestamp: this.headerAt(height - 1)?.timestamp ?? null,
      stamps: this.stampsBelow(own, own.first),
    });
  }

  /** The highest block of each earlier epoch just below the term's first block. */
  private stampsBelow({ epoch: ownEpoch, claimedHeads }: OwnTerm, first: Header): Stamp[] {
    const stamps = new Map<Epoch, Stamp>();
    for (let height = first.height - 1; height >= first.height - STAMPED_BLOCKS; height--) {
      const header = this.headerAt(height);
      if (!header) break;
      const onNodes = claimedHeads.filter(({ headHash }) => headHash === header.hash).map(({ headEpoch }) => headEpoch);
      for (const epoch of [header.epoch, ...onNodes])
        if (epoch > 0 && epoch !== ownEpoch && !stamps.has(epoch)) stamps.set(epoch, [epoch, height, header.timestamp]);
    }
    return [...stamps.values()];
  }

  private headerAt(height: Height): ReturnType<ChainStore['header']> {
    try {
      return this.options.store.header(height);
    } catch (error) {
      return ignoreStoreError(error);
    }
  }

  private recordEnd({ code, reason }: TermEnd, detail = ''): void {
    const { id, identity } = this.options;
    if (this.own === null) return;
    this.recordStart();
    const { epoch, last: { height, timestamp } = { height: 0, timestamp: 0 } } = this.own;
    const at = Math.floor(this.chainTime());
    this.add({
      kind: 'end',
      cluster: identity.cluster,
      epoch,
      leader: id,
      height,
      timestamp,
      code,
      reason,
      detail,
      at,
    });
    this.own = null;
  }

  private add(record: TermRecord): void {
    this.log.add(writeTermRecord(record));
  }
}

/** The commit path and the scrub report a damaged or closed store. The term log does without it. */
function ignoreStoreError(error: unknown): undefined {
  if (error instanceof SeqError) return undefined;
  throw error;
}

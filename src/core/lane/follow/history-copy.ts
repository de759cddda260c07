// A new store without `--keep` copies the chain from block 1, and a move copies all that `--keep` wants (docs/DISK.md).
// This file decides when the store skips old blocks instead. A store is never backfilled, so a brief outage of a source
// or of the leader must not cause a skip.
import type { HistorySkipCause } from '../../base/events.js';
import { PeerBusy } from '../../base/peer-port.js';
import type { Clock, CommittedBlock } from '../../base/ports.js';
import { factOf, feedOf } from '../../format/presence.js';
import type { BlockUnavailable } from '../../nodes/block-source.js';
import { admittedViews, leaderOf, type ProbeResult } from '../../nodes/probe.js';
import type { Height } from '../../protocol/types.js';
import { estimateStoredBytes, type DiskBudget } from './disk-budget.js';

/** Long enough for the restart of a peer. */
const SOURCE_TIMEOUT_MS = 30_000;
/** How long the copy may keep a lane without a leader. Another sequencer with a current store may be about to lead. */
const LEADERLESS_TIMEOUT_MS = { alone: 2000, withCandidate: 10_000 };

export class HistoryCopy {
  /** Every feed seen with a current store. A restarting peer has no presence record, but still has its blocks. */
  readonly peers = new Set<string>();
  private leaderless: { since: number; timeoutMs: number } | undefined;
  /** For each block that could not be read, the time of the first failure. */
  private readonly failingSince = new Map<Height, number>();
  /** The read that is in progress. Verification sees every block before the first one is stored. */
  private pass: { since: number; height: Height; reservedBytes: number; fits: boolean } | undefined;

  constructor(
    private readonly id: string,
    private readonly clock: Clock,
    private readonly budget: DiskBudget,
  ) {}

  probed(seen: ProbeResult, quorum: number): void {
    const views = admittedViews(seen);
    const current = views
      .flatMap(({ sequencers }) => sequencers)
      .filter((one) => one.id !== this.id && one.height > 0 && factOf(one, 'margin') !== 'outside');
    for (const one of current) this.peers.add(feedOf(one));
    // Without a quorum, or during a hold, a shorter copy would not give the lane a leader.
    const isVacant = views.filter(({ hold }) => !hold).length >= quorum && leaderOf(seen, quorum) === null;
    const hasCandidate = current.some(({ role }) => role !== 'stopping');
    const timeoutMs = LEADERLESS_TIMEOUT_MS[hasCandidate ? 'withCandidate' : 'alone'];
    this.leaderless = isVacant ? { since: this.leaderless?.since ?? this.clock.now(), timeoutMs } : undefined;
  }

  recordRead({ height, data }: CommittedBlock): void {
    const pass = (this.pass ??= { since: this.clock.now(), height: 0, reservedBytes: 0, fits: true });
    this.failingSince.delete(height);
    if (height <= pass.height) return;
    const bytes = estimateStoredBytes(data.length);
    pass.height = height;
    pass.reservedBytes += bytes;
    pass.fits = this.budget.reserve(bytes);
    // Otherwise the other lanes would also find the disk full, before this one has ended its read.
    if (!pass.fits) this.release(Infinity);
  }

  recordStored({ data }: CommittedBlock): void {
    const bytes = estimateStoredBytes(data.length);
    this.release(bytes);
    this.budget.recordWrite(bytes);
  }

  recordFailure({ height, faults }: BlockUnavailable): void {
    // The lanes of a fleet compete for a peer's feeds, and each gets one eventually.
    if (faults.some(({ error }) => error instanceof PeerBusy)) this.failingSince.delete(height);
    else if (!this.failingSince.has(height)) this.failingSince.set(height, this.clock.now());
  }

  endPass(): void {
    this.release(Infinity);
    this.pass = undefined;
  }

  /** Why the read that is in progress should stop. Only a start from a snapshot trades history for a leader. */
  causeToSkip(hasSnapshot: boolean): HistorySkipCause | undefined {
    if (this.pass === undefined) return undefined;
    if (!this.pass.fits) return 'no-space';
    return hasSnapshot && this.isLeaderOverdue(this.pass.since) ? 'no-leader' : undefined;
  }

  /** Why to continue without this block. Undefined while a source that has failed may still supply it. */
  causeToGiveUp({ height, faults }: BlockUnavailable): HistorySkipCause | undefined {
    const failingMs = this.clock.now() - (this.failingSince.get(height) ?? Infinity);
    if (faults.every(({ kind }) => kind !== 'failed') || failingMs >= SOURCE_TIMEOUT_MS) return 'no-source';
    return this.isLeaderOverdue(-Infinity) ? 'no-leader' : undefined;
  }

  private isLeaderOverdue(countedFrom: number): boolean {
    const { leaderless, clock } = this;
    return leaderless !== undefined && clock.now() - Math.max(leaderless.since, countedFrom) >= leaderless.timeoutMs;
  }

  private release(maxBytes: number): void {
    if (this.pass === undefined) return;
    const bytes = Math.min(maxBytes, this.pass.reservedBytes);
    this.pass.reservedBytes -= bytes;
    this.budget.release(bytes);
  }
}

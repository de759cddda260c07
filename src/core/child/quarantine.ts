// The lanes that have crashed or hung the child that all lanes share (docs/EXEC.md, "Version 2"). The next child would
// fail at the same request and interrupt every other lane again, so such a lane is reopened at growing intervals.
import type { Clock } from '../ports/ports.js';
import type { Request, RequestKind } from './pending-requests.js';

const FIRST_PAUSE_MS = 30_000;
const GROWTH = 4;
const MAX_PAUSE_MS = 3_600_000;
/** A crash may come from an outage of a system that the child uses, so the lane is retried sooner than after a hang. */
const MAX_CRASH_PAUSE_MS = 300_000;
/** But the other lanes must get to serve for much longer than it takes to load them again. */
const PAUSE_PER_RELOAD = 10;
/** The time to detect a hang, to start a new child, and for its sequencer to become a ready standby. */
const RECOVERY_MS = 15_000;

export class Quarantine {
  /** One of these lanes has caused a failure of the child. */
  private readonly suspects = new Set<string>();
  private readonly lanes = new Map<string, { kind: RequestKind; pauseMs: number; until: number; attemptMs: number }>();

  constructor(private readonly clock: Clock) {}

  suspect(lane: string): void {
    this.suspects.add(lane);
  }

  isSuspect(lane: string): boolean {
    return this.suspects.has(lane) || this.lanes.has(lane);
  }

  /** The first crash costs no pause, because it may have come from outside. */
  strike({ lane, kind, timeoutMs }: Request, how: 'hang' | 'crash', reloadMs: number): void {
    // These are not repeated by a reopened lane. Queries and items are set aside, and snapshots have their own
    // schedule.
    if (kind === 'query' || kind === 'produce' || kind === 'snapshot') return;
    const before = this.lanes.get(lane)?.pauseMs;
    const maxMs = how === 'hang' ? MAX_PAUSE_MS : Math.max(MAX_CRASH_PAUSE_MS, PAUSE_PER_RELOAD * reloadMs);
    const next = Math.min(MAX_PAUSE_MS, maxMs, Math.max(FIRST_PAUSE_MS, (before ?? 0) * GROWTH));
    const pauseMs = before === undefined && how === 'crash' ? 0 : next;
    // The next timeout of a block is up to twice as long.
    const attemptMs = how === 'hang' && kind === 'committed' ? 2 * timeoutMs + RECOVERY_MS + reloadMs : 0;
    this.lanes.set(lane, { kind, pauseMs, until: this.clock.now() + pauseMs, attemptMs });
  }

  /**
   * How long the lane stays closed from now on. All replicas hang at the same block at the same time, so they try again
   * in the order of their `rank`. The other lanes then have a standby whose child is free.
   */
  remainingMs(lane: string, rank = 0): number {
    const found = this.lanes.get(lane);
    return found === undefined ? 0 : Math.max(0, found.until + rank * found.attemptMs - this.clock.now());
  }

  /** A digest is only requested after the lane has caught up, so catching up does not clear a failure at one. */
  caughtUp(lane: string): void {
    this.suspects.delete(lane);
    if (this.lanes.get(lane)?.kind !== 'digest') this.lanes.delete(lane);
  }

  digested(lane: string): void {
    if (this.lanes.get(lane)?.kind === 'digest') this.lanes.delete(lane);
  }
}

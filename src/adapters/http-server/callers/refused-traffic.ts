// Finds the lanes whose steady submissions have turned into refusals, whatever the error (docs/LOAD.md). Refusals alone
// prove nothing, because anybody can send bad requests to an idle lane. Pure.
import type { RefusedLane } from '../../../core/format/heartbeat/host-reports.js';

/** Traffic is steady with this many receipts over this time, unless it pauses for longer than `maxGapMs`. */
const STEADY = { minRequests: 5, minDurationMs: 5000, maxGapMs: 120_000 };
const REFUSED = { minRequests: 3, minDurationMs: 15_000, minGapMs: 15_000 };
/** Refusals may be this many of the traffic's average intervals apart. */
const MAX_GAP_INTERVALS = 3;
/** Callers that have been refused may back off or restart, and come back within this time. */
const RETURN_MS = 600_000;
/** The bad requests that accompanied the receipts may go on without them. More than these must be refused. */
const MIN_RATE_INCREASE = 1.5;
const MAX_REPORTED = 16;

interface Series {
  firstAt: number;
  lastAt: number;
  requests: number;
}

interface Traffic {
  receipts: Series;
  /** The refusals between the first receipt and the last one, and those since. */
  refusedBefore: number;
  refusedSince: number;
  /** The current series of refusals, if it has taken the place of the receipts. */
  refusals: (Series & { code: string }) | undefined;
  /** When the callers were last known to be there. */
  seenAt: number;
  wasReported: boolean;
}

export class RefusedTraffic {
  /** Only a receipt adds a lane, so strangers cannot fill this. */
  readonly #lanes = new Map<string, Traffic>();

  recordReceipt(lane: string, now: number): void {
    const traffic = this.#lanes.get(lane);
    // The refusals of an incident are no background to compare the next incident with.
    if (traffic === undefined || traffic.wasReported || now - traffic.receipts.lastAt > STEADY.maxGapMs) {
      const receipts = { firstAt: now, lastAt: now, requests: 1 };
      const counts = { refusedBefore: 0, refusedSince: 0, refusals: undefined };
      this.#lanes.set(lane, { receipts, ...counts, seenAt: now, wasReported: false });
      return;
    }
    traffic.receipts.requests += 1;
    traffic.receipts.lastAt = traffic.seenAt = now;
    traffic.refusedBefore += traffic.refusedSince;
    traffic.refusedSince = 0;
    traffic.refusals = undefined;
  }

  /** Takes the times of earlier commits for receipts. The callers may have been waiting for this process until now. */
  recordHistory(lane: string, committedAt: readonly number[], now: number): void {
    if (this.#lanes.has(lane) || now - (committedAt.at(-1) ?? -Infinity) > STEADY.maxGapMs) return;
    for (const at of committedAt) this.recordReceipt(lane, at);
    this.#lanes.get(lane)!.seenAt = now;
  }

  recordRefusal(lane: string, code: string, now: number): void {
    const traffic = this.#lanes.get(lane);
    if (traffic === undefined) return;
    const isExpected = now - traffic.seenAt <= (traffic.wasReported ? RETURN_MS : maxGapMs(traffic));
    // An operator has asked for a freeze, and its callers only wait.
    if (code === 'LANE_FROZEN') {
      if (isExpected) traffic.seenAt = now;
      traffic.refusals = undefined;
      return;
    }
    traffic.refusedSince += 1;
    if (!isExpected) return;
    traffic.seenAt = now;
    const { firstAt = now, requests = 0 } = currentRefusals(traffic, now) ?? {};
    traffic.refusals = { firstAt, lastAt: now, requests: requests + 1, code };
  }

  /** Undefined without any. */
  endPeriod(now: number): RefusedLane[] | undefined {
    const rows: RefusedLane[] = [];
    for (const [lane, traffic] of this.#lanes) {
      if (now - traffic.seenAt > RETURN_MS) this.#lanes.delete(lane);
      const refusals = currentRefusals(traffic, now);
      if (refusals === undefined || !haveReplacedReceipts(refusals, traffic)) continue;
      traffic.wasReported = true;
      rows.push({ lane, code: refusals.code, forMs: Math.round(durationMs(refusals)) });
    }
    return rows.length === 0 ? undefined : rows.slice(0, MAX_REPORTED);
  }
}

function currentRefusals(traffic: Traffic, now: number): Traffic['refusals'] {
  const { refusals } = traffic;
  return refusals && now - refusals.lastAt <= maxGapMs(traffic) ? refusals : undefined;
}

function haveReplacedReceipts(refusals: Series, { receipts, refusedBefore }: Traffic): boolean {
  if (receipts.requests < STEADY.minRequests || durationMs(receipts) < STEADY.minDurationMs) return false;
  if (refusals.requests < REFUSED.minRequests || durationMs(refusals) < REFUSED.minDurationMs) return false;
  return (refusals.requests - 1) / durationMs(refusals) > (MIN_RATE_INCREASE * refusedBefore) / durationMs(receipts);
}

function maxGapMs({ receipts }: Traffic): number {
  const intervalMs = durationMs(receipts) / Math.max(1, receipts.requests - 1);
  return Math.max(REFUSED.minGapMs, MAX_GAP_INTERVALS * intervalMs);
}

function durationMs({ firstAt, lastAt }: Series): number {
  return lastAt - firstAt;
}

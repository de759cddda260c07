// Limits the open feeds. Each kind of reader has slots of its own, so consumers cannot keep a standby or a backup from
// its blocks.
import { unavailable } from '../../../core/routing/envelope.js';
import type { HttpLimits } from '../limits/limits.js';
import { Shares } from '../limits/shares.js';

/**
 * - `consumer`: reads items, or follows blocks live.
 * - `replication`: a sequencer or a backup that says so in a header.
 * - `range`: reads blocks that exist already, or reads from the backup.
 */
export const FEED_KINDS = ['consumer', 'replication', 'range'] as const;
export type FeedKind = (typeof FEED_KINDS)[number];

/** Lanes have different limits, so a slot is counted as a fraction of this. */
const LANE_WEIGHT = 2 ** 30;
const RETRY_AFTER_MS = 5000;

export class FeedSlots {
  /** Feeds of all kinds that are being served. */
  open = 0;
  readonly #shares = { consumer: new Shares(), replication: new Shares(), range: new Shares() };

  constructor(private readonly onRefused: (kind: FeedKind) => void) {}

  /** Returns the function that frees the slot, which may be called twice. Throws 503 TOO_MANY_FEEDS. */
  take(kind: FeedKind, lane: string, limits: HttpLimits): () => void {
    const max = kind === 'consumer' ? limits.maxFeeds : limits.maxRangeFeeds;
    const shares = this.#shares[kind];
    let weight = Math.floor(LANE_WEIGHT / max);
    if (!shares.hasRoom(lane, weight, LANE_WEIGHT)) {
      this.onRefused(kind);
      const why = `a sequencer serves at most ${max} ${kind} feeds of a lane, and fewer while other lanes are busy`;
      throw unavailable('TOO_MANY_FEEDS', `all ${kind} feeds of this lane are in use`, why, RETRY_AFTER_MS);
    }
    shares.add(lane, weight);
    return () => {
      shares.add(lane, -weight);
      weight = 0;
    };
  }
}

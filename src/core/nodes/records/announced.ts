// Reads the heights that sequencers have announced. A sequencer writes its record to every node. So an announcement
// counts only when q nodes show a record that reaches the height and has a normal expiry. A record on one node alone,
// or one that was written by hand and never expires, must not keep every sequencer from leading.
import { factOf } from '../../format/heartbeat/presence.js';
import type { Height, NodeView, Presence } from '../../protocol/types.js';

export interface Announced {
  id: string;
  /** 0: nothing is announced. */
  height: Height;
}

/** A record is renewed every poll and lives for four polls, and at least this long. */
export const RECORD_TTL_MS = 3000;
const COUNTDOWN_SLACK_MS = 100;

/** How long the record lives without a renewal. A record need not state it. */
export function recordTtl(record: Pick<Presence, 'extra'>): number {
  return factOf(record, 'recordTtlMs') ?? RECORD_TTL_MS;
}

/** False for one that expires later than any record can: a server's clock has stepped, or somebody wrote it by hand. */
export function expiresAsRecordsDo(presence: Pick<Presence, 'pttlMs' | 'extra'>): boolean {
  const told = factOf(presence, 'recordTtlMs') ?? Infinity;
  return presence.pttlMs >= 0 && presence.pttlMs <= told + COUNTDOWN_SLACK_MS;
}

/** The highest block that a sequencer other than `except` has announced to q nodes. `views`: admitted nodes. */
export function highestAnnounced(
  views: readonly Pick<NodeView, 'sequencers'>[],
  quorum: number,
  except?: string,
): Announced {
  const told = new Map<string, Height[]>();
  for (const { sequencers } of views)
    for (const presence of sequencers)
      if (presence.id !== except && expiresAsRecordsDo(presence))
        told.getOrInsert(presence.id, []).push(presence.height);
  let most: Announced = { id: '', height: 0 };
  for (const [id, heights] of told) {
    const height = heights.sort((a, b) => b - a)[quorum - 1] ?? 0;
    if (height > most.height) most = { id, height };
  }
  return most;
}

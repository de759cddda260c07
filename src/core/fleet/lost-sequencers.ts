// Tells backfills and leaders that a stopped sequencer's store is lost (docs/RECOVERY.md, "Forgetting a store"). The
// declaration is a final record in each lane, so it needs no roster, and ends when that sequencer runs again.
import { mapConcurrently } from '../base/concurrency.js';
import { EXIT, SeqError } from '../errors/errors.js';
import { advice, seq } from '../errors/steps.js';
import { LANES_AT_ONCE } from './lanes-held.js';
import { FINAL_RECORD_TTL_MS, forgottenRecord, isForgotten } from '../format/heartbeat/final-record.js';
import { factOf, isOrder } from '../format/heartbeat/presence.js';
import { askAll } from '../nodes/ask-all.js';
import { findLane, memberViews, openFound, type FoundLane, type LaneAccess } from '../nodes/discovery/find-lane.js';
import { quorumOf } from '../protocol/quorum.js';
import { DEFAULT_LANE } from '../text/default-lane.js';
import { namesText } from '../text/names-text.js';

export interface LaneSequencers {
  found: FoundLane;
  /** Those that have a heartbeat. The other lists leave them out. */
  running: string[];
  /** Those that the nodes list, or that were declared lost already. */
  stopped: string[];
  /** Those of `stopped` that were not declared lost. */
  expected: string[];
  /** Those that a running sequencer waits for, with its backfill or with blocks that it holds on the nodes. */
  awaited: string[];
}

/** One sequencer in one lane. */
export interface LostSequencer {
  id: string;
  found: FoundLane;
}

export function readSequencers(access: LaneAccess, lanes: readonly string[]): Promise<LaneSequencers[]> {
  return mapConcurrently([...new Set(lanes)], LANES_AT_ONCE, async (lane) => {
    const found = await findLane(access, lane);
    const views = memberViews(found);
    const heartbeats = views.flatMap(({ sequencers }) => sequencers);
    const running = heartbeats.map(({ id }) => id);
    const notRunning = (ids: string[]): string[] =>
      [...new Set(ids)].filter((id) => !running.includes(id) && !isOrder({ id }));
    const listed = views.flatMap(({ absent = [], forgotten = [] }) => [...absent, ...forgotten].map(({ id }) => id));
    const awaited = heartbeats.flatMap((one) => [
      ...(factOf(one, 'backfillAwaits') ?? []),
      ...(factOf(one, 'unlistedStandbys') ?? []),
    ]);
    const stopped = notRunning(listed);
    const expected = stopped.filter((id) => !isForgotten(views, id));
    return { found, running, stopped, expected, awaited: notRunning(awaited) };
  });
}

/** Throws OUTCOME_UNKNOWN unless a quorum of each lane has the record. */
export async function declareLost(access: LaneAccess, lost: readonly LostSequencer[]): Promise<void> {
  const missed = await mapConcurrently(lost, LANES_AT_ONCE, async ({ id, found }) => {
    const presence = forgottenRecord(id, memberViews(found));
    const call = { script: 'announce', presence, ttlMs: FINAL_RECORD_TTL_MS } as const;
    await using nodes = await openFound(access, found);
    const replies = await askAll(nodes, (node) => node.call(call, access.limitMs), access);
    const isRecorded = replies.filter(({ outcome }) => outcome === 'accepted').length >= quorumOf(nodes.length);
    return isRecorded ? [] : [found.lane === DEFAULT_LANE ? 'the default lane' : `lane ${found.lane}`];
  });
  if (missed.flat().length === 0) return;
  throw new SeqError({
    code: 'OUTCOME_UNKNOWN',
    exit: EXIT.outcomeUnknown,
    message: `no quorum of the nodes has recorded the loss in ${namesText([...new Set(missed.flat())])}`,
    why: 'until they learn of the loss, leaders hold blocks for the store, and backfills wait for it',
    changed: 'unknown',
    next: [seq('status'), advice('then run the same command again')],
    retryable: true,
  });
}

// The feed of a lane that the store holds and the process does not run (docs/HTTP.md, "Removed lanes"). It never waits
// for a block, and ends without an error only at the requested height or at the lane's recorded final block.
import type { FastifyRequest } from 'fastify';
import { SeqError } from '../../../core/errors/errors.js';
import type { SnapshotSource } from '../../../core/ports/snapshots.js';
import { hasEnded } from '../../../core/fleet/entries.js';
import { cursorLost, type Cursor } from '../../../core/format/chain/cursor.js';
import type { LaneDirectory, StoredLane } from '../../../core/host/directory.js';
import { REPLICATION_HEADER } from '../../../core/sequencer-api/peer-feed.js';
import type { Hash, Height } from '../../../core/protocol/types.js';
import { failureFrom, HttpError, unavailable } from '../../../core/routing/envelope.js';
import { RELAY_HEADER } from '../../../core/routing/leader-port.js';
import type { FeedSource } from './feed.js';
import { laneInPath } from '../lanes.js';
import type { RequestParameters } from '../request-parameters.js';

/**
 * Undefined if the request is for a running lane, or gets the usual 404. The copy of a lane that still exists may be
 * outdated, so it is served only for a catch-up, which verifies the blocks against the nodes.
 */
export async function findStoredLane(
  parameters: RequestParameters,
  directory: LaneDirectory,
): Promise<StoredLane | undefined> {
  const { request } = parameters;
  const isCatchUp = request.headers[REPLICATION_HEADER] !== undefined && parameters.has('to');
  const lane = laneInPath(request);
  if (lane === undefined || (directory.get(lane) !== undefined && !directory.isClosed(lane))) return undefined;
  if (!parameters.get('removed') && !isCatchUp) return undefined;
  const stored = await openStored(lane, directory);
  // A relay asks the next process instead.
  if (stored && RELAY_HEADER in request.headers && lacksFinalBlock(stored)) throw incomplete(stored);
  return isCatchUp || hasEnded(stored?.entry) ? stored : undefined;
}

/** The snapshots of an old copy. Only a sequencer gets them, because it checks them against the chain. */
export async function findStoredSnapshots(
  request: FastifyRequest,
  directory: LaneDirectory,
): Promise<SnapshotSource | undefined> {
  const lane = laneInPath(request);
  if (!lane || !(REPLICATION_HEADER in request.headers) || directory.get(lane) !== undefined) return undefined;
  const stored = await openStored(lane, directory);
  return stored?.entry?.state === 'open' ? stored.snapshots : undefined;
}

async function openStored(lane: string, directory: LaneDirectory): Promise<StoredLane | undefined> {
  return directory.openStored?.(lane).catch((error: unknown) => {
    if (!(error instanceof SeqError)) throw error;
    throw unavailable(error.code, error.message, error.why);
  });
}

export function lacksFinalBlock({ entry, height }: StoredLane): boolean {
  return height < (entry?.finalBlock?.height ?? 0);
}

export function storedSource(stored: StoredLane): FeedSource {
  return {
    status: () => stored,
    async *follow(from) {
      yield* stored.read(from);
      throw incomplete(stored);
    },
  };
}

/** Throws unless the store's chain agrees with the lane's final block and with the cursor. */
export function requireOnStoredChain(stored: StoredLane, cursor: Cursor | undefined): void {
  const final = stored.entry?.finalBlock;
  const hasFinal = final !== undefined && final.height <= stored.height;
  if (hasFinal && final.height > 0 && !hashAt(stored, final.height)?.startsWith(final.hashPrefix))
    throw askAnother(stored, `its block ${final.height} is not the lane's final block`);
  if (cursor === undefined) return;
  const hash = hashAt(stored, cursor.height);
  if (hash === cursor.hash) return;
  // Only the complete chain proves that a cursor is lost.
  if (!hasFinal) throw askAnother(stored, `it does not have the cursor's block ${cursor.height}`);
  throw new HttpError({ ...failureFrom(cursorLost(cursor, hash ? { hash } : { head: final.height })), status: 409 });
}

function hashAt(stored: StoredLane, height: Height): Hash | undefined {
  const [block] = stored.read(height);
  return block?.hash;
}

function incomplete(stored: StoredLane): HttpError {
  const { lane, entry, height } = stored;
  if (entry?.state !== 'removed')
    return askAnother(stored, `it ends at block ${height}, and the lane has no final block yet`);
  if (entry.finalBlock) return askAnother(stored, `it ends at block ${height} of ${entry.finalBlock.height}`);
  return new HttpError({
    status: 404,
    code: 'LANE_REMOVED',
    message: `this store has lane ${lane} up to block ${height}, and the lane's final height is unknown`,
    why: 'an earlier release removed the lane, or its removal was interrupted',
    next: ['ask the other processes, which may have later blocks'],
    retryable: false,
    facts: { head: height },
  });
}

function askAnother({ lane }: StoredLane, why: string): HttpError {
  const { failure } = unavailable('STATE_NOT_READY', `this store's copy of lane ${lane} may be incomplete`, why);
  return new HttpError({ ...failure, next: ['send the same request to another process, or again later'] });
}

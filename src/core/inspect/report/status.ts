// Reads everything that `seq status` shows, for one lane or many.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import { readLocks } from '../../nodes/keep-locks.js';
import type { Agreed } from '../../protocol/lock.js';
import type { LocksView } from '../../protocol/types.js';
import type { ClusterReading, Scope } from '../survey/scope.js';
import { addRecordedAges } from './event-log.js';

export interface Status extends ClusterReading {
  /** Null when they are unknown, or when a named lane was asked about. */
  locks: Agreed<LocksView> | null;
}

export async function readStatus(scope: Scope): Promise<Status> {
  const { identity, nodes, views, nodeTimeoutMs: limitMs, clock } = scope.cluster;
  const isBundle = nodes.some(({ recordedRttMs }) => recordedRttMs !== undefined);
  // A node that has cost its timeout once is not waited for again.
  const answering = nodes.filter(({ id }) => views.get(id)?.outcome === 'accepted');
  const [locks, reading] = await Promise.all([
    identity.lane === DEFAULT_LANE && !isBundle ? readLocks(answering, '', { limitMs, clock }) : null,
    scope.read('closed too'),
  ]);
  await addRecordedAges(reading.report.findings, reading.own, { limitMs, clock });
  return { ...reading, locks };
}

// Where a store is without `--store`.
import { join } from 'node:path';
import { readRunRecordFile } from '../../adapters/store/records/run-record-file.js';
import { mayExist } from '../../core/base/missing-file.js';
import { namesDefaultLane } from '../../core/fleet/run-pattern.js';
import { FLEET_STORE } from '../../core/host/start/ports.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { parseRunRecord } from './run-record.js';

export interface DefaultStoreQuery {
  root: string;
  id: string;
  /** The `--lanes` of this start. */
  pattern: string;
}

/**
 * Each lane has a directory, and so has a fleet (FLEET_STORE). A sequencer that grows into a fleet's process stays in
 * the default lane's directory, which has its snapshots and its place in the roster, and later its other lanes.
 */
export function defaultStoreDir({ root, id, pattern }: DefaultStoreQuery, clusterId: string, lane: string): string {
  const ofDefaultLane = join(root, clusterId, id);
  if (lane === DEFAULT_LANE) return ofDefaultLane;
  const own = join(root, `${clusterId}-${lane}`, id);
  if (lane !== FLEET_STORE || mayExist(own) || !mayExist(ofDefaultLane)) return own;
  return namesDefaultLane(pattern) || hasRunLanes(ofDefaultLane) ? ofDefaultLane : own;
}

function hasRunLanes(dir: string): boolean {
  const { settings, lost = [] } = parseRunRecord(readRunRecordFile(dir)?.content)?.history ?? {};
  return settings?.['lanes'] !== undefined || lost.some(({ name }) => name === 'lanes');
}

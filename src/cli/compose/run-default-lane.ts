// Compares a start with the last one of its store, and refuses it if it drops a default lane with items.
import { resolve } from 'node:path';
import { SeqError } from '../../core/errors/errors.js';
import { clusterIdOf } from '../../core/format/chain/generation.js';
import { runsManyLanes } from '../../core/format/heartbeat/presence.js';
import {
  defaultLaneDropped,
  mayHaveDefaultItems,
  servesDefaultLane,
} from '../../core/host/start/dropped-default-lane.js';
import { readOwnStore, storeDirFor } from '../../core/host/start/own-store.js';
import { isSystemError } from '../../core/base/missing-file.js';
import type { StoreFolder } from '../../core/ports/store-folder.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { parseRunRecord, type RunRecord } from '../run/run-record.js';
import type { RunSettings } from '../run/settings.js';
import type { Cluster } from './open-cluster.js';
import type { RunMachine } from './run-machine.js';

interface LastStart {
  dir: string;
  record: RunRecord;
  isTrusted: boolean;
}

/** Throws LANE_NOT_SERVED (78). Call it before the store is opened, so that a refused start creates none. */
export async function refuseDroppedDefaultLane(
  machine: RunMachine,
  settings: RunSettings,
  cluster: Cluster,
): Promise<void> {
  const choice = { lane: cluster.identity.lane, lanes: settings.lanes };
  if (servesDefaultLane(choice) || settings.intended.includes(choice.lanes === '' ? 'lane' : 'lanes')) return;
  const last = findLastStart(machine, settings, cluster);
  if (last === undefined) return;
  const { dir, record, isTrusted } = last;
  if (!servesDefaultLane({ lane: record.cluster.lane, lanes: record.history.settings['lanes'] ?? '' })) return;
  const hasItems = (folder: StoreFolder): boolean =>
    // A store of another cluster has a refusal of its own.
    clusterIdOf(folder.chainOf(DEFAULT_LANE)?.cluster ?? '') === clusterIdOf(cluster.identity.cluster) &&
    mayHaveDefaultItems(folder);
  if ((await readOwnStore({ readStore: await machine.storeReader() }, dir, hasItems)) === false) return;
  throw defaultLaneDropped(resolve(dir), choice, isTrusted && record.launch?.by === 'command');
}

/**
 * Without `--store`, the first start with `--lanes` gets a new directory. It replaces the sequencer of the default
 * lane's directory, unless that one is still running beside it.
 */
function findLastStart(machine: RunMachine, settings: RunSettings, cluster: Cluster): LastStart | undefined {
  const own = readLastStart(machine, storeDirFor(settings, cluster.identity));
  if (own !== undefined || settings.lanes === '' || isServedBy(settings.id, cluster)) return own;
  return readLastStart(machine, settings.storeDir(clusterIdOf(cluster.identity.cluster), DEFAULT_LANE));
}

function isServedBy(id: string, { views }: Cluster): boolean {
  return [...views.values()]
    .flatMap((reply) => (reply.outcome === 'accepted' ? reply.value.sequencers : []))
    .some((one) => one.id === id && one.role !== 'stopping' && !runsManyLanes(one));
}

/** A distrusted record counts too, because a moved store has the same callers, and nothing in it is executed. */
function readLastStart({ runRecords }: RunMachine, dir: string): LastStart | undefined {
  try {
    const stored = runRecords?.read(dir);
    const record = stored && parseRunRecord(stored.content);
    return record && { dir, record, isTrusted: stored.distrust === undefined };
  } catch (error) {
    // The start warns of an unreadable record when it writes its own.
    if (isSystemError(error) || error instanceof SeqError) return undefined;
    throw error;
  }
}

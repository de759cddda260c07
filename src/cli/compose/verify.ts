// Joins `seq verify` to the nodes, the sequencers, the store directories and the backups.
import { setMaxListeners } from 'node:events';
import { resolve } from 'node:path';
import type { Watcher } from '../../core/backup/target.js';
import type { Waiter } from '../../core/base/pause.js';
import { liveProcesses, type FleetMember } from '../../core/fleet/processes.js';
import { PROCESS_LANE } from '../../core/format/heartbeat/process-lane.js';
import type { Fleet } from '../../core/inspect/survey/fleet.js';
import { bounded, tellAll } from '../../core/nodes/ask-all.js';
import { BlockProgress } from '../../core/verify/block-progress.js';
import { NODES } from '../../core/verify/node-copy.js';
import { rememberCopies } from '../../core/verify/remember.js';
import { RunningStores, type SequencerAccess } from '../../core/verify/running-stores.js';
import { StoppedStore } from '../../core/verify/stopped-stores.js';
import { LANES_AT_ONCE, Verification, type VerifyReport } from '../../core/verify/verification.js';
import { BackupMark } from '../run/backup-mark.js';
import { openTarget } from './backups.js';
import { thisMachine, type Machine } from './machine.js';
import type { Cluster } from './open-cluster.js';
import { copiesContext } from './remember-checks.js';
import { askOptions } from './target.js';
import { snapshotFolder } from '../../adapters/snapshot/folder.js';
import type { ClusterIdentity } from '../../core/ports/ports.js';
import type { SnapshotFolder } from '../../core/ports/snapshots.js';
import { readRunRecordFile } from '../../adapters/store/records/run-record-file.js';
import { parseRunRecord } from '../run/run-record.js';

export interface VerifyRequest {
  cluster: Cluster;
  /** Whether the lane of `cluster` is covered. */
  includesOwnLane: boolean;
  /** The other lanes. */
  fleet: Fleet | null;
  /** No lane was selected. */
  coversAll: boolean;
  stores: readonly string[];
  backups: readonly string[];
  access: SequencerAccess;
  machine: Machine | undefined;
  signal: AbortSignal;
  onClose(close: () => Promise<void> | void): void;
  beginProgress(what: string, unit: string): { at: Watcher['progress']; end(): void };
}

export async function verifyCluster(request: VerifyRequest): Promise<VerifyReport> {
  const { cluster, signal } = request;
  // Every request to a sequencer listens to it.
  setMaxListeners(0, signal);
  const waiter = { clock: cluster.clock, signal };
  const bar = request.beginProgress('verified', 'blocks');
  const progress = new BlockProgress(bar.at);
  const stores: StoppedStore[] = [];
  const running = new RunningStores(await readProcesses(cluster), request.access, waiter);
  const verification = new Verification(running, stores, progress);
  for (const dir of request.stores)
    await openStore(dir, request, waiter).then(
      (store) => stores.push(store),
      (error: unknown) => verification.addFailure({ kind: 'store', name: dir }, error),
    );
  await readLanes(verification, progress, request).finally(() => bar.end());
  for (const name of request.backups) await readBackup(verification, name, request);
  await forgetRemovedLanes(verification, request);
  const report = await verification.finish(request.backups);
  if (stores.length + request.backups.length > 0)
    await rememberCopies(report.copies, await copiesContext(cluster, stores));
  return report;
}

async function readLanes(verification: Verification, progress: BlockProgress, request: VerifyRequest): Promise<void> {
  const { cluster, fleet, signal } = request;
  const options = { ...askOptions(cluster), signal };
  if (request.includesOwnLane) await verification.readLane({ ...options, lane: cluster.identity.lane });
  if (fleet === null) return;
  const { doubt } = await fleet.lanes('with doubt').survey(({ name, nodes, view, entry, isListed }, total) => {
    progress.beginLane(total);
    const own = { lane: name, nodes, expectedCluster: view.cluster, assignment: isListed ? entry : undefined };
    return verification.readLane({ ...options, ...own, limitMs: fleet.reader.options.limitMs });
  }, LANES_AT_ONCE);
  if (doubt !== null) verification.addFailure(NODES, doubt);
}

/** A lane that was removed during the check looks like one that the nodes and the stores have lost. */
async function forgetRemovedLanes(verification: Verification, { fleet }: VerifyRequest): Promise<void> {
  const suspects = verification.listedLanesWithProblems();
  if (fleet === null || suspects.length === 0) return;
  const { entries, doubt } = await fleet.reader.list();
  const open = new Set(entries.filter(({ state }) => state !== 'closed').map(({ name }) => name));
  for (const lane of suspects) if (doubt === null && !open.has(lane)) verification.forget(lane);
}

async function readBackup(verification: Verification, name: string, request: VerifyRequest): Promise<void> {
  const { signal, coversAll } = request;
  const bar = request.beginProgress('read', 'backup files');
  try {
    const target = await openTarget(name, signal, (close) => request.onClose(close));
    const isTarget = (announced: string): boolean => resolve(announced) === resolve(name);
    // A sequencer may have spelled the path in either way.
    const readMark = (dir: string) => new BackupMark(dir, name).read() ?? new BackupMark(dir, resolve(name)).read();
    const marks = new Map(request.stores.map((dir) => [dir, readMark(dir)?.lanes]));
    const markedHeight = (dir: string, lane: string) => marks.get(dir)?.get(lane)?.held.at(-1)?.to;
    const watcher = { signal, progress: bar.at };
    await verification.readBackup(target, { isTarget, markedHeight, coversAll, watcher });
  } catch (error) {
    signal.throwIfAborted();
    verification.addFailure({ kind: 'backup', name }, error);
  } finally {
    bar.end();
  }
}

async function openStore(dir: string, request: VerifyRequest, waiter: Waiter): Promise<StoppedStore> {
  const folder = (await (request.machine ?? thisMachine).storeReader())(dir);
  request.onClose(() => folder.close());
  const folderOf = ({ cluster, lane }: ClusterIdentity): SnapshotFolder => snapshotFolder(dir, { cluster, lane });
  return new StoppedStore(dir, folder, waiter, { folderOf, mayHaveChild: mayHaveChild(dir) });
}

/** A lane may have its child process on other sequencers only. Only the record of the last start tells. */
function mayHaveChild(dir: string): boolean {
  try {
    const record = parseRunRecord(readRunRecordFile(dir)?.content);
    return record === undefined || record.child !== undefined;
  } catch {
    return true;
  }
}

async function readProcesses(cluster: Cluster): Promise<FleetMember[]> {
  const { nodeTimeoutMs, clock } = cluster;
  const replies = await tellAll((await cluster.lanes()).open(PROCESS_LANE, ''), (node) =>
    bounded(node.call({ script: 'inspect', brief: true }, nodeTimeoutMs), nodeTimeoutMs, clock),
  );
  return liveProcesses(replies.flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : [])));
}

// What `seq run` needs of its machine besides what every command does: a store, a port, and its processes.
import type { childSpawner } from '../../adapters/child/child-process.js';
import { startWaitingServer } from '../../adapters/http-server/waiting-server.js';
import type { OptionalParts } from '../../adapters/isolation/optional-parts.js';
import { commitReason } from '../../adapters/store/chain-file.js';
import { LaneStores } from '../../adapters/store/lane-stores.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { checkData, type DataRisks, type DataStart } from '../run/data-checks.js';
import { EventLoopMonitor } from '../run/event-loop-monitor.js';
import { RunningBackup } from '../run/running-backup.js';
import type { BackupSettings } from '../run/settings.js';
import { thisMachine, type Machine } from './machine.js';
import { runRecordsOnDisk, type RunRecords } from './run-last-start.js';
import { startRunServer } from './run-server.js';
import { snapshotsOf } from './run-snapshots.js';

export interface RunMachine extends Machine {
  openStores: typeof LaneStores.open;
  serve: typeof startRunServer;
  loadChildSpawner(): Promise<typeof childSpawner>;
  startBackup(
    settings: BackupSettings,
    host: Omit<ConstructorParameters<typeof RunningBackup>[1], 'openTarget'>,
  ): Pick<RunningBackup, 'blocksOf' | 'finish' | 'stop'>;
  /** Absent where stores and backups are not on real disks. */
  checkData?(start: Omit<DataStart, 'openTarget'>): Promise<DataRisks>;
  /** Absent where children take no snapshots. */
  snapshotsOf?: typeof snapshotsOf;
  /** Absent in virtual time, where no call blocks. */
  optionalParts?: OptionalParts;
  /** Absent where stores remember nothing of their starts. */
  runRecords?: RunRecords;
  /** Absent where nothing probes the health of a process. */
  serveWhileWaiting?: typeof startWaitingServer;
  /** See `HostPorts.utilization`. */
  utilization(): number;
  /** Absent in virtual time, where timers are never late. */
  monitorEventLoop?(): EventLoopMonitor;
  /** See `HostPorts.scrubs`. */
  scrubs?: boolean;
  onUnexpected: typeof onUnexpected;
  onHangup(listener: () => void): void;
}

export function thisRunMachine(onHangup: RunMachine['onHangup'], optionalParts: OptionalParts): RunMachine {
  return {
    ...thisMachine,
    openStores: (dir, watcher) => LaneStores.open(dir, watcher),
    serve: startRunServer,
    loadChildSpawner: async () => (await import('../../adapters/child/child-process.js')).childSpawner,
    startBackup: (settings, host) =>
      new RunningBackup(settings, { ...host, openTarget: async (name) => optionalParts.backupTarget(name) }),
    checkData: (start) => checkData({ ...start, openTarget: (name) => optionalParts.backupTarget(name) }),
    snapshotsOf,
    optionalParts,
    runRecords: runRecordsOnDisk(),
    serveWhileWaiting: startWaitingServer,
    utilization: loopUtilization(),
    monitorEventLoop: () => new EventLoopMonitor(thisMachine.clock),
    scrubs: true,
    onUnexpected,
    onHangup,
  };
}

function loopUtilization(): () => number {
  let last = performance.eventLoopUtilization();
  return () => {
    const before = last;
    last = performance.eventLoopUtilization();
    return performance.eventLoopUtilization(last, before).utilization;
  };
}

/**
 * Even after a bug anywhere the process ends in order: the locks are released, and the last log line says why. Returns
 * a function that stops listening.
 */
function onUnexpected(fail: (error: SeqError) => void): () => void {
  const listener = (cause: unknown): void => {
    // A failed commit also rejects a promise internal to lmdb. The caller of the write reports the failure.
    if (cause instanceof Error && 'commitError' in cause) return void commitReason(cause);
    fail(
      new SeqError({
        code: 'BUG',
        message: cause instanceof Error ? cause.message : String(cause),
        why: 'an unexpected internal error occurred',
        changed: 'unknown',
        next: [
          advice('restart the sequencer; the store and the cluster are unaffected'),
          advice('report the bug, and include the log'),
        ],
        cause,
      }),
    );
  };
  process.on('uncaughtException', listener).on('unhandledRejection', listener);
  return () => void process.off('uncaughtException', listener).off('unhandledRejection', listener);
}

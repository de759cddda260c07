// `seq run`: builds the adapters (Redis, store, producers, HTTP, service manager) and hands them to the host
// (core/host). Until the cluster is known to be the right one (core/host/start), it answers only health checks.
import { SeqError } from '../../core/errors/errors.js';
import type { NodePort } from '../../core/ports/ports.js';
import type { HostFacts } from '../../core/format/heartbeat/presence.js';
import { findAbandonedChains } from '../../core/host/abandoned-chains.js';
import type { LaneDirectory } from '../../core/host/directory.js';
import { Host } from '../../core/host/host.js';
import type { HostCluster, HostPorts } from '../../core/host/ports.js';
import { agreedBy, outdatedWarnings } from '../../core/host/start/agreed-settings.js';
import { keepNodeListOnceJoined } from '../../core/host/start/copied-store.js';
import { waitForCluster } from '../../core/host/start/preflight.js';
import type { SeqLog } from '../../adapters/log/log.js';
import type { AgreedSettings } from '../../core/protocol/configuration.js';
import { httpPeers } from '../../adapters/peer-client/http-peers.js';
import { DEFAULT_SERVER_BOUNDS } from '../../adapters/http-server/limits/bounds.js';
import type { HttpServer } from '../../adapters/http-server/server.js';
import type { Surroundings } from '../cluster/settings.js';
import { watchDescriptors } from '../run/watch-descriptors.js';
import { watchDisk } from '../support/process/disk-room.js';
import { Interrupted } from '../support/process/interrupt.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import type { Cluster } from './open-cluster.js';
import { isBackupDropped } from '../run/backup-mark.js';
import { describeRisks } from '../run/data-checks.js';
import { ownSummary } from '../run/own-summary.js';
import { retryStart } from '../run/retry-start.js';
import { describeFleet, describeLane } from '../run/service-status.js';
import type { RunMachine } from './run-machine.js';
import { refuseDroppedDefaultLane } from './run-default-lane.js';
import { finishBackup } from './run-last-backup.js';
import { isLateRefusal, rememberStart } from './run-last-start.js';
import { producersOf } from './run-producers.js';
import { deletePurgedLane } from './run-purged-lane.js';
import { startRotation, type Rotation } from './run-rotation.js';
import type { RunSettings } from '../run/settings.js';
import { scopedMachine, startPorts } from './run-start.js';
import { openRunStore } from './run-store.js';
import type { ServiceManager } from '../../adapters/systemd/service-manager.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { InitGuard } from '../../core/host/start/init-guard.js';
import { storeDirFor } from '../../core/host/start/own-store.js';
import type { StartObstacle } from '../../core/host/start/ports.js';
import type { StartReporter } from '../../core/host/start/start-reporter.js';
import { createReporter, WaitingListener } from './run-report.js';
import { namesDefaultLane, onlyHolds } from '../../core/fleet/run-pattern.js';

/**
 * Runs until the signal aborts (then it resolves) or it cannot continue (then it throws SeqError). Closes everything
 * that it opened.
 */
export async function runHost(
  around: Surroundings,
  settings: RunSettings,
  log: SeqLog,
  signal: AbortSignal,
  machine: RunMachine,
): Promise<void> {
  // Before any child is started: no child must believe that the service manager asks it.
  const manager = await askedManager(log);
  manager?.status('starting');
  const starter = manager ? 'service-manager' : process.stderr.isTTY ? 'terminal' : 'other';
  const reporter = createReporter(around, settings, machine, log);
  const listener = new WaitingListener(settings, around.clusterSettings().lane, machine);
  const onWait = (obstacle: StartObstacle): void => {
    reporter.reportWaiting(obstacle);
    listener.show(obstacle);
    manager?.status(`not started: ${obstacle.message}`);
  };
  const onRefused = (obstacle: StartObstacle): Promise<void> => reporter.reportExit(obstacle);
  const parts = { around, settings, log, signal, machine, manager, reporter, listener, onWait };
  try {
    await retryStart((onReady) => runOnce(parts, onReady), {
      starter,
      clock: machine.clock,
      log,
      signal,
      onWait,
      onRefused,
    });
  } finally {
    await Promise.all([reporter.close(), listener.close()]);
    manager?.close();
  }
}

interface RunParts {
  around: Surroundings;
  settings: RunSettings;
  log: SeqLog;
  signal: AbortSignal;
  machine: RunMachine;
  manager: ServiceManager | null;
  reporter: StartReporter;
  listener: WaitingListener;
  onWait(obstacle: StartObstacle): void;
}

async function runOnce(
  { around, settings, log, signal, machine: unscoped, manager, reporter, listener, onWait }: RunParts,
  onReady: () => void,
): Promise<void> {
  const { listen, files } = settings;
  await using closers = new AsyncDisposableStack();
  try {
    const machine = await scopedMachine(unscoped, around, settings, log);
    const { scope, clock } = machine;
    const listed = around.clusterSettings();
    const checkData = (store: string) => machine.checkData?.({ sources: around.sources, store, cluster: listed });
    // A refused start must not have created a cluster, whose id is not known yet and names the default store.
    const mayBootstrap = settings.bootstrap || settings.bootstrapWith.length > 0;
    if (mayBootstrap && settings.formerStores().length === 0) await checkData(settings.storeDir('new', listed.lane));
    // The producer of a lane that is only held does not matter here. Each other lane has its own.
    const adoptProducer = settings.adoptProducer || onlyHolds(settings.lanes, DEFAULT_LANE);
    const found = await waitForCluster(
      { ...settings, adoptProducer },
      await startPorts(machine, around, settings, { log, onWait }, signal),
      signal,
    ).catch(async (error: unknown) => {
      if (error instanceof SeqError && error.code === 'LANE_REMOVED')
        await deletePurgedLane({ around, settings, machine, log, signal }).catch((failure: unknown) => {
          if (!(failure instanceof SeqError)) throw failure;
          if (failure.code !== 'STORE_NOT_FOUND')
            log.line('warn', `if the lane was purged, this store may still hold it: ${failure.message}`, {
              event: 'store',
            });
        });
      throw error;
    });
    if (!found) return;
    const { cluster, agreed } = found;
    closers.defer(() => cluster.close());
    for (const text of outdatedWarnings(settings.agreed, agreed)) log.line('warn', text, { event: 'settings' });
    await refuseDroppedDefaultLane(machine, settings, cluster);
    const risks = (await checkData(storeDirFor(settings, cluster.identity))) ?? {};
    for (const text of describeRisks(risks)) log.line('warn', text, { event: 'settings' });
    const guard = new InitGuard(cluster, reporter);
    manager?.status('opening the store');
    const store = await openRunStore(machine, settings, cluster.identity, log, signal);
    closers.defer(() => store.close());
    const remembered = rememberStart(store.dir, settings, { records: machine.runRecords, nowMs: clock.wall(), log });
    const { keepNodeList } = store;
    // The first start removes the other signs of a copy.
    if (scope.store.isConfined) await keepNodeList({ urls: [], isCopy: true });
    const closing = new AbortController();
    closers.defer(() => closing.abort());
    const facts: HostFacts = { host: settings.hostname, store: store.roster.dir, producer: settings.producer };
    Object.assign(facts, risks);
    closers.defer(await watchDisk(store.dir, facts));
    closers.defer(watchDescriptors(facts));
    if (machine.optionalParts) closers.defer(machine.optionalParts.report(facts));
    const hosted = await hostCluster(cluster, agreed, settings);
    const isRunning = (lane: string): boolean => host.lane(lane) !== undefined;
    const backup =
      settings.backup &&
      machine.startBackup(settings.backup, {
        dir: store.dir,
        facts,
        log,
        findAbandonedChains: () => findAbandonedChains(store.roster.folder(), { ...hosted, clock }, isRunning),
      });
    closers.defer(() => backup?.stop());
    let http: HttpServer | undefined;
    let currentMembers = (): readonly NodePort[] => cluster.nodes;
    let rotation: Rotation | undefined;
    closers.defer(() => rotation?.stop());
    const certificates = () => rotation?.certificates() ?? [];
    const eventLoop = machine.monitorEventLoop?.();
    closers.defer(() => eventLoop?.stop());
    const snapshots = machine.snapshotsOf?.(settings, { dir: store.dir, parts: machine.optionalParts });
    const peerPort = httpPeers(() => files.access());
    const ports: HostPorts = {
      clock: machine.clock,
      random: machine.random,
      eventLoop,
      whyBarred: () => guard.whyBarred,
      log,
      facts,
      cluster: hosted,
      openStore: store.openStore,
      storeBytes: store.usedBytes,
      dormantLanes: store.dormantLanes,
      ...(backup && { backedBlocks: (identity) => backup.blocksOf(identity) }),
      isBackupDropped: isBackupDropped(store.dir, remembered.history),
      keepRegistry: store.keepRegistry,
      removals: store.removals,
      children: store.children,
      roster: store.roster,
      cordon: store.cordon,
      summary: ownSummary(remembered.history, remembered.launch),
      makeProducer: await producersOf(machine, settings, agreed, log, {
        storeDir: store.dir,
        failHost: (error) => host.fail(error),
      }),
      ...(snapshots && { snapshots }),
      utilization: machine.utilization,
      scrubs: machine.scrubs,
      peerPort: machine.optionalParts?.timedPeers(peerPort) ?? peerPort,
      peerTls: () => files.outgoing,
      ...(files.tokens && { peerToken: () => files.tokens!.peerToken() }),
      ...(listen && {
        async serve(lanes, members) {
          currentMembers = members;
          await listener.close();
          return (http = await machine.serve({ settings, listen, cluster, facts, log, lanes, members, certificates }));
        },
      }),
      supervisor: {
        ready(loopAgeMs, lanes) {
          onReady();
          remembered.save();
          void guard.watch(() => host.lane(cluster.identity.lane)?.status(), closing.signal);
          const joining = { scope, clock, keepNodeList, roster: agreed.autoRecover ? store.roster : undefined };
          // A disk that fails is reported by the lanes, which write to it next.
          keepNodeListOnceJoined(joining, closing.signal).catch(() => undefined);
          const members = (): NodePort[] => currentMembers().filter(({ url }) => scope.allows(url));
          rotation = startRotation({ machine, settings, cluster, facts, log, http, members });
          manager?.ready(
            () => loopAgeMs() <= DEFAULT_SERVER_BOUNDS.loopAgeLimitMs,
            () => describeHost(host, lanes),
          );
        },
        stopping: () => manager?.stopping(),
      },
    };
    const host: Host = new Host(settings, ports);
    closers.defer(machine.onUnexpected((error) => host.fail(error)));
    const stop = (): void => host.stop(signal.reason instanceof Interrupted ? signal.reason.signal : 'STOPPED');
    // A start may be retried without end, so each attempt removes its listener.
    signal.addEventListener('abort', stop);
    closers.defer(() => signal.removeEventListener('abort', stop));
    if (signal.aborted) stop();
    const startedAt = clock.now();
    await host.run().catch((error: unknown) => {
      if (isLateRefusal(error, clock.now() - startedAt)) remembered.revert();
      throw error;
    });
    if (backup)
      await finishBackup(backup, {
        ownId: settings.id,
        access: { ...hosted, clock },
        dir: store.dir,
        folder: () => store.roster.folder(),
        log,
        isDrained: !signal.aborted,
      });
  } catch (error) {
    // The signal has ended a migration of the store: that is an ordinary stop.
    if (!signal.aborted || error !== signal.reason) throw error;
  }
}

function describeHost(host: Host, lanes: LaneDirectory): string {
  if (lanes.only) return describeLane(lanes.only.status());
  if (!lanes.isListed()) return 'reading the list of lanes';
  return describeFleet({
    led: lanes.list().filter(({ name }) => host.lane(name)?.holds).length,
    wanted: lanes.wanted(),
    failed: lanes.failed(),
    isDraining: lanes.draining?.aborted ?? false,
  });
}

/** The lane that the cluster was opened for has connections of its own. All other lanes share theirs. */
async function hostCluster(cluster: Cluster, agreed: AgreedSettings, settings: RunSettings): Promise<HostCluster> {
  const { openLaneNode, limitMs } = await laneAccess(cluster);
  const adopts = (lane: string): boolean =>
    settings.adoptProducer || (lane === DEFAULT_LANE && !namesDefaultLane(settings.lanes));
  return {
    identity: cluster.identity,
    nodes: cluster.nodes,
    agreed,
    openLaneNode,
    limitMs,
    openNode: (member) => cluster.openMember(member),
    openOwnNode: cluster.openOwnNode,
    agreedIn: (lane, views, chosen) => agreedBy(settings.agreed, views, adopts(lane), chosen),
  };
}

/** Loaded only where a service manager asks. */
async function askedManager(log: SeqLog): Promise<ServiceManager | null> {
  if (!process.env['NOTIFY_SOCKET']) return null;
  const { serviceManager } = await import('../../adapters/systemd/service-manager.js');
  return serviceManager(process.env, log);
}

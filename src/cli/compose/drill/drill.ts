// `seq backup drill`: verifies a backup, restores it, replays it through the child, recovers it on private servers and
// commits there. It stops at the first step that fails. The child runs only in the replay: a recovery raises the fence,
// so a child that led here could fence out production, or sign a second block at one height.
import { openStoreFolder } from '../../../adapters/store/lmdb-reader.js';
import { requireCatalog } from '../../../core/backup/catalog/catalog.js';
import { hasChild, headOf } from '../../../core/backup/catalog/holdings.js';
import { mustHaveBegun, type PlannedLane } from '../../../core/backup/restore/restore-plan.js';
import type { AskedRestore } from '../../../core/backup/restore/restore-refusal.js';
import type { BackupTarget, Watcher } from '../../../core/backup/target.js';
import { verifyBackup } from '../../../core/backup/verify/verify.js';
import { closing } from '../../../core/base/disposable.js';
import { systemClock } from '../../../core/base/system-clock.js';
import { EXIT, SeqError } from '../../../core/errors/errors.js';
import { entriesOf } from '../../../core/fleet/entries.js';
import { decodeBlockData } from '../../../core/format/chain/items.js';
import { parseConfiguration } from '../../../core/protocol/configuration.js';
import { AGREED_PRODUCERS } from '../../../core/protocol/producers.js';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { formatSize } from '../../../core/text/units.js';
import { findRedisServer } from '../../../lab/redis-server.js';
import { presentVerified } from '../../present/backup.js';
import type { DrilledLane, DrillReport, DrillStep } from '../../present/drill.js';
import { readDiskSpace } from '../../support/process/disk-room.js';
import { restoreBackup } from '../backup-restore.js';
import type { PrivateRecovery } from '../lab.js';
import { DrillCluster } from './private-recovery.js';
import { replayRestored, type DrilledChild } from './replay-restored.js';
import { createWorkspace, OTHER_DIRECTORY, removeAbandonedWorkspaces, type Workspace } from './workspace.js';

/**
 * Estimates of the disk space. A store needs more than its payloads, for its pages and its keys. A snapshot is
 * compressed in the backup, and exists three times: in the store, in the child's copy, and as its trial snapshot.
 */
const SPACE = { perPayloadByte: 1.5, perBlock: 256, perSnapshotByte: 10, reserve: 256 * 1024 ** 2 };

export interface DrillRequest extends Pick<PrivateRecovery, 'operator' | 'command' | 'signal'> {
  openTarget(): Promise<BackupTarget>;
  selection: Omit<AskedRestore, 'dir'>;
  child: DrilledChild | undefined;
  /** Announces a step, and returns the function that shows its progress. */
  begin(step: DrillStep, unit: string): Watcher['progress'];
  note(text: string): void;
  childLog(line: string): void;
  warn(text: string): void;
}

/** What the verification has seen of a chain. */
interface ChainTotals {
  blocks: number;
  bytes: number;
  hasProducedBlock: boolean;
}

/** An expected failure is part of the report. No server or file of the drill is left when this returns or throws. */
export async function runDrill(request: DrillRequest): Promise<DrillReport> {
  const report: DrillReport = { step: 'prepare', lanes: [], replays: [] };
  const begin: DrillRequest['begin'] = (step, unit) => request.begin((report.step = step), unit);
  try {
    using workspace = createWorkspace();
    for (const path of await removeAbandonedWorkspaces(workspace))
      request.note(`removed what an earlier drill had left in ${path}`);
    findRedisServer();
    await requireSpace(workspace, SPACE.reserve);
    await runSteps({ ...request, begin }, workspace, report);
  } catch (error) {
    request.signal.throwIfAborted();
    if (!(error instanceof SeqError) || error.exit === EXIT.usage || error.code === 'BAD_LANE') throw error;
    report.error = error;
  }
  return report;
}

async function runSteps(request: DrillRequest, workspace: Workspace, report: DrillReport): Promise<void> {
  const { selection, child, signal, begin, warn } = request;
  const verifying = { signal, progress: begin('verify', 'files') };
  const target = await request.openTarget();
  const totals = await verify(target, selection.lane, verifying, report);
  if (report.verified!.exit !== EXIT.ok) return;

  begin('prepare', 'servers');
  await using cluster = await DrillCluster.start(workspace);
  const { storeDir: dir } = cluster;
  const progress = begin('restore', 'blocks');
  const startedAt = systemClock.now();
  const beforeWriting = (lanes: readonly PlannedLane[]) => requireSpace(workspace, estimateSpace(lanes, totals));
  const planned = await restoreBackup({ ...selection, target, dir, signal, progress, warn, beforeWriting });
  report.restoreMs = Math.round(systemClock.now() - startedAt);
  report.lanes = await describeLanes(dir, planned, totals);
  const { toTimeMs = 0 } = selection;
  report.endsBeforeTime =
    planned.every(({ chain, height }) => height === headOf(chain)) &&
    report.lanes.every(({ headAtMs = 0 }) => headAtMs < toTimeMs);
  const open = report.lanes.filter(({ isRemoved }) => !isRemoved);
  if (!open.some(({ height }) => height > 0)) return;

  if (child) {
    const places = { store: dir, backup: target.name, scratch: workspace.path };
    const replaying = { signal, warn, log: request.childLog, beginPass: () => begin('replay', 'lanes') };
    report.replays = await replayRestored(open, child, { ...places, ...replaying });
  }
  if (report.replays.flat().some(({ result }) => result !== 'passed')) return;

  const restored = { lanes: open, isFleet: open.length > 1 || open[0]!.isListed };
  const ignore = (): void => {};
  begin('recover', 'lanes');
  await cluster.recover(restored, { ...request, reason: 'drill', say: warn, step: ignore, changing: ignore });

  await cluster.commit(restored, { signal, progress: begin('commit', 'lanes') });
  for (const lane of open) lane.hasCommitted = !lane.needsProducer;
}

/** A restore reads only what it needs, and so would pass over damage that `seq backup verify` reports. */
async function verify(
  target: BackupTarget,
  lane: string | undefined,
  watcher: Watcher,
  report: DrillReport,
): Promise<Map<string, ChainTotals>> {
  const catalog = await requireCatalog(target, { lane, readsAllNotes: true });
  mustHaveBegun(catalog);
  const totals = new Map<string, ChainTotals>();
  const damages = await verifyBackup(catalog, watcher, ({ folder }, blocks) => {
    const total = totals.getOrInsert(folder, { blocks: 0, bytes: 0, hasProducedBlock: false });
    total.blocks += blocks.length;
    for (const { data } of blocks) total.bytes += data.length;
    const newest = blocks.findLast(({ data }) => data.length > 0);
    if (newest) total.hasProducedBlock = decodeBlockData(newest.data).format === 'exec';
  });
  report.verified = presentVerified(target.name, catalog, damages);
  return totals;
}

function estimateSpace(lanes: readonly PlannedLane[], totals: ReadonlyMap<string, ChainTotals>): number {
  return lanes.reduce((sum, { chain, first, height, snapshot }) => {
    const { blocks = 1, bytes = 0 } = totals.get(chain.folder) ?? {};
    const perBlock = SPACE.perBlock + (SPACE.perPayloadByte * bytes) / blocks;
    return sum + (height + 1 - first) * perBlock + (snapshot?.bytes ?? 0) * SPACE.perSnapshotByte;
  }, SPACE.reserve);
}

/** Production may share the disk, so the drill must not find out by filling it. */
async function requireSpace({ path }: Workspace, bytes: number): Promise<void> {
  const { freeBytes = Infinity } = (await readDiskSpace(path)) ?? {};
  if (freeBytes >= bytes) return;
  throw new SeqError({
    code: 'STORE_NO_ROOM',
    message: `the disk of ${path} has only ${formatSize(freeBytes)} free`,
    why: `the drill needs about ${formatSize(Math.ceil(bytes))}`,
    changed: 'nothing',
    next: [OTHER_DIRECTORY],
  });
}

async function describeLanes(
  dir: string,
  planned: readonly PlannedLane[],
  totals: ReadonlyMap<string, ChainTotals>,
): Promise<DrilledLane[]> {
  await using store = closing(openStoreFolder(dir));
  const registry = entriesOf(store.registry?.entries ?? []);
  return planned.map(({ chain, first, height, snapshot }) => {
    const { lane, note, folder } = chain;
    const producer = parseConfiguration(note.config ?? '')?.settings.producer;
    const [head] = height > 0 ? store.chainOf(lane)!.range(height, height) : [];
    return {
      lane,
      first,
      height,
      headAtMs: head?.timestamp,
      snapshotHeight: snapshot?.height,
      hasChild: hasChild(chain) || chain.history.last > 0,
      needsProducer: producer ? producer !== AGREED_PRODUCERS.batch : totals.get(folder)?.hasProducedBlock === true,
      isListed: lane !== DEFAULT_LANE && registry.has(lane),
      isRemoved: ['closed', 'removed'].includes(registry.get(lane)?.state ?? '') || !!store.tombstones?.get(lane),
      hasCommitted: false,
    };
  });
}

// Opens a store or a backup for `seq replay` (core/replay/replay-lanes.ts).
import { readingAhead } from '../../core/ports/state-history.js';
import type { ReplayRequest, Source } from '../../core/replay/replay-lanes.js';
import { childSpawner, type ChildCommand } from '../../adapters/child/child-process.js';
import { scratchFolder } from '../../adapters/snapshot/scratch.js';
import { snapshotFolder } from '../../adapters/snapshot/folder.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { RegistryCopy } from '../../core/ports/ports.js';
import { entriesOf } from '../../core/fleet/entries.js';
import { selectionPattern } from '../../core/fleet/run-pattern.js';
import { systemClock } from '../../core/base/system-clock.js';
import type { BackupChain } from './backups.js';
import { openBackupChain, openStoreChain } from './local-chains.js';

interface Place extends Pick<ReplayRequest, 'store' | 'backup' | 'signal'> {
  onClose(close: () => Promise<void> | void): void;
}

export function replayPorts(
  place: Place,
  child: Omit<ChildCommand, 'clock'>,
): Pick<ReplayRequest, 'clock' | 'child' | 'spawn' | 'scratch' | 'listLanes' | 'openLane'> {
  let openInFleet: Promise<(lane: string) => Promise<BackupChain>> | undefined;
  return {
    clock: systemClock,
    child: [child.command, ...child.args],
    spawn: childSpawner({ ...child, clock: systemClock }),
    scratch: scratchFolder,
    listLanes: () => listLanes(place),
    async openLane(lane, onClose, lanes) {
      const { store, backup = '', signal } = place;
      if (store !== undefined) return storeSource(store, lane, onClose);
      if (lanes === undefined) return backupSource(backup, await openBackupChain(backup, { lane, signal, onClose }));
      const open = await (openInFleet ??= openBackupLanes(place, lanes));
      return backupSource(backup, await open(lane));
    },
  };
}

async function openBackupLanes(
  { backup = '', signal, onClose }: Place,
  pattern: string,
): Promise<(lane: string) => Promise<BackupChain>> {
  const { backupChain, openTarget } = await import('./backups.js');
  const { LaneByLane } = await import('../../core/backup/read/lane-by-lane.js');
  const target = await openTarget(backup, signal, onClose);
  const lanes = new LaneByLane(target, { isSelected: selectionPattern(pattern), clock: systemClock, signal });
  return (lane) => backupChain(target, lane, lanes);
}

async function listLanes({ store, backup = '', signal, onClose }: Place): ReturnType<ReplayRequest['listLanes']> {
  const listed = (lanes: string[], registry: RegistryCopy | undefined, defaultHasChild: boolean) => ({
    held: [...new Set(lanes)].filter((lane) => lane !== DEFAULT_LANE || defaultHasChild),
    registry: entriesOf(registry?.entries ?? []),
  });
  if (store !== undefined) {
    const folder = (await import('../../adapters/store/lmdb-reader.js')).openStoreFolder(store);
    try {
      return listed(folder.lanes, folder.registry, folder.chainOf(DEFAULT_LANE)?.hasChild === true);
    } finally {
      await folder.close();
    }
  }
  const { requireCatalog } = await import('../../core/backup/catalog/catalog.js');
  const { chains, registry } = await requireCatalog(
    await (await import('./backups.js')).openTarget(backup, signal, onClose),
  );
  return listed(
    chains.map(({ lane }) => lane),
    registry,
    chains.some(({ lane, child }) => lane === DEFAULT_LANE && child === 'yes'),
  );
}

async function storeSource(dir: string, lane: string, onClose: Place['onClose']): Promise<Source> {
  const reader = await openStoreChain(dir, { lane, onClose });
  return {
    name: `the store ${dir}`,
    chain: reader,
    // In this order, because the backfill may end between the two reads.
    backfillTo: reader.backfillTo?.(),
    first: reader.first(),
    head: reader.head().height,
    trustedFrom: reader.history.mark().trustedFrom,
    snapshots: snapshotFolder(dir, { cluster: reader.cluster, lane: reader.lane }),
    async *read(from, to) {
      const recordAt = readingAhead(reader.history, to);
      for (const block of reader.range(from, to)) yield { block, record: recordAt(block.height) };
    },
  };
}

function backupSource(backup: string, { note, first, head, snapshots, read, history }: BackupChain): Source {
  return {
    name: `the backup ${backup}`,
    chain: note,
    first,
    head,
    snapshots,
    async *read(from, to) {
      for await (const block of read(from, to)) yield { block, record: await history(block) };
    },
  };
}

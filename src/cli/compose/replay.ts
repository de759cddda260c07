// Opens a store or a backup for `seq replay` (core/replay/replay-lanes.ts).
import { readingAhead } from '../../core/ports/state-history.js';
import type { ReplayRequest, Source } from '../../core/replay/replay-lanes.js';
import { childSpawner, type ChildCommand } from '../../adapters/child/child-process.js';
import { scratchFolder } from '../../adapters/snapshot/scratch.js';
import { snapshotFolder } from '../../adapters/snapshot/folder.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { RegistryCopy } from '../../core/ports/ports.js';
import { entriesOf } from '../../core/fleet/entries.js';
import { systemClock } from '../../core/base/system-clock.js';
import { openBackupChain, openStoreChain } from './local-chains.js';

interface Place extends Pick<ReplayRequest, 'store' | 'backup' | 'signal'> {
  onClose(close: () => Promise<void> | void): void;
}

export function replayPorts(
  place: Place,
  child: Omit<ChildCommand, 'clock'>,
): Pick<ReplayRequest, 'clock' | 'child' | 'spawn' | 'scratch' | 'listLanes' | 'openLane'> {
  return {
    clock: systemClock,
    child: [child.command, ...child.args],
    spawn: childSpawner({ ...child, clock: systemClock }),
    scratch: scratchFolder,
    listLanes: () => listLanes(place),
    openLane: (lane, onClose) =>
      place.store === undefined ? backupSource({ ...place, onClose }, lane) : storeSource(place.store, lane, onClose),
  };
}

async function listLanes({ store, backup = '', signal, onClose }: Place): ReturnType<ReplayRequest['listLanes']> {
  const listed = (lanes: string[], registry: RegistryCopy | undefined) => ({
    held: [...new Set(lanes)].filter((lane) => lane !== DEFAULT_LANE),
    registry: entriesOf(registry?.entries ?? []),
  });
  if (store !== undefined) {
    const folder = (await import('../../adapters/store/lmdb-reader.js')).openStoreFolder(store);
    await folder.close();
    return listed(folder.lanes, folder.registry);
  }
  const { requireCatalog } = await import('../../core/backup/catalog/catalog.js');
  const { chains, registry } = await requireCatalog(
    await (await import('./backups.js')).openTarget(backup, signal, onClose),
  );
  return listed(
    chains.map(({ lane }) => lane),
    registry,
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

async function backupSource({ backup = '', signal, onClose }: Place, lane: string): Promise<Source> {
  const { note, first, head, snapshots, read, history } = await openBackupChain(backup, { lane, signal, onClose });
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

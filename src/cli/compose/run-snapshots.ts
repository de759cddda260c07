// Where the lanes of `seq run` keep their children's snapshots, and where they can fetch one.
import { chainFolder } from '../../core/backup/layout/files.js';
import { BackedSnapshots } from '../../core/backup/layout/snapshots.js';
import type { BackupTarget } from '../../core/backup/target.js';
import { snapshotFolder } from '../../adapters/snapshot/folder.js';
import { peerSnapshots } from '../../adapters/snapshot/peer.js';
import { familyOf } from '../../core/format/chain/generation.js';
import type { HostPorts } from '../../core/host/ports.js';
import { createConcurrencyLimiter } from '../../core/base/concurrency.js';
import { REPLICATION_HEADER } from '../../core/sequencer-api/peer-feed.js';
import { openTarget } from './backups.js';
import type { RunSettings } from '../run/settings.js';

/** Node has four threads for files, and the store's syncs must always find one. */
const AT_ONCE = 2;

export function snapshotsOf(
  { backup, files, snapshotEvery }: RunSettings,
  host: { dir: string; signal: AbortSignal; onClose(close: () => Promise<void> | void): void },
): NonNullable<HostPorts['snapshots']> {
  const turns = { disk: createConcurrencyLimiter(AT_ONCE) };
  let target: Promise<BackupTarget> | undefined;
  return ({ cluster, lane }) => {
    const chain = { cluster: familyOf(cluster), lane };
    const inBackup = async (name: string): Promise<BackedSnapshots> =>
      new BackedSnapshots(await (target ??= openTarget(name, host.signal, host.onClose)), chainFolder(chain));
    return {
      folder: snapshotFolder(host.dir, chain),
      every: snapshotEvery,
      turns,
      peer: (url, signal) =>
        peerSnapshots(
          url,
          {
            tls: files.outgoing,
            headers: { [REPLICATION_HEADER]: '1' },
            ...(files.tokens && { token: files.tokens.current()[0].token }),
          },
          signal,
        ),
      backup: backup ? () => inBackup(backup.target) : undefined,
    };
  };
}

// Where the lanes of `seq run` keep their children's snapshots, and where they can fetch one.
import pLimit from 'p-limit';
import { chainFolder } from '../../core/backup/layout/files.js';
import { BackedSnapshots } from '../../core/backup/layout/snapshots.js';
import type { OptionalParts } from '../../adapters/isolation/optional-parts.js';
import { snapshotFolder } from '../../adapters/snapshot/folder.js';
import { peerSnapshots } from '../../adapters/snapshot/peer.js';
import { familyOf } from '../../core/format/chain/generation.js';
import type { HostPorts } from '../../core/host/ports.js';
import { REPLICATION_HEADER } from '../../core/sequencer-api/peer-feed.js';
import type { RunSettings } from '../run/settings.js';

/** Snapshots usually share a disk with the store, whose syncs must not wait for many of them. */
const AT_ONCE = 2;

export function snapshotsOf(
  { backup, files, snapshotEvery }: RunSettings,
  { dir, parts }: { dir: string; parts?: OptionalParts | undefined },
): NonNullable<HostPorts['snapshots']> {
  const turns = { disk: pLimit(AT_ONCE) };
  const disk = parts?.snapshotDisk();
  return ({ cluster, lane }) => {
    const chain = { cluster: familyOf(cluster), lane };
    const target = backup && parts?.backupTarget(backup.target);
    return {
      folder: snapshotFolder(dir, chain, disk),
      every: snapshotEvery,
      turns,
      peer: (url, signal) =>
        peerSnapshots(
          url,
          {
            tls: files.outgoing,
            headers: { [REPLICATION_HEADER]: '1' },
            ...(files.tokens && { token: files.tokens.peerToken() }),
          },
          signal,
        ),
      backup: target ? async () => new BackedSnapshots(target, chainFolder(chain)) : undefined,
    };
  };
}

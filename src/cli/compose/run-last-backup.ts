// The last round of `seq run --backup` at an orderly stop, and the error for items that then have no second copy.
import {
  backupUnfinished,
  findLanesWithUncopiedItems,
  type UncopiedItemsSearch,
} from '../../core/host/uncopied-items.js';
import type { HostLog } from '../../core/ports/log.js';
import type { RunningBackup } from '../run/running-backup.js';

const LAST_ROUND_TIMEOUT_MS = 5000;

interface StoppedHost extends Pick<UncopiedItemsSearch, 'ownId' | 'access'> {
  dir: string;
  folder(): UncopiedItemsSearch['folder'];
  log: Pick<HostLog, 'line'>;
  /** `seq lane drain` has ended the process, so other stores have its lanes. */
  isDrained: boolean;
}

/** Call it after the leases are released. Throws BACKUP_UNREACHABLE (74) if only this store has some items. */
export async function finishBackup(backup: Pick<RunningBackup, 'finish'>, host: StoppedHost): Promise<void> {
  const { ownId, access, dir, log } = host;
  const deadline = access.clock.now() + LAST_ROUND_TIMEOUT_MS;
  const unfinished = await backup.finish(LAST_ROUND_TIMEOUT_MS);
  if (unfinished === undefined) return;
  const { savedTo, failure: why } = unfinished;
  log.line('warn', `backup: the newest blocks may not be saved: ${why}`, { event: 'backup' });
  if (host.isDrained) return;
  const lanes = await findLanesWithUncopiedItems({ ownId, access, folder: host.folder(), savedTo, deadline });
  if (lanes.length > 0) throw backupUnfinished(lanes, { dir, why });
}

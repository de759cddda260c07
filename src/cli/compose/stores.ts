// Commands that work on a store of this machine and need no cluster. LMDB is loaded only when one of them runs.
import { lossAcceptedWarning, readerWarning, setAsideWarning } from '../../adapters/store/journal/errors.js';
import type { Downgrade, Downgrading } from '../../adapters/store/migration/migrate.js';

type Warn = (text: string) => void;

export async function downgradeStore(dir: string, lane: string, watcher: Downgrading, warn: Warn): Promise<Downgrade> {
  const { downgrade } = await import('../../adapters/store/migration/migrate.js');
  return downgrade(dir, lane, {
    ...watcher,
    lossAccepted: () => warn(lossAcceptedWarning(dir)),
    setAside: (path) => warn(setAsideWarning(dir, path)),
  });
}

/** For a command that reads the store of `--store`, if one is named. */
export function warnOfAcceptedLoss(dir: string | undefined, warn: Warn): void {
  const warning = dir === undefined ? undefined : readerWarning(dir);
  if (warning !== undefined) warn(warning);
}

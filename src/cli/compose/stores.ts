// Commands that work on a store of this machine and need no cluster. LMDB is loaded only when one of them runs.
import type { Downgrade, Downgrading } from '../../core/adapters/store/migrate.js';

export async function downgradeStore(dir: string, lane: string, watcher: Downgrading): Promise<Downgrade> {
  return (await import('../../core/adapters/store/migrate.js')).downgrade(dir, lane, watcher);
}

// Opens one lane of a `--store` or a `--backup`. Every command that reads blocks from them does so here, so that none
// takes the chain of another cluster or lane for its own. LMDB and the S3 library are loaded only where they are used.
import { SeqError } from '../../core/errors/errors.js';
import type { StoreReader } from '../../core/ports/store-folder.js';
import { requireExpectedChain, type ExpectedChain } from '../../core/read/chain-identity.js';
import type { BackupChain } from './backups.js';
import { thisMachine, type Machine } from './machine.js';

export interface ChainRequest extends ExpectedChain {
  onClose: (close: () => Promise<void> | void) => void;
  signal?: AbortSignal | undefined;
  machine?: Machine | undefined;
}

export interface StoreChain extends Omit<StoreReader, 'close'> {
  /** See `StoreFolder.owner`. */
  owner: string | undefined;
}

/** Throws STORE_NOT_FOUND (66) for a store without the lane, STORE_FOREIGN (76) or STORE_UNREADABLE (78). */
export async function openStoreChain(dir: string, request: ChainRequest): Promise<StoreChain> {
  const { lane, onClose, machine = thisMachine } = request;
  const { openStoreReader } = await import('../../adapters/store/lmdb-reader.js');
  const folder = (await machine.storeReader())(dir);
  const reader = openStoreReader(dir, lane, folder);
  onClose(() => reader.close());
  requireExpectedChain({ kind: 'store', path: dir }, reader, request);
  return { ...reader, owner: folder.owner };
}

/** Throws BACKUP_FOREIGN (76), or the error of a backup that is missing, damaged or unreachable. */
export async function openBackupChain(target: string, request: ChainRequest): Promise<BackupChain> {
  const { lane, onClose, signal = new AbortController().signal } = request;
  const { backupChain, openTarget } = await import('./backups.js');
  const chain = await backupChain(await openTarget(target, signal, onClose), lane);
  requireExpectedChain({ kind: 'backup', path: target }, chain.note, request);
  return chain;
}

/**
 * Refuses a source of another chain at the start of a command, which otherwise opens it only when it needs a block.
 * Any other failure is left to that moment, because the command may well succeed without the source.
 */
export async function refuseForeignSources(
  { store, backup }: { store?: string | undefined; backup?: string | undefined },
  expected: Omit<ChainRequest, 'onClose'>,
): Promise<void> {
  await using closers = new AsyncDisposableStack();
  const request: ChainRequest = { ...expected, onClose: (close) => closers.defer(close) };
  const rethrowForeign = (error: unknown): void => {
    if (!(error instanceof SeqError) || error.code === 'STORE_FOREIGN' || error.code === 'BACKUP_FOREIGN') throw error;
  };
  if (store !== undefined) await openStoreChain(store, request).catch(rethrowForeign);
  if (backup !== undefined) await openBackupChain(backup, request).catch(rethrowForeign);
}

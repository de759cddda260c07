// What a start would refuse in one chain of a store. It changes nothing, so a reader can use it too.
import { StoreDamage } from '../../../core/ports/store-folder.js';
import type { Height } from '../../../core/protocol/types.js';
import {
  CHECKED_HEADERS,
  META,
  isInvalidCount,
  readAbout,
  readFirst,
  verifiedHead,
  type ChainFile,
} from '../chain-file.js';
import { damagedRecord, readFailed } from '../store-errors.js';

interface CheckedChain {
  file: ChainFile;
  dir: string;
  /** The file is known to have had the blocks up to this height. */
  storedHeight: Height;
  isIntact(height: Height): boolean;
}

/**
 * Undefined if the chain would open, or if the cause is a damaged block, which the check of the blocks reports and a
 * sequencer repairs. Throws STORE_UNREADABLE if that is unknown.
 */
export function findStartDamage({ file, dir, storedHeight, isIntact }: CheckedChain): string | undefined {
  file.root.resetReadTxn();
  try {
    const about = readAbout(file, dir);
    if (about === undefined) return 'the database no longer has this lane, so an older file has replaced it';
    if (isInvalidCount(file, META.keysWholeAt)) return damagedRecord(dir, META.keysWholeAt).why;
    try {
      const height = verifiedHead(file, dir, about)?.height ?? 0;
      if (height >= storedHeight) return undefined;
      return `the database ends at block ${height} instead of ${storedHeight}, so an older file has replaced it`;
    } catch (error) {
      const lowest = Math.max(readFirst(file), storedHeight - CHECKED_HEADERS + 1);
      for (let height = storedHeight; height >= lowest; height--) if (!isIntact(height)) return undefined;
      throw error;
    }
  } catch (error) {
    const failure = readFailed(dir, error);
    if (failure instanceof StoreDamage) return failure.why;
    throw failure;
  }
}

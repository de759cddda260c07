// A store contains the items, so other local users must not be able to read it (docs/SECURITY.md).
import { dirname, resolve } from 'node:path';
import { makeFolder } from '../../../core/base/home.js';
import { cannotBeMade } from '../store-errors.js';
import { rejectForeignLinks } from './ownership.js';

/** Before the umask. The group keeps its access, so that an operator can share a directory with a backup user. */
export const STORE_FILE_MODE: number = 0o660;

/** An existing directory keeps its mode. Parents get the usual mode, because they may hold stores of other users. */
export function createStoreDirectory(dir: string): void {
  rejectForeignLinks(dir);
  try {
    makeFolder(dirname(resolve(dir)));
    makeFolder(dir, 0o700);
  } catch (error) {
    throw cannotBeMade(dir, error);
  }
}

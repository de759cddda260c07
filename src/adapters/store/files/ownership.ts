// Root restores and reads the store of a service that runs as another user. It must leave no file there
// that the service cannot use, and must not be led elsewhere by a link of that user.
import { chownSync, closeSync, fstatSync, readdirSync, type Stats } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  checkLinks,
  descriptorPath,
  ForeignLinkError,
  mustCheckLinks,
  openChecked,
  openUnfollowed,
} from '../../../core/base/foreign-links.js';
import { findOwner, readIfExists } from '../../../core/base/missing-file.js';
import { foreignLink, OWN_FILE, readFailed } from '../store-errors.js';

export type Owner = Pick<Stats, 'uid' | 'gid'>;

/** Throws STORE_UNREADABLE if this process is root, and another user's link could lead it out of the store. */
export function rejectForeignLinks(dir: string): void {
  if (!mustCheckLinks()) return;
  try {
    checkLinks(dir);
    if (findOtherOwner(dir)) checkTree(dir, (name) => OWN_FILE.test(name));
  } catch (error) {
    throw error instanceof ForeignLinkError ? foreignLink(dir, error) : readFailed(dir, error);
  }
}

/** A running sequencer may remove a directory at any moment. */
function checkTree(dir: string, isWanted: (name: string) => boolean = () => true): void {
  for (const entry of readIfExists(() => readdirSync(dir, { withFileTypes: true })) ?? []) {
    const path = join(dir, entry.name);
    if (!isWanted(entry.name) || entry.isFile()) continue;
    if (entry.isDirectory()) checkTree(path);
    else checkLinks(path);
  }
}

/** The user other than root to whom the first of these paths belongs. Undefined if this process is not root. */
export function findOtherOwner(...paths: string[]): Owner | undefined {
  if (!mustCheckLinks()) return undefined;
  return paths.map(findOwner).find((owner) => owner?.uid);
}

/** Whose store root restores: that of the directory's owner, or else of its parent's. */
export function findRestoreOwner(dir: string): Owner | undefined {
  return findOtherOwner(dir, resolve(dir, '..'));
}

/**
 * Gives root's files in a store to `owner`, except the record of root's own start. It never throws, because a sequencer
 * that is denied a file prints the `chown` for it.
 */
export function giveStoreTo(dir: string, owner: Owner | undefined): void {
  if (owner === undefined) return;
  try {
    giveTree(openChecked(dir), owner, (name) => OWN_FILE.test(name) && !name.startsWith('last-run.'));
  } catch {
    // Some file systems choose the owner by themselves.
  }
}

/** Closes `fd`. A file with a second name may be a file of the system. */
function giveTree(fd: number, owner: Owner, isWanted: (name: string) => boolean = () => true): void {
  try {
    const path = descriptorPath(fd);
    const stats = fstatSync(fd);
    if (stats.isDirectory())
      for (const name of readdirSync(path).filter(isWanted)) giveTree(openUnfollowed(`${path}/${name}`), owner);
    if (stats.uid === 0 && (stats.isDirectory() || (stats.isFile() && stats.nlink === 1)))
      chownSync(path, owner.uid, owner.gid);
  } finally {
    closeSync(fd);
  }
}

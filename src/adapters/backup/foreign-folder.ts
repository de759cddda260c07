// What root needs to work in the backup directory of another user, whose sequencer may be running.
import { fchownSync, fstatSync, lchownSync, mkdirSync } from 'node:fs';
import { lstat, readdir, rmdir, unlink } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { closingDescriptor, syncPath } from '../../core/base/descriptor.js';
import { descriptorPath, mustCheckLinks, openUnfollowed, withPinnedPath } from '../../core/base/foreign-links.js';
import { unlessMissing } from '../../core/base/missing-file.js';

export interface Owner {
  uid: number;
  gid: number;
}

/** Returns a predicate: whether this process is root, and another user could plant a link on the way to that name. */
export function foreignFolders(root: string): (name: string) => Promise<boolean> {
  const isRoot = mustCheckLinks();
  const known = new Map<string, boolean>();
  return async (name) => {
    if (!isRoot) return false;
    const top = resolve(root, name.split('/')[0]!);
    const answer = known.get(top) ?? (await hasOtherOwner(top));
    if (answer !== undefined) known.set(top, answer);
    return answer === true;
  };
}

/** Of the path or a directory above it. Undefined if none has, but the path does not exist yet. */
async function hasOtherOwner(path: string): Promise<boolean | undefined> {
  const stats = await lstat(path).catch(unlessMissing);
  // A link may lead into another user's directory.
  if (stats && (stats.uid !== 0 || stats.isSymbolicLink())) return true;
  return (path !== '/' && (await hasOtherOwner(dirname(path)))) || (stats && false);
}

/** For an operation that does not follow the last name of its path. */
export function inPinnedFolder(path: string, use: (path: string) => Promise<void>): Promise<void> {
  return withPinnedPath(dirname(path), (folder) => use(join(folder, basename(path))));
}

/** Unlike `rm`, it cannot be led into a link that replaces a directory meanwhile. */
export async function removeTree(path: string): Promise<void> {
  using file = closingDescriptor(openUnfollowed(path));
  if (!fstatSync(file.fd).isDirectory()) return await unlink(path);
  const folder = descriptorPath(file.fd);
  for (const name of await readdir(folder)) await removeTree(join(folder, name)).catch(unlessMissing);
  await rmdir(path);
}

/** Creates one directory durably. Another writer may do so at the same time. */
export function makeFolderFor(path: string, owner: Owner | undefined): void {
  try {
    mkdirSync(path, 0o700);
    handOver(path, owner);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  syncPath(dirname(path));
}

/** Takes a path or a descriptor. Some file systems, such as NFS with root squashing, choose the owner by themselves. */
export function handOver(file: string | number, owner: Owner | undefined): void {
  if (owner === undefined) return;
  try {
    if (typeof file === 'string') lchownSync(file, owner.uid, owner.gid);
    else fchownSync(file, owner.uid, owner.gid);
  } catch (error) {
    if (!['EPERM', 'EINVAL', 'ENOTSUP'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

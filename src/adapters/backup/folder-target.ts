// A backup in a directory. A file is written under a draft name, synced, and then renamed.
import { randomBytes } from 'node:crypto';
import { mkdir, open, opendir, readFile, rename, rm, rmdir, stat, unlink } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { ROOT_PREFIX, formatOf } from '../../core/backup/layout/files.js';
import { targetFailed, type BackupTarget, type Doing, type ListedFile } from '../../core/backup/target.js';
import { withPinnedPath } from '../../core/base/foreign-links.js';
import { unlessMissing } from '../../core/base/missing-file.js';
import { sync } from '../snapshot/files.js';
import { foreignFolders, handOver, inPinnedFolder, makeFolderFor, removeTree, type Owner } from './foreign-folder.js';

const NAMES_AT_ONCE = 40_000;
/** The buffer of a folder is freed only by a garbage collection, and each snapshot has a folder. */
const ENTRIES_AT_ONCE = 128;

interface Wanted {
  prefix: string;
  after: string;
}

export function folderTarget(root: string): BackupTarget {
  const failed = (doing: Doing) => (error: unknown) => Promise.reject(targetFailed(root, doing, error));
  /** The top folder of a file that was seen. It is never made again: its disk may have been unmounted meanwhile. */
  let seen: string | undefined;
  const see = (name: string): void => {
    // A file at the top is somebody else's.
    if (name.includes('/')) seen ??= join(root, name.split('/')[0]!);
  };
  const isForeign = foreignFolders(root);
  const write = async (name: string, bytes: Buffer): Promise<void> => {
    const path = resolve(root, name);
    const attempt = async (): Promise<void> => {
      const top = seen === undefined ? undefined : await stat(seen);
      // A writer must still be able to read its backup after root has begun it, pruned it, or added to it.
      const dir = process.getuid?.() === 0 ? (top ?? (await stat(root).catch(unlessMissing))) : undefined;
      const owner = dir?.uid === 0 ? undefined : dir;
      if (!(await isForeign(name))) {
        if (seen === undefined) await makeParents(resolve(root));
        return writeWithFolders(path, bytes, owner);
      }
      const writeIn = (folder: string): Promise<void> => writeWhole(join(folder, basename(path)), bytes, owner);
      await withPinnedPath(dirname(path), writeIn, (folder) => makeFolderFor(folder, owner));
    };
    try {
      await attempt();
    } catch (error) {
      // A prune removes a folder that is empty, also one that was just made for this file.
      unlessMissing(error);
      await attempt();
    }
    see(name);
  };
  const read = async (name: string): Promise<Buffer> =>
    (await isForeign(name)) ? withPinnedPath(join(root, name), (path) => readFile(path)) : readFile(join(root, name));
  const remove = async (name: string): Promise<void> => {
    const at = (await isForeign(name)) ? inPinnedFolder : directly;
    await at(join(root, name), unlink).catch(unlessMissing);
    // Only an empty folder goes.
    await at(dirname(join(root, name)), rmdir).catch(() => undefined);
  };
  const removeFolder = async (folder: string): Promise<void> =>
    (await isForeign(folder))
      ? inPinnedFolder(join(root, folder), removeTree).catch(unlessMissing)
      : rm(join(root, folder), { recursive: true, force: true, maxRetries: 3 });
  return {
    name: root,
    atOnce: 8,
    async *list(prefix, after = '') {
      try {
        for await (const file of walk(root, prefix.slice(0, prefix.lastIndexOf('/') + 1), { prefix, after })) {
          see(file.name);
          yield file;
        }
      } catch (error) {
        throw targetFailed(root, 'read', error);
      }
    },
    read: (name) => read(name).catch(unlessMissing).catch(failed('read')),
    remove: (name) => remove(name).catch(failed('pruned')),
    removeFolder: (folder) => removeFolder(folder).catch(failed('pruned')),
    write: (name, bytes) => write(name, bytes).catch(failed('written')),
    close: () => undefined,
  };
}

function directly(path: string, use: (path: string) => Promise<void>): Promise<void> {
  return use(path);
}

async function* walk(root: string, folder: string, { prefix, after }: Wanted): AsyncGenerator<ListedFile> {
  const isWanted = (name: string): boolean => {
    if (!name.endsWith('/')) return name.startsWith(prefix) && name > after;
    // Somebody else's folder may be unreadable.
    if (prefix === ROOT_PREFIX && folder === '' && formatOf(name) === undefined) return false;
    return name.startsWith(prefix) && (name > after || after.startsWith(name));
  };
  for await (const name of namesIn(root, folder, isWanted)) {
    if (name.endsWith('/')) yield* walk(root, name, { prefix, after });
    else {
      const found = await stat(join(root, name)).catch(unlessMissing);
      if (found) yield { name, bytes: found.size };
    }
  }
}

/** In order. A folder of very many files is read several times, each time for the next part of its names. */
async function* namesIn(root: string, folder: string, isWanted: (name: string) => boolean): AsyncGenerator<string> {
  for (let given = ''; ;) {
    const entries = await opendir(join(root, folder), { bufferSize: ENTRIES_AT_ONCE }).catch(unlessMissing);
    let names: string[] = [];
    let highest: string | undefined;
    for await (const entry of entries ?? []) {
      const name = entry.isDirectory() ? `${entry.name}/` : entry.name;
      // Drafts begin with a dot. Another writer may rename one at any moment.
      if (name[0] === '.' || name <= given || (highest !== undefined && name > highest)) continue;
      if (!isWanted(folder + name) || names.push(name) < 2 * NAMES_AT_ONCE) continue;
      names = names.sort().slice(0, NAMES_AT_ONCE);
      highest = names.at(-1);
    }
    for (const name of names.sort()) yield folder + name;
    if (highest === undefined) return;
    given = names.at(-1)!;
  }
}

/** They get the usual mode, because a service must pass through them once it is given the backup. */
async function makeParents(root: string): Promise<void> {
  const made = await mkdir(dirname(root), { recursive: true });
  if (made !== undefined) for (let at = dirname(root); at !== dirname(made); at = dirname(at)) await sync(dirname(at));
}

async function writeWithFolders(path: string, bytes: Buffer, owner: Owner | undefined): Promise<void> {
  const folder = dirname(path);
  // A backup holds every item, so only its owner may read it.
  const made = await mkdir(folder, { recursive: true, mode: 0o700 });
  const top = made === undefined ? folder : dirname(made);
  for (let at = folder; at !== top; at = dirname(at)) handOver(at, owner);
  await writeWhole(path, bytes, owner);
  for (let at = folder; at !== top; at = dirname(at)) await sync(dirname(at));
}

async function writeWhole(path: string, bytes: Buffer, owner: Owner | undefined): Promise<void> {
  const draft = join(dirname(path), `.draft-${randomBytes(8).toString('hex')}`);
  try {
    const file = await open(draft, 'wx', 0o600);
    try {
      handOver(file.fd, owner);
      await file.writeFile(bytes);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(draft, path);
  } finally {
    await unlink(draft).catch(unlessMissing);
  }
  // A new name is durable once the directory that holds it is synced.
  await sync(dirname(path));
}

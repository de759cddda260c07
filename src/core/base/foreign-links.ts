// Root works in directories of a service's user, who could plant a symbolic link there to make root read or overwrite
// any file. So root follows another user's link only to something that this user owns. Node.js has no openat, so each
// name is opened below the descriptor of its directory, through /proc.
import { closeSync, constants, existsSync, fstatSync, lstatSync, openSync, readlinkSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { isSystemError, readIfExists } from './missing-file.js';

/** Linux only. The descriptor names a file without opening it, so a FIFO or a device has no effect. */
const O_PATH = 0o10000000;
const MAX_LINK_DEPTH = 40;

export class ForeignLinkError extends Error {
  constructor(
    readonly link: string,
    uid: number,
  ) {
    super(`${link} is a symbolic link of user ${uid} to something that is not theirs, so root does not follow it`);
  }
}

/** Whether this process is root, on a system on which the functions below work. */
export function mustCheckLinks(): boolean {
  return process.geteuid?.() === 0 && process.platform === 'linux' && existsSync('/proc/self/fd');
}

/** Throws only ForeignLinkError. Whoever opens the path next reports that it is missing or unreadable. */
export function checkLinks(path: string): void {
  try {
    closeSync(openChecked(path));
  } catch (error) {
    if (!isSystemError(error)) throw error;
  }
}

/**
 * Calls `use` with another name for `path`, which no rename or new link can redirect. Throws ForeignLinkError, or the
 * system's error. `create` makes a missing directory of the path.
 */
export async function withPinnedPath<T>(
  path: string,
  use: (pinned: string) => Promise<T>,
  create?: (directory: string) => void,
): Promise<T> {
  const fd = openPath(resolve(path), create);
  try {
    return await use(descriptorPath(fd));
  } catch (error) {
    throw withRealName(error, fd);
  } finally {
    closeSync(fd);
  }
}

/** Returns a descriptor for `descriptorPath` and `fstat`. Throws ForeignLinkError, or the system's error. */
export function openChecked(path: string): number {
  return openPath(resolve(path));
}

export function descriptorPath(fd: number): string {
  return `/proc/self/fd/${fd}`;
}

/** Opens a link itself, and not its target. */
export function openUnfollowed(path: string): number {
  return openSync(path, O_PATH | constants.O_NOFOLLOW);
}

function openPath(path: string, create?: (directory: string) => void, base: string = '/', depth: number = 0): number {
  let fd = openSync(isAbsolute(path) ? '/' : base, O_PATH);
  for (const name of path.split('/').filter(Boolean)) {
    const parent = fd;
    const entry = `${descriptorPath(parent)}/${name}`;
    try {
      if (create && !lstatSync(entry, { throwIfNoEntry: false })) create(entry);
      fd = openEntry(parent, name, depth);
    } catch (error) {
      throw withRealName(error, parent);
    } finally {
      closeSync(parent);
    }
  }
  return fd;
}

function openEntry(parent: number, name: string, depth: number): number {
  const directory = descriptorPath(parent);
  const entry = `${directory}/${name}`;
  const fd = openUnfollowed(entry);
  const stats = fstatSync(fd);
  if (!stats.isSymbolicLink()) return fd;
  closeSync(fd);
  // Root's own link may lead through another user's. At the depth limit, the kernel reports the loop.
  if (stats.uid === 0 && depth < MAX_LINK_DEPTH) return openPath(readlinkSync(entry), undefined, directory, depth + 1);
  const target = readIfExists(() => openSync(entry, O_PATH));
  if (target !== undefined && fstatSync(target).uid === stats.uid) return target;
  if (target !== undefined) closeSync(target);
  throw new ForeignLinkError(join(readlinkSync(directory), name), stats.uid);
}

/** The path of a descriptor means nothing to the reader of an error. */
function withRealName(error: unknown, fd: number): unknown {
  const pinned = new RegExp(`${descriptorPath(fd)}\\b`, 'g');
  if (isSystemError(error)) error.message = error.message.replace(pinned, () => readlinkSync(descriptorPath(fd)));
  return error;
}

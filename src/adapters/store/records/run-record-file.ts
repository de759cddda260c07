// The file in which a store keeps how it was last run. It lies beside the LMDB file, so that no backup, bundle or
// response can include it. It names a command to execute, so it is bound to the store's file and to its writer.
import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { syncPath } from '../../../core/base/descriptor.js';
import { parseObject } from '../../../core/net/http-answer.js';
import { readIfExists } from '../../../core/base/missing-file.js';

const FILE_NAME = 'last-run.json';
/** Above the kernel's limit for a command line. */
const MAX_BYTES = 4 * 1024 * 1024;

/**
 * `copy`: the store's file is not the one beside which the record was written. `clone`: it looks the same, but is on
 * another host, or on another device at another path, as a snapshot of a disk is. `other-user`: this user did not write
 * the record. `exposed`: other users have access to it.
 */
export type Distrust = 'copy' | 'clone' | 'other-user' | 'exposed';

export interface StoredRunRecord {
  /** Not validated. Undefined if the file is damaged. */
  content: unknown;
  distrust: Distrust | undefined;
}

export const runRecordPath = (dir: string): string => join(dir, FILE_NAME);

/** Undefined if there is no record. Throws the system's error if it cannot be read. */
export function readRunRecordFile(dir: string): StoredRunRecord | undefined {
  const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = constants;
  const fd = readIfExists(() => openSync(runRecordPath(dir), O_RDONLY | O_NOFOLLOW | O_NONBLOCK));
  if (fd === undefined) return undefined;
  try {
    const stats = fstatSync(fd);
    const file = stats.isFile() && stats.size <= MAX_BYTES ? parseObject(readFileSync(fd)) : undefined;
    if (!file) return { content: undefined, distrust: undefined };
    return { content: file['run'], distrust: findDistrust(dir, (file['boundTo'] ?? {}) as Partial<Binding>, stats) };
  } finally {
    closeSync(fd);
  }
}

/** Replaces the record atomically. Throws the system's error, and then leaves no record of an earlier start. */
export function writeRunRecordFile(dir: string, content: unknown): void {
  const path = runRecordPath(dir);
  const draft = `${path}.new`;
  try {
    rmSync(draft, { force: true });
    const text = `${JSON.stringify({ boundTo: bindingOf(dir), run: content }, null, 2)}\n`;
    writeFileSync(draft, text, { flag: 'wx', mode: 0o600 });
    syncPath(draft);
    renameSync(draft, path);
    syncPath(dir);
  } catch (error) {
    // The earlier start may have had weaker guards than this one.
    rmSync(path, { force: true });
    throw error;
  }
}

export function removeRunRecordFile(dir: string): void {
  rmSync(runRecordPath(dir), { force: true });
}

interface Binding {
  inode: string;
  /** '0' where the file system has no time of birth. */
  birthNs: string;
  device: string;
  path: string;
  host: string;
  uid: number | undefined;
}

function bindingOf(dir: string): Binding {
  const { ino, dev, birthtimeNs, ctimeNs } = statSync(join(dir, 'lanes.mdb'), { bigint: true });
  return {
    inode: String(ino),
    // Without a time of birth, Node.js reports the time of the last change in its place.
    birthNs: String(birthtimeNs === ctimeNs ? 0 : birthtimeNs),
    device: String(dev),
    path: realpathSync(dir),
    host: hostname(),
    uid: process.geteuid?.(),
  };
}

function findDistrust(dir: string, was: Partial<Binding>, record: Stats): Distrust | undefined {
  const now = readIfExists(() => bindingOf(dir));
  if (now === undefined || was.inode !== now.inode || (was.birthNs !== '0' && was.birthNs !== now.birthNs))
    return 'copy';
  // A reboot may renumber the devices, and a rename changes the path. Neither changes both.
  if (was.host !== now.host || (was.device !== now.device && was.path !== now.path)) return 'clone';
  if (was.uid !== now.uid || record.uid !== now.uid) return 'other-user';
  return (record.mode & 0o077) === 0 ? undefined : 'exposed';
}

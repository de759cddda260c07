// Proves that the store of a start report was deleted (docs/PROTOCOL.md section 8, "Start reports"). A missing
// directory alone proves nothing, because its disk may be unmounted or belong to another machine. Whatever is unknown
// counts as not deleted. Linux only. Keeps I18.
import { lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { readIfExists } from '../../core/base/missing-file.js';
import { bootId, kill, readProc, statOf } from '../../core/base/processes.js';
import { fitsInReport, type StoreOrigin } from '../../core/format/node-records/start-report.js';

/** For a report of this process. Undefined: a later absence of `dir` would not prove its deletion. */
export function readStoreOrigin(dir: string): StoreOrigin | undefined {
  try {
    const path = realpathSync(dir);
    const scope = readScope();
    const startedAt = statOf(process.pid)?.startedAt;
    if (scope === undefined || !startedAt || !fitsInReport(path) || mayHoldMount(path)) return undefined;
    return { scope, pid: process.pid, startedAt, path, parentId: parentIdOf(path), storeId: storeIdOf(path) };
  } catch {
    return undefined;
  }
}

/** Whether the reporting process has ended, and its store is gone from a parent directory that is still the same. */
export function isStoreDeleted(origin: StoreOrigin): boolean {
  const { scope, path, parentId, storeId } = origin;
  try {
    if (scope !== readScope() || !hasEnded(origin) || parentIdOf(path) !== parentId) return false;
    const parent = dirname(path);
    const isStore = (name: string): boolean =>
      name === basename(path) || readIfExists(() => storeIdOf(join(parent, name))) === storeId;
    return !readdirSync(parent).some(isStore);
  } catch {
    return false;
  }
}

function readScope(): string | undefined {
  const boot = bootId();
  // The /proc of another pid namespace describes other processes.
  if (boot === '' || readlinkSync('/proc/self') !== String(process.pid)) return undefined;
  // A time namespace shifts the start times of processes. Kernels before 5.6 have none.
  const time = readIfExists(() => readlinkSync('/proc/self/ns/time')) ?? '';
  return [boot, readlinkSync('/proc/self/ns/mnt'), readlinkSync('/proc/self/ns/pid'), time].join(' ');
}

function hasEnded({ pid, startedAt }: StoreOrigin): boolean {
  const stat = statOf(pid);
  // /proc may hide the processes of other users.
  return stat === null ? !kill(pid, 0) : stat.isDead || stat.startedAt !== startedAt;
}

/** The mount point of an unmounted disk can be removed, which looks like a deletion. */
function mayHoldMount(path: string): boolean {
  const mounts = readProc('self/mountinfo');
  // The kernel escapes white space and backslashes in octal, and `readProc` gives one character for each byte.
  const escaped = Buffer.from(path)
    .toString('latin1')
    .replace(/[ \t\n\\]/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`);
  return mounts === '' || mounts.split('\n').some((line) => `${line.split(' ')[4]}/`.startsWith(`${escaped}/`));
}

function parentIdOf(path: string): string {
  const { dev, ino } = lstatSync(dirname(path), { bigint: true });
  return `${dev}:${ino}`;
}

function storeIdOf(path: string): string {
  const { ino, birthtimeNs } = lstatSync(path, { bigint: true });
  return `${ino}:${birthtimeNs}`;
}

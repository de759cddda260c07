// One writer per store. Two writers would break I5 (docs/PROTOCOL.md section 3). The kernel holds the lock, so it holds
// across containers and users, and ends with its process. The lock comes from file-lock.ts. The lock of the program
// `flock`, and a lock file that only names a pid, are respected too.
import { spawnSync } from 'node:child_process';
import { closeSync, constants, ftruncateSync, openSync, readFileSync, readlinkSync, rmSync, writeSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { networkDisk } from './disk-kind.js';
import { tryLock } from './file-lock.js';
import { isAt } from './open-file.js';
import { findOtherOwner, giveStoreTo, rejectForeignLinks } from './ownership.js';
import { locked, noLocks, readFailed, unreadable } from '../store-errors.js';
import { bootId, statOf } from '../../../core/base/processes.js';

interface Holder {
  pid: number;
  /** The kernel's start time of that process. '' where the system does not provide it. */
  started: string;
  /** Changes with every boot. '' where the system does not provide it. */
  boot: string;
  host: string;
  /** The pid namespace. A pid means something else in another one. '' where the system does not provide it. */
  pids: string;
  /** `kernel`: flock says whether it lives. `pid`: only its pid does. */
  by: 'kernel' | 'pid';
  /** The library's lock says whether it lives. */
  native: boolean;
}

/** Which of the two kernel locks a process holds. */
type Held = Pick<Holder, 'by' | 'native'>;

const LOCK_FILE = 'writer.lock';
/** A round is repeated when the holder removed the file while this process was locking it. */
const ROUNDS = 8;
const FLOCK_LIMIT_MS = 5000;

export interface WriterLock {
  /** The last writer ended without releasing it: killed, a power cut, or a crash that its store may have caused. */
  afterCrash: boolean;
  /** `inOrder` false: the next writer learns, as this one did, that a writer crashed. */
  release(inOrder?: boolean): void;
}

/** Throws STORE_LOCKED. If root holds the lock of another user's store, the release gives root's files to that user. */
export function takeWriterLock(dir: string): WriterLock {
  rejectForeignLinks(dir);
  const path = join(dir, LOCK_FILE);
  for (let round = 0; round < ROUNDS; round++) {
    const fd = openLockFile(dir, path);
    const held = lock(fd, dir);
    const holder = readHolder(fd, dir);
    if (held === 'busy') {
      closeSync(fd);
      throw locked(dir, path, holder === null ? 'a process that is just starting' : describe(holder));
    }
    // A holder that ended has removed the file meanwhile: this descriptor locks a file that nobody else can find.
    if (!isAt(fd, path)) {
      closeSync(fd);
      continue;
    }
    if (holder !== null && mayLive(holder, dir, held)) {
      closeSync(fd);
      throw locked(dir, path, describe(holder));
    }
    return keep(fd, dir, path, { held, afterCrash: holder !== null });
  }
  throw locked(dir, path, 'another process that is just starting');
}

function openLockFile(dir: string, path: string): number {
  try {
    return openSync(path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW, 0o644);
  } catch (error) {
    throw unreadable(dir, `cannot write a file in that directory: ${(error as Error).message}`, error);
  }
}

function lock(fd: number, dir: string): Held | 'busy' {
  const native = tryLock(fd);
  const byProgram = native === 'busy' ? 'busy' : flock(fd);
  if (byProgram === 'busy') return 'busy';
  if (native === 'missing' && byProgram === 'missing') {
    closeSync(fd);
    throw noLocks(dir);
  }
  return { by: byProgram === 'taken' ? 'kernel' : 'pid', native: native === 'taken' };
}

/** The child shares the open file. The lock stays when the child ends, until this process closes the file or ends. */
function flock(fd: number): 'taken' | 'busy' | 'missing' {
  const { status } = spawnSync('flock', ['-n', '3'], {
    stdio: ['ignore', 'ignore', 'ignore', fd],
    timeout: FLOCK_LIMIT_MS,
  });
  return status === 0 ? 'taken' : status === 1 ? 'busy' : 'missing';
}

function keep(
  fd: number,
  dir: string,
  path: string,
  { held, afterCrash }: { held: Held; afterCrash: boolean },
): WriterLock {
  try {
    ftruncateSync(fd);
    writeSync(fd, JSON.stringify(self(held)), 0);
  } catch (error) {
    rmSync(path, { force: true });
    closeSync(fd);
    throw unreadable(dir, `cannot write a file in that directory: ${(error as Error).message}`, error);
  }
  const owner = findOtherOwner(join(dir, 'lanes.mdb'), join(dir, 'chain.mdb'));
  return {
    afterCrash,
    release(inOrder = true) {
      if (isAt(fd, path)) giveStoreTo(dir, owner);
      if (inOrder && isAt(fd, path)) rmSync(path, { force: true });
      closeSync(fd);
    },
  };
}

/** True unless it is certain that the holder has ended. */
function mayLive(holder: Holder, dir: string, held: Held): boolean {
  if ((holder.native && held.native) || (holder.by === 'kernel' && held.by === 'kernel')) return false;
  const here = self(held);
  // Another boot on a disk of this machine is the time before a restart. On a network disk it may be another host.
  if (holder.boot !== '' && here.boot !== '' && holder.boot !== here.boot)
    return holder.host !== here.host && networkDisk(dir) !== null;
  if (holder.pids !== '' && here.pids !== '' && holder.pids !== here.pids) return true;
  return isAlive(holder);
}

function self(held: Held): Holder {
  return {
    pid: process.pid,
    started: statOf(process.pid)?.startedAt ?? '',
    boot: bootId(),
    host: hostname(),
    pids: pidNamespace(),
    ...held,
  };
}

function isAlive(holder: Holder): boolean {
  try {
    process.kill(holder.pid, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
  }
  const state = statOf(holder.pid);
  if (state === null) return true;
  // A killed process stays in the process table until its parent reads its exit status. It does not write any more.
  if (state.isDead) return false;
  return holder.started === '' || holder.started === state.startedAt;
}

function pidNamespace(): string {
  try {
    return readlinkSync('/proc/self/ns/pid');
  } catch {
    return '';
  }
}

function readHolder(fd: number, dir: string): Holder | null {
  try {
    return parse(readFileSync(fd, 'utf8'));
  } catch (error) {
    closeSync(fd);
    throw readFailed(dir, error);
  }
}

function parse(text: string): Holder | null {
  try {
    const value = JSON.parse(text) as Partial<Holder>;
    if (!Number.isSafeInteger(value.pid) || value.pid! <= 0) return null;
    return {
      pid: value.pid!,
      started: String(value.started ?? ''),
      boot: String(value.boot ?? ''),
      host: String(value.host ?? ''),
      pids: String(value.pids ?? ''),
      by: value.by === 'kernel' ? 'kernel' : 'pid',
      native: value.native === true,
    };
  } catch {
    return null;
  }
}

function describe(holder: Holder): string {
  const where = holder.host || 'this host';
  const here = pidNamespace();
  if (holder.boot !== '' && holder.boot !== bootId())
    return `process ${holder.pid} on ${where}, which shares this disk`;
  if (holder.pids !== '' && here !== '' && holder.pids !== here)
    return `process ${holder.pid} of another container (host name ${where})`;
  return holder.pid === process.pid ? `this same process (pid ${holder.pid})` : `process ${holder.pid} on ${where}`;
}

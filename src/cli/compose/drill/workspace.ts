// The directory of a drill in TMPDIR, with the list of the processes that the drill has started. The drill holds the
// directory's lock. The kernel releases that lock however the drill ends, so a later drill knows what it may remove.
import { appendFileSync, lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { takeWriterLock } from '../../../adapters/store/files/writer-lock.js';
import { mayExist } from '../../../core/base/missing-file.js';
import { SeqError } from '../../../core/errors/errors.js';
import { advice } from '../../../core/errors/steps.js';
import { parseObject } from '../../../core/net/http-answer.js';
import type { ProcessIdentity } from '../../../lab/process-identity.js';
import { stopProcess } from '../../../lab/processes.js';

const PREFIX = 'seq-drill-';
/** It is created only under the lock, so a directory without it belongs to a drill that is just starting. */
const PROCESSES = 'processes.ndjson';

export const OTHER_DIRECTORY = advice('set TMPDIR to a writable directory on a disk with enough free space');

export interface Workspace extends Disposable {
  path: string;
  recordProcess(identity: ProcessIdentity): void;
}

/** Throws STORE_NO_ROOM. */
export function createWorkspace(): Workspace {
  const path = createDirectory();
  const lock = takeWriterLock(path);
  const list = join(path, PROCESSES);
  appendFileSync(list, '');
  const remove = (): void => {
    process.off('exit', remove);
    removeDirectory(path);
    lock.release();
  };
  // A second Ctrl-C ends the process at once.
  process.on('exit', remove);
  return {
    path,
    recordProcess: (identity) => appendFileSync(list, `${JSON.stringify(identity)}\n`),
    [Symbol.dispose]: remove,
  };
}

/** Stops the processes of this user's drills that were killed, and deletes their files. Returns their directories. */
export async function removeAbandonedWorkspaces(own: Workspace): Promise<string[]> {
  const removed: string[] = [];
  for (const name of readdirSync(tmpdir())) {
    const path = resolve(tmpdir(), name);
    if (name.startsWith(PREFIX) && path !== own.path && (await removeIfAbandoned(path))) removed.push(path);
  }
  return removed;
}

async function removeIfAbandoned(path: string): Promise<boolean> {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  // Other users can write to TMPDIR, and must not choose which processes are stopped.
  const isOwn = stat?.isDirectory() && stat.uid === process.getuid?.() && (stat.mode & 0o077) === 0;
  if (!isOwn || !mayExist(join(path, PROCESSES))) return false;
  let lock;
  try {
    lock = takeWriterLock(path);
  } catch (error) {
    if (error instanceof SeqError) return false;
    throw error;
  }
  try {
    for (const line of readFileSync(join(path, PROCESSES), { encoding: 'utf8', flag: 'a+' }).split('\n')) {
      const { pid, startToken } = parseObject(line) ?? {};
      if (typeof pid === 'number' && typeof startToken === 'string') await stopProcess({ pid, startToken }, 0);
    }
    removeDirectory(path);
    return true;
  } finally {
    lock.release();
  }
}

function createDirectory(): string {
  try {
    return resolve(mkdtempSync(join(tmpdir(), PREFIX)));
  } catch (cause) {
    throw new SeqError({
      code: 'STORE_NO_ROOM',
      message: `the drill could not create its directory in ${tmpdir()}`,
      why: (cause as Error).message,
      changed: 'nothing',
      next: [OTHER_DIRECTORY],
      cause,
    });
  }
}

/** A process that is being killed may still write. */
function removeDirectory(path: string): void {
  rmSync(path, { recursive: true, force: true, maxRetries: 10, retryDelay: 10 });
}

// Changes the config file. It keeps its mode and owner, because a service may read it under a user of its own. A new
// file has the mode 0600. A lock file keeps two writers apart.
import { randomBytes } from 'node:crypto';
import { chmod, readlink, realpath, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { makeFolder } from '../../core/base/home.js';
import { PidLock, type HolderState } from '../../core/base/pid-lock.js';
import { kill } from '../../core/base/processes.js';
import { replaceFile } from '../../core/base/replace-file.js';
import { amended, SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { checkPath } from '../support/flags/path-value.js';
import { badConfig } from './config-errors.js';
import type { ConfigFile } from './config-types.js';
import { readText } from './file.js';

/** How long a writer waits while the lock has the same holder. */
const LOCK_WAIT_MS = 10_000;
/** As in Linux. Reading the file then reports the loop. */
const MAX_LINK_HOPS = 40;

class LockLost extends Error {}

async function withLock<T>(path: string, work: (lock: PidLock) => Promise<T>): Promise<T> {
  const lock = new PidLock(`${path}.lock`, `${process.pid} ${randomBytes(8).toString('hex')}\n`, checkHolder);
  let holder: string | undefined;
  let until = 0;
  for (let seen = take(lock, path); seen !== undefined; seen = take(lock, path)) {
    // The limit is per holder. Many writers in turn are progress, however long the last one waits.
    if (seen !== holder) {
      holder = seen;
      until = performance.now() + LOCK_WAIT_MS;
    }
    if (performance.now() > until) {
      throw new SeqError({
        code: 'CONFIG_LOCKED',
        message: `the config file has been locked for more than ${LOCK_WAIT_MS / 1000} s`,
        why: `another process holds ${lock.path}`,
        changed: 'nothing',
        next: [
          advice('run the command again'),
          advice(`if no other command is changing the file, remove ${lock.path}`),
        ],
        retryable: true,
      });
    }
    await delay(20);
  }
  try {
    return await work(lock);
  } finally {
    lock.release();
  }
}

function take(lock: PidLock, path: string): string | undefined {
  try {
    return lock.tryTake();
  } catch (error) {
    throw cannotWrite(path, error);
  }
}

function checkHolder(text: string): HolderState {
  const pid = Number(text.trim().split(' ')[0]);
  if (!Number.isInteger(pid) || pid <= 0) return 'unnamed';
  return kill(pid, 0) ? 'alive' : 'dead';
}

/**
 * The file that a chain of symbolic links ends in, whether it exists or not. A rename would replace the link itself.
 */
async function linkTarget(path: string): Promise<string> {
  let current = path;
  for (let hops = 0; hops < MAX_LINK_HOPS; hops++) {
    const target = await readlink(current).catch(() => null);
    if (target === null) break;
    current = resolve(await realpath(dirname(current)), target);
  }
  return current;
}

/** Reads, changes and writes the file as one step. `change` returns the new content. Comments and links are kept. */
export async function updateConfig(named: string, change: (config: ConfigFile) => ConfigFile): Promise<ConfigFile> {
  const path = await linkTarget(checkPath(named, 'SEQ_CONFIG'));
  try {
    makeFolder(dirname(path), 0o700);
  } catch (error) {
    throw badConfig(path, `cannot create the directory (${(error as NodeJS.ErrnoException).code})`, {
      why: 'this user has no permission to create the directory',
      next: [advice('set XDG_CONFIG_HOME or SEQ_CONFIG to a writable location')],
    });
  }
  // Loaded before the lock is taken: on a busy machine loading takes longer than everything under the lock.
  const [{ parseConfig }, { withContent }] = await Promise.all([import('./schema.js'), import('./edit-document.js')]);
  const edit: Edit = (before) => {
    // Values that the file shares through an alias must be separate objects for `change`.
    const config = change(JSON.parse(JSON.stringify(parseConfig(before, path))) as ConfigFile);
    const text = withContent(before, config);
    // A change that makes the file invalid is refused before it is written.
    try {
      parseConfig(text, path);
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
      throw amended(error, {
        why: 'this change would make the config file invalid',
        next: [advice('correct the value, and run the command again')],
      });
    }
    return { config, text };
  };
  for (;;) {
    const after = await withLock(path, (lock) => writeChanged(path, edit, lock));
    if (after !== null) return after;
  }
}

type Edit = (text: string) => { config: ConfigFile; text: string };

/** Returns null and writes nothing when another writer has taken the lock meanwhile. */
async function writeChanged(path: string, edit: Edit, lock: PidLock): Promise<ConfigFile | null> {
  const { config: after, text } = edit((await readText(path, false)) ?? '');
  const before = await stat(path).catch(() => null);
  const beforeRename = (): void => {
    if (!lock.isHeld()) throw new LockLost();
  };
  try {
    replaceFile(path, text, { mode: before === null ? 0o600 : before.mode & 0o777, flush: true, beforeRename });
    // Only root may give a file away. The old mode was meant for the old group, so it must not apply to another one.
    const { uid, gid } = await stat(path);
    if (before !== null && (uid !== before.uid || gid !== before.gid)) await chmod(path, 0o600);
  } catch (error) {
    if (error instanceof LockLost) return null;
    throw cannotWrite(path, error);
  }
  return after;
}

function cannotWrite(path: string, error: unknown): SeqError {
  return badConfig(path, `cannot be written (${(error as NodeJS.ErrnoException).code})`, {
    why: 'the config file is saved by writing a temporary file in the same directory and renaming it',
    next: [advice(`check the permissions of ${dirname(path)}`)],
  });
}

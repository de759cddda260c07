// The config file `$XDG_CONFIG_HOME/seq/config.yaml`: contexts and settings. A file in the current directory is never
// used unless SEQ_CONFIG names it. The file is written whole: to a temporary file, synced, then renamed. It keeps its
// mode and owner, because a service may read it under a user of its own; a new file has the mode 0600. A lock file
// keeps two writers apart. The file refers to secrets and never stores them.
import { randomBytes } from 'node:crypto';
import { open, readFile, readlink, realpath, rename, rm, stat, type FileHandle } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { advice } from '../../core/errors/steps.js';
import { amended, SeqError } from '../../core/errors/errors.js';
import { configHome, makeFolder } from '../../core/base/home.js';
import { PidLock, type HolderState } from '../../core/base/pid-lock.js';
import { kill } from '../../core/base/processes.js';
import { decodeSavedLines } from '../../core/text/saved-text.js';
import { checkPath } from '../support/flags/path-value.js';
import { badConfig } from './config-errors.js';
import type { ConfigFile } from './config-types.js';

/** How long a writer waits while the lock has the same holder. */
const LOCK_WAIT_MS = 10_000;
/** As in Linux. Reading the file then reports the loop. */
const MAX_LINK_HOPS = 40;

export function configPath(env: NodeJS.ProcessEnv = process.env): string {
  if (env['SEQ_CONFIG']) return env['SEQ_CONFIG'];
  return join(configHome(env), 'seq', 'config.yaml');
}

/**
 * Null when there is no file (unless it was named). The file is parsed and checked; yaml and the schema are loaded only
 * when there is a file.
 */
export async function readConfig(path: string, named = Boolean(process.env['SEQ_CONFIG'])): Promise<ConfigFile | null> {
  const text = await readText(path, named);
  return text === null ? null : (await import('./schema.js')).parseConfig(text, path);
}

async function readText(path: string, named: boolean): Promise<string | null> {
  try {
    return decodeSavedLines(await readFile(path));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') {
      if (!named) return null;
      throw new SeqError({
        code: 'CONFIG_NOT_FOUND',
        message: `the config file ${path} does not exist`,
        why: 'SEQ_CONFIG points to this path',
        changed: 'nothing',
        next: [advice('unset SEQ_CONFIG, or create the file with seq context set')],
      });
    }
    throw badConfig(path, `cannot be read (${code})`, {
      why:
        code === 'EACCES'
          ? 'the user of this process has no permission to read the file'
          : 'the operating system returned an error',
      next: [advice(`check the owner and the permissions of ${path} and its directories`)],
    });
  }
}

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
  const temporary = `${path}.${process.pid}.${randomBytes(4).toString('hex')}.tmp`;
  try {
    const handle = await open(temporary, 'wx', 0o600);
    await handle.writeFile(text);
    await likeBefore(handle, path);
    await handle.sync();
    await handle.close();
    if (!lock.isHeld()) {
      await rm(temporary, { force: true });
      return null;
    }
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw cannotWrite(path, error);
  }
  return after;
}

/** Gives the new file the owner and the mode of the file that it replaces. */
async function likeBefore(file: FileHandle, path: string): Promise<void> {
  const before = await stat(path).catch(() => null);
  // Only root may give a file away. Then its owner, and without that its group, stay those of the writer.
  const owned =
    before !== null &&
    (await file.chown(before.uid, before.gid).then(
      () => true,
      () => false,
    ));
  // A file of another owner opens to nobody new: the old mode was meant for the old group.
  await file.chmod(owned ? before.mode & 0o777 : 0o600);
}

function cannotWrite(path: string, error: unknown): SeqError {
  return badConfig(path, `cannot be written (${(error as NodeJS.ErrnoException).code})`, {
    why: 'the config file is saved by writing a temporary file in the same directory and renaming it',
    next: [advice(`check the permissions of ${dirname(path)}`)],
  });
}

// A backup in a directory. A file is written under a draft name, synced, and then renamed.
import { randomBytes } from 'node:crypto';
import { mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { targetFailed, type BackupTarget } from './target.js';

export function folderTarget(root: string): BackupTarget {
  const failed = (doing: 'read' | 'written') => (error: unknown) => Promise.reject(targetFailed(root, doing, error));
  /** The top folder of a file that was seen. It is never made again: its disk may have been unmounted meanwhile. */
  let seen: string | undefined;
  const see = (name: string): void => void (seen ??= join(root, name.split('/')[0]!));
  const write = async (name: string, bytes: Buffer): Promise<void> => {
    if (seen !== undefined) await stat(seen);
    await writeWhole(resolve(root, name), bytes);
    see(name);
  };
  return {
    name: root,
    async *list(prefix, after = '') {
      try {
        for await (const file of walk(root, '', { prefix, after })) {
          see(file.name);
          yield file;
        }
      } catch (error) {
        throw targetFailed(root, 'read', error);
      }
    },
    read: (name) => readFile(join(root, name)).catch(failed('read')),
    write: (name, bytes) => write(name, bytes).catch(failed('written')),
    close: () => undefined,
  };
}

async function* walk(
  root: string,
  folder: string,
  wanted: { prefix: string; after: string },
): AsyncGenerator<{ name: string; bytes: number }> {
  const { prefix, after } = wanted;
  const entries = await readdir(join(root, folder), { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  // Drafts begin with a dot. Another writer may rename one at any moment.
  const names = entries.flatMap((one) =>
    one.name[0] === '.' ? [] : folder + one.name + (one.isDirectory() ? '/' : ''),
  );
  for (const name of names.sort()) {
    if (!name.endsWith('/')) {
      if (name.startsWith(prefix) && name > after) yield { name, bytes: (await stat(join(root, name))).size };
    } else if ((name.startsWith(prefix) || prefix.startsWith(name)) && (name > after || after.startsWith(name)))
      yield* walk(root, name, wanted);
  }
}

async function writeWhole(path: string, bytes: Buffer): Promise<void> {
  const folder = dirname(path);
  // A backup holds every item, so only its owner may read it.
  const made = await mkdir(folder, { recursive: true, mode: 0o700 });
  const draft = join(folder, `.draft-${randomBytes(8).toString('hex')}`);
  try {
    const file = await open(draft, 'wx', 0o600);
    try {
      await file.writeFile(bytes);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(draft, path);
  } finally {
    await rm(draft, { force: true });
  }
  // A new name is durable once the directory that holds it is synced.
  const top = made === undefined ? folder : dirname(made);
  for (let at = folder; ; at = dirname(at)) {
    const handle = await open(at, 'r');
    await handle.sync().finally(() => handle.close());
    if (at === top) return;
  }
}

// The files that a child has written into a folder: listed, hashed and synced. Only plain files and folders can be part
// of a snapshot, because a link would mean something else on another machine.
import { createHash } from 'node:crypto';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isSafePath, quoted } from '../../core/format/chain/snapshot.js';
import type { SnapshotFile } from '../../core/ports/snapshots.js';

const MOST_ENTRIES = 50_000;
export const CHUNK_BYTES = 1024 ** 2;

/** Sorted paths, relative to `root`. Throws an Error that names what cannot be part of a snapshot. */
export async function listTree(root: string): Promise<{ folders: string[]; files: string[] }> {
  const folders: string[] = [''];
  const files: string[] = [];
  for (const folder of folders)
    for (const entry of await readdir(join(root, folder), { withFileTypes: true })) {
      const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
      if (!isSafePath(path))
        throw new Error(
          `the name ${quoted(path)} is too long, is not UTF-8, or has a backslash or a control character`,
        );
      if (!entry.isDirectory() && !entry.isFile()) throw new Error(`${quoted(path)} is neither a file nor a folder`);
      (entry.isFile() ? files : folders).push(path);
      if (files.length + folders.length > MOST_ENTRIES)
        throw new Error(`the snapshot has more than ${MOST_ENTRIES} files`);
    }
  return { folders: folders.slice(1).sort(), files: files.sort() };
}

async function* chunksOf(path: string): AsyncGenerator<Buffer> {
  await using file = await open(path, 'r');
  for (let left = (await file.stat()).size; left > 0;) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(Math.min(left, CHUNK_BYTES)));
    if (bytesRead === 0) return;
    left -= bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

export async function describeFile(root: string, path: string): Promise<SnapshotFile> {
  const hasher = createHash('sha256');
  let bytes = 0;
  for await (const chunk of chunksOf(join(root, path))) {
    hasher.update(chunk);
    bytes += chunk.length;
  }
  return { path, bytes, sha256: hasher.digest('hex') };
}

/** A file, or the names in a folder. */
export async function sync(path: string): Promise<void> {
  const handle = await open(path, 'r');
  await handle.sync().finally(() => handle.close());
}

// A bucket answers each request after tens of milliseconds, so several are under way at a time. Their results are given
// out in order, and their number and bytes are bounded.
import { MOST_FILE_BYTES } from './layout/files.js';
import type { BackupTarget, ListedFile } from './target.js';

const AHEAD_BYTES = 12 * 1024 ** 2;

type Items<Item> = AsyncIterable<Item> | Iterable<Item>;

/** It begins with one item and widens with each result, because many readers want only the first few. */
export async function* mapAhead<Item, Result>(
  items: Items<Item>,
  limits: { atOnce: number; bytesOf?: (item: Item) => number },
  work: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const running: { result: Promise<Result>; bytes: number }[] = [];
  let bytesAhead = 0;
  let width = 1;
  try {
    for await (const item of items) {
      const result = work(item);
      // Its failure is thrown in its turn.
      result.catch(() => undefined);
      const bytes = limits.bytesOf?.(item) ?? 0;
      running.push({ result, bytes });
      bytesAhead += bytes;
      while (running.length >= width || bytesAhead > AHEAD_BYTES) {
        const first = running.shift()!;
        bytesAhead -= first.bytes;
        width = Math.min(limits.atOnce, width + 3);
        yield await first.result;
      }
    }
    while (running.length > 0) yield await running.shift()!.result;
  } finally {
    // Nothing may go on writing or removing after its caller has ended.
    await Promise.allSettled(running.map(({ result }) => result));
  }
}

export async function eachAhead<Item>(
  items: Items<Item>,
  atOnce: number,
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  const results = mapAhead(items, { atOnce }, work);
  while (!(await results.next()).done);
}

/** `bytes` is undefined for a file that is gone. One that is too large to be sound is not read, and comes empty. */
export function readAhead<File extends ListedFile>(
  target: BackupTarget,
  files: Items<File>,
): AsyncGenerator<{ file: File; bytes: Buffer | undefined }> {
  return mapAhead(files, { atOnce: target.atOnce, bytesOf: ({ bytes }) => bytes }, async (file) => ({
    file,
    bytes: file.bytes > MOST_FILE_BYTES ? Buffer.alloc(0) : await target.read(file.name),
  }));
}

/** For work that holds a large file in memory, or makes several requests. */
export const fewAtOnce = (target: BackupTarget): number => Math.min(target.atOnce, 8);

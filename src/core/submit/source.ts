// Identifies an input. Its items must have the same keys when it is submitted again. A regular file is known by its
// content: the key prefix is the SHA-256 of its bytes when the run begins. Bytes that are appended later are not part
// of the run. So the same file sent twice is sequenced once, even after an interruption or from another path. To
// sequence it twice, give another --key-prefix. A pipe has no identity, so its prefix is random for each run.
import { createHash, randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { program } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';

export interface SourceIdentity {
  /** Absolute path, '' for a pipe. */
  path: string;
  /** Bytes of the file that belong to the run; null for a pipe (or a FIFO or device). */
  size: number | null;
}

function unreadable(path: string, error: unknown): SeqError {
  const code = (error as { code?: string }).code ?? '';
  return new SeqError({
    code: code === 'ENOENT' ? 'FILE_NOT_FOUND' : 'FILE_UNREADABLE',
    message: `${path} cannot be read`,
    why: (error as Error).message,
    changed: 'nothing',
    next: [program('ls', '-l', path)],
    cause: error,
  });
}

/** Throws SeqError 66 or 65 when there is nothing to read. */
export async function identifySource(file: string): Promise<SourceIdentity> {
  const path = resolve(file);
  try {
    const facts = await stat(path);
    if (facts.isDirectory()) throw Object.assign(new Error('it is a directory'), { code: 'EISDIR' });
    if (facts.isFile()) await (await open(path, 'r')).close();
    return { path, size: facts.isFile() ? facts.size : null };
  } catch (error) {
    throw unreadable(file, error);
  }
}

export async function* readSource(source: SourceIdentity): AsyncGenerator<Buffer> {
  if (source.size === 0) return;
  try {
    yield* createReadStream(source.path, {
      highWaterMark: 256 * 1024,
      ...(source.size === null ? {} : { end: source.size - 1 }),
    }) as AsyncIterable<Buffer>;
  } catch (error) {
    throw unreadable(source.path, error);
  }
}

/** The key prefix of an input that was given none. */
export async function keyPrefixOf(source: SourceIdentity, signal: AbortSignal): Promise<string> {
  if (source.size === null) return `p-${randomBytes(16).toString('hex')}`;
  const hash = createHash('sha256');
  for await (const chunk of readSource(source)) {
    signal.throwIfAborted();
    hash.update(chunk);
  }
  return `f-${hash.digest('hex').slice(0, 40)}`;
}

// An archive that the operator did not name, such as the backup of the context.
import { NotReached } from '../block-source/block-source.js';
import { EXIT, SeqError } from '../errors/errors.js';
import type { Archive } from './tail-archive.js';

/** It is opened at its first read, and a failure to open it is that of one source among others. */
export function fallbackArchive(names: Pick<Archive, 'name' | 'id'>, open: () => Promise<Archive>): Archive {
  let opening: Promise<Archive> | undefined;
  return {
    ...names,
    isFallback: true,
    async *read(from, to, signal) {
      opening ??= open().catch((error: unknown) => {
        // A backup directory is often on another host, or holds the lanes of another group. That is no damage.
        throw error instanceof SeqError && error.exit === EXIT.notFound ? new NotReached(error.message) : error;
      });
      yield* (await opening).read(from, to, signal);
    },
  };
}

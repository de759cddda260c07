// The port to the storage of a backup: a directory or a bucket. Names are paths with `/`, relative to the target.
import { advice } from '../../base/steps.js';
import { SeqError } from '../../base/errors.js';

export interface BackupTarget {
  /** As the operator wrote it. */
  readonly name: string;
  /** The files whose names begin with `prefix` and sort behind `after`, in that order. */
  list(prefix: string, after?: string): AsyncIterable<{ name: string; bytes: number }>;
  read(name: string): Promise<Buffer>;
  /** Resolves when the file is durable. It appears whole or not at all. */
  write(name: string, bytes: Buffer): Promise<void>;
  close(): void;
}

export async function holdsAny(target: BackupTarget, prefix: string): Promise<boolean> {
  for await (const { name } of target.list(prefix)) if (name) return true;
  return false;
}

/** Every method of a target fails with this. */
export function targetFailed(target: string, doing: 'read' | 'written', cause: unknown): SeqError {
  return new SeqError({
    code: 'BACKUP_UNREACHABLE',
    message: `the backup in ${target} could not be ${doing}`,
    why: cause instanceof Error ? cause.message || (cause as NodeJS.ErrnoException).code || cause.name : String(cause),
    changed: doing === 'read' ? 'nothing' : 'unknown',
    cause,
    retryable: true,
    next: [
      advice(
        target.startsWith('s3:')
          ? 'check the bucket, and AWS_ENDPOINT_URL, AWS_REGION and the credentials in the environment'
          : 'check that the directory may be read and written, and that its disk has room',
      ),
      advice('then run the same command again: the files that are there stay valid'),
    ],
  });
}

// The port to the storage of a backup: a directory or a bucket. Names are paths with `/`, relative to the target.
import { advice } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';

export interface ListedFile {
  name: string;
  bytes: number;
}

export interface BackupTarget {
  /** As the operator wrote it. */
  readonly name: string;
  /** How many requests may be under way together. */
  readonly atOnce: number;
  /** The files whose names begin with `prefix` and sort behind `after`, in that order. */
  list(prefix: string, after?: string): AsyncIterable<ListedFile>;
  /** Undefined: there is no such file. A prune may remove one at any moment. */
  read(name: string): Promise<Buffer | undefined>;
  /** Resolves when the file is durable. It appears whole or not at all. */
  write(name: string, bytes: Buffer): Promise<void>;
  /** A file that is not there counts as removed. */
  remove(name: string): Promise<void>;
  /** Removes a folder with what no listing shows, such as drafts and empty directories. A bucket has neither. */
  removeFolder?(folder: string): Promise<void>;
  close(): void;
}

export interface Watcher {
  signal: AbortSignal;
  progress(done: number, total: number): void;
}

export type Doing = 'read' | 'written' | 'pruned';

export async function holdsAny(target: BackupTarget, prefix: string): Promise<boolean> {
  for await (const { name } of target.list(prefix)) if (name) return true;
  return false;
}

export function fileArchived(target: string, file: string, cause: unknown): SeqError {
  return new SeqError({
    code: 'BACKUP_UNREACHABLE',
    message: `the backup in ${target} could not be read`,
    why: `${file} is in an archive storage class and cannot be read directly`,
    changed: 'nothing',
    cause,
    retryable: true,
    next: [
      advice(
        "restore the backup's objects from the archive, and disable the bucket's lifecycle rule that archives them",
      ),
      advice('then run the same command again'),
    ],
  });
}

/** Every method of a target fails with this. */
export function targetFailed(target: string, doing: Doing, cause: unknown): SeqError {
  const why =
    cause instanceof Error ? cause.message || (cause as NodeJS.ErrnoException).code || cause.name : String(cause);
  const toCheck = target.startsWith('s3:')
    ? 'check the bucket, and AWS_ENDPOINT_URL, AWS_REGION and the credentials in the environment or in the AWS profile'
    : 'check that the directory is readable and writable, and that its disk has free space';
  return new SeqError({
    code: 'BACKUP_UNREACHABLE',
    message: `the backup in ${target} could not be ${doing}`,
    why: doing === 'pruned' ? `the target did not allow a file to be deleted: ${why}` : why,
    changed: doing === 'read' ? 'nothing' : 'unknown',
    cause,
    retryable: true,
    next: [
      advice(doing === 'pruned' ? 'give this user permission to delete there, or leave the backup unpruned' : toCheck),
      advice('then run the same command again; the existing files remain valid'),
    ],
  });
}

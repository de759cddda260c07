// Distinguishes a missing file from one that cannot be read. `existsSync` returns false for both, so a store behind a
// closed directory or on a failing disk would look like an empty one.
import { statSync } from 'node:fs';

/** An error of a system call, such as EACCES, EIO or ELOOP. The message names the call and the path. */
export function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && 'syscall' in error;
}

/** For `catch`: rethrows every error except "no such file or directory". */
export function unlessMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
}

/** Returns undefined if the file of `read` does not exist, and throws any other error. */
export function readIfExists<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    // No file can exist below a path that is not a directory.
    if ((error as NodeJS.ErrnoException).code !== 'ENOTDIR') unlessMissing(error);
    return undefined;
  }
}

/** Throws the system's error if the answer is unknown. */
export function exists(path: string): boolean {
  return readIfExists(() => statSync(path)) !== undefined;
}

/** True also if the answer is unknown. For a caller that opens the path next, and reports that error. */
export function mayExist(path: string): boolean {
  try {
    return exists(path);
  } catch {
    return true;
  }
}

/** Undefined if the path is missing, or the answer is unknown. */
export function findOwner(path: string): { uid: number; gid: number } | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

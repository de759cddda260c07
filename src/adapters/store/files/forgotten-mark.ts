// The mark that `seq store forget` leaves in a store's directory, because the nodes lose their own record of it in a
// power cut. It is an empty file that is named after the store's id. So it needs no access to the database, any user
// can leave it for any other, and it does not apply to a later store in the same directory.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { syncPath } from '../../../core/base/descriptor.js';
import { exists } from '../../../core/base/missing-file.js';

const markPath = (dir: string, id: string): string => join(dir, `forgotten-${encodeURIComponent(id)}`);

/** Throws the system's error if the answer is unknown. */
export function isMarkedForgotten(dir: string, id: string): boolean {
  return exists(markPath(dir, id));
}

/** Returns when the mark is synced. Throws the system's error. */
export function markForgotten(dir: string, id: string): void {
  // The flag never follows a symbolic link that the owner of the directory has planted.
  if (!isMarkedForgotten(dir, id)) writeFileSync(markPath(dir, id), '', { flag: 'wx', flush: true });
  syncPath(dir);
}

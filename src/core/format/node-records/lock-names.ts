// Where the release of a lock is announced (docs/PROTOCOL.md section 13).
import { createHash } from 'node:crypto';

/**
 * A lock uses the hint channel of a lane that nobody can make. So a release wakes only those who wait for that lock,
 * and the ACL rule of the default lane covers it.
 */
export function hintLaneOf(name: string): string {
  return `_lock.${createHash('sha256').update(name).digest('hex').slice(0, 16)}`;
}

// A store can be moved while its writer runs, and another one can be made in its place. So a writer removes a file by
// its name only while that is still the file that it has open.
import { fstatSync, statSync } from 'node:fs';

export function isAt(fd: number, path: string): boolean {
  try {
    const mine = fstatSync(fd);
    const there = statSync(path);
    return mine.ino === there.ino && mine.dev === there.dev;
  } catch {
    return false;
  }
}

// Locks that the kernel holds for an open file, from fs-native-extensions. They hold across containers and users, and
// end when the file is closed.
import { createRequire } from 'node:module';

interface Library {
  tryLock(fd: number): boolean;
}

/** 'missing': the library has no build for this system (musl), or the file system has no locks. */
export function tryLock(fd: number): 'taken' | 'busy' | 'missing' {
  try {
    const library = createRequire(import.meta.url)('fs-native-extensions') as Library;
    return library.tryLock(fd) ? 'taken' : 'busy';
  } catch {
    return 'missing';
  }
}

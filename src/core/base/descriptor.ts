import { closeSync, fsyncSync, openSync } from 'node:fs';

/** For `using`: Node.js gives a descriptor as a plain number. */
export function closingDescriptor(fd: number): { fd: number } & Disposable {
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}

/** Makes the content of a file durable, or the names in a directory. */
export function syncPath(path: string): void {
  using file = closingDescriptor(openSync(path, 'r'));
  fsyncSync(file.fd);
}

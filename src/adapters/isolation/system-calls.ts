// The calls for secret files, host names and the log. They run in an I/O process.
import dns, { type LookupAddress } from 'node:dns';
import { write } from 'node:fs';
import { readFile, realpath, stat } from 'node:fs/promises';
import { promisify } from 'node:util';

/** Far above any token file or CA bundle. */
const MAX_SECRET_BYTES = 16 * 1024 * 1024;

export interface FileState {
  /** Changes when the file is written or replaced. */
  version: string;
  /** Absent if the caller already has this version. */
  bytes?: Buffer;
  /** The path without symbolic links. Absent for anything but a regular file. */
  realPath?: string | undefined;
}

export interface SystemCalls {
  readSecret(path: string, knownVersion?: string): Promise<FileState>;
  lookUp(host: string): Promise<LookupAddress[]>;
  /** Resolves with the number of bytes that were written. */
  writeStdout(bytes: Buffer): Promise<number>;
}

export const systemCalls: SystemCalls = {
  async readSecret(path, knownVersion) {
    const found = await stat(path);
    const version = `${found.ino} ${found.size} ${found.mtimeMs} ${found.ctimeMs}`;
    if (version === knownVersion) return { version };
    if (found.size > MAX_SECRET_BYTES)
      throw Object.assign(new Error(`the file is larger than ${MAX_SECRET_BYTES} bytes`), { code: 'EFBIG' });
    const realPath = found.isFile() ? await realpath(path).catch(() => undefined) : undefined;
    return { version, bytes: await readFile(path), realPath };
  },
  lookUp: (host) => promisify(dns.lookup)(host, { all: true, hints: dns.ADDRCONFIG }),
  writeStdout: async (bytes) => (await promisify(write)(1, bytes)).bytesWritten,
};

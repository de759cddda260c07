// A file of tokens or client CAs that is invalid grants nothing, but still revokes the entries that it has lost.

/** A file that is rewritten in place is incomplete for a moment, and may only be polled once a second. */
const REVOKE_AFTER_MS = 2000;

/** These errors are about the file. Any other, such as EIO, leaves its content unknown. */
const FILE_ERRORS: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'EISDIR', 'ELOOP', 'EACCES', 'EPERM', 'EFBIG'];

/** Whether a failed read means that the file vouches for none of its entries any more. */
export function isFileGone(error: unknown): boolean {
  return FILE_ERRORS.includes((error as NodeJS.ErrnoException | undefined)?.code);
}

export class Revocations<Entry> {
  #missingSince = new Map<string, number>();

  constructor(private readonly keyOf: (entry: Entry) => string) {}

  /** Each entry has its own timer, so that further writes to the file neither postpone nor widen a revocation. */
  compare(loaded: readonly Entry[], keysInFile: readonly string[]): void {
    const present = new Set(keysInFile);
    const missing = loaded.map(this.keyOf).filter((key) => !present.has(key));
    const now = performance.now();
    this.#missingSince = new Map(missing.map((key) => [key, this.#missingSince.get(key) ?? now]));
  }

  /** Returns `loaded` itself unless an entry has been missing for long enough. */
  withoutRevoked(loaded: readonly Entry[]): readonly Entry[] {
    if (this.#missingSince.size === 0) return loaded;
    const dueAt = performance.now() - REVOKE_AFTER_MS;
    const revoked = new Set([...this.#missingSince].flatMap(([key, since]) => (since <= dueAt ? key : [])));
    for (const key of revoked) this.#missingSince.delete(key);
    return revoked.size === 0 ? loaded : loaded.filter((entry) => !revoked.has(this.keyOf(entry)));
  }

  clear(): void {
    this.#missingSince.clear();
  }
}

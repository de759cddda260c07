// A lock file that names the process that holds it. The lock of a process that has ended is taken over, so that a
// killed command blocks nobody.
import { randomBytes } from 'node:crypto';
import { linkSync, lstatSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';

/** A holder creates the file and then writes its name. After this time without a name, it has ended in between. */
const MAX_UNNAMED_MS = 10_000;

/** `unnamed`: the text of the lock file does not identify a process. */
export type HolderState = 'alive' | 'dead' | 'unnamed';

export class PidLock {
  /** `ownText` must differ from the text of every other holder. */
  constructor(
    readonly path: string,
    private readonly ownText: string,
    private readonly checkHolder: (text: string) => HolderState,
  ) {}

  /** Takes the lock and returns undefined, or returns the text of its holder. Throws errors of the file system. */
  tryTake(): string | undefined {
    for (;;) {
      try {
        writeFileSync(this.path, this.ownText, { flag: 'wx', mode: 0o600 });
        return undefined;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      }
      const holder = readOrEmpty(this.path);
      if (!this.#isAbandoned(holder)) return holder;
      this.#removeAbandoned(holder);
    }
  }

  /** False once the lock is released, or another process has taken it away. */
  isHeld(): boolean {
    return readOrEmpty(this.path) === this.ownText;
  }

  release(): void {
    if (this.isHeld()) rmSync(this.path, { force: true });
  }

  #isAbandoned(holder: string): boolean {
    const state = this.checkHolder(holder);
    if (state !== 'unnamed') return state === 'dead';
    const file = lstatSync(this.path, { throwIfNoEntry: false });
    return file !== undefined && Date.now() - file.mtimeMs > MAX_UNNAMED_MS;
  }

  /**
   * Of two processes that find an abandoned lock, only one wins the rename. A slow one may move the lock that a third
   * process has taken meanwhile, and then puts it back.
   */
  #removeAbandoned(holder: string): void {
    const aside = `${this.path}.${randomBytes(4).toString('hex')}`;
    try {
      renameSync(this.path, aside);
      if (readOrEmpty(aside) !== holder) linkSync(aside, this.path);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // Another process was faster.
      if (code !== 'ENOENT' && code !== 'EEXIST') throw error;
    } finally {
      rmSync(aside, { force: true });
    }
  }
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

// Remembers beside the store since when its backup is complete, so that a restart does not make a failing backup young.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseObject } from '../../core/base/http-answer.js';

const FILE = 'backup-mark.json';

/** The mark is only a report, so a file that cannot be read or written is ignored. */
export class BackupMark {
  private readonly path: string;
  /** A digest, because the address of a target may hold credentials. */
  private readonly target: string;
  private isWriting = false;

  constructor(dir: string, target: string) {
    this.path = join(dir, FILE);
    this.target = createHash('sha256').update(target).digest('hex');
  }

  /** Undefined if the store was not backed up to this target before. */
  read(): number | undefined {
    try {
      const { target, asOfMs } = parseObject(readFileSync(this.path)) ?? {};
      return target === this.target && Number.isSafeInteger(asOfMs) ? Math.max(0, asOfMs as number) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Does not wait for the disk. A write that is skipped leaves an older time, which errs on the safe side. */
  async write(asOfMs: number): Promise<void> {
    if (this.isWriting) return;
    this.isWriting = true;
    const draft = `${this.path}.new`;
    await writeFile(draft, JSON.stringify({ target: this.target, asOfMs: Math.floor(asOfMs) }), { mode: 0o600 })
      .then(() => rename(draft, this.path))
      .catch(() => undefined);
    this.isWriting = false;
  }
}

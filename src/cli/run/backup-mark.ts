// Remembers beside the store how its backup stands, so that a restart makes a failing backup neither young nor healthy.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseObject } from '../../core/base/http-answer.js';

const FILE = 'backup-mark.json';

interface BackupState {
  /** The backup has everything that the store had at this time. */
  asOfMs: number;
  /** Why no round has succeeded since then. '' while the backup keeps up. */
  failure: string;
}

/** The mark is only a report, so a file that cannot be read or written is ignored. */
export class BackupMark {
  private readonly path: string;
  /** A digest, because the address of a target may hold credentials. */
  private readonly target: string;
  private isWriting = false;
  private written = '';

  constructor(dir: string, target: string) {
    this.path = join(dir, FILE);
    this.target = createHash('sha256').update(target).digest('hex');
  }

  /** Undefined if the store was not backed up to this target before. */
  read(): BackupState | undefined {
    try {
      const bytes = readFileSync(this.path);
      const { target, asOfMs, failure } = parseObject(bytes) ?? {};
      if (target !== this.target || !Number.isSafeInteger(asOfMs)) return undefined;
      this.written = bytes.toString();
      return { asOfMs: Math.max(0, asOfMs as number), failure: typeof failure === 'string' ? failure : '' };
    } catch {
      return undefined;
    }
  }

  /** Writes only a change, and does not wait for the disk. The next call makes up for a write that is skipped. */
  async write({ asOfMs, failure }: BackupState): Promise<void> {
    const text = JSON.stringify({ target: this.target, asOfMs: Math.floor(asOfMs), failure });
    if (this.isWriting || text === this.written) return;
    this.isWriting = true;
    this.written = text;
    const draft = `${this.path}.new`;
    await writeFile(draft, text, { mode: 0o600 })
      .then(() => rename(draft, this.path))
      .catch(() => undefined);
    this.isWriting = false;
  }
}

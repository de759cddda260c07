// Remembers beside the store how its backup stands, so that a restart makes a failing backup neither young nor healthy.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { mayExist } from '../../core/base/missing-file.js';
import type { RunHistory } from '../../core/base/run-history.js';
import { union, type Range } from '../../core/backup/ranges.js';
import type { SavedRanges } from '../../core/backup/save/saved-ranges.js';
import { parseObject } from '../../core/net/http-answer.js';
import { readRange, writeRange } from '../../core/format/heartbeat/copy-reports.js';

const FILE = 'backup-mark.json';

interface BackupState {
  /** The backup has everything that the store had at this time. */
  asOfMs: number;
  /** Why no round has succeeded since then. '' while the backup keeps up. */
  failure: string;
  /** By lane. A change must be a new map. */
  lanes?: ReadonlyMap<string, SavedRanges> | undefined;
}

/** Whether the store had a `--backup` that this start lacks, without `--intended backup`. */
export function isBackupDropped(dir: string, { settings, lost, intended }: RunHistory): boolean {
  const isBackup = ({ name }: { name: string }): boolean => name === 'backup';
  if (settings['backup'] !== undefined) return false;
  // A store that was moved or copied has no history, but it still has its mark.
  return lost.some(isBackup) || (!intended.some(isBackup) && mayExist(join(dir, FILE)));
}

/** The mark is only a report, so a file that cannot be read or written is ignored. */
export class BackupMark {
  private readonly path: string;
  /** A digest, because the address of a target may hold credentials. */
  private readonly target: string;
  private isWriting = false;
  private written: BackupState | undefined;

  constructor(dir: string, target: string) {
    this.path = join(dir, FILE);
    this.target = createHash('sha256').update(target).digest('hex');
  }

  /** Undefined if the store was not backed up to this target before. */
  read(): BackupState | undefined {
    try {
      const { target, asOfMs, failure, lanes } = parseObject(readFileSync(this.path)) ?? {};
      if (target !== this.target || !Number.isSafeInteger(asOfMs)) return undefined;
      this.written = {
        asOfMs: Math.max(0, asOfMs as number),
        failure: typeof failure === 'string' ? failure : '',
        lanes: Array.isArray(lanes) ? new Map(lanes.map(decodeLane)) : undefined,
      };
      return this.written;
    } catch {
      return undefined;
    }
  }

  /** Writes only a change. The next call makes up for a write that is skipped or fails. */
  async write(state: BackupState): Promise<void> {
    const { asOfMs, failure, lanes } = state;
    const { written } = this;
    if (this.isWriting || (written?.asOfMs === asOfMs && written.failure === failure && written.lanes === lanes))
      return;
    const text = JSON.stringify({
      target: this.target,
      asOfMs: Math.floor(asOfMs),
      failure,
      lanes: lanes && [...lanes].map(encodeLane),
    });
    this.isWriting = true;
    this.written = state;
    const draft = `${this.path}.new`;
    await writeFile(draft, text, { mode: 0o600, flush: true })
      .then(() => rename(draft, this.path))
      .catch(() => (this.written = undefined));
    this.isWriting = false;
  }
}

function encodeLane([lane, { held, lost, accepted }]: [string, SavedRanges]): string[] {
  return [lane, ...[held, lost, accepted].map((ranges) => ranges.map(writeRange).join())];
}

function decodeLane([lane, held, lost, accepted]: unknown[]): [string, SavedRanges] {
  const decode = (text: unknown): Range[] =>
    union(
      String(text)
        .split(',')
        .flatMap((one) => readRange(one) ?? []),
    );
  return [String(lane), { held: decode(held), lost: decode(lost), accepted: decode(accepted) }];
}

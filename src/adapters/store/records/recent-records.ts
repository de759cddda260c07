// The history records that LMDB may not have yet, for all lanes of a store. A record is written here before its results
// are given, so a kill of the process does not lose it. The file is a ring of lines that is never synced: a write only
// reaches the kernel's cache, which takes microseconds. A store that was closed in order has no such file.
import { closeSync, openSync, readFileSync, rmSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { readIfExists } from '../../../core/base/missing-file.js';
import type { Height } from '../../../core/protocol/types.js';
import { lanesPath } from '../lmdb/environment.js';
import { isAt } from '../files/open-file.js';

/** About 12,000 records. LMDB takes them within 1.2 s. */
const RING_BYTES = 2 * 1024 * 1024;
/** Its number, lane, height and record. Without a record, it withdraws the lane's records above that height. */
const LINE = /^>(\d+) ([\w.-]*) (\d+) (\S*)$/gm;

const pathIn = (dir: string): string => join(dir, 'recent-history');

export class RecentRecords {
  private fd: number | undefined;
  private offset = 0;
  private lines = 0;

  constructor(private readonly dir: string) {}

  /** `record`: as format/chain/state-history.ts encodes it, with a check of its own. */
  keep(lane: string, height: Height, record: Buffer): void {
    this.write(`${lane} ${height} ${record.toString('base64')}`);
  }

  forgetAbove(lane: string, height: Height): void {
    if (this.fd !== undefined) this.write(`${lane} ${height} `);
  }

  /** `isStored`: LMDB has every record. */
  close(isStored: boolean): void {
    const { fd } = this;
    if (fd === undefined) return;
    if (isStored && isAt(fd, pathIn(this.dir))) removeRecentRecords(this.dir);
    closeSync(fd);
    this.fd = undefined;
  }

  private write(text: string): void {
    const line = `\n>${++this.lines} ${text}\n`;
    if (this.offset + line.length > RING_BYTES) this.offset = 0;
    try {
      this.fd ??= openSync(pathIn(this.dir), 'w', statSync(lanesPath(this.dir)).mode & 0o777);
      this.offset += writeSync(this.fd, line, this.offset);
    } catch {
      // The record still goes to LMDB. A disk that fails is reported by the next append.
    }
  }
}

/** By lane and height. */
export function readRecentRecords(dir: string): Map<string, Map<Height, Buffer>> {
  const lanes = new Map<string, Map<Height, Buffer>>();
  const text = readIfExists(() => readFileSync(pathIn(dir), 'latin1')) ?? '';
  const lines = [...text.matchAll(LINE)].sort((one, other) => Number(one[1]) - Number(other[1]));
  for (const [, , lane = '', height, record] of lines) {
    const records = lanes.getOrInsert(lane, new Map<Height, Buffer>());
    if (record) records.set(Number(height), Buffer.from(record, 'base64'));
    else for (const at of records.keys()) if (at > Number(height)) records.delete(at);
  }
  return lanes;
}

export function removeRecentRecords(dir: string): void {
  rmSync(pathIn(dir), { force: true });
}

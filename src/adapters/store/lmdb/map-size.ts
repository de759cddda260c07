// How much address space LMDB maps for a file. It is no disk space, but `ulimit -v` counts it, and LMDB ends the
// process with a segmentation fault when the map is refused.
import { statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { exists } from '../../../core/base/missing-file.js';
import { mapIsFull, noAddressSpace } from '../store-errors.js';
import { readProc } from '../../../core/base/processes.js';

export const LEAST_MAP_BYTES: number = 64 * 1024 ** 3;
const MOST_MAP_BYTES = 32 * 1024 ** 4;
/** Under a limit, a file must be able to grow by this much, and the process keeps as much for itself. */
const SPARE_BYTES = 256 * 1024 ** 2;

/**
 * Twice what the disk can hold, so that LMDB hardly ever maps the file again. Under a limit: half of the address space
 * that is left, or what the file needs. Throws STORE_UNREADABLE (78) when the file does not fit.
 */
export function mapBytes(dir: string, path: string): number {
  const size = exists(path) ? statSync(path).size : 0;
  const wanted = Math.max(LEAST_MAP_BYTES, 2 * size, Math.min(MOST_MAP_BYTES, 2 * (size + freeBeside(path))));
  const left = addressSpaceLeft();
  if (left < size + 2 * SPARE_BYTES) throw noAddressSpace(dir, { needed: size + 2 * SPARE_BYTES, left });
  const bytes = Math.min(wanted, Math.max(left / 2, size + SPARE_BYTES));
  return bytes - (bytes % 65_536);
}

/** For the pages of trees and keys that a write touches besides its own bytes. */
const MARGIN_BYTES = SPARE_BYTES / 2;

/**
 * LMDB makes a second map of twice the size when a file outgrows its map, and crashes when a limit refuses that. So
 * under a limit, a writer asks here before it adds blocks.
 */
export class MapRoom {
  private readonly isLimited = addressSpaceLeft() !== Infinity;
  /** Of writes that are under way. The file does not show them yet. */
  private reserved = 0;

  constructor(
    private readonly dir: string,
    private readonly path: string,
    readonly bytes: number,
  ) {}

  /** Throws STORE_WRITE_FAILED (78). Call the result when the write has ended. */
  reserve(bytes: number): () => void {
    if (this.isLimited) {
      const size = statSync(this.path, { throwIfNoEntry: false })?.size ?? 0;
      if (size + this.reserved + bytes + MARGIN_BYTES > this.bytes) throw mapIsFull(this.dir, this.bytes);
    }
    this.reserved += bytes;
    return () => void (this.reserved -= bytes);
  }
}

function freeBeside(path: string): number {
  try {
    const { bavail, bsize } = statfsSync(dirname(path));
    return bavail * bsize;
  } catch {
    return 0; // The map grows with the file.
  }
}

function addressSpaceLeft(): number {
  const limit = /^Max address space\s+(\d+)/m.exec(readProc('self/limits'))?.[1];
  if (limit === undefined) return Infinity;
  const usedKib = /^VmSize:\s+(\d+)/m.exec(readProc('self/status'))?.[1];
  return Number(limit) - 1024 * Number(usedKib ?? 0);
}

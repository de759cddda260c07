// Divides the free space of a store's disk among the lanes that copy their history at the same time (docs/DISK.md).
import { MIB } from '../../base/config.js';
import type { HostFacts } from '../../format/presence.js';

const BLOCK_OVERHEAD_BYTES = 512;
const PAGE_BYTES = 4096;
/** Stays free for the key index, snapshots and new blocks. */
const HEADROOM = { share: 0.2, maxBytes: 1024 * MIB };

/** LMDB gives a payload of half a page or more its own pages. */
export function estimateStoredBytes(payloadBytes: number): number {
  const bytes = payloadBytes + BLOCK_OVERHEAD_BYTES;
  return payloadBytes < PAGE_BYTES / 2 ? bytes : Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
}

export class DiskBudget {
  private reservedBytes = 0;
  /** The disk is measured only every few seconds, so the writes since then are counted here. */
  private measurement = { freeBytes: Infinity, writtenBytes: 0 };
  private headroomBytes: number | undefined;

  constructor(private readonly facts: Pick<HostFacts, 'storeFreeBytes'> = {}) {}

  /** Always reserves. Returns false if the reservations now exceed the free space, and true if that is unknown. */
  reserve(bytes: number): boolean {
    this.reservedBytes += bytes;
    const { freeBytes, writtenBytes } = this.refresh();
    this.headroomBytes ??= Math.min(HEADROOM.maxBytes, freeBytes * HEADROOM.share);
    return this.reservedBytes + writtenBytes + this.headroomBytes <= freeBytes;
  }

  release(bytes: number): void {
    this.reservedBytes -= bytes;
  }

  recordWrite(bytes: number): void {
    this.refresh().writtenBytes += bytes;
  }

  private refresh(): { freeBytes: number; writtenBytes: number } {
    const { storeFreeBytes: freeBytes = Infinity } = this.facts;
    if (freeBytes !== this.measurement.freeBytes) this.measurement = { freeBytes, writtenBytes: 0 };
    return this.measurement;
  }
}

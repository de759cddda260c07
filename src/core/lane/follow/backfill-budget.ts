// Shares the disk space and the memory of a process among the lanes that backfill at the same time (docs/LIMITS.md).
import pLimit from 'p-limit';
import { MIB } from '../../timings/config.js';
import type { ConcurrencyLimiter } from '../../ports/snapshots.js';
import type { HostFacts } from '../../format/heartbeat/presence.js';

/** Stays free for the key index, snapshots and new blocks. */
const HEADROOM = { share: 0.2, maxBytes: 1024 * MIB };
/** Each chunk takes memory here, and one of a peer's feeds. */
const MAX_CONCURRENT_CHUNKS = 4;
const HEADER_BYTES = 160;
const PAGE_BYTES = 4096;

/** LMDB gives a payload of half a page or more its own pages. */
export function estimateStoredBytes(payloadBytes: number): number {
  return (
    HEADER_BYTES + (payloadBytes < PAGE_BYTES / 2 ? payloadBytes : Math.ceil(payloadBytes / PAGE_BYTES) * PAGE_BYTES)
  );
}

export class BackfillBudget {
  readonly inTurn: ConcurrencyLimiter = pLimit(MAX_CONCURRENT_CHUNKS);
  /** The free space is measured only every few seconds, so the store's growth since then is subtracted. */
  private measurement = { freeBytes: Infinity, usedBytes: 0 };
  private headroomBytes: number | undefined;
  /** Of the writes that are in progress. */
  private reservedBytes = 0;

  /** `usedBytes` returns the size of the whole store. */
  constructor(
    private readonly facts: Pick<HostFacts, 'storeFreeBytes'> = {},
    readonly usedBytes: () => number = () => 0,
  ) {}

  /** What backfills may still write. Infinity if the free space is unknown. */
  availableBytes(): number {
    const { storeFreeBytes: freeBytes } = this.facts;
    if (freeBytes === undefined) return Infinity;
    const usedBytes = this.usedBytes();
    if (freeBytes !== this.measurement.freeBytes) this.measurement = { freeBytes, usedBytes };
    this.headroomBytes ??= Math.min(HEADROOM.maxBytes, freeBytes * HEADROOM.share);
    return freeBytes - (usedBytes - this.measurement.usedBytes) - this.reservedBytes - this.headroomBytes;
  }

  async reserveDuring(bytes: number, write: Promise<void>): Promise<void> {
    this.reservedBytes += bytes;
    await write.finally(() => (this.reservedBytes -= bytes));
  }
}

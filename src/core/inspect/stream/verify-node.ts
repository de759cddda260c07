// Verifies that one node's stream keeps the invariants of docs/PROTOCOL.md section 3: contiguous, parent-linked, one
// entry for each height, correct hashes, and epochs and times in order (I3, I5, I6). It gets entries in ascending
// order, piece by piece, and keeps only the last one. Pure.
import type { DamagedEntry, Entry, Height, NodeView } from '../../protocol/types.js';
import { formatHeightRange } from '../view/text/words.js';
import { admissionText } from '../../protocol/refusals.js';

export type ViolationCode =
  | 'NOT_ADMITTED'
  | 'DAMAGED'
  | 'HOLE'
  | 'DOUBLE'
  | 'LINK'
  | 'FLOOR_LINK'
  | 'TIME'
  | 'HEAD'
  | 'EPOCH_ABOVE_FENCE'
  | 'CONFLICT'
  | 'STRAY';

export interface Violation {
  /** '' when the violation is between nodes. */
  node: string;
  height: Height | null;
  code: ViolationCode;
  /** The evidence, with the ids and hashes that prove it. */
  witness: string;
}

export class NodeProof {
  readonly violations: Violation[] = [];
  entries = 0;
  /** The lowest height with a violation. A hole counts from its lower end. */
  firstFaultyHeight: Height | null = null;
  private floor: Height = 0;
  private last: Entry | null = null;
  private highestEpoch: Entry | null = null;
  private lowestRead: Height | null = null;
  private readonly damagedAt = new Set<Height>();

  constructor(
    readonly node: string,
    readonly view: NodeView,
    private readonly from: Height,
  ) {
    if (view.admission !== 'admitted') {
      this.found(
        null,
        'NOT_ADMITTED',
        `the node is not admitted, so its blocks are not trusted; ${admissionText(view.admission, view.admissionWhy)}`,
      );
    }
  }

  /** `floor`: how far the node had trimmed when these entries were read. */
  take(
    entries: readonly Entry[],
    damaged: readonly DamagedEntry[],
    range: { from: Height; to: Height },
    floor = this.view.floor,
  ): void {
    this.floor = floor;
    const { last } = this;
    // A new leader may have superseded the head since the previous chunk.
    if (last !== null && last.height >= this.view.head)
      this.last = entries.find(({ height, epoch }) => height === last.height && epoch > last.epoch) ?? last;
    for (const bad of damaged) {
      if (bad.height === null || bad.height < range.from || bad.height > range.to) continue;
      this.damagedAt.add(bad.height);
      this.found(bad.height, 'DAMAGED', `entry ${bad.id}: ${bad.why}`);
    }
    for (const entry of entries) if (entry.height >= range.from && entry.height <= range.to) this.next(entry);
  }

  /**
   * `later`: the node's state after everything was read. Entries that were trimmed or superseded meanwhile are no
   * violation.
   */
  finish(later: NodeView | null): Violation[] {
    const { view, last, highestEpoch } = this;
    const fence = Math.max(view.epoch, later?.epoch ?? 0);
    // Without a later probe, the node's epoch is unknown for entries that were written during the read.
    const mayBeNewer = (entry: Entry): boolean =>
      later === null && entry.height >= view.head && entry.epoch > view.headEpoch;
    if (highestEpoch !== null && highestEpoch.epoch > fence && !mayBeNewer(highestEpoch)) {
      this.found(
        highestEpoch.height,
        'EPOCH_ABOVE_FENCE',
        `entry ${highestEpoch.height}-${highestEpoch.epoch} has an epoch above the node's epoch ${fence}`,
      );
    }
    if (last !== null && last.height === view.head && last.epoch === view.headEpoch && last.hash !== view.headHash) {
      this.found(
        view.head,
        'HEAD',
        `the node has recorded ${view.headHash.slice(0, 16)} as its newest block, but its stream holds ` +
          `${last.hash.slice(0, 16)}`,
      );
    }
    const floor = Math.max(view.floor, this.floor, later?.floor ?? 0);
    return this.violations.filter((one) => one.height === null || one.height > floor);
  }

  private next(entry: Entry): void {
    this.entries += 1;
    const { last, view } = this;
    const id = `${entry.height}-${entry.epoch}`;
    if (this.highestEpoch === null || entry.epoch > this.highestEpoch.epoch) this.highestEpoch = entry;
    if (this.lowestRead === null) {
      this.lowestRead = entry.height;
      const expected = Math.max(this.from, view.floor + 1);
      // The hole is reported at its upper end. If that height was trimmed meanwhile, the node moved on and nothing is
      // missing.
      if (entry.height > expected && !this.damagedAt.has(expected))
        this.found(
          entry.height - 1,
          'HOLE',
          `no block at ${formatHeightRange('height', expected, entry.height - 1)}, although the node has ` +
            `trimmed only up to height ${view.floor}`,
          expected,
        );
      if (entry.height === view.floor + 1 && entry.parent !== view.floorHash) {
        this.found(
          entry.height,
          'FLOOR_LINK',
          `entry ${id} has parent ${entry.parent.slice(0, 16)}, but the last trimmed block is ` +
            `${view.floorHash.slice(0, 16)}`,
        );
      }
    }
    if (last !== null) this.compare(last, entry, id);
    this.last = entry;
  }

  private compare(last: Entry, entry: Entry, id: string): void {
    if (entry.height === last.height) {
      this.found(
        entry.height,
        'DOUBLE',
        `entries ${last.height}-${last.epoch} (${last.hash.slice(0, 16)}) and ${id} (` +
          `${entry.hash.slice(0, 16)}) are at the same height`,
      );
      return;
    }
    if (entry.height > last.height + 1) {
      if (!this.damagedAt.has(last.height + 1))
        this.found(
          entry.height - 1,
          'HOLE',
          `no block at ${formatHeightRange('height', last.height + 1, entry.height - 1)}`,
          last.height + 1,
        );
      return;
    }
    if (entry.parent !== last.hash)
      this.found(
        entry.height,
        'LINK',
        `entry ${id} has parent ${entry.parent.slice(0, 16)}, but entry ${last.height}-${last.epoch} is ` +
          `${last.hash.slice(0, 16)}`,
      );
    else if (entry.timestamp < last.timestamp)
      this.found(
        entry.height,
        'TIME',
        `entry ${id} is dated ${entry.timestamp}, before its parent (${last.timestamp})`,
      );
  }

  private found(height: Height | null, code: ViolationCode, witness: string, from = height): void {
    if (from !== null) this.firstFaultyHeight = Math.min(from, this.firstFaultyHeight ?? from);
    this.violations.push({ node: this.node, height, code, witness });
  }
}

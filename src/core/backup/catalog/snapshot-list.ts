// The snapshots that a listing shows of one chain. An unpruned backup may have hundreds of thousands, and `ls` names
// them all. As objects they would take ten times the memory, because each id would keep the name of its file.
import type { Height } from '../../protocol/types.js';

/** An id is written in hexadecimal digits: those of its height, and those of its digest. */
const HEIGHT_BYTES = 8;
const ID_BYTES = HEIGHT_BYTES + 16;
const ENTRY_BYTES = ID_BYTES + 8;

export interface BackedSnapshot {
  id: string;
  height: Height;
  /** Of its files in the backup. */
  bytes: number;
}

/** Sorted by id, and so by height. */
export class SnapshotList {
  length = 0;
  private entries = Buffer.alloc(0);

  get newest(): BackedSnapshot | undefined {
    return this.length === 0 ? undefined : this.at(this.length - 1);
  }

  /** It replaces one with the same id. It is fastest when the ids come in order. */
  add({ id, bytes }: Pick<BackedSnapshot, 'id' | 'bytes'>): void {
    const index = this.indexFor(id);
    const start = index * ENTRY_BYTES;
    if (index === this.length || this.at(index).id !== id) {
      const end = this.length++ * ENTRY_BYTES;
      if (end === this.entries.length) {
        const larger = Buffer.alloc(Math.ceil(1.5 * this.length) * ENTRY_BYTES);
        larger.set(this.entries);
        this.entries = larger;
      }
      this.entries.copyWithin(start + ENTRY_BYTES, start, end);
    }
    this.entries.write(id.replace('-', ''), start, 'hex');
    this.entries.writeDoubleBE(bytes, start + ID_BYTES);
  }

  /** `index`: 0 is the oldest. */
  at(index: number): BackedSnapshot {
    const start = index * ENTRY_BYTES;
    const height = this.entries.toString('hex', start, start + HEIGHT_BYTES);
    const digest = this.entries.toString('hex', start + HEIGHT_BYTES, start + ID_BYTES);
    // A template would keep its parts alive, which takes twice the memory.
    const id = [height, digest].join('-');
    return { id, height: Number(height), bytes: this.entries.readDoubleBE(start + ID_BYTES) };
  }

  get(id: string): BackedSnapshot | undefined {
    const index = this.indexFor(id);
    return index < this.length && this.at(index).id === id ? this.at(index) : undefined;
  }

  hasAt(height: Height): boolean {
    return this.countBelow(height + 1) > this.countBelow(height);
  }

  /** It is also the index of the first snapshot at this height or above. */
  countBelow(height: Height): number {
    return this.countWhile((one) => one.height < height);
  }

  /** Those at or below a height. */
  *newestFirst(to: Height = Infinity): Generator<BackedSnapshot> {
    for (let index = this.countBelow(to + 1) - 1; index >= 0; index--) yield this.at(index);
  }

  private indexFor(id: string): number {
    return (this.newest?.id ?? id) < id ? this.length : this.countWhile((one) => one.id < id);
  }

  private countWhile(holds: (snapshot: BackedSnapshot) => boolean): number {
    let low = 0;
    for (let high = this.length; low < high;) {
      const middle = Math.floor((low + high) / 2);
      if (holds(this.at(middle))) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

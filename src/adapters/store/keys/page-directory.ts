// Maps a fingerprint to the pages of the key log that may contain it. It exists only in memory, and takes five to seven
// bytes for each key. It is a list of hash tables for consecutive pages. A table is never resized, and is dropped as a
// whole, so neither growth nor expiry pauses the process.

const MAX_LOAD_FACTOR = 0.9;
const MIN_TABLE_PAGES = 4;
/** Larger tables grow more slowly, because the oldest table is partly expired and the newest is partly empty. */
const LARGE_TABLE_PAGES = 8192;
/** The low half of a slot is the page's position in its table, from 1 on. The high half is from the fingerprint. */
const PAGE_MASK = 0xffff;

interface HashTable {
  firstPage: number;
  /** Exclusive. */
  endPage: number;
  /**
   * Ordered linear probing: the slots between a value's first choice and its place hold higher values. A search for a
   * new key therefore ends at the first lower value, which is early even in a full table. 0 is a free slot.
   */
  slots: Uint32Array;
}

export class PageDirectory {
  private readonly tables: HashTable[] = [];

  constructor(
    private readonly entriesPerPage: number,
    private readonly countLivePages: () => number,
  ) {}

  /** Adds the fingerprint at `offset`. `page` is never lower than in an earlier call. */
  add(bytes: Buffer, offset: number, page: number): void {
    let table = this.tables[this.tables.length - 1];
    if (table === undefined || page >= table.endPage) table = this.addTable(page);
    const { slots } = table;
    let value = tagOf(bytes, offset) + (page - table.firstPage + 1);
    let at = hashOf(bytes, offset) % slots.length;
    while (value !== 0 && slots[at] !== value) {
      const other = slots[at]!;
      if (other < value) {
        slots[at] = value;
        value = other;
      }
      if (++at === slots.length) at = 0;
    }
  }

  /** Includes every page that has this fingerprint, and rarely another. Undefined: no page has it. */
  find(fingerprint: Buffer): number[] | undefined {
    const tag = tagOf(fingerprint, 0);
    const hash = hashOf(fingerprint, 0);
    let pages: number[] | undefined;
    for (const { slots, firstPage } of this.tables) {
      let at = hash % slots.length;
      for (let value = slots[at]!; value > tag; value = slots[at]!) {
        if (value <= tag + PAGE_MASK) (pages ??= []).push(firstPage + (value & PAGE_MASK) - 1);
        if (++at === slots.length) at = 0;
      }
    }
    return pages;
  }

  dropBelow(page: number): void {
    while (this.tables[0] !== undefined && this.tables[0].endPage <= page) this.tables.shift();
  }

  private addTable(firstPage: number): HashTable {
    const live = this.countLivePages();
    const wanted = Math.min(live / 2, Math.max(LARGE_TABLE_PAGES, live / 8), PAGE_MASK);
    const pages = Math.max(MIN_TABLE_PAGES, Math.ceil(wanted));
    const slots = new Uint32Array(Math.ceil((pages * this.entriesPerPage) / MAX_LOAD_FACTOR));
    const table = { firstPage, endPage: firstPage + pages, slots };
    this.tables.push(table);
    return table;
  }
}

const hashOf = (bytes: Buffer, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | ((bytes[at + 3]! & 0x3f) << 24);

const tagOf = (bytes: Buffer, at: number): number => ((bytes[at + 4]! << 16) | (bytes[at + 5]! << 24)) >>> 0;

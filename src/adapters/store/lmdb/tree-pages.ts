// Checks the pages of an LMDB file before LMDB walks over them. LMDB trusts what a page says of its own content and of
// other pages. One changed bit there ends the process (segmentation fault) without an error message. The levels of
// every tree are checked from the root down. So a small store is checked as a whole, and in a large store the upper
// levels, which every read needs. The content of blocks is proven by their hashes (proven.ts).

/** The head of a tree: MDB_db. */
interface TreeHead {
  root: bigint;
  depth: number;
}
export interface Snapshot {
  pageSize: number;
  lastPage: bigint;
  txnid: bigint;
  /** The tree of free pages, and the tree that names the others. */
  trees: TreeHead[];
}

// A page header (24 bytes): number, transaction, pad, flags, lower, upper. Offsets of nodes count from behind it.
const PAGE_HEADER = 24;
const AT = { txnid: 8, flags: 18, lower: 20, upper: 22 };
const BRANCH = 0x01;
const LEAF = 0x02;
const KIND = 0x7f;
// A node: two words of size or page number, flags, key size, key, data.
const NODE_HEADER = 8;
const BIG_DATA = 0x01;
const SUB_TREE = 0x02;
const TREE_BYTES = 48;
const BIG_BYTES = 24;
export const NO_ROOT = 0xffff_ffff_ffff_ffffn;
/** LMDB's own limit. */
const DEEPEST = 32;
/** At every start: 64 MiB of 4 KiB pages, some tenths of a second. */
export const MOST_PAGES = 16_384;

interface Visit {
  page: bigint;
  /** Levels from here down to the leaves, with this one. */
  levels: number;
}

/** Yields the numbers of the pages that it needs next, and is given their bytes. Returns what is wrong, if anything. */
export type PageWalk = Generator<bigint[], string | undefined, Buffer[]>;

/** Few enough that a sync of the journal does not wait long behind their reads. */
const PAGES_AT_ONCE = 8;

export function* walkPages(snapshot: Snapshot, mostPages: number): PageWalk {
  const queue: Visit[] = [];
  const seen = new Set<bigint>();
  const grown = ({ root, depth }: TreeHead): string | undefined => {
    if (root === NO_ROOT) return undefined;
    if (root < 2n || root > snapshot.lastPage)
      return `a tree has the invalid root page ${root} (the last page is ${snapshot.lastPage})`;
    if (depth < 1 || depth > DEEPEST) return `the tree at page ${root} has the invalid depth ${depth}`;
    queue.push({ page: root, levels: depth });
    return undefined;
  };
  for (const tree of snapshot.trees) {
    const wrong = grown(tree);
    if (wrong !== undefined) return wrong;
  }
  const walk = { snapshot, queue, maxPages: mostPages, grown };
  for (let at = 0; at < queue.length && at < mostPages;) {
    const visits = queue.slice(at, Math.min(at + PAGES_AT_ONCE, mostPages));
    const contents = yield visits.map(({ page }) => page);
    for (const [index, visit] of visits.entries()) {
      const { page, levels } = visit;
      const bytes = contents[index]!;
      if (seen.has(page)) return `page ${page} is referenced twice`;
      seen.add(page);
      const wrong = pageIsWrong(bytes, visit, snapshot) ?? nodesAreWrong(bytes, levels, walk);
      if (wrong !== undefined) return `page ${page}: ${wrong}`;
    }
    at += visits.length;
  }
  return undefined;
}

function pageIsWrong(bytes: Buffer, { page, levels }: Visit, { txnid, pageSize }: Snapshot): string | undefined {
  if (bytes.length < pageSize) return 'it is truncated';
  if (bytes.readBigUInt64LE(0) !== page) return `the page header has page number ${bytes.readBigUInt64LE(0)}`;
  if (bytes.readBigUInt64LE(AT.txnid) > txnid) return "the page's transaction id is newer than the last commit";
  const kind = bytes.readUInt16LE(AT.flags) & KIND;
  if (kind !== (levels > 1 ? BRANCH : LEAF)) return `page type ${kind} is invalid at tree level ${levels}`;
  const lower = bytes.readUInt16LE(AT.lower);
  const upper = bytes.readUInt16LE(AT.upper);
  if (lower % 2 !== 0 || lower === 0 || lower > upper || PAGE_HEADER + upper > bytes.length)
    return `the page's free-space bounds (${lower} to ${upper}) are invalid`;
  return undefined;
}

interface Walk {
  snapshot: Snapshot;
  queue: Visit[];
  maxPages: number;
  grown(tree: TreeHead): string | undefined;
}

function nodesAreWrong(bytes: Buffer, levels: number, walk: Walk): string | undefined {
  const count = bytes.readUInt16LE(AT.lower) / 2;
  const spans: { start: number; end: number }[] = [];
  for (let at = 0; at < count; at++) {
    const start = PAGE_HEADER + bytes.readUInt16LE(PAGE_HEADER + 2 * at);
    if (start + NODE_HEADER > bytes.length) return `entry ${at} lies outside the page`;
    const data = start + NODE_HEADER + bytes.readUInt16LE(start + 6);
    if (data > bytes.length) return `the key of entry ${at} lies outside the page`;
    const wrong = levels > 1 ? branchIsWrong(bytes, start, levels, walk) : leafIsWrong(bytes, start, data, walk);
    if (wrong !== undefined) return `entry ${at}: ${wrong}`;
    const end = levels > 1 ? data : data + dataInPage(bytes, start);
    spans.push({ start, end: end + (end % 2) });
  }
  return gapBetween(spans, PAGE_HEADER + bytes.readUInt16LE(AT.upper), bytes.length);
}

/** LMDB leaves no gap between the nodes of a page, from the free space to its end. */
function gapBetween(spans: { start: number; end: number }[], from: number, to: number): string | undefined {
  let at = from;
  for (const { start, end } of spans.sort((a, b) => a.start - b.start)) {
    if (start !== at)
      return (
        `the page's entries are not contiguous (one begins at offset ${start}, and the previous one ends ` + `at ${at})`
      );
    at = end;
  }
  return at === to ? undefined : `the page's entries end at offset ${at} instead of ${to}`;
}

function dataInPage(bytes: Buffer, start: number): number {
  return bytes.readUInt16LE(start + 4) === BIG_DATA ? BIG_BYTES : bytes.readUInt32LE(start);
}

function branchIsWrong(bytes: Buffer, start: number, levels: number, walk: Walk): string | undefined {
  const { snapshot, queue, maxPages } = walk;
  const child = BigInt(bytes.readUInt32LE(start)) + (BigInt(bytes.readUInt16LE(start + 4)) << 32n);
  if (child < 2n || child > snapshot.lastPage)
    return `the entry points to the invalid page ${child} (the last page is ${snapshot.lastPage})`;
  // The branches of a large store name millions of pages that will not be read.
  if (queue.length < maxPages) queue.push({ page: child, levels: levels - 1 });
  return undefined;
}

function leafIsWrong(bytes: Buffer, start: number, data: number, { snapshot, grown }: Walk): string | undefined {
  const size = bytes.readUInt32LE(start);
  const flags = bytes.readUInt16LE(start + 4);
  const room = bytes.length - data;
  if (flags === 0) return size > room ? `the entry's ${size} bytes are outside of the page` : undefined;
  if (flags === SUB_TREE) {
    if (size !== TREE_BYTES || size > room) return 'the entry is not a valid subtree record';
    return grown({ root: bytes.readBigUInt64LE(data + 40), depth: bytes.readUInt16LE(data + 6) });
  }
  if (flags !== BIG_DATA) return `the entry's flags (${flags}) are invalid`;
  if (room < BIG_BYTES) return 'it is truncated';
  const first = bytes.readBigUInt64LE(data);
  const pages = bytes.readBigUInt64LE(data + 16);
  if (first < 2n || pages < 1n || first + pages - 1n > snapshot.lastPage)
    return `the entry's data starts at the invalid page ${first}`;
  const needed = BigInt(Math.ceil((PAGE_HEADER + size) / bytes.length));
  return needed > pages ? `the entry's ${size} bytes do not fit in ${pages} pages` : undefined;
}

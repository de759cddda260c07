// The stores of a story: the shipped store on LMDB's tables in memory. As in LMDB, the writes of one turn share a
// transaction, nobody reads them before it is synced, and a process that ends before that has written nothing.
import { META } from '../../../src/adapters/store/chain-file.js';
import { laneFile, type Environment } from '../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../src/adapters/store/lane-stores.js';
import { folderIn } from '../../../src/adapters/store/lmdb-reader.js';
import { ownerOf } from '../../../src/adapters/store/records/owner-record.js';
import { readNodeList, readRosterRecord } from '../../../src/adapters/store/records/roster-record.js';
import { absent, locked } from '../../../src/adapters/store/store-errors.js';
import type { StoreFolder } from '../../../src/core/ports/store-folder.js';
import { MemorySnapshots } from '../../support/memory/memory-snapshots.js';
import type { CopyKind } from '../stage.js';
import type { Life } from './time.js';

const SYNC_MS = 2;
const TABLES = ['meta', 'headers', 'blocks', 'keys'] as const;
const NOT_IN_BACKUP = [META.roster, META.nodeList, META.owner, META.proof].map(String);

interface Range {
  start?: Buffer;
  end?: Buffer;
  reverse?: boolean;
  exclusiveStart?: boolean;
  limit?: number;
}

/** Keys are Latin-1 strings, which sort as their bytes do. */
class Table {
  constructor(
    readonly values = new Map<string, Buffer>(),
    private readonly sorted: string[] = [],
  ) {}

  copy(): Table {
    return new Table(new Map(this.values), [...this.sorted]);
  }

  put(key: string, value: Buffer): void {
    if (!this.values.has(key)) this.sorted.splice(this.placeOf(key), 0, key);
    this.values.set(key, value);
  }

  remove(key: string): void {
    if (this.values.delete(key)) this.sorted.splice(this.placeOf(key), 1);
  }

  range({ start, end, reverse = false, exclusiveStart = false, limit = Infinity }: Range) {
    const { sorted } = this;
    const from = start?.toString('latin1');
    const to = end?.toString('latin1');
    const step = reverse ? -1 : 1;
    let at = from === undefined ? (reverse ? sorted.length : 0) : this.placeOf(from);
    if (from !== undefined && sorted[at] === from) at += exclusiveStart ? step : 0;
    else if (reverse) at -= 1;
    const found: { key: Buffer; value: Buffer }[] = [];
    for (let key = sorted[at]; key !== undefined && found.length < limit; key = sorted[(at += step)]) {
      if (to !== undefined && (reverse ? key <= to : key >= to)) break;
      found.push({ key: Buffer.from(key, 'latin1'), value: this.values.get(key)! });
    }
    return found;
  }

  private placeOf(key: string): number {
    let low = 0;
    for (let high = this.sorted.length; low < high;) {
      const middle = (low + high) >> 1;
      if (this.sorted[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

interface StoreFile {
  inode: bigint;
  tables: Table[];
  /** By lane. A copy of the store has none. */
  snapshots?: Map<string, MemorySnapshots>;
  restoredAtMs?: number;
  writer?: Life | undefined;
}

export class Disks {
  private readonly files = new Map<string, StoreFile>();
  private inodes = 0n;

  has(dir: string): boolean {
    return this.files.has(dir);
  }

  async open(dir: string, life: Life): Promise<LaneStores> {
    const file = this.files.get(dir) ?? { inode: ++this.inodes, tables: TABLES.map(() => new Table()) };
    this.files.set(dir, file);
    if (file.writer?.isOver === false) throw locked(dir, `${dir}/lock`, 'another process');
    file.writer = life;
    const unlock = () => void (file.writer = undefined);
    return new LaneStores(dir, environmentOf(file, life), () => undefined, unlock);
  }

  read(dir: string): StoreFolder {
    const file = this.files.get(dir);
    if (file === undefined) throw absent(dir);
    const environment = environmentOf(file);
    const home = laneFile(environment, '');
    const { text: roster, isCopy } = readRosterRecord(home) ?? {};
    const records = { roster, isCopy, nodeList: readNodeList(home), restoredAtMs: file.restoredAtMs };
    return { ...folderIn(environment, dir), ...records, owner: ownerOf(environment), close: async () => undefined };
  }

  snapshotsOf(dir: string, chain: { cluster: string; lane: string }): MemorySnapshots {
    const folders = (this.files.get(dir)!.snapshots ??= new Map<string, MemorySnapshots>());
    if (!folders.has(chain.lane)) folders.set(chain.lane, new MemorySnapshots(chain));
    return folders.get(chain.lane)!;
  }

  copy(from: string, to: string, kind: CopyKind): void {
    const original = this.files.get(from);
    if (original === undefined) return;
    const tables = original.tables.map((table) => table.copy());
    const file: StoreFile = { inode: kind === 'snapshot' ? original.inode : ++this.inodes, tables };
    this.files.set(to, file);
    if (kind !== 'restore') return;
    file.restoredAtMs = Date.now();
    const meta = tables[TABLES.indexOf('meta')]!;
    for (const key of [...meta.values.keys()]) if (NOT_IN_BACKUP.some((name) => key.endsWith(name))) meta.remove(key);
  }

  remove(dir: string): void {
    this.files.delete(dir);
  }
}

/** Without a writer it can only be read. */
function environmentOf({ inode, tables }: StoreFile, writer?: Life): Environment {
  let open: { writes: (() => void)[]; synced: Promise<boolean> } | undefined;
  const write = (change: () => void): Promise<boolean> => {
    if (open === undefined) {
      const writes: (() => void)[] = [];
      const synced = new Promise<boolean>((resolve) =>
        writer!.after(SYNC_MS, () => {
          open = undefined;
          for (const one of writes) one();
          resolve(true);
        }),
      );
      open = { writes, synced };
    }
    open.writes.push(change);
    return open.synced;
  };
  const database = (table: Table) => ({
    get: (key: Buffer) => table.values.get(key.toString('latin1')),
    put: (key: Buffer, value: Buffer) => write(() => table.put(key.toString('latin1'), value)),
    remove: (key: Buffer) => write(() => table.remove(key.toString('latin1'))),
    prefetch: async () => undefined,
    getRange: (range: Range) => table.range(range),
    getKeys: (range: Range) => table.range(range).map(({ key }) => key),
    getStats() {
      let bytes = 0;
      for (const value of table.values.values()) bytes += value.length;
      return { pageSize: 1, treeBranchPageCount: 0, treeLeafPageCount: bytes, overflowPages: 0 };
    },
  });
  const root = {
    batch(writes: () => void) {
      writes();
      return write(() => undefined);
    },
    resetReadTxn: () => undefined,
    close: async () => void (await open?.synced),
  };
  return {
    ...Object.fromEntries(TABLES.map((name, at) => [name, database(tables[at]!)])),
    root,
    room: { reserve: () => () => undefined },
    onDisk: { stat: () => ({ ino: inode, birthtimeNs: 1n, ctimeNs: 2n }), syncName: () => undefined },
    mapAgain: async () => undefined,
  } as unknown as Environment;
}

// Opens an LMDB file of a store, and gives each chain its part of the four tables. `overlappingSync` is off, so that a
// write resolves only after fdatasync of the data and a synced meta page (docs/PROTOCOL.md section 6.2: synced before
// any receipt).
import { statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { open, type Database, type RangeOptions, type RootDatabase } from 'lmdb';
import { syncPath } from '../../../core/base/descriptor.js';
import { SeqError } from '../../../core/errors/errors.js';
import type { StoreReadOptions } from '../../../core/ports/store-folder.js';
import type { ChainFile, FileOnDisk, RecordDamage, Table, TableKey } from '../chain-file.js';
import { checkedMeta } from '../records/checked-meta.js';
import { MapRoom, mapBytes } from './map-size.js';
import { checkPages } from './meta-pages.js';
import { PageReader } from './page-reader.js';
import { rejectForeignLinks } from '../files/ownership.js';
import { STORE_FILE_MODE } from '../files/permissions.js';
import { lmdbSays, unreadable } from '../store-errors.js';
import { MOST_PAGES } from './tree-pages.js';

type Plain = Database<Buffer, Buffer>;

interface Tables {
  root: RootDatabase<Buffer, Buffer>;
  meta: Plain;
  headers: Plain;
  blocks: Plain;
  keys: Plain;
  room: MapRoom;
}

export interface Environment extends Tables {
  onDisk: FileOnDisk;
  /** Maps the file again, which frees its resident pages (resident-pages.ts). No write may be under way. */
  mapAgain(): Promise<void>;
  /** For a reader: what it has read so far is on disk when the call returns. */
  syncRead?(): void;
  onRecordDamage?(damage: RecordDamage): void;
}

export interface Opening extends StoreReadOptions {
  readOnly?: boolean;
  /** The last writer crashed. A damaged page may have been the cause, so every page is checked. */
  afterCrash?: boolean;
  /** Called once for each damaged metadata record and outcome. */
  recordDamaged?: ((damage: RecordDamage) => void) | undefined;
}

const BINARY = { encoding: 'binary', keyEncoding: 'binary' } as const;
/** lmdb reads this option, but its types do not declare it. */
const PERMISSIONS = { permissionsMode: STORE_FILE_MODE };
/** Ends the name of the lane in a key. No lane's name contains it. */
const END = 0;
/** Keys that one transaction removes when a table is cleared. */
const CLEARED_AT_ONCE = 4096;

/** The file that holds every lane of a store. */
export const lanesPath = (dir: string): string => join(dir, 'lanes.mdb');

/** Throws STORE_UNREADABLE (78). */
export function openEnvironment(dir: string, path: string, opening: Opening): Environment {
  const { readOnly = false, afterCrash, skipsPageCheck } = opening;
  rejectForeignLinks(dir);
  checkPages(dir, path, { readOnly, mostPages: afterCrash ? Infinity : skipsPageCheck ? 0 : MOST_PAGES });
  const tables = readOnly ? readerTables(dir, path) : openTables(dir, path);
  const inode = (): number | undefined => statSync(path, { throwIfNoEntry: false })?.ino;
  const opened = inode();
  let stats = statSync(path, { bigint: true, throwIfNoEntry: false });
  const reported = new Set<string>();
  const environment: Environment = {
    ...tables,
    onRecordDamage(damage) {
      const id = JSON.stringify(damage);
      if (!reported.has(id)) opening.recordDamaged?.(damage);
      reported.add(id);
    },
    onDisk: {
      stat() {
        // The open file keeps its identity when it is deleted, moved or replaced.
        const now =
          stats === undefined
            ? statSync(path, { bigint: true })
            : statSync(path, { bigint: true, throwIfNoEntry: false });
        if (now !== undefined && now.ino === (stats ?? now).ino) stats = now;
        return stats!;
      },
      syncName() {
        syncPath(dir);
        syncPath(dirname(dir));
      },
    },
    async mapAgain() {
      // A file that was moved or replaced can only be used through the map that is open.
      if (inode() !== opened) return;
      await environment.root.close();
      Object.assign(environment, openTables(dir, path));
    },
  };
  return environment;
}

function openTables(dir: string, path: string): Tables {
  try {
    const room = new MapRoom(dir, path, mapBytes(dir, path));
    const root = open<Buffer, Buffer>({
      path,
      noSubdir: true,
      overlappingSync: false,
      maxDbs: 8,
      mapSize: room.bytes,
      ...PERMISSIONS,
      ...BINARY,
    });
    try {
      const table = (name: string): Plain => root.openDB<Buffer, Buffer>(name, BINARY);
      const meta = table('meta');
      const headers = table('headers');
      const blocks = table('blocks');
      const keys = table('keys');
      return { root, room, meta, headers, blocks, keys };
    } catch (error) {
      void root.close();
      throw error;
    }
  } catch (error) {
    if (error instanceof SeqError) throw error;
    throw unreadable(dir, lmdbSays(error), error);
  }
}

/** LMDB must not open a file beside its writer (page-reader.ts). These tables lack the methods that write. */
function readerTables(dir: string, path: string): Tables {
  try {
    const root = new PageReader(path);
    const [meta, headers, blocks, keys] = ['meta', 'headers', 'blocks', 'keys'].map((name) => root.table(name));
    return { root, meta, headers, blocks, keys, syncRead: () => root.sync() } as unknown as Tables;
  } catch (error) {
    throw unreadable(dir, lmdbSays(error), error);
  }
}

/** The lanes that have records in `lanes.mdb`. It reads one key of each. */
export function lanesIn({ meta }: Environment): string[] {
  const lanes: string[] = [];
  for (let start = Buffer.of(END); ;) {
    const [key] = meta.getKeys({ start, limit: 1 });
    if (key === undefined) return lanes;
    const name = key.subarray(0, key.indexOf(END));
    lanes.push(name.toString());
    start = Buffer.concat([name, Buffer.of(END + 1)]);
    if (start.compare(key) <= 0) return lanes; // Only a damaged key has no end of its name.
  }
}

type Stats = Record<'pageSize' | 'treeBranchPageCount' | 'treeLeafPageCount' | 'overflowPages', number>;

export function usedBytes({ meta, headers, blocks, keys }: Environment): number {
  return [meta, headers, blocks, keys]
    .map((table) => table.getStats() as Stats)
    .reduce(
      (sum, one) => sum + one.pageSize * (one.treeBranchPageCount + one.treeLeafPageCount + one.overflowPages),
      0,
    );
}

/** One lane of `lanes.mdb`: every key begins with the lane's name. */
export function laneFile(environment: Environment, lane: string): ChainFile {
  return chainFile(environment, Buffer.from(`${lane}\0`));
}

/** The only chain of `chain.mdb`: its keys have no prefix. */
export function wholeFile(environment: Environment): ChainFile {
  return chainFile(environment, Buffer.alloc(0));
}

/** It holds no table itself, because `mapAgain` replaces them. */
function chainFile(environment: Environment, prefix: Buffer): ChainFile {
  return {
    get root() {
      return environment.root;
    },
    onDisk: environment.onDisk,
    meta: checkedMeta(
      tableUnder(() => environment.meta, prefix),
      (damage) => environment.onRecordDamage?.({ lane: prefix.subarray(0, -1).toString(), ...damage }),
    ),
    headers: tableUnder(() => environment.headers, prefix),
    blocks: tableUnder(() => environment.blocks, prefix),
    keys: tableUnder(() => environment.keys, prefix),
  };
}

function tableUnder(table: () => Plain, prefix: Buffer): Table {
  const prefixText = prefix.toString();
  const within = (key: TableKey): Buffer => {
    if (typeof key === 'string') return Buffer.from(prefixText + key);
    // `Buffer.concat` is slower for so few bytes.
    const joined = Buffer.allocUnsafe(prefix.length + key.length);
    joined.set(prefix);
    joined.set(key, prefix.length);
    return joined;
  };
  const beyond = Buffer.concat([prefix.subarray(0, -1), Buffer.of(END + 1)]);
  const upwards = prefix.length === 0 ? {} : { start: prefix, end: beyond };
  const downwards = { reverse: true, ...(prefix.length === 0 ? {} : { start: beyond, end: prefix }) };
  const above = (after: Buffer | undefined): RangeOptions =>
    after === undefined ? upwards : { ...upwards, start: within(after), exclusiveStart: true };
  const firstOf = (range: RangeOptions): Buffer | undefined => {
    for (const key of table().getKeys({ ...range, limit: 1 })) return key.subarray(prefix.length);
    return undefined;
  };
  return {
    get: (key) => table().get(within(key)),
    put: (key, value) => table().put(within(key), value),
    remove: (key) => table().remove(within(key)),
    prefetch: async (keys) => void (await table().prefetch(keys.map(within))),
    clearAsync: async () => {
      for (;;) {
        const some = [...table().getKeys({ ...upwards, limit: CLEARED_AT_ONCE })];
        if (some.length === 0) return;
        await Promise.all(some.map((key) => table().remove(key)));
      }
    },
    firstKey: () => firstOf(upwards),
    firstKeys: (limit, after) =>
      [...table().getKeys({ ...above(after), limit })].map((key) => key.subarray(prefix.length)),
    lastKey: () => firstOf(downwards),
    entries: (after, limit) => {
      const found = [...table().getRange({ ...above(after), limit })];
      return found.map(({ key, value }) => ({ key: key.subarray(prefix.length), value }));
    },
  };
}

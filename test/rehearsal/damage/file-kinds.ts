// The kinds of damage to the files of a store and of a backup.
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileOf } from '../../../src/core/backup/layout/files.js';
import { roundFileOf } from '../../../src/core/backup/layout/rounds.js';
import { makeBlock } from '../../../src/core/format/chain/block.js';
import type { CommittedBlock } from '../../../src/core/ports/ports.js';
import { META, putBlock, type ChainFile } from '../../../src/adapters/store/chain-file.js';
import { laneFile, lanesPath, openEnvironment } from '../../../src/adapters/store/lmdb/environment.js';
import { openStoreReader } from '../../../src/adapters/store/lmdb-reader.js';
import { headerOf, heightKey } from '../../../src/adapters/store/records/records.js';
import type { Prng } from '../../sim/random.js';

/** The store's sequencer must be stopped. */
type StoreKind = (dir: string, lane: string, random: Prng) => Promise<void>;
type BackupKind = (dir: string, random: Prng) => void;

function flipBit(bytes: Uint8Array, random: Prng): Buffer {
  const changed = Buffer.from(bytes);
  changed[random.int(0, bytes.length - 1)]! ^= 1 << random.int(0, 7);
  return changed;
}

/** A start checks the newest blocks, so `below` leaves them out. */
function editBlock(edit: (file: ChainFile, block: CommittedBlock, random: Prng) => unknown, below = true): StoreKind {
  return async (dir, lane, random) => {
    const reader = openStoreReader(dir, lane);
    const { height } = reader.head();
    const block = reader.get(below ? random.int(reader.first(), Math.ceil(height / 2)) : height)!;
    await reader.close();
    const environment = openEnvironment(dir, lanesPath(dir), { readOnly: false });
    const file = laneFile(environment, lane);
    await file.root.batch(() => void edit(file, block, random));
    await environment.root.close();
  };
}

/** A block that matches its own hash, so only a link or another copy shows that it is wrong. */
function putRival(file: ChainFile, block: CommittedBlock): void {
  const rival = { ...makeBlock({ ...block, timestamp: block.timestamp + 1 }), epoch: block.epoch };
  putBlock(file, headerOf(rival, 0), rival.data);
}

export const STORE_DAMAGES: Record<string, StoreKind> = {
  'corrupt payload': editBlock((file, { height, data }, random) =>
    file.blocks.put(heightKey(height), data.length > 0 ? flipBit(data, random) : Buffer.of(0)),
  ),
  'corrupt timestamp': editBlock((file, block) =>
    putBlock(file, headerOf({ ...block, timestamp: block.timestamp + 1 }, 0), block.data),
  ),
  'deleted payload': editBlock((file, { height }) => file.blocks.remove(heightKey(height))),
  'deleted header': editBlock((file, { height }) => file.headers.remove(heightKey(height))),
  'rival block': editBlock(putRival),
  'rival head': editBlock(putRival, false),
  'deleted head': editBlock((file, { height }) => file.headers.remove(heightKey(height)), false),
  'corrupt identity': editBlock((file) => file.meta.put(META.about, Buffer.from('{'))),
  'truncated file': async (dir, _, random) => truncateSync(lanesPath(dir), random.int(100, 20_000)),
};

/** The files that hold blocks, the oldest first. */
function blockFiles(dir: string): string[] {
  const names = readdirSync(dir, { recursive: true, encoding: 'utf8' }).sort();
  const holdsBlocks = (name: string): boolean => {
    const listed = { name, bytes: 0 };
    return fileOf(listed)?.kind === 'segment' || (roundFileOf(listed)?.parts ?? 0) > 0;
  };
  return names.filter(holdsBlocks).map((name) => join(dir, name));
}

export const BACKUP_DAMAGES: Record<string, BackupKind> = {
  'flipped bit': (dir, random) => {
    const path = random.pick(blockFiles(dir));
    writeFileSync(path, flipBit(readFileSync(path), random));
  },
  'truncated file': (dir, random) => {
    const path = random.pick(blockFiles(dir));
    truncateSync(path, random.int(0, statSync(path).size - 1));
  },
  'deleted file': (dir, random) => rmSync(random.pick(blockFiles(dir).slice(0, -1))),
};

// What `lanes.mdb` knows of the journal. The checkpoint names the journal and the first frame that LMDB may lack. It is
// written after the journal's file is whole, and removed before that file goes. While it exists, each chain that may
// have blocks in the journal has JOURNAL_FORMAT.
import { join } from 'node:path';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import type { SeqError } from '../../../core/errors/errors.js';
import { parseObject } from '../../../core/net/http-answer.js';
import { itemDigest } from '../../../core/format/chain/items.js';
import { META, written, type ChainFile } from '../chain-file.js';
import { laneFile, lanesIn, type Environment } from '../lmdb/environment.js';
import { FORMAT_VERSION, JOURNAL_FORMAT, TRIMMED_FORMAT } from '../records/records.js';
import { absent, existsInStore } from '../store-errors.js';
import { journalAlone } from './errors.js';

export const journalPath = (dir: string): string => join(dir, 'journal');

/** The error for a directory that has no LMDB file with a chain. */
export const noStore = (dir: string): SeqError =>
  existsInStore(dir, journalPath(dir)) ? journalAlone(dir) : absent(dir);

export interface Checkpoint {
  /** Random, in hex. Pages of another journal have another one. */
  id: string;
  frame: number;
}

/** `<id> <frame> <checksum>`: a changed bit must not make a start pass over frames. */
const RECORD = /^([0-9a-f]+) (\d+) /;

function recordOf({ id, frame }: Checkpoint): Buffer {
  const text = `${id} ${frame} `;
  return Buffer.from(text + itemDigest(Buffer.from(text)).slice(0, 16));
}

/** undefined: the store has no journal. */
export function readCheckpoint(environment: Environment): Checkpoint | 'damaged' | undefined {
  const record = laneFile(environment, DEFAULT_LANE).meta.get(META.journal);
  if (record === undefined) return undefined;
  const [, id, frame] = RECORD.exec(record.toString()) ?? [];
  const checkpoint = id === undefined ? undefined : { id, frame: Number(frame) };
  return checkpoint && recordOf(checkpoint).equals(record) ? checkpoint : 'damaged';
}

export function putCheckpoint(environment: Environment, checkpoint: Checkpoint): Promise<unknown> {
  return laneFile(environment, DEFAULT_LANE).meta.put(META.journal, recordOf(checkpoint));
}

/** The chains that say that the store has a journal. */
export function journaledChains(environment: Environment): ChainFile[] {
  const chains = lanesIn(environment).map((lane) => laneFile(environment, lane));
  return chains.filter((file) => aboutOf(file)?.format === JOURNAL_FORMAT);
}

/** LMDB must have every block of the journal. The chains leave JOURNAL_FORMAT. Throws STORE_WRITE_FAILED. */
export function removeCheckpoint(environment: Environment, dir: string): Promise<void> {
  const abouts = journaledChains(environment).map((file) => {
    const format = file.meta.get(META.first) === undefined ? FORMAT_VERSION : TRIMMED_FORMAT;
    return { file, about: Buffer.from(JSON.stringify({ ...aboutOf(file), format })) };
  });
  const transaction = environment.root.batch(() => {
    for (const { file, about } of abouts) void file.meta.put(META.about, about);
    void laneFile(environment, DEFAULT_LANE).meta.remove(META.journal);
  });
  return written(dir, transaction);
}

/** A record that cannot be read is left to whoever opens that chain. */
const aboutOf = ({ meta }: ChainFile): { format?: unknown } | undefined =>
  parseObject(meta.get(META.about) ?? Buffer.alloc(0));

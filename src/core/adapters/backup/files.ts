// The files of a backup (docs/BACKUP.md). Every file is immutable, and its name ends in the SHA-256 of its bytes. So
// there is no index to rewrite, two writers cannot spoil each other's files, and every changed bit shows.
import { createHash, subtle } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { blockHash } from '../../format/block.js';
import { parseObject } from '../../base/http-answer.js';
import type { CommittedBlock, RegistryCopy } from '../../base/ports.js';
import type { Hash, Height } from '../../protocol/types.js';

export const BACKUP_FORMAT = 1;
/** Followed by the format, it names the one folder that a backup makes in its target. */
export const ROOT_PREFIX = 'seq-backup-';
export const ROOT = `${ROOT_PREFIX}${BACKUP_FORMAT}`;
export const REGISTRY_FOLDER = `${ROOT}/_registry`;

/** A segment ends with the block that reaches this size. */
export const SEGMENT_BYTES: number = 4 * 1024 ** 2;
/** No sound file is larger, packed or unpacked: a segment and the largest block. */
export const MOST_FILE_BYTES: number = 24 * 1024 ** 2;
/** Timestamp (8 bytes), epoch (8) and size (4) stand before each payload. Its hash follows from them and its parent. */
export const RECORD_BYTES = 20;
const PARENT_BYTES = 32;
/** The fastest level: a continuous backup shares its processors with a sequencer. */
export const COMPRESSION = { level: 1, chunkSize: 256 * 1024 };

/** Whose chain a folder holds, and what a recovery needs besides its blocks. */
export interface ChainNote {
  cluster: string;
  lane: string;
  generation: number;
  /** The configuration with the lane's agreed settings. */
  config?: string | undefined;
  /** The writer's store began at this block, and the backup lacked the one below. That gap is no damage. */
  begins?: Height;
  /** With `begins`: from this height on, the de-duplication window does not reach below that block. */
  keysWholeAt?: Height;
}

export interface SegmentFile {
  kind: 'segment';
  name: string;
  folder: string;
  bytes: number;
  from: Height;
  to: Height;
  /** The first digits of the hash of block `to`. */
  ends: string;
}

export interface NoteFile {
  kind: 'note';
  name: string;
  folder: string;
  bytes: number;
}

const digits = (value: number, count: number): string => String(value).padStart(count, '0');
export const shortHash = (hash: Hash): string => hash.slice(0, 16);

/** Begins the folder of every chain that the lane has had. */
export const lanePrefix = (lane: string): string => `${ROOT}/${lane || '_default'}.`;

/** A lane that is made anew has another cluster id, and so a folder of its own. */
export function chainFolder({ lane, cluster }: Pick<ChainNote, 'lane' | 'cluster'>): string {
  return lanePrefix(lane) + createHash('sha256').update(cluster).digest('hex').slice(0, 8);
}

export function laneOfFolder(folder: string): string {
  return folder.slice(ROOT.length + 1, folder.lastIndexOf('.')).replace(/^_default$/, '');
}

const FOLDER = `${ROOT}/(?:_registry|(?:_default|[a-z0-9-]{1,32})\\.[0-9a-f]{8})`;
const SEGMENT = new RegExp(`^(${FOLDER})/\\d{10}/(\\d{16})-(\\d{16})-([0-9a-f]{16})-[0-9a-f]{32}\\.gz$`);
const NOTE = new RegExp(`^(${FOLDER})/note-\\d{15}-[0-9a-f]{32}\\.json$`);

/** undefined: it is no file of this format, such as the draft of an interrupted write. */
export function fileOf({ name, bytes }: { name: string; bytes: number }): SegmentFile | NoteFile | undefined {
  const [, folder, from, to, ends] = SEGMENT.exec(name) ?? NOTE.exec(name) ?? [];
  if (folder === undefined) return undefined;
  if (ends === undefined) return { kind: 'note', name, folder, bytes };
  return { kind: 'segment', name, folder, bytes, from: Number(from), to: Number(to), ends };
}

/** Sorts before the name of every segment that begins at this height or above. A million heights share a directory. */
export function segmentsFrom(folder: string, height: Height): string {
  return `${folder}/${digits(Math.floor(height / 1e6), 10)}/${digits(height, 16)}`;
}

export async function digestOf(bytes: Uint8Array): Promise<string> {
  return Buffer.from(await subtle.digest('SHA-256', bytes)).toString('hex', 0, 16);
}

export async function matchesName(name: string, bytes: Uint8Array): Promise<boolean> {
  return name.includes(`-${await digestOf(bytes)}.`);
}

export interface NewFile {
  name: string;
  bytes: Buffer;
}

export async function encodeNote(folder: string, note: ChainNote | RegistryCopy, atMs: number): Promise<NewFile> {
  const bytes = Buffer.from(`${JSON.stringify(note)}\n`);
  return { name: `${folder}/note-${digits(atMs, 15)}-${await digestOf(bytes)}.json`, bytes };
}

export const timeOfNote = (name: string): number => Number(/note-(\d+)-/.exec(name)?.[1]);

/** A note is stored twice, because no restore can do without it. Its twin is dated a millisecond later. */
export const twinOf = (name: string): string => name.replace(/note-\d+-/, `note-${digits(timeOfNote(name) + 1, 15)}-`);

/** The same for all notes of a folder that were written with the same bytes. */
export const contentOfNote = (name: string): string => name.replace(/note-\d+-/, '');

export function decodeChainNote(bytes: Buffer): ChainNote | undefined {
  const { cluster, lane, generation, config, begins, keysWholeAt } = parseObject(bytes) ?? {};
  if (typeof cluster !== 'string' || typeof lane !== 'string' || typeof generation !== 'number') return undefined;
  const note = { cluster, lane, generation, config: typeof config === 'string' ? config : undefined };
  if (typeof begins !== 'number') return note;
  return typeof keysWholeAt === 'number' ? { ...note, begins, keysWholeAt } : { ...note, begins };
}

export function decodeRegistryNote(bytes: Buffer): RegistryCopy | undefined {
  const note = parseObject(bytes) as Partial<RegistryCopy> | undefined;
  return typeof note?.cluster === 'string' && Array.isArray(note.entries) ? (note as RegistryCopy) : undefined;
}

/** `blocks` follow each other, and there is at least one. */
export async function encodeSegment(folder: string, blocks: readonly CommittedBlock[]): Promise<NewFile> {
  const [first, last] = [blocks[0]!, blocks.at(-1)!];
  const plain = Buffer.allocUnsafe(blocks.reduce((sum, { data }) => sum + RECORD_BYTES + data.length, PARENT_BYTES));
  let at = plain.write(first.parent, 'hex');
  for (const { timestamp, epoch, data } of blocks) {
    at = plain.writeBigUInt64BE(BigInt(timestamp), at);
    at = plain.writeBigUInt64BE(BigInt(epoch), at);
    at = plain.writeUInt32BE(data.length, at);
    plain.set(data, at);
    at += data.length;
  }
  const bytes = await promisify(gzip)(plain, COMPRESSION);
  const range = `${segmentsFrom(folder, first.height)}-${digits(last.height, 16)}`;
  return { name: `${range}-${shortHash(last.hash)}-${await digestOf(bytes)}.gz`, bytes };
}

/** The blocks, each with its computed hash. Throws an Error whose message says what is wrong with the file. */
export async function decodeSegment(file: SegmentFile, bytes: Buffer): Promise<CommittedBlock[]> {
  if (!(await matchesName(file.name, bytes))) throw new Error('its bytes do not match the digest in its name');
  const plain = await promisify(gunzip)(bytes, { chunkSize: COMPRESSION.chunkSize, maxOutputLength: MOST_FILE_BYTES });
  const blocks: CommittedBlock[] = [];
  let parent = plain.toString('hex', 0, PARENT_BYTES);
  for (let at = PARENT_BYTES; at + RECORD_BYTES <= plain.length;) {
    const [timestamp, epoch] = [Number(plain.readBigUInt64BE(at)), Number(plain.readBigUInt64BE(at + 8))];
    const end = at + RECORD_BYTES + plain.readUInt32BE(at + 16);
    const [height, data] = [file.from + blocks.length, plain.subarray(at + RECORD_BYTES, end)];
    const hash = blockHash({ height, parent, timestamp, data });
    blocks.push({ height, parent, timestamp, data, hash, epoch });
    [parent, at] = [hash, end];
  }
  if (blocks.at(-1)?.height !== file.to || shortHash(parent) !== file.ends)
    throw new Error('its blocks do not end in the hash that its name gives');
  return blocks;
}

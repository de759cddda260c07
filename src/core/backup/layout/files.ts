// The names of a backup's files (docs/BACKUP.md). Every file is immutable, and its name ends in the SHA-256 of its
// bytes. So nothing is ever rewritten, two writers cannot spoil each other's files, and every changed bit shows.
import { createHash, subtle } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gunzipSync, gzip } from 'node:zlib';
import { LANE_NAME_PATTERN } from '../../text/lane-name.js';
import type { Hash, Height } from '../../protocol/types.js';
import type { ListedFile } from '../target.js';

export const BACKUP_FORMAT = 2;
/** Followed by a format, it names a folder that a backup makes in its target. */
export const ROOT_PREFIX = 'seq-backup-';
/** The files of single lanes. They are all that layout 1 has. */
export const ROOT = `${ROOT_PREFIX}1`;
/** The rounds, which layout 2 adds. */
export const ROUNDS_ROOT = `${ROOT_PREFIX}2`;
export const REGISTRY_FOLDER = `${ROOT}/_registry`;
/** Without it, a copy that lacks the folder of rounds would pass for an older backup of layout 1. */
export const ROUNDS_MARKER = `${REGISTRY_FOLDER}/continued-in-${ROUNDS_ROOT}`;

/** A segment or a round ends with the block that reaches this size. */
export const SEGMENT_BYTES: number = 4 * 1024 ** 2;
/** No sound file is larger, packed or unpacked: a segment, the largest block, and the record of many lanes. */
export const MOST_FILE_BYTES: number = 48 * 1024 ** 2;
/** The fastest level: a continuous backup shares its processors with a sequencer. */
const COMPRESSION_LEVEL = 1;
/** A smaller file is hashed and unpacked faster than it is handed to another thread. */
const SMALL_BYTES = 2048;

export const NOT_ITS_DIGEST = "the file's content does not match the checksum in its name";

/** Whose chain a folder holds, and what a recovery needs besides its blocks. */
export interface ChainNote {
  cluster: string;
  lane: string;
  generation: number;
  /** The configuration with the lane's agreed settings. */
  config?: string | undefined;
}

interface LaneFile extends ListedFile {
  folder: string;
}

export interface SegmentFile extends LaneFile {
  kind: 'segment';
  from: Height;
  to: Height;
  /** The first digits of the hash of block `to`. */
  ends: string;
}

export interface HistoryFile extends LaneFile {
  kind: 'history';
  from: Height;
  to: Height;
}

export interface NoteFile extends LaneFile {
  kind: 'note';
}

export interface SnapshotPart extends LaneFile {
  kind: 'snapshot';
  id: string;
  isIndex: boolean;
}

export interface NewFile {
  name: string;
  bytes: Buffer;
}

export const digits = (value: number, count: number): string => String(value).padStart(count, '0');
export const shortHash = (hash: Hash): string => hash.slice(0, 16);
export const clusterDigest = (cluster: string): string =>
  createHash('sha256').update(cluster).digest('hex').slice(0, 8);

/** The format of the folder that a name begins with. Undefined: it is somebody else's, such as `seq-backup-2026/`. */
export function formatOf(name: string): number | undefined {
  const [, format] = /^seq-backup-([1-9]\d?)\//.exec(name) ?? [];
  return format === undefined ? undefined : Number(format);
}

/** Begins the folder of every chain that the lane has had. */
export const lanePrefix = (lane: string): string => `${ROOT}/${lane || '_default'}.`;

/** A lane that is made anew has another cluster id, and so a folder of its own. */
export function chainFolder({ lane, cluster }: Pick<ChainNote, 'lane' | 'cluster'>): string {
  return lanePrefix(lane) + clusterDigest(cluster);
}

export function laneOfFolder(folder: string): string {
  return folder.slice(ROOT.length + 1, folder.lastIndexOf('.')).replace(/^_default$/, '');
}

const CHAIN = `${ROOT}/(?:_default|${LANE_NAME_PATTERN})\\.[0-9a-f]{8}`;
const CHAIN_FOLDER = new RegExp(`^${CHAIN}$`);
const SEGMENT = new RegExp(`^(${CHAIN})/\\d{10}/(\\d{16})-(\\d{16})-([0-9a-f]{16})-[0-9a-f]{32}\\.gz$`);
const HISTORY = new RegExp(`^(${CHAIN})/history/(\\d{16})-(\\d{16})-[0-9a-f]{32}\\.gz$`);
const NOTE = new RegExp(`^(${CHAIN}|${REGISTRY_FOLDER})/note-\\d{15}-[0-9a-f]{32}\\.json$`);
const SNAPSHOT = new RegExp(`^(${CHAIN})/snapshots/(\\d{16}-[0-9a-f]{32})/(index-)?[0-9a-f]{32}\\.(?:gz|json)$`);

export const isChainFolder = (folder: string): boolean => CHAIN_FOLDER.test(folder);

/** undefined: it is no file of a lane, such as the draft of an interrupted write. */
export function fileOf({ name, bytes }: ListedFile): SegmentFile | HistoryFile | NoteFile | SnapshotPart | undefined {
  const ranged = SEGMENT.exec(name) ?? HISTORY.exec(name);
  if (ranged) {
    const [, folder = '', first, last, ends] = ranged;
    const from = Number(first);
    const to = Number(last);
    if (ends === undefined) return { kind: 'history', name, folder, bytes, from, to };
    return { kind: 'segment', name, folder, bytes, from, to, ends };
  }
  const [, folder, id, index] = NOTE.exec(name) ?? SNAPSHOT.exec(name) ?? [];
  if (folder === undefined) return undefined;
  if (id === undefined) return { kind: 'note', name, folder, bytes };
  return { kind: 'snapshot', name, folder, bytes, id, isIndex: index !== undefined };
}

/** Sorts before the name of every segment that begins at this height or above. A million heights share a directory. */
export function segmentsFrom(folder: string, height: Height): string {
  return `${folder}/${digits(Math.floor(height / 1e6), 10)}/${digits(height, 16)}`;
}

export async function digestOf(bytes: Uint8Array): Promise<string> {
  if (bytes.length < SMALL_BYTES) return createHash('sha256').update(bytes).digest('hex').slice(0, 32);
  return Buffer.from(await subtle.digest('SHA-256', bytes as Uint8Array<ArrayBuffer>)).toString('hex', 0, 16);
}

export async function matchesName(name: string, bytes: Uint8Array): Promise<boolean> {
  return name.includes(`-${await digestOf(bytes)}.`);
}

const chunkFor = (bytes: number): number => Math.min(256 * 1024, Math.max(1024, bytes));

export function pack(plain: Uint8Array): Promise<Buffer> {
  return promisify(gzip)(plain, { level: COMPRESSION_LEVEL, chunkSize: chunkFor(plain.length) });
}

/** The content of a file, or what is wrong with it. */
export async function unpack(name: string, bytes: Buffer): Promise<Buffer | string> {
  if (!(await matchesName(name, bytes))) return NOT_ITS_DIGEST;
  const limits = { chunkSize: chunkFor(4 * bytes.length), maxOutputLength: MOST_FILE_BYTES };
  try {
    return bytes.length < SMALL_BYTES ? gunzipSync(bytes, limits) : await promisify(gunzip)(bytes, limits);
  } catch (error) {
    return (error as Error).message;
  }
}

// A snapshot of a child's state (docs/EXEC.md, "Snapshots"): a manifest, and the bytes of its files one after the
// other. Its id ends in the digest of the manifest, which has the digest of every file. So one check covers a snapshot
// on disk, from a peer and from a backup, and no name in it can lead out of its folder.
import { createHash, type Hash as Hasher } from 'node:crypto';
import { SeqError } from '../../errors/errors.js';
import { parseObject } from '../../net/http-answer.js';
import { advice } from '../../errors/steps.js';
import type { Dispute } from '../../protocol/divergence.js';
import type { Height } from '../../protocol/types.js';
import { presentBody } from '../http/present-body.js';
import { formatNewer } from '../versions/newer.js';
import type { SnapshotFile, SnapshotManifest } from '../../ports/snapshots.js';

const SNAPSHOT_FORMAT = 1;
/** In the directory of a store. */
export const SNAPSHOTS_FOLDER = 'snapshots';
export const MOST_MANIFEST_BYTES: number = 16 * 1024 ** 2;
/** `HEIGHT-DIGEST`. Ids sort by height. */
export const SNAPSHOT_ID = '\\d{16}-[0-9a-f]{32}';
const MOST_PATH_BYTES = 1024;

export const isSnapshotId = (text: unknown): text is string =>
  typeof text === 'string' && new RegExp(`^${SNAPSHOT_ID}$`).test(text);
export const heightOfSnapshot = (id: string): Height => Number(id.slice(0, 16));
export const digestOfSnapshot = (id: string): string => id.slice(17);
export const newestFirst = (ids: readonly string[]): string[] => [...ids].sort().reverse();
export const bytesOf = ({ files }: SnapshotManifest): number => files.reduce((sum, { bytes }) => sum + bytes, 0);

/** A chain's folder in SNAPSHOTS_FOLDER. A lane that is made anew has another cluster id, and so another folder. */
export function snapshotFolderName({ cluster, lane }: { cluster: string; lane: string }): string {
  return `${lane || '_default'}.${createHash('sha256').update(cluster).digest('hex').slice(0, 8)}`;
}

/** Those that peers and backups may have. A state that is in doubt must not spread. */
export function givenOut(ids: readonly string[], dispute: Dispute | null): string[] {
  if (dispute === null || dispute.standing === 'trusted') return [...ids];
  return dispute.standing === 'outvoted' ? [] : ids.filter((id) => heightOfSnapshot(id) < dispute.height);
}

export function encodeManifest(manifest: SnapshotManifest): { id: string; bytes: Buffer } {
  const { cluster, lane, height, state, hash, version, trustedFrom, by, folders } = manifest;
  const files = manifest.files.map(({ path, bytes, sha256 }) => ({ path, bytes, sha256 }));
  const fields = { cluster, lane, height, state, hash, version, trustedFrom, by, folders, files };
  // The HTTP API serves these bytes unchanged.
  const bytes = Buffer.from(`${JSON.stringify(presentBody('Manifest', { format: SNAPSHOT_FORMAT, ...fields }))}\n`);
  return { id: idOf(manifest.height, bytes), bytes };
}

function idOf(height: Height, manifest: Uint8Array): string {
  return `${String(height).padStart(16, '0')}-${createHash('sha256').update(manifest).digest('hex').slice(0, 32)}`;
}

/** Throws SNAPSHOT_DAMAGED (65) or FORMAT_NEWER (78). */
export function decodeManifest(id: string, bytes: Buffer): SnapshotManifest {
  if (idOf(heightOfSnapshot(id), bytes) !== id)
    throw snapshotDamaged(id, "the snapshot's manifest (its list of files) does not match its checksum");
  const { format, ...fields } = parseObject(bytes) ?? {};
  if (typeof format === 'number' && format > SNAPSHOT_FORMAT)
    throw formatNewer(`snapshot ${id} has format ${format}, but this version supports only up to ${SNAPSHOT_FORMAT}`);
  const manifest = fields as Partial<SnapshotManifest>;
  const { cluster, lane, height, hash, by, folders, files } = manifest;
  const isWhole =
    [cluster, lane, hash, by].every((text) => typeof text === 'string') &&
    [manifest.version, manifest.state].every((text) => text === undefined || typeof text === 'string') &&
    height === heightOfSnapshot(id) &&
    Number.isSafeInteger(manifest.trustedFrom ?? 0) &&
    Array.isArray(folders) &&
    Array.isArray(files) &&
    files.every(isFile);
  if (!isWhole) throw snapshotDamaged(id, "the snapshot's manifest (its list of files) is malformed");
  const paths = new Set<string>();
  for (const path of [...folders, ...files.map((file) => file.path)]) {
    if (!isSafePath(path) || paths.has(path))
      throw snapshotDamaged(id, `the snapshot's manifest has the unsafe or duplicate path ${quoted(path)}`);
    paths.add(path);
  }
  return manifest as SnapshotManifest;
}

function isFile(value: unknown): boolean {
  const { bytes, sha256 } = (value ?? {}) as Partial<SnapshotFile>;
  return Number.isSafeInteger(bytes) && bytes! >= 0 && typeof sha256 === 'string';
}

/** It stays below the folder that it is joined to. */
export function isSafePath(path: unknown): boolean {
  if (typeof path !== 'string' || Buffer.byteLength(path) > MOST_PATH_BYTES || /[\\\p{Cc}\ufffd]/u.test(path))
    return false;
  return path.split('/').every((part) => part !== '' && part !== '.' && part !== '..');
}

export const quoted = (path: unknown): string => String(JSON.stringify(path)).slice(0, 200);

/**
 * Splits the content of a snapshot into its files. Every file comes at least once, and the last piece of a file comes
 * only when its digest is right. Throws SNAPSHOT_DAMAGED (65).
 */
export async function* provenContent(
  id: string,
  { files }: SnapshotManifest,
  content: AsyncIterable<Uint8Array>,
): AsyncGenerator<{ file: SnapshotFile; piece: Uint8Array }> {
  const chunks = content[Symbol.asyncIterator]();
  let rest: Uint8Array = new Uint8Array(0);
  const hasMore = async (): Promise<boolean> => {
    while (rest.length === 0) {
      const next = await chunks.next();
      if (next.done) return false;
      rest = next.value;
    }
    return true;
  };
  try {
    for (const file of files) {
      const hasher = createHash('sha256');
      let left = file.bytes;
      do {
        if (left > 0 && !(await hasMore()))
          throw snapshotDamaged(id, `the snapshot is truncated in the file ${quoted(file.path)}`);
        const piece = rest.subarray(0, left);
        rest = rest.subarray(piece.length);
        left = left - piece.length;
        hasher.update(piece);
        if (left === 0) requireDigest(id, file, hasher);
        yield { file, piece };
      } while (left > 0);
    }
    if (await hasMore()) throw snapshotDamaged(id, 'the snapshot has extra bytes after its last file');
  } finally {
    await chunks.return?.();
  }
}

function requireDigest(id: string, { path, sha256 }: SnapshotFile, hasher: Hasher): void {
  if (hasher.digest('hex') !== sha256)
    throw snapshotDamaged(id, `the file ${quoted(path)} does not match its checksum`);
}

/** Reads all of it. Throws SNAPSHOT_DAMAGED (65). */
export async function proveContent(...snapshot: Parameters<typeof provenContent>): Promise<void> {
  const pieces = provenContent(...snapshot);
  while (!(await pieces.next()).done);
}

export function snapshotDamaged(id: string, why: string): SeqError {
  return new SeqError({
    code: 'SNAPSHOT_DAMAGED',
    message: `the snapshot at height ${heightOfSnapshot(id)} is damaged`,
    why,
    changed: 'nothing',
    next: [advice('take a new snapshot with seq snapshot; the damaged one is never served')],
  });
}

export const SNAPSHOT_RESTARTED_CHILD =
  'no snapshot was taken, and the child process must reload its state, which ends the term on a leader';

/** `changed` is `some` if the attempt has taken the lane down in the child. */
export function snapshotFailed(why: string, changed: 'nothing' | 'some' = 'nothing'): SeqError {
  return new SeqError({
    code: 'SNAPSHOT_FAILED',
    message: changed === 'some' ? SNAPSHOT_RESTARTED_CHILD : 'no snapshot was taken',
    why,
    changed,
    next: [advice('fix the cause and try again; earlier snapshots are kept')],
    retryable: true,
  });
}

export function noSnapshots(why: string): SeqError {
  return new SeqError({
    code: 'NO_SNAPSHOTS',
    message: 'this sequencer does not take snapshots',
    why,
    changed: 'nothing',
    next: [advice('run a child process that sends "features":["snapshot"] in its hello message (docs/EXEC.md)')],
  });
}

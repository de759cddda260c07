// The snapshots in a backup (docs/BACKUP.md). Each has a folder with its manifest and its content in compressed parts,
// and an index that names them. The index is written last, so an interrupted write leaves no snapshot.
import type { SeqError } from '../../errors/errors.js';
import { parseObject } from '../../net/http-answer.js';
import type { SnapshotSource } from '../../ports/snapshots.js';
import {
  SNAPSHOT_ID,
  bytesOf,
  decodeManifest,
  heightOfSnapshot,
  newestFirst,
  provenContent,
  snapshotDamaged,
} from '../../format/chain/snapshot.js';
import type { Height } from '../../protocol/types.js';
import { readAhead } from '../ahead.js';
import {
  MOST_FILE_BYTES,
  NOT_ITS_DIGEST,
  SEGMENT_BYTES,
  digestOf,
  digits,
  matchesName,
  pack,
  unpack,
} from './files.js';
import type { Range } from '../ranges.js';
import type { BackedSnapshot } from '../catalog/snapshot-list.js';
import type { BackupTarget, ListedFile } from '../target.js';

const SMALL_SNAPSHOT_BYTES = 64 * 1024;
const FILE = new RegExp(`^(${SNAPSHOT_ID})/((?:index-)?[0-9a-f]{32}\\.(?:gz|json))$`);
const isIndex = (file: string): boolean => file.startsWith('index-');

/** Small snapshots cost round trips, and large ones memory. */
export function snapshotsAtOnce(target: BackupTarget, snapshots: Iterable<{ bytes: number }>): number {
  for (const { bytes } of snapshots) if (bytes >= SMALL_SNAPSHOT_BYTES) return Math.min(target.atOnce, 4);
  return Math.min(target.atOnce, 32);
}

interface Opened {
  id: string;
  parts: ListedFile[];
  manifest?: Buffer;
}

/** Reads one chain's snapshots, one at a time. A file that is wrong or missing is SNAPSHOT_DAMAGED (65). */
export class BackedSnapshots implements SnapshotSource {
  readonly name: string;
  /** The file that was read last, or the index that names a missing one. After a damage, this is the one to remove. */
  lastFile = '';
  private readonly prefix: string;
  /** The snapshot that was read last. Its readers ask for its manifest several times. */
  private opened: Opened | undefined;

  /** `folder`: of the chain. */
  constructor(
    private readonly target: BackupTarget,
    folder: string,
  ) {
    this.name = `the backup in ${target.name}`;
    this.prefix = `${folder}/snapshots/`;
  }

  async list(): Promise<string[]> {
    this.opened = undefined;
    return newestFirst(await Array.fromAsync(this.indexed(0), ({ id }) => id));
  }

  /** The newest at these heights that has an index. */
  async newestIn({ from, to }: Range): Promise<BackedSnapshot | undefined> {
    let newest: BackedSnapshot | undefined;
    for await (const snapshot of this.indexed(from)) if (snapshot.height <= to) newest = snapshot;
    return newest;
  }

  async manifest(id: string): Promise<Buffer> {
    const opened = await this.open(id);
    const file = opened.parts[0]!;
    opened.manifest ??= await this.unpacked(id, file, await this.read(file));
    return opened.manifest;
  }

  async *content(id: string): AsyncGenerator<Uint8Array> {
    const files = (await this.open(id)).parts.slice(1);
    for await (const { file, bytes } of readAhead(this.target, files)) yield await this.unpacked(id, file, bytes);
  }

  /** It has an index, and every file that the index names. */
  isWhole(id: string): Promise<boolean> {
    return this.partsOf(id).then(
      () => true,
      (error: SeqError) => (error.code === 'SNAPSHOT_DAMAGED' ? false : Promise.reject(error)),
    );
  }

  /** Proves the snapshot while it copies it. Resolves with the bytes of its files. Progress is counted in bytes. */
  async save(source: SnapshotSource, id: string, progress: (done: number, total: number) => void): Promise<number> {
    const bytes = await source.manifest(id);
    const manifest = decodeManifest(id, bytes);
    const parts: string[] = [];
    const sizes = new Map<string, number>();
    let done = 0;
    const write = async (kind: 'index-' | '', content: Buffer): Promise<string> => {
      const name = `${kind}${await digestOf(content)}.${kind === '' ? 'gz' : 'json'}`;
      await this.target.write(`${this.prefix}${id}/${name}`, content);
      sizes.set(name, content.length);
      return name;
    };
    const add = async (plain: Buffer): Promise<void> => void parts.push(await write('', await pack(plain)));
    await add(bytes);
    let pieces: Uint8Array[] = [];
    let size = 0;
    for await (const { piece } of provenContent(id, manifest, source.content(id))) {
      pieces.push(piece);
      size += piece.length;
      if (size < SEGMENT_BYTES) continue;
      await add(Buffer.concat(pieces));
      progress((done += size), bytesOf(manifest));
      pieces = [];
      size = 0;
    }
    if (size > 0) await add(Buffer.concat(pieces));
    await write('index-', Buffer.from(`${JSON.stringify({ parts })}\n`));
    return [...sizes.values()].reduce((sum, each) => sum + each);
  }

  /** In rising heights. The files of a snapshot are listed together. */
  private async *indexed(from: Height): AsyncGenerator<BackedSnapshot> {
    let current: { id: string; bytes: number; hasIndex: boolean } | undefined;
    const finished = (): BackedSnapshot[] =>
      current?.hasIndex ? [{ id: current.id, height: heightOfSnapshot(current.id), bytes: current.bytes }] : [];
    for await (const { id, file, bytes } of this.listed(this.prefix, this.prefix + digits(from, 16))) {
      if (current?.id !== id) {
        yield* finished();
        current = { id, bytes: 0, hasIndex: false };
      }
      current.bytes += bytes;
      current.hasIndex ||= isIndex(file);
    }
    yield* finished();
  }

  private async *listed(prefix: string, after?: string): AsyncGenerator<{ id: string; file: string; bytes: number }> {
    for await (const { name, bytes } of this.target.list(prefix, after)) {
      const [, id, file] = FILE.exec(name.slice(this.prefix.length)) ?? [];
      if (id !== undefined) yield { id, file: file!, bytes };
    }
  }

  private async open(id: string): Promise<Opened> {
    if (this.opened?.id !== id) this.opened = { id, parts: await this.partsOf(id) };
    return this.opened;
  }

  /** The manifest first. Two writers may have cut one snapshot differently: any whole index will do. */
  private async partsOf(id: string): Promise<ListedFile[]> {
    const files = new Map<string, ListedFile>();
    const folder = `${this.prefix}${id}/`;
    for await (const { file, bytes } of this.listed(folder)) files.set(file, { name: folder + file, bytes });
    let why = 'the snapshot has no index file';
    for (const index of [...files.keys()].filter(isIndex)) {
      const bytes = await this.read(files.get(index)!);
      if (bytes === undefined) continue;
      if (!(await matchesName(`-${index}`, bytes))) throw snapshotDamaged(id, NOT_ITS_DIGEST);
      const { parts } = parseObject(bytes) ?? {};
      // Only names of the listing are ever read.
      if (Array.isArray(parts) && parts.length > 0 && parts.every((part: string) => files.has(part)))
        return parts.map((part: string) => files.get(part)!);
      why = "a file that is listed in the snapshot's index is missing";
    }
    throw snapshotDamaged(id, why);
  }

  private async read({ name, bytes }: ListedFile): Promise<Buffer | undefined> {
    this.lastFile = name;
    return bytes > MOST_FILE_BYTES ? Buffer.alloc(0) : this.target.read(name);
  }

  private async unpacked(id: string, { name }: ListedFile, bytes: Buffer | undefined): Promise<Buffer> {
    this.lastFile = name;
    const part = name.slice(name.lastIndexOf('/') + 1);
    const plain =
      bytes === undefined
        ? "a file that is listed in the snapshot's index is missing"
        : await unpack(`-${part}`, bytes);
    if (typeof plain === 'string') throw snapshotDamaged(id, plain);
    return plain;
  }
}

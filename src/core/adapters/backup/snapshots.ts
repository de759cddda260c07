// The snapshots in a backup (docs/BACKUP.md). Each has a folder with its manifest and its content in compressed parts,
// and an index that names them. The index is written last, so an interrupted write leaves no snapshot.
import type { SeqError } from '../../base/errors.js';
import { parseObject } from '../../base/http-answer.js';
import type { SnapshotSource } from '../../base/snapshots.js';
import {
  SNAPSHOT_ID,
  bytesOf,
  decodeManifest,
  heightOfSnapshot,
  newestFirst,
  provenContent,
  snapshotDamaged,
} from '../../format/snapshot.js';
import { readAhead } from './ahead.js';
import { MOST_FILE_BYTES, NOT_ITS_DIGEST, SEGMENT_BYTES, digestOf, matchesName, pack, unpack } from './files.js';
import type { BackedSnapshot } from './holdings.js';
import type { BackupTarget } from './target.js';

const SMALL_SNAPSHOT_BYTES = 64 * 1024;
const FILE = new RegExp(`^(${SNAPSHOT_ID})/((?:index-)?[0-9a-f]{32}\\.(?:gz|json))$`);

/** Small snapshots cost round trips, and large ones memory. */
export function snapshotsAtOnce(target: BackupTarget, snapshots: readonly { bytes: number }[]): number {
  const areSmall = snapshots.every(({ bytes }) => bytes < SMALL_SNAPSHOT_BYTES);
  return Math.min(target.atOnce, areSmall ? 32 : 4);
}

interface Opened {
  id: string;
  parts: string[];
  manifest?: Buffer;
}

/** Reads one chain's snapshots. A file that is wrong or missing is SNAPSHOT_DAMAGED (65). */
export class BackedSnapshots implements SnapshotSource {
  readonly name: string;
  /** The file that was read last, or the index that names a missing one. After a damage, this is the one to remove. */
  lastFile = '';
  private readonly prefix: string;
  /** By id: the size of each file. */
  private readonly files = new Map<string, Map<string, number>>();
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
    this.files.clear();
    this.opened = undefined;
    for await (const { name, bytes } of this.target.list(this.prefix)) {
      const [, id, file] = FILE.exec(name.slice(this.prefix.length)) ?? [];
      if (id !== undefined) this.files.set(id, (this.files.get(id) ?? new Map<string, number>()).set(file!, bytes));
    }
    return newestFirst([...this.files.keys()].filter((id) => this.indexOf(id) !== undefined));
  }

  async describe(): Promise<BackedSnapshot[]> {
    return (await this.list()).map((id) => {
      const bytes = [...this.files.get(id)!.values()].reduce((sum, size) => sum + size);
      return { id, height: heightOfSnapshot(id), bytes };
    });
  }

  async manifest(id: string): Promise<Buffer> {
    const opened = await this.open(id);
    const name = opened.parts[0]!;
    opened.manifest ??= await this.unpacked(id, name, await this.read(id, name));
    return opened.manifest;
  }

  async *content(id: string): AsyncGenerator<Uint8Array> {
    const files = (await this.open(id)).parts
      .slice(1)
      .map((part) => ({ part, name: `${this.prefix}${id}/${part}`, bytes: this.files.get(id)!.get(part)! }));
    for await (const { file, bytes } of readAhead(this.target, files)) yield await this.unpacked(id, file.part, bytes);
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

  private async open(id: string): Promise<Opened> {
    if (this.opened?.id !== id) this.opened = { id, parts: await this.partsOf(id) };
    return this.opened;
  }

  private indexOf(id: string): string | undefined {
    return [...(this.files.get(id)?.keys() ?? [])].find((name) => name.startsWith('index-'));
  }

  /** The manifest first. Two writers may have cut one snapshot differently: any whole index will do. */
  private async partsOf(id: string): Promise<string[]> {
    const files = this.files.get(id) ?? new Map<string, number>();
    let why = 'it has no index';
    for (const index of [...files.keys()].filter((name) => name.startsWith('index-'))) {
      const bytes = await this.read(id, index);
      if (bytes === undefined) continue;
      if (!(await matchesName(`-${index}`, bytes))) throw snapshotDamaged(id, NOT_ITS_DIGEST);
      const { parts } = parseObject(bytes) ?? {};
      // Only names of the listing are ever read.
      if (Array.isArray(parts) && parts.length > 0 && parts.every((part: string) => files.has(part))) return parts;
      why = 'a file that its index names is missing';
    }
    throw snapshotDamaged(id, why);
  }

  private async read(id: string, name: string): Promise<Buffer | undefined> {
    this.lastFile = `${this.prefix}${id}/${name}`;
    return this.files.get(id)!.get(name)! > MOST_FILE_BYTES ? Buffer.alloc(0) : this.target.read(this.lastFile);
  }

  private async unpacked(id: string, name: string, bytes: Buffer | undefined): Promise<Buffer> {
    this.lastFile = `${this.prefix}${id}/${name}`;
    const plain = bytes === undefined ? 'a file that its index names is missing' : await unpack(`-${name}`, bytes);
    if (typeof plain === 'string') throw snapshotDamaged(id, plain);
    return plain;
  }
}

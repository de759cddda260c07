// The snapshots in a backup (docs/BACKUP.md). Each has a folder with its manifest and its content in compressed parts,
// and an index that names them. The index is written last, so an interrupted write leaves no snapshot.
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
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
import type { Height } from '../../protocol/types.js';
import { COMPRESSION, MOST_FILE_BYTES, SEGMENT_BYTES, digestOf, matchesName } from './files.js';
import type { BackupTarget } from './target.js';

const FILE = new RegExp(`^(${SNAPSHOT_ID})/((?:index-)?[0-9a-f]{32}\\.(?:gz|json))$`);

export interface BackedSnapshot {
  id: string;
  height: Height;
  /** Of its files in the backup. */
  bytes: number;
}

export interface SavedSnapshots {
  added: { lane: string; height: Height; bytes: number }[];
  /** Why a lane's newest snapshot is not in the backup. Its blocks are. */
  warnings: string[];
}

/** Reads one chain's snapshots. A file that is wrong or missing is SNAPSHOT_DAMAGED (65). */
export class BackedSnapshots implements SnapshotSource {
  readonly name: string;
  /** The file that was read last, or the index that names a missing one. After a damage, this is the one to remove. */
  lastFile = '';
  private readonly prefix: string;
  /** By id: the size of each file. */
  private readonly files = new Map<string, Map<string, number>>();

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
    return this.unpacked(id, (await this.partsOf(id))[0]!);
  }

  async *content(id: string): AsyncGenerator<Uint8Array> {
    for (const part of (await this.partsOf(id)).slice(1)) yield await this.unpacked(id, part);
  }

  /** It has an index, and every file that the index names. */
  isWhole(id: string): Promise<boolean> {
    return this.partsOf(id).then(
      () => true,
      (error: SeqError) => (error.code === 'SNAPSHOT_DAMAGED' ? false : Promise.reject(error)),
    );
  }

  /** Proves the snapshot while it copies it. Resolves with the bytes that it wrote. Progress is counted in bytes. */
  async save(source: SnapshotSource, id: string, progress: (done: number, total: number) => void): Promise<number> {
    const bytes = await source.manifest(id);
    const manifest = decodeManifest(id, bytes);
    const parts: string[] = [];
    let [written, done] = [0, 0];
    const write = async (kind: 'index-' | '', content: Buffer): Promise<string> => {
      const name = `${kind}${await digestOf(content)}.${kind === '' ? 'gz' : 'json'}`;
      await this.target.write(`${this.prefix}${id}/${name}`, content);
      written += content.length;
      return name;
    };
    const add = async (plain: Buffer): Promise<void> =>
      void parts.push(await write('', await promisify(gzip)(plain, COMPRESSION)));
    await add(bytes);
    let [pieces, size]: [Uint8Array[], number] = [[], 0];
    for await (const { piece } of provenContent(id, manifest, source.content(id))) {
      pieces.push(piece);
      size += piece.length;
      if (size < SEGMENT_BYTES) continue;
      await add(Buffer.concat(pieces));
      progress((done += size), bytesOf(manifest));
      [pieces, size] = [[], 0];
    }
    if (size > 0) await add(Buffer.concat(pieces));
    await write('index-', Buffer.from(`${JSON.stringify({ parts })}\n`));
    return written;
  }

  private indexOf(id: string): string | undefined {
    return [...(this.files.get(id)?.keys() ?? [])].find((name) => name.startsWith('index-'));
  }

  /** The manifest first. Two writers may have cut one snapshot differently: any whole index will do. */
  private async partsOf(id: string): Promise<string[]> {
    const files = this.files.get(id) ?? new Map<string, number>();
    let why = 'it has no index';
    for (const index of [...files.keys()].filter((name) => name.startsWith('index-'))) {
      const { parts } = parseObject(await this.read(id, index)) ?? {};
      // Only names of the listing are ever read.
      if (Array.isArray(parts) && parts.length > 0 && parts.every((part: string) => files.has(part))) return parts;
      why = 'a file that its index names is missing';
    }
    throw snapshotDamaged(id, why);
  }

  private async read(id: string, name: string): Promise<Buffer> {
    this.lastFile = `${this.prefix}${id}/${name}`;
    const bytes = this.files.get(id)!.get(name)! > MOST_FILE_BYTES ? undefined : await this.target.read(this.lastFile);
    if (bytes !== undefined && (await matchesName(`-${name}`, bytes))) return bytes;
    throw snapshotDamaged(id, 'its bytes do not match the digest in its name');
  }

  private async unpacked(id: string, name: string): Promise<Buffer> {
    const limits = { chunkSize: COMPRESSION.chunkSize, maxOutputLength: MOST_FILE_BYTES };
    return promisify(gunzip)(await this.read(id, name), limits).catch((error: Error) => {
      throw snapshotDamaged(id, error.message);
    });
  }
}

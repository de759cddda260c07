// The snapshots of one lane in its store's directory: `snapshots/LANE.CLUSTER/ID/{manifest.json,files/}`. A snapshot is
// written as a draft, synced, and then renamed. It is renamed again before it is removed. So after a kill at any
// moment, every folder with an id is whole.
import { createHash, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { SeqError } from '../../core/errors/errors.js';
import { parseObject } from '../../core/net/http-answer.js';
import { unlessMissing } from '../../core/base/missing-file.js';
import type {
  SnapshotDraft,
  SnapshotFolder,
  SnapshotSource,
  SnapshotFile,
  SnapshotManifest,
} from '../../core/ports/snapshots.js';
import { formatNewer } from '../../core/format/versions/newer.js';
import {
  MOST_MANIFEST_BYTES,
  SNAPSHOTS_FOLDER,
  bytesOf,
  decodeManifest,
  encodeManifest,
  givenOut,
  isSnapshotId,
  newestFirst,
  provenContent,
  quoted,
  snapshotDamaged,
  snapshotFolderName,
} from '../../core/format/chain/snapshot.js';
import { STATE_FORMAT, isDispute } from '../../core/format/heartbeat/state-record.js';
import type { Dispute } from '../../core/protocol/divergence.js';
import { snapshotDisk, type SnapshotDisk } from './disk.js';
import { CHUNK_BYTES } from './files.js';

const MANIFEST = 'manifest.json';
const FILES = 'files';
const DISPUTE = 'dispute.json';
const DRAFT = '.draft-';
const SET_ASIDE = 'set-aside';

/** `cluster`: its id without the generation. Nothing is made before the first write. */
export function snapshotFolder(
  store: string,
  chain: { cluster: string; lane: string },
  disk: SnapshotDisk = snapshotDisk,
): SnapshotFolder {
  return new Folder(store, chain, disk);
}

class Folder implements SnapshotFolder {
  readonly name: string;

  constructor(
    store: string,
    private readonly chain: { cluster: string; lane: string },
    private readonly disk: SnapshotDisk,
  ) {
    // The path is absolute, because a child may change its directory.
    this.name = resolve(store, SNAPSHOTS_FOLDER, snapshotFolderName(chain));
  }

  async held(): Promise<string[]> {
    return newestFirst((await this.names()).filter(isSnapshotId));
  }

  async list(): Promise<string[]> {
    const held = await this.held();
    const path = join(this.name, DISPUTE);
    const bytes = await this.disk.read(path).catch(unlessMissing);
    return givenOut(held, bytes ? decodeDispute(path, bytes.toString()) : null);
  }

  pathOf(id: string): string {
    return join(this.name, id, FILES);
  }

  async manifest(id: string): Promise<Buffer> {
    const path = join(this.name, id, MANIFEST);
    try {
      if ((await this.disk.size(path)) > MOST_MANIFEST_BYTES)
        throw snapshotDamaged(id, "the snapshot's manifest (its list of files) is too large");
      return await this.disk.read(path);
    } catch (error) {
      throw asDamage(id, error);
    }
  }

  async *content(id: string): AsyncGenerator<Uint8Array> {
    yield* this.readFiles(id, decodeManifest(id, await this.manifest(id)));
  }

  async prove(id: string, onChunk?: (bytes: number) => Promise<void>): Promise<SnapshotManifest> {
    const manifest = this.ofThisChain(id, await this.manifest(id));
    const found = await this.disk
      .listTree(this.pathOf(id))
      .catch((error: unknown) => Promise.reject(asDamage(id, error)));
    const named = new Set(manifest.files.map(({ path }) => path));
    const added = found.files.find((path) => !named.has(path));
    if (added !== undefined) throw snapshotDamaged(id, `the file ${quoted(added)} was added to the snapshot`);
    for await (const { piece } of provenContent(id, manifest, this.readFiles(id, manifest)))
      await onChunk?.(piece.length);
    return manifest;
  }

  async draft(): Promise<SnapshotDraft> {
    const draft = await this.newDraft();
    const path = join(draft, FILES);
    return {
      path,
      publish: async (about) => {
        const tree = await this.disk.listTree(path);
        const files: SnapshotFile[] = [];
        for (const file of tree.files) files.push(await this.disk.describeFile(path, file));
        const manifest = { ...this.chain, ...about, folders: tree.folders, files };
        const { id, bytes } = encodeManifest(manifest);
        if (bytes.length > MOST_MANIFEST_BYTES) throw new Error("the snapshot's file names are too long in total");
        await this.publish(draft, id, manifest, bytes);
        return { id, height: about.height, files: files.length, bytes: bytesOf(manifest), version: about.version };
      },
      discard: () => this.disk.removeTree(draft),
    };
  }

  async clearDrafts(): Promise<void> {
    for (const name of await this.names())
      if (name.startsWith(DRAFT)) await this.disk.removeTree(join(this.name, name));
  }

  async install(source: SnapshotSource, id: string): Promise<void> {
    const bytes = await source.manifest(id);
    const manifest = this.ofThisChain(id, bytes);
    const draft = await this.newDraft();
    try {
      // A disk that is filled up would stop the chains of all lanes.
      const freeBytes = await this.disk.freeBytes(draft);
      if (bytesOf(manifest) > freeBytes)
        throw new Error(`the snapshot has ${bytesOf(manifest)} bytes, and the disk has room for ${freeBytes}`);
      await writeFiles(this.disk, join(draft, FILES), manifest, provenContent(id, manifest, source.content(id)));
      await this.publish(draft, id, manifest, bytes);
    } finally {
      await this.disk.removeTree(draft);
    }
  }

  async remove(id: string): Promise<void> {
    const doomed = join(this.name, DRAFT + id);
    await this.disk.rename(join(this.name, id), doomed).catch(unlessMissing);
    await this.disk.removeTree(doomed);
  }

  async setAside(id: string): Promise<void> {
    await this.disk.removeTree(join(this.name, SET_ASIDE));
    await this.disk.rename(join(this.name, id), join(this.name, SET_ASIDE)).catch(unlessMissing);
    await this.disk.sync(this.name);
  }

  readDispute(): Dispute | null {
    const path = join(this.name, DISPUTE);
    let text: string;
    try {
      text = readFileSync(path, 'utf8');
    } catch (error) {
      unlessMissing(error);
      return null;
    }
    return decodeDispute(path, text);
  }

  async keepDispute(dispute: Dispute | null): Promise<void> {
    const path = join(this.name, DISPUTE);
    await this.make();
    if (dispute === null) await this.disk.removeTree(path);
    else {
      await this.disk.write(
        `${path}.new`,
        JSON.stringify({ format: STATE_FORMAT, dispute, digest: digestOf(dispute) }),
      );
      await this.disk.sync(`${path}.new`);
      await this.disk.rename(`${path}.new`, path);
    }
    await this.disk.sync(this.name);
  }

  private async *readFiles(id: string, { files }: SnapshotManifest): AsyncGenerator<Uint8Array> {
    try {
      for (const { path, bytes } of files) {
        const file = join(this.pathOf(id), path);
        const size = await this.disk.size(file);
        if (size !== bytes) throw snapshotDamaged(id, `the file ${quoted(path)} has ${size} bytes, not ${bytes}`);
        for (let at = 0; at < size;) {
          const chunk = await this.disk.readAt(file, at, Math.min(size - at, CHUNK_BYTES));
          if (chunk.length === 0) break;
          at += chunk.length;
          yield chunk;
        }
      }
    } catch (error) {
      throw asDamage(id, error);
    }
  }

  private ofThisChain(id: string, bytes: Buffer): SnapshotManifest {
    const manifest = decodeManifest(id, bytes);
    if (manifest.cluster === this.chain.cluster && manifest.lane === this.chain.lane) return manifest;
    throw snapshotDamaged(
      id,
      `the snapshot belongs to lane ${quoted(manifest.lane)} of cluster ${quoted(manifest.cluster)}`,
    );
  }

  private async names(): Promise<string[]> {
    return (await this.disk.names(this.name).catch(unlessMissing)) ?? [];
  }

  /** A child's state may hold secrets, so only the owner may read it. */
  private async make(): Promise<void> {
    if ((await this.disk.makeFolders(this.name, 0o700)) === undefined) return;
    await this.disk.sync(dirname(this.name));
    await this.disk.sync(dirname(dirname(this.name)));
  }

  private async newDraft(): Promise<string> {
    await this.make();
    await this.clearDrafts();
    const draft = join(this.name, DRAFT + randomBytes(8).toString('hex'));
    await this.disk.makeFolders(join(draft, FILES));
    return draft;
  }

  private async publish(draft: string, id: string, manifest: SnapshotManifest, bytes: Buffer): Promise<void> {
    await this.disk.write(join(draft, MANIFEST), bytes);
    for (const path of [...manifest.files.map((file) => file.path), ...manifest.folders, ''])
      await this.disk.sync(join(draft, FILES, path));
    await this.disk.sync(join(draft, MANIFEST));
    await this.disk.sync(draft);
    // A copy with this id may have been damaged since it was written.
    await this.remove(id);
    await this.disk.rename(draft, join(this.name, id));
    await this.disk.sync(this.name);
  }
}

async function writeFiles(
  disk: SnapshotDisk,
  root: string,
  { folders }: SnapshotManifest,
  pieces: ReturnType<typeof provenContent>,
): Promise<void> {
  for (const folder of folders) await disk.makeFolders(join(root, folder));
  let current: SnapshotFile | undefined;
  for await (const { file, piece } of pieces) {
    const path = join(root, file.path);
    await (current === file ? disk.append(path, piece) : disk.write(path, piece, 'wx'));
    current = file;
  }
}

function decodeDispute(path: string, text: string): Dispute {
  const { format, dispute, digest } = parseObject(text) ?? {};
  if (typeof format === 'number' && format > STATE_FORMAT)
    throw formatNewer(`${path} has format ${format}; this version knows ${STATE_FORMAT}`);
  if (!isDispute(dispute) || digest !== digestOf(dispute)) throw new Error(`${path} does not match its checksum`);
  return dispute;
}

const digestOf = (dispute: Dispute): string => createHash('sha256').update(JSON.stringify(dispute)).digest('hex');

/** A lack of descriptors, memory or rights says nothing about the snapshot. */
function asDamage(id: string, error: unknown): unknown {
  const { code, message } = error as NodeJS.ErrnoException;
  const isDamage = code === undefined || ['ENOENT', 'ENOTDIR', 'EISDIR', 'EIO'].includes(code);
  return error instanceof SeqError || !isDamage ? error : snapshotDamaged(id, message);
}

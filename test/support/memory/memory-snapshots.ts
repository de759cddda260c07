// The snapshots of a store without a disk. Each is one text, which a child of virtual-child.ts writes and reads.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SnapshotDraft, SnapshotFolder, SnapshotSource } from '../../../src/core/ports/snapshots.js';
import { sha256 } from '../../../src/core/format/chain/sha256.js';
import {
  decodeManifest,
  encodeManifest,
  givenOut,
  newestFirst,
  snapshotDamaged,
} from '../../../src/core/format/chain/snapshot.js';
import type { Dispute } from '../../../src/core/protocol/divergence.js';
import { CLUSTER } from './virtual-cluster.js';

const FILE = 'state';

/** By path. A snapshot's path is its id. */
export const saved = new Map<string, string>();

/** A replay gives its child a copy on a real disk. */
export const readSaved = (path: string): string => saved.get(path) ?? readFileSync(join(path, FILE), 'utf8');

export class MemorySnapshots implements SnapshotFolder {
  readonly name = 'memory';
  private readonly manifests = new Map<string, Buffer>();
  private dispute: Dispute | null = null;

  constructor(private readonly chain = { cluster: CLUSTER, lane: '' }) {}

  held = async () => newestFirst([...this.manifests.keys()]);
  list = async () => givenOut(await this.held(), this.dispute);
  pathOf = (id: string) => id;
  manifest = async (id: string) => this.manifests.get(id) ?? Promise.reject(snapshotDamaged(id, 'ENOENT'));
  prove = async (id: string) => decodeManifest(id, await this.manifest(id));
  install = async (source: SnapshotSource, id: string) => void this.manifests.set(id, await source.manifest(id));
  remove = async (id: string) => void this.manifests.delete(id);
  setAside = this.remove;
  clearDrafts = async () => {};
  readDispute = () => this.dispute;
  keepDispute = async (dispute: Dispute | null) => void (this.dispute = dispute);

  async *content(id: string): AsyncGenerator<Uint8Array> {
    yield Buffer.from(readSaved(id));
  }

  async draft(): Promise<SnapshotDraft> {
    const path = `draft ${saved.size}`;
    saved.set(path, '');
    return {
      path,
      discard: async () => {},
      publish: async (about) => {
        const text = readSaved(path);
        const files = [{ path: FILE, bytes: text.length, sha256: sha256(text, 'hex') }];
        const { id, bytes } = encodeManifest({ ...this.chain, ...about, folders: [], files });
        this.manifests.set(id, bytes);
        saved.set(id, text);
        return { id, height: about.height, files: 1, bytes: text.length };
      },
    };
  }
}

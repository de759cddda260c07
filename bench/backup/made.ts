// Backups to measure. Their blocks are made while they are read, so a year of them needs no store.
import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { requireCatalog } from '../../src/core/backup/catalog/catalog.js';
import { chainFolder, shortHash } from '../../src/core/backup/layout/files.js';
import { folderTarget } from '../../src/adapters/backup/folder-target.js';
import { encodeRound } from '../../src/core/backup/layout/rounds.js';
import { BackupWriter } from '../../src/core/backup/save/save.js';
import { BlockRun } from '../../src/core/backup/layout/segments.js';
import { BackedSnapshots } from '../../src/core/backup/layout/snapshots.js';
import type { BackupSource, SourceChain } from '../../src/core/backup/source.js';
import type { BackupTarget } from '../../src/core/backup/target.js';
import type { CommittedBlock, Item } from '../../src/core/ports/ports.js';
import type { SnapshotSource } from '../../src/core/ports/snapshots.js';
import { encodeManifest } from '../../src/core/format/chain/snapshot.js';
import { configurationText } from '../../src/core/protocol/configuration.js';
import { configurationAt, watcher } from '../../test/support/states/backups.js';
import { ChainMaker, keyed } from '../../test/support/states/blocks.js';

export const laneNames = (count: number): string[] => Array.from({ length: count }, (_, at) => `tile-${at + 1}`);

/** A directory whose files are not synced: that would take most of the time. */
export function quickTarget(root: string): BackupTarget {
  return {
    ...folderTarget(root),
    async write(name, bytes) {
      mkdirSync(dirname(join(root, name)), { recursive: true });
      writeFileSync(join(root, name), bytes);
    },
  };
}

export const CONTENTS = {
  empty: (): Item[] => [],
  'one key': (height: number): Item[] => keyed(`k${height}`),
  '64 KB': (height: number): Item[] => [{ key: `k${height}`, data: Buffer.from(randomBytes(32_000).toString('hex')) }],
};

export interface Shape {
  lanes: number;
  content: keyof typeof CONTENTS;
  /** 2: the backup has layout 1. */
  level?: number;
  /** It has a history, and takes a small snapshot in each round. */
  hasChild?: boolean;
}

/** A chain with a block each second. */
class SteadyChain {
  readonly note: SourceChain['note'];
  private readonly maker: ChainMaker;
  private last: CommittedBlock | undefined;
  private readonly hashes = new Map<number, string>();

  constructor(
    lane: string,
    private readonly shape: Shape,
  ) {
    this.maker = new ChainMaker('c1', lane);
    this.note = { cluster: 'c1', lane, generation: 1, config: configurationText(configurationAt(shape.level ?? 3)) };
  }

  next(): CommittedBlock {
    const height = this.maker.height + 1;
    this.last = this.maker.block(CONTENTS[this.shape.content](height), { timestamp: height * 1000 });
    return this.last;
  }

  /** Of the state after the last block. */
  snapshot(): SnapshotSource & { id: string } {
    const { cluster, lane } = this.note;
    const { height, hash } = this.maker;
    const state = Buffer.from(hash);
    const files = [{ path: 'state', bytes: state.length, sha256: createHash('sha256').update(state).digest('hex') }];
    const { id, bytes } = encodeManifest({ cluster, lane, height, hash, by: 'a', folders: [], files });
    return {
      id,
      name: 'made',
      list: async () => [id],
      manifest: async () => bytes,
      async *content() {
        yield state;
      },
    };
  }

  /** As a store that has grown by so many blocks. A writer reads each new block once, and the one below them. */
  grown(blocks: number): SourceChain {
    const head = this.maker.height + blocks;
    const chain = { note: this.note, first: 1, head, keysWholeAt: () => 0, read: this.read.bind(this) };
    if (this.shape.hasChild !== true) return { ...chain, hasChild: false };
    this.hashes.clear();
    return {
      ...chain,
      hasChild: true,
      history: {
        mark: () => ({ agreed: head, disputed: false, revision: 0 }),
        get: (height) => ({ height, hash: this.hashes.get(height)!, digest: this.hashes.get(height)!.slice(0, 16) }),
      },
      snapshots: {
        name: 'made',
        list: () => this.snapshot().list(),
        manifest: (id) => this.snapshot().manifest(id),
        content: (id) => this.snapshot().content(id),
      },
    };
  }

  private *read(from: number, to: number): Generator<CommittedBlock> {
    if (from === this.maker.height) yield this.last!;
    while (this.maker.height < to) {
      const block = this.next();
      if (this.shape.hasChild) this.hashes.set(block.height, block.hash);
      yield block;
    }
  }
}

/** A running writer, and the chains that it saves. */
export class SteadyBackup {
  readonly target: BackupTarget;
  private readonly chains: SteadyChain[];
  private readonly writer = new BackupWriter({ wall: Date.now }, { repeats: true });

  constructor(dir: string, shape: Shape) {
    this.target = quickTarget(dir);
    this.chains = laneNames(shape.lanes).map((lane) => new SteadyChain(lane, shape));
  }

  async round(blocks: number): Promise<void> {
    const source: BackupSource = { chains: this.chains.map((chain) => chain.grown(blocks)), registry: undefined };
    await this.writer.save(this.target, source, watcher);
  }

  /** What so many further rounds of a single lane leave, without the writer's look at the target in each. */
  async addRounds(rounds: number, blocks: number): Promise<void> {
    const chain = this.chains[0]!;
    const folder = chainFolder(chain.note);
    const { log } = await requireCatalog(this.target);
    for (let added = 1; added <= rounds; added++) {
      const first = chain.next();
      const run = new BlockRun(folder, first);
      run.add(first);
      while (run.to < run.from + blocks - 1) run.add(chain.next());
      const ends = shortHash(run.hash);
      const state = log && {
        ...log.record.chains.get(folder)!,
        blocks: { last: run.to, filedTo: 0, ends, lastMs: run.timestamp },
      };
      const { name, bytes } = state
        ? await encodeRound(
            { folder: log.folder, number: log.top + added },
            { ...log.record, chains: new Map([[folder, state]]) },
            [{ folder, track: 'blocks', from: run.from, to: run.to, ends, plain: run.plain }],
          )
        : await run.segment();
      await this.target.write(name, bytes);
    }
  }

  /** So many further blocks in each lane, and a snapshot after each. */
  async addSnapshots(count: number): Promise<void> {
    for (const chain of this.chains) {
      const blocks: CommittedBlock[] = [];
      const backed = new BackedSnapshots(this.target, chainFolder(chain.note));
      while (blocks.length < count) {
        blocks.push(chain.next());
        const snapshot = chain.snapshot();
        await backed.save(snapshot, snapshot.id, () => undefined);
      }
      const run = new BlockRun(chainFolder(chain.note), blocks[0]!);
      for (const block of blocks) run.add(block);
      const { name, bytes } = await run.segment();
      await this.target.write(name, bytes);
    }
  }
}

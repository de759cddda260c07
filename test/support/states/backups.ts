// A target and a source of backups in memory, for tests that need many lanes, many rounds or chosen interleavings.
import { requireCatalog } from '../../../src/core/backup/catalog/catalog.js';
import { firstOf, headOf } from '../../../src/core/backup/catalog/holdings.js';
import { planPrune, pruneBackup } from '../../../src/core/backup/prune/prune.js';
import { readChains } from '../../../src/core/backup/read/read.js';
import type { BackupSource, SourceChain } from '../../../src/core/backup/source.js';
import type { BackupTarget } from '../../../src/core/backup/target.js';
import { verifyBackup } from '../../../src/core/backup/verify/verify.js';
import type { CommittedBlock } from '../../../src/core/ports/ports.js';
import type { Tombstone } from '../../../src/core/ports/tombstones.js';
import { BlockTrimmed } from '../../../src/core/ports/trimmed.js';
import { DEFAULT_AGREED, configurationText } from '../../../src/core/protocol/configuration.js';
import { ChainMaker, keyed } from './blocks.js';

export const watcher = { signal: new AbortController().signal, progress: () => {} };

export type Request = 'list' | 'read' | 'write' | 'remove';

/** A bucket: a listing comes in pages, and is no snapshot. `before` runs before each request, and may throw or wait. */
export function memoryTarget(
  files = new Map<string, Buffer>(),
  before: (request: Request, name: string) => unknown = () => {},
  pageSize = 1000,
) {
  const requests: Request[] = [];
  const ask = async (request: Request, name: string): Promise<void> => {
    requests.push(request);
    await before(request, name);
  };
  const target: BackupTarget = {
    name: 'memory',
    atOnce: 8,
    async *list(prefix, after = '') {
      for (let from = after; ;) {
        await ask('list', prefix);
        const names = [...files.keys()].filter((name) => name.startsWith(prefix) && name > from).sort();
        const page = names.slice(0, pageSize).map((name) => ({ name, bytes: files.get(name)!.length }));
        yield* page;
        if (names.length <= pageSize) return;
        from = page.at(-1)!.name;
      }
    },
    read: (name) => ask('read', name).then(() => files.get(name)),
    write: (name, bytes) => ask('write', name).then(() => void files.set(name, bytes)),
    remove: (name) => ask('remove', name).then(() => void files.delete(name)),
    close: () => {},
  };
  const names = (pattern: RegExp): string[] => [...files.keys()].filter((name) => pattern.test(name)).sort();
  return { ...target, files, requests, names };
}

export const configurationAt = (level: number, more: Partial<typeof DEFAULT_AGREED> = {}) => ({
  version: { epoch: level, turn: 0 },
  members: [{ id: 'r1', url: 'redis://127.0.0.1:1', incarnation: 'n' }],
  settings: { ...DEFAULT_AGREED, ...more, level },
});

/** The chains of a cluster. Block H has the key `kH` and the timestamp H seconds. A lane remembers five keys. */
export class Lanes {
  readonly blocks = new Map<string, CommittedBlock[]>();
  settings: Partial<typeof DEFAULT_AGREED> = {};
  private readonly makers = new Map<string, ChainMaker>();

  constructor(
    readonly names: string[],
    public level = 3,
    readonly cluster = 'c1',
  ) {
    for (const lane of names) {
      this.blocks.set(lane, []);
      this.makers.set(lane, new ChainMaker(cluster, lane));
    }
  }

  grow(count: number, names = this.names): this {
    for (const lane of names) {
      const maker = this.makers.get(lane)!;
      for (let added = 0; added < count; added++) {
        const height = maker.height + 1;
        this.blocks.get(lane)!.push(maker.block(keyed(`k${height}`), { timestamp: height * 1000 }));
      }
    }
    return this;
  }

  /** A store as it is now. `more` changes each of its chains. */
  source(more: Partial<SourceChain> = {}, names = this.names): BackupSource {
    const config = configurationText(configurationAt(this.level, { dedupItems: 5, ...this.settings }));
    const chains = names.map((lane): SourceChain => {
      const blocks = this.blocks.get(lane)!;
      const { first = 1, head = blocks.length } = more;
      const read = (from: number, to: number): CommittedBlock[] => {
        if (from < first) throw new BlockTrimmed(from, first, 'the store');
        return blocks.slice(from - 1, to);
      };
      const note = { cluster: this.cluster, lane, generation: 1, config };
      return { note, first, head, keysWholeAt: () => head, hasChild: false, read, ...more };
    });
    const entries = this.names.filter(Boolean).map((name) => ({ name, text: '1 open ab at=1 by=me' }));
    return { chains, registry: entries.length === 0 ? undefined : { cluster: `${this.cluster}.1`, entries } };
  }
}

/** The lane was removed after 100 s. With `purge`, that chain of it was purged. */
export function tombstoneOf(name: string, purge?: string): Tombstone {
  if (purge === undefined) return { name, text: '3 removed ab at=100000 by=me' };
  return { name, text: `4 removed ab at=100000 by=me purge=${purge}`, purge };
}

export const damagesIn = async (target: BackupTarget) =>
  verifyBackup(await requireCatalog(target, { readsAllNotes: true }), watcher);

/** `sinceMs`: the beginning of the age. */
export async function prune(target: BackupTarget, sinceMs?: number) {
  const plan = await planPrune(await requireCatalog(target), sinceMs);
  const pruned = await pruneBackup(plan, { ...watcher, clock: { wall: Date.now }, changing: () => {} });
  return { ...pruned, lanes: plan.lanes };
}

/** Reads every lane, compares each block with the cluster's, and gives each lane's range, such as `1-30`. */
export async function rangesIn(target: BackupTarget, lanes: Lanes): Promise<string[]> {
  const catalog = await requireCatalog(target);
  const wants = catalog.chains.map((chain) => ({ chain, from: firstOf(chain), to: headOf(chain), read: 0 }));
  for await (const piece of readChains(catalog, wants)) {
    if ('damage' in piece) throw new Error(JSON.stringify(piece.damage));
    for (const { hash } of piece.blocks)
      if (hash !== lanes.blocks.get(piece.want.chain.lane)![piece.want.from - 1 + piece.want.read++]!.hash)
        throw new Error(`a wrong block in lane ${piece.want.chain.lane}`);
  }
  return wants.map(({ from, read }) => `${from}-${from + read - 1}`);
}

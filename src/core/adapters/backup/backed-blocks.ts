// Reads a backup from inside a sequencer: for readers below the store's first block, and for a store that lags.
// The target is asked one thing at a time, because a disk that hangs would take the threads that commits need.
import type { ClusterIdentity } from '../../base/ports.js';
import type { BackedBlocks } from '../../base/trimmed.js';
import { familyOf } from '../../format/generation.js';
import type { Height } from '../../protocol/types.js';
import { firstOf, gapsIn, headOf, readCatalog, type Catalog, type NotedChain } from './catalog.js';
import { chainFolder } from './files.js';
import { readBackup, windowFrom } from './read.js';
import type { BackupTarget } from './target.js';

/** The list of files is large, so it is kept only while somebody reads. */
const KEEP_CATALOG_MS = 30_000;

export class BackupReader {
  private opened: Promise<BackupTarget> | undefined;
  private catalog: Catalog | undefined;
  private listing: Promise<Catalog> | undefined;
  private queue: Promise<unknown> = Promise.resolve();
  private readonly forget = setTimeout(() => (this.catalog = undefined), KEEP_CATALOG_MS).unref();

  constructor(private readonly open: () => Promise<BackupTarget>) {}

  lane({ cluster, lane }: ClusterIdentity): Omit<BackedBlocks, 'savedTo'> {
    const folder = chainFolder({ cluster: familyOf(cluster), lane });
    const chainUpTo = (height: Height): Promise<NotedChain | undefined> => this.chain(folder, height);
    const target = (): Promise<BackupTarget> => this.target();
    return {
      async firstBelow(to) {
        const chain = await chainUpTo(to);
        return chain && gapsIn(chain.segments, to, to).length === 0 ? firstOf(chain, to) : undefined;
      },
      async keysFrom() {
        const chain = await chainUpTo(Infinity);
        return chain && ((await windowFrom(await target(), chain, headOf(chain))) ?? firstOf(chain));
      },
      async *read(from, to) {
        const chain = await chainUpTo(to);
        if (chain) for await (const blocks of readBackup(await target(), chain, from, to)) yield* blocks;
      },
    };
  }

  /** The files are listed again when the known ones end below `height`. */
  private async chain(folder: string, height: Height): Promise<NotedChain | undefined> {
    const find = (catalog: Catalog | undefined): NotedChain | undefined =>
      catalog?.chains.find((one): one is NotedChain => one.folder === folder && !!one.note && headOf(one) > 0);
    const known = find(this.catalog);
    if (known !== undefined && headOf(known) >= height) return known;
    this.listing ??= this.target()
      .then(readCatalog)
      .finally(() => (this.listing = undefined));
    this.catalog = await this.listing;
    this.forget.refresh();
    return find(this.catalog);
  }

  private async target(): Promise<BackupTarget> {
    const target = await (this.opened ??= this.open());
    const read = (name: string): Promise<Buffer> => {
      const bytes = this.queue.then(() => target.read(name));
      this.queue = bytes.then(
        () => undefined,
        () => undefined,
      );
      return bytes;
    };
    return { ...target, read };
  }
}

// Reads every file of a backup, and checks every hash and link. It continues after a damaged file, so that all damage
// is reported.
import { genesisHash } from '../../format/block.js';
import type { Hash, Height } from '../../protocol/types.js';
import { gapsIn, headOf, neverSaved, noteMissing, type BackedChain, type Catalog } from './catalog.js';
import type { Damage } from './errors.js';
import { NOT_HELD, NOT_LINKED, damageOf, readSegment } from './read.js';
import type { BackupTarget } from './target.js';

export interface Watcher {
  signal: AbortSignal;
  progress(done: number, total: number): void;
}

/** Progress is counted in files. */
export async function verifyBackup(target: BackupTarget, catalog: Catalog, watcher: Watcher): Promise<Damage[]> {
  const total = catalog.chains.reduce((sum, { segments }) => sum + segments.length, 0);
  let done = 0;
  const damages: Damage[] = [...catalog.damagedNotes];
  for (const chain of catalog.chains) {
    const read = (): void => {
      watcher.signal.throwIfAborted();
      watcher.progress(++done, total);
    };
    for await (const damage of damagesOf(target, chain, read)) damages.push(damage);
  }
  return damages;
}

async function* damagesOf(target: BackupTarget, chain: BackedChain, read: () => void): AsyncGenerator<Damage> {
  const { lane, note, segments } = chain;
  if (note === undefined) yield noteMissing(chain);
  const trimmed = new Set(neverSaved(chain, headOf(chain)).map(({ to }) => to));
  for (const range of gapsIn(segments, 1, headOf(chain)))
    if (!trimmed.has(range.to)) yield { lane, range, file: null, why: NOT_HELD };
  // Segments of one chain have the same hash wherever one of them begins or ends.
  const borders = new Set(segments.flatMap(({ from, to }) => [from - 1, to]));
  const hashes = new Map<Height, Hash>(note && [[0, genesisHash(note.cluster, lane)]]);
  for (const file of segments) {
    const blocks = await readSegment(target, file);
    read();
    if (typeof blocks === 'string') {
      yield damageOf(lane, file, blocks);
      continue;
    }
    const own = [
      { height: file.from - 1, hash: blocks[0]!.parent },
      ...blocks.filter((one) => borders.has(one.height)),
    ];
    if (own.some(({ height, hash }) => (hashes.get(height) ?? hash) !== hash)) yield damageOf(lane, file, NOT_LINKED);
    else for (const { height, hash } of own) hashes.set(height, hash);
  }
}

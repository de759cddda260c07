// Is the chain in a backup the one that a writer has? A hash covers the blocks below it, but none beyond a gap. So the
// highest block that both have is compared, and the block below each gap that the writer is going to fill.
// A snapshot above the saved blocks stands for its block. Above the common blocks, generations and block times decide.
import type { SeqError } from '../../errors/errors.js';
import type { CommittedBlock } from '../../ports/ports.js';
import { BlockTrimmed } from '../../ports/trimmed.js';
import type { Hash, Height } from '../../protocol/types.js';
import { backupForeign, laneName } from '../errors.js';
import { shortHash } from '../layout/files.js';
import { firstOf, headOf, heldOf, missingOf, reachOf, type BackedChain } from '../catalog/holdings.js';
import { hashOfSnapshot } from '../verify/prove-snapshots.js';
import { gapsIn, within } from '../ranges.js';
import { headersAt, type Backup } from '../read/read.js';
import { mayHaveLost, takenOverTo } from '../catalog/recoveries.js';
import { BackedSnapshots } from '../layout/snapshots.js';
import type { SourceChain } from '../source.js';

/** A chain of the source, and the same one in the backup. */
export interface Pair {
  source: SourceChain;
  chain: BackedChain;
}

/** Calls `failed` with BACKUP_FOREIGN (76), or with what the source throws, for each pair that does not fit. */
export async function compareChains(
  backup: Backup,
  pairs: readonly Pair[],
  failed: (pair: Pair, error: unknown) => void,
): Promise<void> {
  const apart: Pair[] = [];
  const places = pairs.flatMap((pair) => {
    const { source, chain } = pair;
    const common = within(heldOf(chain), Math.max(1, source.first - 1), source.head);
    const below = gapsIn(common, source.first, source.head).map(({ from }) => from - 1);
    const heights = common.filter(({ to }, at) => at === common.length - 1 || below.includes(to)).map(({ to }) => to);
    // The rounds record the hash of the last block, also when its file is lost.
    const { last, ends } = chain.blocks;
    if (ends !== undefined && last >= source.first && last <= source.head && !heights.includes(last))
      heights.push(last);
    const doubt = heights.length === 0 ? doubtOf(pair) : undefined;
    const parting = partingOf(pair, Math.max(heights.at(-1) ?? 0, snapshotToCompare(pair)?.height ?? 0));
    if (parting !== undefined) failed(pair, backupForeign(backup.target.name, parting));
    else if (doubt !== undefined) failed(pair, unproven(backup.target.name, doubt));
    else if (heights.length === 0) apart.push(pair);
    return heights.map((height) => ({ pair, chain, height, ends: height === last ? ends : undefined }));
  });
  const unknown = places.filter(({ ends }) => ends === undefined);
  for (const [at, header] of (await headersAt(backup, unknown)).entries())
    unknown[at]!.ends = header && shortHash(header.hash);
  for (const { pair, height, ends } of places)
    try {
      const own = ends === undefined ? undefined : await hashAt(pair.source, height);
      if (own !== undefined && shortHash(own) !== ends) throw forked(backup.target.name, pair, height);
    } catch (error) {
      failed(pair, error);
    }
  await compareTimes(backup, apart, failed);
  for (const pair of pairs) await compareSnapshot(backup, pair).catch((error: unknown) => failed(pair, error));
}

/** The store has missed a recovery that the backup has seen. */
const isOutdated = ({ source, chain }: Pair): boolean => source.note.generation < (chain.note?.generation ?? 0);

/** Why the side of the older generation has blocks that the other has left. Hashes decide up to `comparedTo`. */
function partingOf(pair: Pair, comparedTo: Height): string | undefined {
  const { source, chain } = pair;
  // The backup may not have seen the recovery yet. A target without the lane can still save the abandoned items.
  if (source.isAbandoned && headOf(chain) > 0 && source.head > headOf(chain))
    return `a recovery with --abandon-gap has given up this store's newest blocks of ${laneName(chain.lane)}`;
  if (chain.note === undefined || chain.note.generation === source.note.generation) return undefined;
  // A store that has not recorded its generation gives 0.
  if (chain.note.generation === 0 || source.note.generation === 0) return undefined;
  const kept = takenOverTo(isOutdated(pair) ? chain.note : source.note);
  const older = isOutdated(pair) ? { who: 'this store', to: source.head } : { who: 'it', to: reachOf(chain) };
  if (older.to <= kept || comparedTo > kept) return undefined;
  return (
    `${older.who} reaches block ${older.to} of ${laneName(chain.lane)}, but a cluster recovery ` +
    `continued the chain from block ${kept}`
  );
}

function snapshotToCompare({ source, chain }: Pair): { id: string; height: Height } | undefined {
  const [snapshot] = chain.snapshots.newestFirst(source.head);
  const heldTo = within(heldOf(chain), 1, source.head).at(-1)?.to ?? 0;
  return snapshot && snapshot.height > heldTo && snapshot.height + 1 >= source.first ? snapshot : undefined;
}

async function compareSnapshot({ target }: Backup, pair: Pair): Promise<void> {
  const snapshot = snapshotToCompare(pair);
  if (snapshot && (await contradicts(pair.source, new BackedSnapshots(target, pair.chain.folder), snapshot)))
    throw forked(target.name, pair, snapshot.height);
}

/** The source has another block than the one after which this snapshot was taken. */
export async function contradicts(
  source: SourceChain,
  backed: BackedSnapshots,
  { id, height }: { id: string; height: Height },
): Promise<boolean> {
  if (height + 1 < source.first || height > source.head) return false;
  const saved = await hashOfSnapshot(backed, id);
  return saved !== undefined && saved !== ((await hashAt(source, height)) ?? saved);
}

/**
 * A recovery from an old store uses a generation again, so its chain looks like one that lags. But times never fall
 * along a chain: a head that is newer than a saved block above it is not that block's ancestor.
 */
async function compareTimes(
  backup: Backup,
  pairs: readonly Pair[],
  failed: (pair: Pair, error: unknown) => void,
): Promise<void> {
  const places = pairs.flatMap((pair) => {
    const { source, chain } = pair;
    const above = heldOf(chain).find(({ from }) => from > source.head);
    return above && source.first <= source.head ? [{ pair, chain, height: above.from }] : [];
  });
  const headers = await headersAt(backup, places);
  for (const [at, { pair, height }] of places.entries())
    try {
      const saved = headers[at];
      const own = await blockAt(pair.source, pair.source.head);
      if (saved && own && own.timestamp > saved.timestamp) throw outOfOrder(backup.target.name, pair, height);
    } catch (error) {
      failed(pair, error);
    }
}

/** For a pair without a common block: why a recovery between the two may have left the backup's chain. */
function doubtOf({ source, chain }: Pair): string | undefined {
  const { first, head, note } = source;
  const savedGeneration = chain.note?.generation ?? Infinity;
  if (note.generation <= savedGeneration) return undefined;
  const lane = laneName(chain.lane);
  if (within(missingOf(chain), first, head).length > 0) return `the backup has lost its blocks of ${lane}`;
  // Pruned heights count as saved, so --keep would remove the new blocks that the source has made at them.
  const endsBelow = first <= head && head < headOf(chain);
  if (endsBelow && mayHaveLost(note, chain.note))
    return `the backup has ${lane} from block ${firstOf(chain)} on, but this sequencer's chain ends at block ${head}`;
  return undefined;
}

function unproven(target: string, doubt: string): SeqError {
  return backupForeign(
    target,
    `${doubt}, and there is no evidence that the cluster still has the backup's chain after a later ` + 'recovery',
  );
}

function forked(target: string, { chain }: Pair, height: Height): SeqError {
  const block = `the backup's block ${height} of ${laneName(chain.lane)}`;
  return backupForeign(
    target,
    `${block} differs from this sequencer's, so a recovery has discarded blocks since the backup`,
  );
}

function outOfOrder(target: string, { source, chain }: Pair, height: Height): SeqError {
  const order =
    `the backup's block ${height} of ${laneName(chain.lane)} ` + `is older than this sequencer's block ${source.head}`;
  return backupForeign(target, `${order}, so a recovery has discarded blocks since the backup`);
}

/** The block below the first one is known as a parent. Undefined: it has been trimmed meanwhile. */
async function hashAt(source: SourceChain, height: Height): Promise<Hash | undefined> {
  const at = Math.max(height, source.first);
  const block = await blockAt(source, at);
  return at === height ? block?.hash : block?.parent;
}

async function blockAt(source: SourceChain, height: Height): Promise<CommittedBlock | undefined> {
  try {
    for await (const block of source.read(height, height)) return block;
  } catch (error) {
    if (!(error instanceof BlockTrimmed)) throw error;
  }
  return undefined;
}

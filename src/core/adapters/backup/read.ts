// Reads the blocks of a backup. Each is proven by its hash and by its link to the one before.
import { genesisHash } from '../../format/block.js';
import { SeqError } from '../../base/errors.js';
import { BlockTrimmed } from '../../base/trimmed.js';
import { clusterIdOf } from '../../format/generation.js';
import { keyNamesOf } from '../../format/items.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { workingSettings } from '../../protocol/open-settings.js';
import { MOST_FILE_BYTES, decodeSegment, type SegmentFile } from './files.js';
import type { CommittedBlock } from '../../base/ports.js';
import type { Hash, Height } from '../../protocol/types.js';
import { firstOf, gapsIn, headOf, neverSaved, noteMissing } from './catalog.js';
import type { BackedChain, Catalog, NotedChain } from './catalog.js';
import { backupDamaged, type Damage } from './errors.js';
import type { BackupTarget } from './target.js';

export const NOT_HELD = 'no file holds them';
export const NOT_LINKED = 'they do not continue the blocks below them';

/** The blocks of a segment, or what is wrong with it. Throws BACKUP_UNREACHABLE (74). */
export async function readSegment(target: BackupTarget, file: SegmentFile): Promise<CommittedBlock[] | string> {
  if (file.bytes > MOST_FILE_BYTES) return 'it is larger than any segment';
  return decodeSegment(file, await target.read(file.name)).catch((error: Error) => {
    if (error instanceof SeqError) throw error;
    return error.message;
  });
}

export function damageOf(lane: string, { name, from, to }: SegmentFile, why: string): Damage {
  return { lane, range: { from, to }, file: name, why };
}

/** The newest chain of each lane. Throws BACKUP_DAMAGED (65). */
export async function currentChains(target: BackupTarget, { chains, damagedNotes }: Catalog): Promise<NotedChain[]> {
  const lost = damagedNotes.find(({ hasTwin }) => !hasTwin);
  if (lost) throw backupDamaged(target.name, lost);
  const newest = new Map<string, BackedChain>();
  for (const chain of chains) {
    const other = newest.get(chain.lane);
    if (other === undefined || !(await isAbandoned(target, chain, other))) newest.set(chain.lane, chain);
  }
  const unnoted = [...newest.values()].find(({ note }) => note === undefined);
  if (unnoted) throw backupDamaged(target.name, noteMissing(unnoted));
  return [...newest.values()] as NotedChain[];
}

/**
 * An old store may bring a lane's abandoned chain into the backup after the one that was made anew. The chain with the
 * newer last block counts. Without two such blocks, a chain that was made anew counts before the lane's first one.
 */
async function isAbandoned(target: BackupTarget, chain: BackedChain, savedEarlier: BackedChain): Promise<boolean> {
  const [own, other] = [await lastBlockMs(target, chain), await lastBlockMs(target, savedEarlier)];
  if (own !== undefined && other !== undefined) return own < other;
  const isAnew = ({ note }: BackedChain): boolean =>
    note === undefined || clusterIdOf(`${note.cluster}.1`) !== note.cluster;
  return !isAnew(chain) && isAnew(savedEarlier);
}

async function lastBlockMs(target: BackupTarget, chain: BackedChain): Promise<number | undefined> {
  const head = headOf(chain);
  const file = chain.segments.find(({ to }) => to === head);
  const blocks = file && (await readSegment(target, file));
  return Array.isArray(blocks) ? blocks.at(-1)!.timestamp : undefined;
}

/** Throws BACKUP_DAMAGED (65) when files are missing, or BLOCK_TRIMMED (66), before anything is read. */
export function mustHold(target: BackupTarget, chain: NotedChain, from: Height, to: Height): void {
  const [range] = gapsIn(chain.segments, from, to);
  if (range === undefined) return;
  if (neverSaved(chain, headOf(chain)).some((gap) => gap.from <= range.from && gap.to >= range.to))
    throw new BlockTrimmed(range.from, firstOf(chain), `the backup ${target.name}`);
  throw backupDamaged(target.name, { lane: chain.lane, range, file: null, why: NOT_HELD });
}

/**
 * A height below which no block belongs to the de-duplication window of block `to`. It reads the window's segments.
 * Undefined: they do not show that the window ends above the backup's first block.
 */
export async function windowFrom(target: BackupTarget, chain: NotedChain, to: Height): Promise<Height | undefined> {
  const first = firstOf(chain, to);
  const settings = parseConfiguration(chain.note.config ?? '')?.settings;
  if (settings === undefined) return undefined;
  const { dedupMs, dedupItems } = workingSettings(settings, {});
  let [from, keyed, oldestMs] = [to + 1, 0, -Infinity];
  while (from > first) {
    const start = Math.max(first, chain.segments.findLast((one) => one.from < from)!.from);
    const blocks: CommittedBlock[][] = [];
    for await (const some of readBackup(target, chain, start, from - 1)) blocks.push(some);
    for (const { height, timestamp, data } of blocks.flat().reverse()) {
      if (height === to) oldestMs = timestamp - dedupMs;
      else if (timestamp < oldestMs || keyed >= dedupItems) return from;
      from = height;
      keyed += keyNamesOf(data).length;
    }
  }
  return keyed >= dedupItems ? first : undefined;
}

/**
 * Blocks from…to, as far as the backup goes, a segment's worth at a time. Where two writers have left overlapping
 * segments, a damaged one is passed over. Throws BACKUP_DAMAGED (65).
 */
export async function* readBackup(
  target: BackupTarget,
  chain: NotedChain,
  from: Height,
  to: Height = Infinity,
): AsyncGenerator<CommittedBlock[]> {
  const { lane, note } = chain;
  const last = Math.min(to, headOf(chain));
  mustHold(target, chain, from, last);
  let next = from;
  let parent: Hash | undefined = from === 1 ? genesisHash(note.cluster, lane) : undefined;
  let damage: Damage | undefined;
  for (const file of chain.segments) {
    if (next > last || file.from > next) break;
    if (file.to < next) continue;
    const read = await readSegment(target, file);
    if (typeof read === 'string') {
      damage = damageOf(lane, file, read);
      continue;
    }
    const blocks = read.slice(next - file.from, last - file.from + 1);
    if (parent !== undefined && blocks[0]!.parent !== parent)
      throw backupDamaged(target.name, damageOf(lane, file, NOT_LINKED));
    next += blocks.length;
    parent = blocks.at(-1)!.hash;
    yield blocks;
  }
  if (next <= last) throw backupDamaged(target.name, damage!);
}

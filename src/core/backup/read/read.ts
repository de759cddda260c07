// Reads the blocks of a backup, for any number of lanes together: first from their own segments, and then from the
// rounds, each of which is read once for all of them. Every block is proven by its hash and by its link to the one
// before. A prune may move blocks meanwhile, so the reader lists again for as long as that gets it further.
import type { CommittedBlock } from '../../ports/ports.js';
import { BelowBackup } from '../../ports/trimmed.js';
import { genesisHash } from '../../format/chain/block.js';
import type { Hash, Height } from '../../protocol/types.js';
import { fewAtOnce, mapAhead, readAhead } from '../ahead.js';
import type { ChainState } from '../layout/chain-state.js';
import { backupDamaged, type Damage } from '../errors.js';
import type { SegmentFile } from '../layout/files.js';
import { NOT_HELD, firstOf, headOf, heldOf, missingOf, notHeld, type BackedChain } from '../catalog/holdings.js';
import { gapsIn, rangeAt, type Range } from '../ranges.js';
import { GONE, type RoundReader } from '../layout/round-log.js';
import { decodeBlocks, decodeSegment, listSegments, lowestStartFor } from '../layout/segments.js';
import type { BackupTarget } from '../target.js';

export const NOT_LINKED = 'these blocks do not link to the preceding blocks';
/** The first pass that gets no further may have listed just while a prune replaced a file. */
const IDLE_PASSES = 2;

export interface Backup {
  target: BackupTarget;
  log: RoundReader | undefined;
}

export interface Want extends Range {
  chain: ChainState & Pick<BackedChain, 'folder' | 'lane' | 'hasLeftOver'>;
  /** The hash of the block below `from`, where the caller has it. */
  parent?: Hash | undefined;
  /** It ends before the first block with a later timestamp. */
  untilMs?: number;
}

/** The next blocks of a want, or why there are no more. */
export type Piece<Wanted> = { want: Wanted; blocks: CommittedBlock[] } | { want: Wanted; damage: Damage };

class Cursor<Wanted extends Want> {
  next: Height;
  isDone: boolean;
  /** Counts what was learnt: blocks, and files that do not serve. */
  moves = 0;
  /** In this pass, the files go on only at this height. */
  stalledAt: Height | undefined;
  /** By name. */
  readonly useless = new Map<string, Damage>();
  /** A round that could not be read since the last block was. */
  suspect: { file: string; why: string } | undefined;
  private parent: Hash | undefined;

  constructor(readonly want: Wanted) {
    const { from, to, chain, parent } = want;
    this.next = from;
    this.isDone = from > to;
    this.parent = parent ?? (from === 1 && chain.note ? genesisHash(chain.note.cluster, chain.lane) : undefined);
  }

  get isWaiting(): boolean {
    return !this.isDone && this.stalledAt === undefined;
  }

  /** Writers that began at different heights leave parts out of order, and a half copy may have no other. */
  get looksPastGaps(): boolean {
    return !this.isDone && this.want.chain.hasLeftOver === true;
  }

  /** Whether a file of this range holds the next block. */
  needs({ from, to }: Range): boolean {
    if (this.looksPastGaps && from <= this.next && this.next <= to) this.stalledAt = undefined;
    if (this.isWaiting && from > this.next) this.stalledAt = from;
    return this.isWaiting && to >= this.next;
  }

  *take(file: string, { from, to }: Range, read: CommittedBlock[] | string): Generator<Piece<Wanted>> {
    const { want } = this;
    const offered = typeof read === 'string' ? [] : read.slice(this.next - from, want.to - from + 1);
    if (offered[0] === undefined || offered[0].parent !== (this.parent ?? offered[0].parent)) {
      if (!this.useless.has(file)) this.moves++;
      const why = typeof read === 'string' ? read : NOT_LINKED;
      this.useless.set(file, { lane: want.chain.lane, range: { from, to }, file, why });
      return;
    }
    const blocks = offered.filter(({ timestamp }) => timestamp <= (want.untilMs ?? Infinity));
    this.moves++;
    this.next += blocks.length;
    this.parent = offered.at(-1)!.hash;
    this.suspect = undefined;
    this.isDone = this.next > want.to || blocks.length < offered.length;
    if (blocks.length > 0) yield { want, blocks };
  }

  damage(): Damage {
    const { next, want } = this;
    const named = [...this.useless.values()].find(({ range, why }) => why !== GONE && rangeAt([range!], next));
    const range = { from: next, to: Math.min(want.to, (this.stalledAt ?? Infinity) - 1) };
    return named ?? { lane: want.chain.lane, range, ...(this.suspect ?? { file: null, why: NOT_HELD }) };
  }
}

/** The pieces of each want come in order. Damage ends only the want that it meets. Throws BACKUP_UNREACHABLE (74). */
export async function* readChains<Wanted extends Want>(
  { target, log }: Backup,
  wants: readonly Wanted[],
): AsyncGenerator<Piece<Wanted>> {
  const cursors = wants.map((want) => new Cursor(want));
  const open = (): Cursor<Wanted>[] => cursors.filter(({ isDone }) => !isDone);
  const moves = (): number => cursors.reduce((sum, cursor) => sum + cursor.moves, 0);
  for (let pass = 0, idle = 0; open().length > 0 && idle < IDLE_PASSES; pass++) {
    const before = moves();
    for (const cursor of cursors) cursor.stalledAt = undefined;
    const filed = open().filter(({ next, want }) => pass > 0 || !log || next <= want.chain.blocks.filedTo);
    yield* fromSegments(target, filed);
    if (log && open().length > 0) yield* fromRounds(log, open(), { seeks: idle === 0 });
    idle = moves() > before ? 0 : idle + 1;
  }
  for (const cursor of open()) yield { want: cursor.want, damage: cursor.damage() };
}

async function* fromSegments<Wanted extends Want>(
  target: BackupTarget,
  cursors: Cursor<Wanted>[],
): AsyncGenerator<Piece<Wanted>> {
  const listings = mapAhead(cursors, { atOnce: 2 * fewAtOnce(target) }, async (cursor) => {
    const files = listSegments(target, cursor.want.chain.folder, lowestStartFor(cursor.next));
    return { cursor, files, first: await files.next() };
  });
  const gaps = new Map<Cursor<Wanted>, Height>();
  async function* planned(): AsyncGenerator<SegmentFile & { cursor: Cursor<Wanted> }> {
    for await (const { cursor, files, first } of listings) {
      let next = cursor.next;
      for (let listed = first; !listed.done && cursor.isWaiting; listed = await files.next()) {
        const file = listed.value;
        if (file.to < next || cursor.useless.has(file.name)) continue;
        if (file.from > next) {
          gaps.set(cursor, file.from);
          break;
        }
        next = file.to + 1;
        yield { ...file, cursor };
        if (next > cursor.want.to) break;
      }
    }
  }
  for await (const { file, bytes } of readAhead(target, planned()))
    if (file.cursor.needs(file))
      yield* file.cursor.take(file.name, file, bytes === undefined ? GONE : await decodeSegment(file, bytes));
  for (const [cursor, from] of gaps) cursor.stalledAt ??= from;
}

async function* fromRounds<Wanted extends Want>(
  log: RoundReader,
  cursors: Cursor<Wanted>[],
  { seeks }: { seeks: boolean },
): AsyncGenerator<Piece<Wanted>> {
  const byFolder = new Map<string, Cursor<Wanted>[]>();
  const segmentsAt = cursors.map(({ stalledAt }) => stalledAt ?? Infinity);
  for (const cursor of cursors) {
    const { folder } = cursor.want.chain;
    byFolder.getOrInsert(folder, []).push(cursor);
    cursor.stalledAt = undefined;
  }
  const isAboveFirst = cursors.every(({ next, want }) => next > want.chain.blocks.filedTo + 1);
  const start =
    seeks && isAboveFirst
      ? await log.seek(({ chains }) =>
          cursors.every(({ next, want }) => (chains.get(want.chain.folder)?.blocks.last ?? 0) < next),
        )
      : undefined;
  for await (const { file, round } of log.readFrom(start?.number)) {
    if (typeof round === 'string') {
      if (round !== GONE && file.parts > 0)
        for (const cursor of cursors) if (cursor.isWaiting) cursor.suspect ??= { file: file.name, why: round };
      continue;
    }
    for (const part of round.parts)
      for (const cursor of part.track === 'blocks' ? (byFolder.get(part.folder) ?? []) : [])
        if (cursor.needs(part)) yield* cursor.take(file.name, part, decodeBlocks(part, part.plain));
    if (!cursors.some(({ isWaiting, looksPastGaps }) => isWaiting || looksPastGaps)) break;
  }
  for (const [at, cursor] of cursors.entries())
    if (segmentsAt[at]! > cursor.next) cursor.stalledAt = Math.min(cursor.stalledAt ?? Infinity, segmentsAt[at]!);
}

/** Throws BACKUP_DAMAGED (65) when files are missing, or BLOCK_TRIMMED (66), before anything is read. */
function mustHold(target: BackupTarget, chain: BackedChain, from: Height, to: Height): void {
  const [gap] = gapsIn(heldOf(chain), from, to);
  if (gap === undefined) return;
  const missing = rangeAt(missingOf(chain), gap.from);
  if (missing === undefined) throw new BelowBackup(gap.from, firstOf(chain), target.name);
  throw backupDamaged(target.name, notHeld(chain.lane, missing));
}

/** Blocks from…to of one lane, as far as the backup goes. Throws BACKUP_DAMAGED (65) or BLOCK_TRIMMED (66). */
export async function* readBackup(
  backup: Backup,
  chain: BackedChain,
  from: Height,
  to: Height = Infinity,
): AsyncGenerator<CommittedBlock> {
  const last = Math.min(to, headOf(chain));
  mustHold(backup.target, chain, from, last);
  for await (const piece of readChains(backup, [{ chain, from, to: last }])) {
    if ('damage' in piece) throw backupDamaged(backup.target.name, piece.damage);
    yield* piece.blocks;
  }
}

/** One block for each of the places, or undefined where it cannot be read. Only the headers are kept. */
export async function headersAt(
  backup: Backup,
  places: readonly { chain: Want['chain']; height: Height }[],
): Promise<({ hash: Hash; parent: Hash; timestamp: number } | undefined)[]> {
  const headers: ({ hash: Hash; parent: Hash; timestamp: number } | undefined)[] = places.map(() => undefined);
  const wants = places.map(({ chain, height }, index) => ({ chain, from: height, to: height, index }));
  for await (const piece of readChains(backup, wants))
    if ('blocks' in piece) {
      const { hash, parent, timestamp } = piece.blocks[0]!;
      headers[piece.want.index] = { hash, parent, timestamp };
    }
  return headers;
}

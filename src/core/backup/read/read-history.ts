// Reads the history records of a backup. A record that cannot be read is absent: it stops no restore and no replay.
import { decodeHistoryRecord } from '../../format/chain/state-history.js';
import type { HistoryRecord } from '../../ports/state-history.js';
import type { Hash, Height } from '../../protocol/types.js';
import { mapAhead, readAhead } from '../ahead.js';
import { fileOf, unpack, type HistoryFile } from '../layout/files.js';
import { NewestEntries, decodeEntries, historyFrom, inSpans, spanOf, type HistoryEntry } from '../layout/history.js';
import type { Range } from '../ranges.js';
import type { Backup, Want } from './read.js';
import type { RoundReader } from '../layout/round-log.js';
import type { BackupTarget } from '../target.js';

const MOST_LISTINGS = 3;
/** What an entry takes in memory. */
const ENTRY_BYTES = 256;

type Piece<Wanted> = { want: Wanted; entries: HistoryEntry[] } | { want: Wanted; damaged: string };

/**
 * Of two entries for one height, the later one counts. The rounds come first: a prune moves entries from there to the
 * lane's own files, and replaced records are written only there.
 */
export async function* readHistory<Wanted extends Want>(
  { target, log }: Backup,
  wants: readonly Wanted[],
): AsyncGenerator<Piece<Wanted>> {
  const endOf = ({ chain, to }: Want): Height => Math.min(to, chain.history.last);
  const saved = wants.filter((want) => want.from <= endOf(want));
  const inRounds = saved.filter((want) => endOf(want) > want.chain.history.filedTo || want.chain.hasLeftOver);
  if (log && inRounds.length > 0) yield* fromRounds(log, inRounds, endOf);
  const spans = saved.flatMap((want) => inSpans({ from: want.from, to: endOf(want) }).map((span) => ({ want, span })));
  const limits = {
    atOnce: Math.ceil(target.atOnce / 2),
    bytesOf: ({ span }: { span: Range }) => (span.to - spanOf(span.from).from + 1) * ENTRY_BYTES,
  };
  for await (const pieces of mapAhead(spans, limits, ({ want, span }) => fromSpan(target, want, span.from)))
    yield* pieces;
}

const inside = ({ from, to }: Want, entries: Iterable<HistoryEntry>): HistoryEntry[] =>
  [...entries].filter(({ height }) => height >= from && height <= to);

async function* fromRounds<Wanted extends Want>(
  log: RoundReader,
  wants: readonly Wanted[],
  endOf: (want: Want) => Height,
): AsyncGenerator<Piece<Wanted>> {
  const open = new Map(wants.map((want) => [want.chain.folder, want]));
  const start = wants.every(({ from, chain }) => from > chain.history.filedTo + 1)
    ? await log.seek(({ chains }) =>
        wants.every(({ from, chain }) => (chains.get(chain.folder)?.history.last ?? 0) < from),
      )
    : undefined;
  for await (const { round } of log.readFrom(start?.number)) {
    for (const part of typeof round === 'string' ? [] : round.parts) {
      const want = part.track === 'history' ? open.get(part.folder) : undefined;
      if (want === undefined) continue;
      yield { want, entries: inside(want, decodeEntries(part.plain)) };
      if (part.to >= endOf(want)) open.delete(part.folder);
    }
    if (open.size === 0) return;
  }
}

async function fromSpan<Wanted extends Want>(
  target: BackupTarget,
  want: Wanted,
  height: Height,
): Promise<Piece<Wanted>[]> {
  const span = spanOf(height);
  const { folder } = want.chain;
  async function* files(): AsyncGenerator<HistoryFile> {
    for await (const listed of target.list(`${folder}/history/`, historyFrom(folder, span.from))) {
      const file = fileOf(listed);
      if (file?.kind !== 'history') continue;
      if (file.from > span.to) return;
      yield file;
    }
  }
  const newest = new NewestEntries();
  const damaged: Piece<Wanted>[] = [];
  for (let listings = 0, hasMoved = true; hasMoved && listings < MOST_LISTINGS; listings++) {
    hasMoved = false;
    for await (const { file, bytes } of readAhead(target, files())) {
      const plain = bytes && (await unpack(file.name, bytes));
      if (plain === undefined) hasMoved = true;
      else if (typeof plain === 'string') damaged.push({ want, damaged: file.name });
      else newest.add(decodeEntries(plain));
    }
  }
  return [...damaged, { want, entries: inside(want, newest.sorted()) }];
}

/** For a reader that asks in rising heights. It holds the records of one span. */
export function historyOf(
  backup: Backup,
  chain: Want['chain'],
): (block: { height: Height; hash: Hash }) => Promise<HistoryRecord | undefined> {
  let held: { from: Height; entries: NewestEntries } | undefined;
  return async ({ height, hash }) => {
    const span = spanOf(height);
    if (held?.from !== span.from) {
      const entries = new NewestEntries();
      for await (const piece of readHistory(backup, [{ chain, ...span }]))
        // A copy, so that the file of a whole round is not kept for a few records.
        if ('entries' in piece) entries.add(piece.entries.map((one) => ({ ...one, record: Buffer.from(one.record) })));
      held = { from: span.from, entries };
    }
    const entry = held.entries.get(height);
    return entry && decodeHistoryRecord({ height, hash }, entry.record);
  };
}

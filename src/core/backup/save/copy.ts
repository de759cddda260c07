// Copies what a backup lacks of one chain. What is new goes into a round, unless it is large and the lane has nothing
// in the rounds. So a lane's own files are always below its parts of rounds. What fills a gap goes into its own files.
import { BlockTrimmed } from '../../ports/trimmed.js';
import { encodeHistoryRecord } from '../../format/chain/state-history.js';
import { readingAhead, type HistoryReader } from '../../ports/state-history.js';
import type { Height } from '../../protocol/types.js';
import { floorOf } from '../layout/chain-state.js';
import type { Pair } from './compare.js';
import type { Draft } from './draft.js';
import { sourceEnded } from '../errors.js';
import { SEGMENT_BYTES, shortHash } from '../layout/files.js';
import { encodeEntries, historyFile, inSpans, type HistoryEntry } from '../layout/history.js';
import { headOf, heldOf, missingHistoryOf, missingOf, neverSaved } from '../catalog/holdings.js';
import { addRange, gapsIn, rangeAt, within, type Range } from '../ranges.js';
import { BlockRun } from '../layout/segments.js';

/** A part of this size is worth a request of its own. */
const OWN_FILE_BYTES = 1024 ** 2;

export interface Copying {
  draft: Draft;
  /** Another writer keeps the backup fresh, so only gaps are filled. */
  onlyGaps: boolean;
  /** Even small parts get files of their own. */
  ownFiles: boolean;
  nowMs: number;
  copied(blocks: number, bytes: number): void;
}

/** The blocks of the source that the backup lacks. What was pruned is not written again. */
export function lackingOf({ source, chain }: Pair, { onlyGaps }: Pick<Copying, 'onlyGaps'>): Range[] {
  const to = onlyGaps ? Math.min(source.head, headOf(chain)) : source.head;
  return gapsIn(heldOf(chain), Math.max(source.first, floorOf(chain)), to);
}

/** `onceSavedTo`: this writer has seen the backup go up to here, so a gap below is a loss. */
export async function copyBlocks(pair: Pair, copying: Copying, onceSavedTo: Height): Promise<void> {
  const { source, chain } = pair;
  const lacking = lackingOf(pair, copying);
  if (!source.isBackfilling) await noteKeysAboveLoss(pair, copying.draft);
  if (lacking.length === 0) return;
  if (!source.isBackfilling) await noteBeginning(pair, copying.draft, onceSavedTo);
  const last = headOf(chain);
  // Also where the beginning is known already: a spare record keeps that, and not what the lost rounds left out.
  if (lacking[0]!.from > last + 1)
    copying.draft.update(chain, { skipped: [{ from: last + 1, to: lacking[0]!.from - 1 }] });
  try {
    for (const range of within(lacking, 1, last)) await copyRange(pair, range, copying, { isNew: false });
    for (const range of within(lacking, last + 1, Infinity)) await copyRange(pair, range, copying, { isNew: true });
  } catch (error) {
    // A sequencer with --keep and without --backup does not wait for this reader.
    if (!(error instanceof BlockTrimmed) || error.firstHeight <= source.first || error.firstHeight > source.head)
      throw error;
    pair.source = { ...source, first: error.firstHeight };
    await copyBlocks(pair, copying, onceSavedTo);
  }
}

async function noteBeginning({ source, chain }: Pair, draft: Draft, onceSavedTo: Height): Promise<void> {
  const { first } = source;
  if (first <= floorOf(chain) || chain.begins.some((one) => one.first === first)) return;
  const last = first - 1 > headOf(chain) ? Math.max(headOf(chain), onceSavedTo) : undefined;
  const unsaved = rangeAt(neverSaved(chain), first - 1);
  const after = unsaved ? unsaved.from - 1 : last;
  if (after !== undefined) draft.begin(chain, { first, after, keysWholeAt: await source.keysWholeAt(first) });
}

/** The loss stays damage. But only a store that begins right above it can say that it holds no remembered key. */
async function noteKeysAboveLoss({ source, chain }: Pair, draft: Draft): Promise<void> {
  const { first, head } = source;
  if (first > head || !rangeAt(missingOf(chain), first - 1) || chain.begins.some((one) => one.first === first)) return;
  draft.begin(chain, { first, after: first - 1, keysWholeAt: await source.keysWholeAt(first) });
}

/** One segment is compressed and written while the next is read. They appear in order, so that no gap is left. */
async function copyRange(
  { source, chain }: Pair,
  { from, to }: Range,
  { draft, ownFiles, copied }: Copying,
  { isNew }: { isNew: boolean },
): Promise<void> {
  const { target, log } = draft.catalog;
  const mayFile = chain.blocks.filedTo === chain.blocks.last;
  let isFiled = !isNew || log === undefined || (mayFile && ownFiles);
  let writing: Promise<void> = Promise.resolve();
  const save = async (run: BlockRun): Promise<void> => {
    const { folder, plain } = run;
    const blocks = { last: run.to, ends: shortHash(run.hash), lastMs: run.timestamp, filedTo: 0 };
    const count = run.to - run.from + 1;
    isFiled ||= mayFile && (run.weight >= SEGMENT_BYTES || plain.length >= OWN_FILE_BYTES);
    if (!isFiled) {
      await draft.add({ folder, track: 'blocks', from: run.from, to: run.to, ends: blocks.ends, plain }, { blocks });
      return copied(count, plain.length);
    }
    await draft.publishNotes();
    const earlier = writing;
    writing = Promise.all([run.segment(), earlier]).then(async ([{ name, bytes }]) => {
      await target.write(name, bytes);
      addRange(chain.filed.blocks, run);
      if (isNew) chain.lastFrom = run.from;
      draft.update(chain, { blocks: { ...blocks, filedTo: isNew ? run.to : 0 } });
      copied(count, bytes.length);
    });
    // Its failure is thrown where it is awaited, below or with the next segment.
    writing.catch(() => undefined);
    await earlier;
  };
  let run: BlockRun | undefined;
  let next = from;
  try {
    for await (const block of source.read(from, to)) {
      run ??= new BlockRun(chain.folder, block);
      run.add(block);
      next++;
      if (run.weight < SEGMENT_BYTES) continue;
      await save(run);
      run = undefined;
    }
    if (run) await save(run);
  } finally {
    await writing;
  }
  if (next <= to) throw sourceEnded(chain.lane, next);
}

/** Only layout 2 has a history. It follows the blocks as far as the replicas have agreed on it. */
export async function copyHistory({ source, chain }: Pair, { draft, onlyGaps, nowMs }: Copying): Promise<void> {
  const { history } = source;
  const { target, log } = draft.catalog;
  if (history === undefined || log === undefined) return;
  const { agreed, revision } = history.mark();
  const saved = chain.history;
  const first = Math.max(source.first, floorOf(chain));
  const last = Math.min(agreed, source.head, headOf(chain));
  const isRevised = revision > saved.revision;
  // The records that replace the saved ones are not all agreed yet.
  if (isRevised && last < saved.last) return;
  const file = async (range: Range, plain: Buffer): Promise<void> => {
    const { name, bytes } = await historyFile(chain.folder, range, plain);
    await draft.publishNotes();
    await target.write(name, bytes);
    addRange(chain.filed.history, range);
  };
  const again = isRevised ? [{ from: saved.first, to: saved.last }] : missingHistoryOf(chain);
  for (const range of within(again, first, last).flatMap(inSpans))
    await file(range, entriesIn(history, range, { nowMs, withdraws: isRevised }));
  if (isRevised) draft.update(chain, { history: { ...saved, revision } });
  if (onlyGaps) return;
  for (const range of inSpans({ from: Math.max(first, saved.last + 1), to: last })) {
    const plain = entriesIn(history, range, { nowMs, withdraws: false });
    const before = chain.history;
    const isFirst = before.last === 0 || range.from > before.last + 1;
    const grown = { ...before, first: isFirst ? range.from : before.first, last: range.to };
    if (before.filedTo === before.last && plain.length >= OWN_FILE_BYTES) {
      await file(range, plain);
      draft.update(chain, { history: { ...grown, filedTo: range.to } });
    } else await draft.add({ folder: chain.folder, track: 'history', ...range, plain }, { history: grown });
  }
}

function entriesIn(
  history: HistoryReader,
  { from, to }: Range,
  { nowMs, withdraws }: { nowMs: number; withdraws: boolean },
): Buffer {
  const entries: HistoryEntry[] = [];
  const recordAt = readingAhead(history, to);
  for (let height = from; height <= to; height++) {
    const record = recordAt(height);
    if (record || withdraws)
      entries.push({ height, savedAtMs: nowMs, record: record ? encodeHistoryRecord(record) : Buffer.alloc(0) });
  }
  return encodeEntries(entries);
}

// Finds the earlier runs whose committed lines an input repeats. The keys of an input change with its content and are
// forgotten in time, so only the state files show that a corrected, grown or old input would be committed twice.
import { createHash } from 'node:crypto';
import { SeqError } from '../../core/errors/errors.js';
import { readItems, type RawItem } from '../../core/submit/item-reader.js';
import type { ResumeState } from '../../core/submit/state-files.js';
import type { FoundChain } from '../../core/submit/submit.js';

type Chunks = AsyncIterable<Buffer>;

/** How many accepted items a state records, to recognise the input after some of its lines were changed. */
export const SAMPLE_ITEMS = 64;
/** So many equal items are no coincidence. */
export const MIN_COMMON_ITEMS = 16;
/** The sample of an edited input is looked for among its first items, because lines may have been inserted. */
const EDIT_SEARCH_ITEMS = 4 * SAMPLE_ITEMS;
const SAMPLE_SEARCH_ITEMS = 10_000;
const SAMPLE_SEARCH_BYTES = 64 * 1024 * 1024;
const NEWLINE = 0x0a;

/** A byte-order mark and a CR at the end do not count, because converting a file does not make its lines new. */
export function itemDigest(data: Buffer): string {
  const text = data.toString('latin1').replace(/^\xef\xbb\xbf|\r$/g, '');
  return createHash('sha256').update(text, 'latin1').digest('hex').slice(0, 16);
}

/** The states with whose committed bytes the input begins, the longest first. */
export async function findPrefixes(states: readonly ResumeState[], input: () => Chunks): Promise<ResumeState[]> {
  const pending = states.filter(({ items }) => items > 0).sort((a, b) => b.bytes - a.bytes);
  if (pending.length === 0) return [];
  const hash = createHash('sha256');
  const found: ResumeState[] = [];
  const check = (state: ResumeState, nextByte: number | undefined): void => {
    // `12` does not repeat the line `1`.
    const isOtherLine = state.items === 1 && !state.terminated && nextByte !== undefined && nextByte !== NEWLINE;
    if (!isOtherLine && hash.copy().digest('hex') === state.sha256) found.unshift(state);
  };
  let offset = 0;
  for await (let chunk of input()) {
    while (pending.length > 0 && pending.at(-1)!.bytes < offset + chunk.length) {
      const state = pending.pop()!;
      hash.update(chunk.subarray(0, state.bytes - offset));
      chunk = chunk.subarray(state.bytes - offset);
      offset = state.bytes;
      check(state, chunk[0]);
    }
    if (pending.length === 0) break;
    hash.update(chunk);
    offset += chunk.length;
  }
  for (const state of pending) if (state.bytes === offset) check(state, undefined);
  return found;
}

/**
 * The states of runs in which the application refused lines, and whose first accepted lines the input has in the same
 * order. Such a run went on after those lines, so the corrected input does not begin with its bytes.
 */
export async function findCorrected(states: readonly ResumeState[], input: () => Chunks): Promise<ResumeState[]> {
  const searches = states.flatMap((state) =>
    state.hasRefusals && !state.binary && state.sample?.length ? { state, missing: [...state.sample] } : [],
  );
  if (searches.length === 0) return [];
  const start = firstBytes(input(), SAMPLE_SEARCH_BYTES);
  for await (const items of readItems(start, { binary: false, firstNumber: 1, limitOf: () => Infinity })) {
    for (const { data } of items) {
      const digest = itemDigest(data);
      for (const { missing } of searches) if (missing[0] === digest) missing.shift();
    }
    if (items.at(-1)!.number >= SAMPLE_SEARCH_ITEMS) break;
  }
  return searches.flatMap(({ state, missing }) => (missing.length === 0 ? state : []));
}

/** Whether the last line that the run committed had no newline, and is longer in the input. */
export async function hasLastLineGrown({ terminated, bytes }: ResumeState, input: () => Chunks): Promise<boolean> {
  if (terminated) return false;
  let offset = 0;
  for await (const chunk of input()) {
    if (bytes < offset + chunk.length) return chunk[bytes - offset] !== NEWLINE;
    offset += chunk.length;
  }
  return false;
}

/**
 * The states of runs that share a substantial beginning with the input, and how many items they are known to share.
 * That is MIN_COMMON_ITEMS, most of the run, or all of the input. One line is never enough, because it may be a header.
 */
export async function findCommonStarts(
  states: readonly ResumeState[],
  input: () => Chunks,
  binary: boolean,
): Promise<Map<ResumeState, number>> {
  let matching = states.filter(({ items }) => items > 1);
  const found = new Map<ResumeState, number>();
  if (matching.length === 0) return found;
  let count = 0;
  for await (const { data, number } of firstItems(input, binary)) {
    const digest = itemDigest(data);
    matching = matching.filter(({ sample }) => sample?.[number - 1] === digest);
    count = number;
    for (const state of matching)
      if (count === MIN_COMMON_ITEMS || (count > 1 && 2 * count > state.items)) found.set(state, count);
    if (matching.length === 0 || count === MIN_COMMON_ITEMS) return found;
  }
  if (count > 1) for (const state of matching) found.set(state, count);
  return found;
}

/**
 * The states of runs of which the input is an edited version, and how many items they are known to share. It has more
 * than half of the sample, in the same order. Equal lines count once, so that two inputs with few different lines are
 * not mistaken for each other. Under another path, a few common lines are not enough.
 */
export async function findEdited(
  states: readonly ResumeState[],
  input: () => Chunks,
  { path, binary }: Pick<ResumeState, 'path' | 'binary'>,
): Promise<Map<ResumeState, number>> {
  const searches = states.flatMap((state) => {
    const { sample = [] } = state;
    const minItems = path !== '' && state.path === path ? 2 : MIN_COMMON_ITEMS;
    const needed = Math.max(minItems, Math.floor(sample.length / 2) + 1);
    const distinct = [...new Set(sample)];
    return distinct.length >= needed ? { state, distinct, needed } : [];
  });
  const found = new Map<ResumeState, number>();
  if (searches.length === 0) return found;
  const digests = new Set<string>();
  for await (const { data, number } of firstItems(input, binary)) {
    digests.add(itemDigest(data));
    if (number === EDIT_SEARCH_ITEMS) break;
  }
  const positions = new Map([...digests].map((digest, at) => [digest, at]));
  for (const { state, distinct, needed } of searches) {
    const shared = longestRisingLength(distinct.flatMap((digest) => positions.get(digest) ?? []));
    if (shared >= needed) found.set(state, shared);
  }
  return found;
}

/** The length of the longest increasing subsequence. */
function longestRisingLength(values: readonly number[]): number {
  const lowestEnds: number[] = [];
  for (const value of values) {
    const at = lowestEnds.findIndex((end) => end >= value);
    lowestEnds[at < 0 ? lowestEnds.length : at] = value;
  }
  return lowestEnds.length;
}

async function* firstItems(input: () => Chunks, binary: boolean): AsyncGenerator<RawItem> {
  const start = firstBytes(input(), SAMPLE_SEARCH_BYTES);
  try {
    for await (const items of readItems(start, { binary, firstNumber: 1, limitOf: () => Infinity })) yield* items;
  } catch (error) {
    // The preview may end inside a frame.
    if (!(error instanceof SeqError && error.code === 'FRAME_TRUNCATED')) throw error;
  }
}

async function* firstBytes(chunks: Chunks, maxBytes: number): AsyncGenerator<Buffer> {
  let bytes = 0;
  for await (const chunk of chunks) {
    yield chunk;
    if ((bytes += chunk.length) >= maxBytes) return;
  }
}

/** Whether the sequencer still has the key of every line that the run may have committed. */
export function areKeysRemembered(
  { first, unconfirmed }: Pick<ResumeState, 'first' | 'unconfirmed'>,
  window: FoundChain['dedupWindow'],
  nowMs: number,
): boolean {
  if (!window) return true;
  return first
    ? first.height > window.evictedHeight
    : unconfirmed.every(({ sentAtWallMs }) => nowMs - sentAtWallMs < window.lengthMs);
}

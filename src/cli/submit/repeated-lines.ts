// Finds the earlier runs whose committed lines an input repeats. The keys of an input change with its content and are
// forgotten in time, so only the state files show that a corrected, grown or old input would be committed twice.
import { createHash } from 'node:crypto';
import { readItems } from '../../core/submit/item-reader.js';
import type { ResumeState } from '../../core/submit/state-files.js';
import type { FoundChain } from '../../core/submit/submit.js';

type Chunks = AsyncIterable<Buffer>;

/** How many accepted items a state records, to recognise the input after its refused lines were corrected. */
export const SAMPLE_ITEMS = 16;
const SAMPLE_SEARCH_ITEMS = 10_000;
const SAMPLE_SEARCH_BYTES = 64 * 1024 * 1024;
const NEWLINE = 0x0a;

export function itemDigest(data: Buffer): string {
  return createHash('sha256').update(data).digest('hex').slice(0, 16);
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

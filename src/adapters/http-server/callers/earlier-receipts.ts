// What the chain shows of the traffic before this process started. A restart may be what has locked the callers out.
import { itemCountOf } from '../../../core/format/chain/items.js';
import type { SequencerApi } from '../../../core/ports/ports.js';

const MAX_READS = 64;
const MAX_AGE_MS = 600_000;
/** Blocks that are closer together than this are sampled. */
const MIN_SPACING_MS = 500;

/** The ages of recent blocks with items, the oldest first. */
export function recentItemAgesMs(api: Pick<SequencerApi, 'status' | 'block'> | undefined, wallMs: number): number[] {
  const ages: number[] = [];
  let height = api?.status().height ?? 0;
  let previousAgeMs = -Infinity;
  for (let reads = 0, stride = 1; reads < MAX_READS && height > 0; reads++, height -= stride) {
    const block = readBlock(api!, height);
    if (block === undefined || wallMs - block.timestamp > MAX_AGE_MS) break;
    const ageMs = Math.max(0, wallMs - block.timestamp);
    if (itemCountOf(block.data) > 0) ages.unshift(ageMs);
    if (ageMs - previousAgeMs < MIN_SPACING_MS) stride *= 2;
    previousAgeMs = ageMs;
  }
  return ages;
}

function readBlock(api: Pick<SequencerApi, 'block'>, height: number): ReturnType<SequencerApi['block']> {
  try {
    return api.block(height);
  } catch {
    // A damaged store is reported elsewhere, and must not change the response that is being counted.
    return undefined;
  }
}

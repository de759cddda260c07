// Lets a read of old blocks begin without following the hash chain up to the nodes first (docs/PROTOCOL.md section 7).
// An archive holds a single chain. So one that has the anchor is trusted for the hashes of earlier blocks, which then
// anchor short ranges. The last range ends at the original anchor, so a complete read still checks every link.
import {
  BlockSource,
  BlockUnavailable,
  type AnchoredRange,
  type BlockSourceOptions,
} from '../block-source/block-source.js';
import type { Hash, Height } from '../protocol/types.js';

const FIRST_RANGE_BLOCKS = 16;

/** Splits `range` into consecutive ranges that double in length. Without a trusted archive, it yields the rest. */
export async function* splitAtCheckpoints(
  source: BlockSource,
  range: AnchoredRange,
  options: BlockSourceOptions,
): AsyncGenerator<AnchoredRange> {
  const { last = range.to } = range;
  let { from } = range;
  for (let length = FIRST_RANGE_BLOCKS; from <= last; length *= 2) {
    const to = Math.min(last, from + length - 1);
    const anchor = to + length < range.to ? await findHash(source, to, range, options) : undefined;
    if (anchor === undefined) return yield { ...range, from };
    yield { from, to, anchor };
    from = to + 1;
  }
}

/** The hash at `height` in an archive that also has the anchor. */
async function findHash(
  source: BlockSource,
  height: Height,
  { to, anchor }: Pick<AnchoredRange, 'to' | 'anchor'>,
  options: BlockSourceOptions,
): Promise<Hash | undefined> {
  const trusted = await source.find(to, ({ hash }) => hash === anchor);
  if (trusted === undefined) return undefined;
  const archive = new BlockSource([trusted.copy], options);
  try {
    return (await archive.readUnanchored(height)).hash;
  } catch (error) {
    if (!(error instanceof BlockUnavailable)) throw error;
    // A store with --keep starts higher. Its first block then identifies the archive that has the older ones.
    const firstHeight = error.trimmed?.firstHeight ?? 0;
    const first = firstHeight > height && firstHeight <= to ? await archive.find(firstHeight, () => true) : undefined;
    return first && findHash(source, height, { to: firstHeight - 1, anchor: first.block.parent }, options);
  }
}

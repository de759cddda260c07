// The heights at which recoveries may have cut a lane's chain (docs/PROTOCOL.md section 8). A consumer whose cursor
// was lost continues from one of them. No rule of consensus depends on them. Pure.
import type { AgreedSettings } from '../../protocol/configuration.js';
import { beginningOf, generationBegun } from '../../protocol/provenance.js';
import type { Height } from '../../protocol/types.js';
import { losslessSince } from './generation.js';

/** `generation` began with the block after `height`, and the generation before it may have had other blocks there. */
interface Rewind {
  generation: number;
  height: Height;
}

type History = Pick<AgreedSettings, 'began' | 'lossless' | 'rewinds'>;

const MAX_REWINDS = 16;
const REWIND = /^(\d{1,10})@(\d{1,15})$/;

/** The setting `rewinds` for the next generation, whose `began` replaces that of `settings`. */
export function carryRewinds(settings: History): Pick<History, 'rewinds'> {
  const rewinds = listRewinds(settings);
  if (rewinds.length === 0) return {};
  // The oldest are merged, because a height that is too low only repeats items, and a missing one would skip them.
  const oldest = rewinds.splice(0, Math.max(1, rewinds.length - MAX_REWINDS + 1));
  const merged = { generation: oldest.at(-1)!.generation, height: minHeightOf(oldest) };
  return { rewinds: [merged, ...rewinds].map(({ generation, height }) => `${generation}@${height}`).join() };
}

/**
 * The height up to which the chain still has the ancestors of a lost block. `validIn` is a generation whose chain had
 * the consumer's cursor, so only a later recovery can have lost it. Undefined if no recovery explains the loss.
 */
export function findCommonHeight(settings: History, lostHeight: Height, validIn: number): Height | undefined {
  const below = listRewinds(settings).filter(({ height }) => height < lostHeight);
  const later = below.filter(({ generation }) => generation > validIn);
  return below.length === 0 ? undefined : minHeightOf(later.length > 0 ? later : below);
}

/** Oldest first. */
function listRewinds(settings: History): Rewind[] {
  const earlier = (settings.rewinds ?? '').split(',').flatMap((text) => {
    const [, generation, height] = REWIND.exec(text) ?? [];
    return height === undefined ? [] : { generation: Number(generation), height: Number(height) };
  });
  const generation = generationBegun(settings);
  const { height } = beginningOf(generation, settings.began)!;
  // A lane that was created in this generation may replace one that any earlier recovery has lost.
  const isLossless = height > 0 && losslessSince(generation, settings.lossless) < generation;
  return generation === 1 || isLossless ? earlier : [...earlier, { generation, height }];
}

function minHeightOf(rewinds: readonly Rewind[]): Height {
  return Math.min(...rewinds.map(({ height }) => height));
}

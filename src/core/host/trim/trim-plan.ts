// Where does `--keep` cut the chains of a store (docs/DISK.md)? A count and an age hold for each lane. A size
// holds for the whole store, and the oldest blocks of all lanes go first. It reads headers, and changes nothing.
import type { ChainStore } from '../../ports/ports.js';
import type { Bound } from '../../ports/trimmed.js';
import type { Height } from '../../protocol/types.js';

export type { Bound };

export interface ChainToTrim {
  store: Pick<ChainStore, 'first' | 'head' | 'header'>;
  /** No cut goes above this block. */
  neededFrom(): Height;
  /** The present, in the time of its blocks. */
  nowMs: number;
}

export interface TrimPoint {
  /** The new first block. */
  first: Height;
  /** The bound asks for more than may be removed. */
  isHeld: boolean;
  /** So much more that the operator must hear of it. */
  isOver: boolean;
}

/** A trim costs a sync, so it waits until this share of the bound can go, or at most this much. */
const STEP = { share: 0.02, blocks: 1000, ms: 60_000, bytes: 16 * 1024 * 1024 };
/** A store that exceeds its bound by less than this factor keeps it. */
const TOLERANCE = 1.1;
/** One plan for a size reads at most this many headers. */
const MOST_BLOCKS = 20_000;
/** A block's header and keys in the store's tables. An estimate: the next plan corrects it. */
const BLOCK_BYTES = 150;
/** Lanes lose their blocks by turns, each turn this share of the time that the store spans. */
const TURN_SHARE = 0.01;

/** One cut for each chain. `usedBytes`: of the whole store. */
export function planTrim(bound: Bound, chains: readonly ChainToTrim[], usedBytes: () => number): TrimPoint[] {
  const step = Math.min(STEP[bound.unit], Math.ceil(bound.amount * STEP.share));
  if (bound.unit === 'bytes') return cutToSize(bound.amount, step, chains, usedBytes());
  if (bound.unit === 'blocks') return chains.map((chain) => cutToCount(bound.amount, step, chain));
  const cuts = chains.map((chain) => cutToAge(bound.amount, step, chain));
  // The nodes retain the few blocks of a quiet lane for years. That is no reason to warn.
  const overBytes = cuts.reduce((sum, cut, at) => sum + (cut.isOver ? bytesFrom(chains[at]!, cut.first) : 0), 0);
  const matters = overBytes > STEP.bytes && overBytes > usedBytes() * (TOLERANCE - 1);
  return matters ? cuts : cuts.map((cut) => ({ ...cut, isOver: false }));
}

/** An estimate from three blocks. */
function bytesFrom({ store }: ChainToTrim, first: Height): number {
  const { height } = store.head();
  const sizes = [first, Math.floor((first + height) / 2), height].map((at) => store.header(at)?.size ?? 0);
  return (height - first + 1) * (Math.max(...sizes) + BLOCK_BYTES);
}

/** The share of a count or an age by which a lane grows between two trims. */
export function trimStepFraction({ unit, amount }: Bound): number {
  return Math.min(STEP[unit] / amount, STEP.share);
}

const uncut = ({ store }: ChainToTrim): TrimPoint => ({ first: store.first(), isHeld: false, isOver: false });
const timeOf = ({ store }: ChainToTrim, height: Height): number => store.header(height)?.timestamp ?? Infinity;
const highestCut = (chain: ChainToTrim): Height =>
  Math.max(chain.store.first(), Math.min(chain.neededFrom(), chain.store.head().height));

function cutToCount(blocks: number, step: number, chain: ChainToTrim): TrimPoint {
  const { height } = chain.store.head();
  const wanted = height - blocks + 1;
  if (wanted - chain.store.first() < step) return uncut(chain);
  const first = Math.min(wanted, highestCut(chain));
  return { first, isHeld: first < wanted, isOver: height - first + 1 > blocks * TOLERANCE };
}

function cutToAge(ms: number, step: number, chain: ChainToTrim): TrimPoint {
  const cutoff = chain.nowMs - ms;
  if (timeOf(chain, chain.store.first()) > cutoff - step) return uncut(chain);
  let low = chain.store.first();
  let high = highestCut(chain);
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (timeOf(chain, middle) < cutoff) low = middle + 1;
    else high = middle;
  }
  // Judged by the newest block: a lane that rests has old blocks that no setting could remove.
  const isOver = chain.store.head().timestamp - timeOf(chain, low) > ms * TOLERANCE;
  return { first: low, isHeld: timeOf(chain, low) < cutoff, isOver };
}

function cutToSize(bytes: number, step: number, chains: readonly ChainToTrim[], used: number): TrimPoint[] {
  if (used <= bytes) return chains.map(uncut);
  const lanes = chains.map((chain) => ({ chain, first: chain.store.first(), highest: highestCut(chain) }));
  const newest = Math.max(...chains.map(({ store }) => store.head().timestamp));
  let left = used;
  let blocks = 0;
  const goesOn = (): boolean => left > bytes - step && blocks < MOST_BLOCKS;
  for (let open = lanes; goesOn() && (open = open.filter(({ first, highest }) => first < highest)).length > 0;) {
    const oldest = Math.min(...open.map(({ chain, first }) => timeOf(chain, first)));
    const until = oldest + Math.max(0, newest - oldest) * TURN_SHARE;
    for (const lane of open)
      for (; lane.first < lane.highest && goesOn(); lane.first++, blocks++) {
        const header = lane.chain.store.header(lane.first)!;
        if (header.timestamp > until) break;
        left -= header.size + BLOCK_BYTES;
      }
  }
  const isOver = goesOn() && left > bytes * TOLERANCE;
  return lanes.map(({ first, highest }) => ({ first, isHeld: first === highest, isOver }));
}

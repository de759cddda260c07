// Names both sides wherever a plan sees a chain besides the one that it keeps, and what each choice loses
// (docs/PROTOCOL.md section 8, "Ranking chains"). It decides nothing. Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { namesText } from '../../text/names-text.js';
import { describeRosterStore } from '../../nodes/records/roster-heartbeats.js';
import type { Fork } from '../../protocol/roster.js';
import type { Hash, Height } from '../../protocol/types.js';
import type { Candidate } from './choose-chain.js';
import { blockText, hashAt, topOf, type Chain } from './evidence.js';

interface Side {
  /** The nodes and stores that have blocks of this side only, as a sentence names them. */
  holders: string[];
  /** The ids of those stores' sequencers. */
  sequencers: string[];
  height: Height;
  hash: Hash;
}

export interface Difference {
  /** The first height at which the chains differ. Without `isExact`, they may differ lower, too. */
  heightFrom: Height;
  isExact: boolean;
}

export interface TwoChains extends Difference {
  kept: Side;
  dropped: Side;
}

/** Undefined if no height that both chains show has different blocks. */
export function firstDifference(own: Chain, chain: Chain): Difference | undefined {
  const first = [{ height: own.floor, hash: own.floorHash }, ...own.links].find(
    ({ height, hash }) => height > 0 && (hashAt(chain, height) ?? hash) !== hash,
  );
  if (first === undefined) return undefined;
  const agreesBelow = first.height > own.floor && hashAt(chain, first.height - 1) !== undefined;
  return { heightFrom: first.height, isExact: first.height === 1 || agreesBelow };
}

/** One entry for each chain among `others`, which are the candidates that are not on `chain`. */
export function twoChainsOf(
  chain: Chain,
  { all, others }: { all: readonly Candidate[]; others: readonly Candidate[] },
  fork: Fork | undefined,
): TwoChains[] {
  const top = topOf(chain);
  const withKept = (difference: Difference, dropped: Side): TwoChains => {
    const lowest = Math.min(difference.heightFrom, top.height);
    const holders = all.filter((one) => isOn(chain, one) && topOf(one.chain).height >= lowest);
    return { ...difference, kept: sideOf(top, holders), dropped };
  };
  const found: TwoChains[] = [];
  // The candidate that shows the most of a chain stands for it.
  let rest = others.toSorted((a, b) => topOf(b.chain).height - topOf(a.chain).height || a.chain.floor - b.chain.floor);
  for (let [first] = rest; first !== undefined; [first] = rest) {
    const own = first.chain;
    const head = topOf(own);
    const holders = rest.filter((one) => isOn(own, one));
    rest = rest.filter((one) => !holders.includes(one));
    const unseen =
      hashAt(own, top.height) === top.hash
        ? { heightFrom: top.height + 1, isExact: true }
        : { heightFrom: Math.min(head.height, top.height), isExact: false };
    found.push(withKept(firstDifference(own, chain) ?? unseen, sideOf(head, holders)));
  }
  // The sequencer that has reported a fork has exited, so its store is usually not among the candidates.
  if (fork === undefined || [chain, ...others.map((one) => one.chain)].some((one) => hasBlock(one, fork.head)))
    return found;
  const dropped = { holders: [describeRosterStore(fork.store)], sequencers: [fork.store.name], ...fork.head };
  return [...found, withKept({ heightFrom: fork.height, isExact: fork.isExact }, dropped)];
}

export function twoChainsText({ lane, heightFrom, isExact, kept, dropped }: TwoChains & { lane: string }): string {
  const from = `${heightFrom}${isExact ? '' : ' or lower'}`;
  const blocksOf = ({ height }: Side): string => {
    if (height < heightFrom) return 'no block';
    return height === heightFrom && isExact ? `block ${height}` : `blocks ${from} to ${height}`;
  };
  const nameOf = (side: Side): string => `${namesText(side.holders)}, with the head ${blockText(side)}`;
  return (
    `${lane === DEFAULT_LANE ? 'The' : `In lane ${lane}, the`} chains differ from height ${from}. This plan keeps ` +
    `the chain of ${nameOf(kept)}. It loses ${blocksOf(dropped)} of the chain of ${nameOf(dropped)}. ` +
    `Keeping that one would lose ${blocksOf(kept)} of the first.`
  );
}

function hasBlock(chain: Chain, { height, hash }: { height: Height; hash: Hash }): boolean {
  return hashAt(chain, height) === hash;
}

function isOn(chain: Chain, one: Candidate): boolean {
  return hasBlock(chain, topOf(one.chain));
}

function sideOf({ height, hash }: { height: Height; hash: Hash }, holders: readonly Candidate[]): Side {
  return {
    holders: holders.map(({ id, store }) => (store ? `the store of ${store.seat?.name ?? id}` : `node ${id}`)),
    sequencers: holders.flatMap(({ id, store }) => (store ? (store.seat?.name ?? store.owner ?? id) : [])),
    height,
    hash,
  };
}

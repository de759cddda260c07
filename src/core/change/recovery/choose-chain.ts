// Chooses the chain with which a lane goes on (docs/PROTOCOL.md section 8, "Ranking chains"), and the part of it that
// the nodes get. Pure. Invariant: a chain that a later generation has abandoned never wins, however long it is.
import { DEFAULT_LIMITS } from '../../timings/config.js';
import { generationOf } from '../../format/chain/generation.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import {
  beginningOf,
  generationTime,
  hasAbandonedBlocks,
  isEarlier,
  type Provenance,
} from '../../protocol/provenance.js';
import type { Fork } from '../../protocol/roster.js';
import { hashAt, topOf, type AnsweringNode, type Chain, type Retention, type StoreEvidence } from './evidence.js';

/** A chain that a node or a store shows. */
export interface Candidate {
  id: string;
  chain: Chain;
  provenance: Provenance;
  /** The configuration that its node or store knows. */
  config?: string | undefined;
  /** Absent: a node shows it. */
  store?: StoreEvidence;
}

export interface Chosen {
  chain: Chain;
  /** The node and the store that showed the chain, or ''. They are asked first for its payloads. */
  source: { node: string; store: string };
}

/** What Redis stores for each block besides its payload. */
const ENTRY_BYTES = 300;
/** The share of `maxmemory` that a recovery fills. The first blocks of the next leader need room, too. */
const FILLED = 0.9;

export function candidatesOf(nodes: readonly AnsweringNode[], stores: readonly StoreEvidence[]): Candidate[] {
  return [
    ...nodes.flatMap(({ id, chain, view }) =>
      chain ? { id, chain, provenance: provenanceOfNode(view, chain), config: view.config } : [],
    ),
    ...stores.flatMap((store) => {
      const { id, chain, provenance = { generation: generationOf(store.cluster) } } = store;
      return chain ? { id, chain, provenance, config: store.config, store } : [];
    }),
  ];
}

/** A node is admitted to a generation only with that generation's chain. */
function provenanceOfNode({ cluster, config, pending, admission }: AnsweringNode['view'], chain: Chain): Provenance {
  const generation = generationOf(cluster);
  const settings = parseConfiguration(config)?.settings;
  const beginning = beginningOf(generation, settings?.began)?.height ?? 0;
  const isWhole = pending === '' && admission !== 'damaged' && topOf(chain).height >= beginning;
  return settings && isWhole ? { generation, timeUs: String(generationTime(generation, settings)) } : { generation };
}

/**
 * Whether a later generation has gone on without the head of `one`. A chain that is seen to continue the later one is
 * not abandoned: nothing contradicts it, and its sequencer would write those blocks back (NODES_SET_BACK). The
 * exception is a chain that an operator gave up with its gap.
 */
export function isAbandoned(one: Candidate, all: readonly Candidate[]): boolean {
  return all.some((other) => {
    const top = topOf(other.chain);
    if (other.provenance.timeUs === undefined) return false;
    if (hashAt(one.chain, top.height) === top.hash) {
      const { abandoned } = parseConfiguration(other.config ?? '')?.settings ?? {};
      // An abandoned store may have the setting too, so the setting alone proves nothing.
      const isGivenUp = ({ provenance, chain }: Candidate): boolean =>
        hasAbandonedBlocks(provenance, topOf(chain).height, abandoned);
      return isGivenUp(one) && !isGivenUp(other);
    }
    return isEarlier(one.provenance, other.provenance) || seemsEarlier(one, other);
  });
}

/** Not certain, so the plan has a doubt about it. */
function seemsEarlier({ provenance: own, chain }: Candidate, later: Candidate): boolean {
  const { provenance: other, store } = later;
  // It began earlier, so it does not come from the other one. `--keep` may have removed every height that both had.
  if (own.timeUs !== undefined) return BigInt(own.timeUs) < BigInt(other.timeUs!);
  if (!differ(chain, later.chain)) return false;
  // The head of a node may be a block that was never committed.
  return own.generation < other.generation || (own.generation === other.generation && store !== undefined);
}

function differ(one: Chain, other: Chain): boolean {
  const height = Math.min(topOf(one).height, topOf(other).height);
  const hashes = [hashAt(one, height), hashAt(other, height)];
  return !hashes.includes(undefined) && hashes[0] !== hashes[1];
}

/**
 * Of the chains that are not abandoned and can be read, the one with the highest top. At equal height a store's chain
 * wins (it is committed), otherwise the highest epoch, as in a promotion.
 */
export function chooseChain(all: readonly Candidate[]): Chosen | null {
  const readable = all.filter(({ store }) => !store?.isHeadOnly);
  // Among equal candidates, the one with the longest range wins.
  const [best] = readable
    .filter((one) => !isAbandoned(one, all))
    .sort((a, b) => {
      const x = topOf(a.chain);
      const y = topOf(b.chain);
      return (
        y.height - x.height ||
        Number(b.store !== undefined) - Number(a.store !== undefined) ||
        y.epoch - x.epoch ||
        a.chain.floor - b.chain.floor ||
        (a.id < b.id ? -1 : 1)
      );
    });
  if (best === undefined) return null;
  if (!best.store) return { chain: best.chain, source: { node: best.id, store: '' } };
  // A store shows only its newest blocks here. The blocks below come from a node whose chain it continues.
  const { floor, floorHash, links } = best.chain;
  const below = readable
    .filter((one) => !one.store && one.chain.floor < floor && hashAt(one.chain, floor) === floorHash)
    .sort((a, b) => a.chain.floor - b.chain.floor)[0];
  const chain =
    below === undefined
      ? best.chain
      : {
          ...best.chain,
          floor: below.chain.floor,
          floorHash: below.chain.floorHash,
          links: [...below.chain.links.filter((link) => link.height <= floor), ...links],
        };
  return { chain, source: { node: below?.id ?? '', store: best.id } };
}

/**
 * In a forked lane the operator chooses a side by the stores that are passed. These are the candidates of the chain
 * that is not on the nodes, if only that side was passed. Otherwise they are all candidates, and the later generation
 * wins.
 */
export function chosenSide(all: readonly Candidate[], fork: Fork | undefined): readonly Candidate[] {
  if (fork === undefined) return all;
  const side = all.filter(({ chain }) => hashAt(chain, fork.head.height) === fork.head.hash);
  const given = all.filter(({ store }) => store?.isGiven);
  const isChosen =
    given.some((one) => side.includes(one)) && given.every((one) => one.provenance.timeUs !== fork.timeUs);
  return isChosen ? side : all;
}

/** The stores that have only posted their heads, and hold more than the chosen chain. */
export function outdoing(all: readonly Candidate[], chosen: Chosen | null): StoreEvidence[] {
  const height = chosen === null ? 0 : topOf(chosen.chain).height;
  return all.flatMap((one) =>
    one.store?.isHeadOnly && topOf(one.chain).height > height && !isAbandoned(one, all) ? one.store : [],
  );
}

/** The newest intact blocks that fit the retention and the memory of every node: at least the head. */
export function retained(chain: Chain, room: number, retention: Retention | undefined): Chain {
  const { retainBlocks = Infinity, retainBytes = DEFAULT_LIMITS.retainBytes } = retention ?? {};
  let count = 0;
  let bytes = 0;
  for (const link of chain.links.toReversed()) {
    if (link.isDamaged) break;
    bytes += link.bytes ?? 0;
    if (count > 0 && (count >= retainBlocks || bytes > retainBytes || bytes + count * ENTRY_BYTES > room)) break;
    count += 1;
  }
  const links = chain.links.slice(chain.links.length - count);
  const [first] = links;
  return first === undefined ? chain : { floor: first.height - 1, floorHash: first.parent, links };
}

/** Rounded down to a power of two, so that the plan stays the same until it is confirmed. */
export function roomOn(info: AnsweringNode['view']['info'] | undefined): number {
  const most = Number(info?.['maxmemory'] ?? 0);
  if (!(most > 0)) return Infinity;
  return 2 ** Math.floor(Math.log2(Math.max(1, FILLED * most - Number(info?.['used_memory'] ?? 0))));
}

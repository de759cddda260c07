// Replaces the damaged blocks of a store with intact copies, for one recovery (docs/PROTOCOL.md section 8, "Damaged
// blocks"). Invariant: a replacement has the hash that the next block, or the store's head record, names.
import { namesText } from '../../text/names-text.js';
import type { CommittedBlock, NodePort } from '../../ports/ports.js';
import { nodeCopy } from '../../block-source/block-copies.js';
import { BlockSource, type BlockCopy, type SuppliedBlock } from '../../block-source/block-source.js';
import type { Hash, Height } from '../../protocol/types.js';
import { isAbandoned, type Candidate } from './choose-chain.js';
import { doubt, type Doubt } from './doubts.js';
import { linkOf, topOf, type Chain, type Link, type StoreDamage, type StoreEvidence } from './evidence.js';
import type { StoreBlocks } from './read-store.js';

/** A page may consist of the largest blocks. */
const NODE_TIMEOUT_MS = 10_000;
/** For each store. Replacements are held in memory, because the recovery may empty the node that supplied one. */
const MAX_REPLACED_BYTES = 128 * 1024 * 1024;

/** Every store and node that a recovery has read, with the `preferred` ids first and running sequencers last. */
export function recoverySource(
  blocks: StoreBlocks,
  nodes: readonly NodePort[],
  preferred: readonly string[] = [],
): BlockSource {
  const stores = [...blocks]
    .filter(([, { get }]) => get !== undefined)
    .map(([id, store]): BlockCopy & { id: string } => ({
      id,
      name: `the store of ${id}`,
      *read(from, to) {
        for (let height = from; height <= to; height++) {
          const block = store.get?.(height);
          if (block === undefined) return;
          yield block;
        }
      },
    }));
  const copies = [...stores, ...nodes.map((node) => ({ id: node.id, ...nodeCopy(node, NODE_TIMEOUT_MS) }))];
  copies.sort((a, b) => Number(preferred.includes(b.id)) - Number(preferred.includes(a.id)));
  const running = [...blocks].flatMap(([id, { fetch }]) => (fetch ? { name: `the store of ${id}`, read: fetch } : []));
  return new BlockSource([...copies, ...running]);
}

/**
 * Adds the replacements to `blocks`. A block without a replacement stays in the chain as a damaged link, so that the
 * blocks below it can still be compared with other chains.
 */
export async function replaceDamagedBlocks(
  store: StoreEvidence,
  blocks: StoreBlocks,
  source: BlockSource,
): Promise<StoreEvidence> {
  if (!store.chain?.links.some(({ isDamaged }) => isDamaged)) return store;
  const replacements = new Map<Height, CommittedBlock>();
  const damaged: StoreDamage[] = [];
  const descending: Link[] = [];
  let expected: Hash | undefined = topOf(store.chain).hash;
  let bytes = 0;
  for (const link of store.chain.links.toReversed()) {
    const { height } = link;
    const hash: Hash | undefined = expected;
    if (!link.isDamaged && link.hash === (hash ?? link.hash)) {
      descending.push(link);
      expected = link.parent;
      continue;
    }
    const maySearch: boolean = hash !== undefined && bytes < MAX_REPLACED_BYTES;
    const found: SuppliedBlock | undefined = maySearch
      ? await source.find(height, (block) => block.hash === hash)
      : undefined;
    damaged.unshift({ height, suppliedBy: found?.copy.name });
    expected = found?.block.parent;
    if (found) {
      replacements.set(height, found.block);
      bytes += found.block.data.byteLength;
      descending.push(linkOf(found.block));
    } else if (descending.length > 0) {
      if (hash === undefined) break;
      descending.push({ ...link, hash, isDamaged: true });
    }
  }
  const own = blocks.get(store.id);
  blocks.set(store.id, { ...own, get: (height) => replacements.get(height) ?? own?.get?.(height) });
  const chain = chainFrom(descending.reverse());
  return { ...store, chain, damaged, why: chain ? '' : `its ${blocksAre(damaged)} damaged` };
}

/** The parent of a damaged block is unknown, so such a block can only be the floor of the blocks above it. */
function chainFrom(ascending: readonly Link[]): Chain | null {
  const links = ascending[0]?.isDamaged ? ascending.slice(1) : ascending;
  const [first] = links;
  return first ? { floor: first.height - 1, floorHash: first.parent, links } : null;
}

/** One sentence for each store and each copy that has replaced some of its blocks. */
export function describeDamage(stores: readonly StoreEvidence[]): string[] {
  return stores.flatMap(({ id, damaged = [] }) =>
    [...new Set(damaged.map(({ suppliedBy }) => suppliedBy))].map((supplier) => {
      const subject = blocksAre(damaged.filter(({ suppliedBy }) => suppliedBy === supplier));
      const outcome = supplier ? `${supplier} has an intact copy` : 'no intact copy has been read yet';
      return `${subject} damaged in the store of ${id}, and ${outcome}`;
    }),
  );
}

/**
 * A block without a replacement is not lost while another store has reached its height, because the damaged store is
 * repaired from there after the recovery. A damaged head is always a doubt, because the chain would end below it.
 */
export function damageDoubts(candidates: readonly Candidate[]): Doubt[] {
  const stores = candidates.filter((one) => one.store && !isAbandoned(one, candidates));
  const missingIn = ({ store }: Candidate): StoreDamage[] => store?.damaged?.filter((one) => !one.suppliedBy) ?? [];
  const mayHold = (other: Candidate, height: Height): boolean =>
    topOf(other.chain).height >= height && !missingIn(other).some((one) => one.height === height);
  return stores.flatMap((own) => {
    const lost = missingIn(own).filter(
      ({ height }) => height > topOf(own.chain).height || !stores.some((other) => mayHold(other, height)),
    );
    if (lost.length === 0) return [];
    const text = `${blocksAre(lost)} damaged in the store of ${own.id}, and no node or store supplied an intact copy`;
    const holder = { name: `the damaged blocks of ${own.id}`, aboveHeight: lost[0]!.height - 1 };
    return doubt('unread', text, { holder });
  });
}

function blocksAre(damaged: readonly StoreDamage[]): string {
  const heights = namesText(damaged.map(({ height }) => String(height)));
  return damaged.length === 1 ? `block ${heights} is` : `blocks ${heights} are`;
}

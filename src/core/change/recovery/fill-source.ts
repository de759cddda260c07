// The source of the payloads with which a recovery fills the nodes. Marking the nodes empties some of them and stops
// the running sequencers, so the blocks that no other node and no local store has are read into memory before that.
// They are within the retained range, so `--retain-bytes` bounds them.
import type { CommittedBlock, NodePort } from '../../ports/ports.js';
import type { ProgressCounter } from '../../text/progress.js';
import type { BlockSource } from '../../block-source/block-source.js';
import type { Height } from '../../protocol/types.js';
import { recoverySource } from './damaged-blocks.js';
import { hashAt } from './evidence.js';
import type { Gathered } from './gather.js';
import type { RecoveryPlan } from './plan.js';
import type { StoreBlocks } from './read-store.js';

/** Call it before any node is marked. Throws BlockUnavailable. */
export async function prepareFillSource(
  plan: RecoveryPlan,
  { blocks, nodes }: Gathered,
  readers: readonly NodePort[],
  counter: ProgressCounter,
): Promise<BlockSource> {
  const preferred = [plan.source.store, plan.source.node];
  const source = recoverySource(blocks, readers, preferred);
  const emptiesBlocks = plan.nodes.some(
    ({ id, action }) => action === 'refill' && nodes.some((node) => node.id === id && node.view?.length),
  );
  if (!emptiesBlocks && [...blocks.values()].every(({ fetch }) => fetch === undefined)) return source;
  const ranges = findVolatileRanges(plan, blocks);
  const saved = new Map<Height, CommittedBlock>();
  for (const { from, to } of ranges) counter.expect(to - from + 1);
  for (const { from, to } of ranges)
    for await (const block of source.readKnown(from, to, (height) => hashAt(plan.chain, height)!)) {
      saved.set(block.height, block);
      counter.advance(1);
    }
  const own = blocks.get(plan.source.store);
  const get = (height: Height): CommittedBlock | undefined => saved.get(height) ?? own?.get?.(height);
  const all = saved.size === 0 ? blocks : new Map(blocks).set(plan.source.store, { ...own, get });
  return recoverySource(all, readers, preferred);
}

/** The blocks that a node needs, and that may be unreadable once the nodes are marked. */
function findVolatileRanges({ nodes, chain }: RecoveryPlan, blocks: StoreBlocks): { from: Height; to: Height }[] {
  const lowest = Math.min(...nodes.flatMap(({ action, fillFrom }) => (action === 'left-out' ? [] : fillFrom)));
  const stores = [...blocks.values()];
  const ranges: { from: Height; to: Height }[] = [];
  for (const { height, hash } of chain.links) {
    if (height < lowest || nodes.some(({ facts }) => facts.floor < height && height <= facts.head)) continue;
    if (stores.some((store) => store.get?.(height)?.hash === hash)) continue;
    const last = ranges.at(-1);
    if (last?.to === height - 1) last.to = height;
    else ranges.push({ from: height, to: height });
  }
  return ranges;
}

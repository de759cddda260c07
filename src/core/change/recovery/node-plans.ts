// Decides what a recovery does with each node, and what it reports about each store (docs/PROTOCOL.md section 8). Pure.
import { recoveryExpectation, type HeadFacts, type Height } from '../../protocol/types.js';
import { isAbandoned, roomOn, type Candidate } from './choose-chain.js';
import { doubt, type Doubt } from './doubts.js';
import { topOf, type AnsweringNode, type Chain, type NodeEvidence } from './evidence.js';
import {
  isBeingFilled,
  compareNodeChain,
  compareStoreChain,
  type NodeChainComparison,
  type ReferenceChain,
} from './compare-chains.js';
import type { RecoveryContext } from './recovery-context.js';

export interface NodePlan {
  id: string;
  url: string;
  action: 'keep' | 'fill' | 'refill' | 'left-out';
  /** One sentence: its blocks, and how they relate to the chain. */
  finding: string;
  /** What recover_node compares; '' when left out. */
  expect: string;
  facts: HeadFacts;
  fillFrom: Height;
  /** Its old stream is not kept aside: the chain has all that counts of it, and its memory is limited. */
  drops?: boolean;
}

export interface StoreFinding {
  id: string;
  url: string;
  finding: string;
}

/** Of one node or store. `other`: its chain, if that is not the plan's. */
type Findings = { doubt?: Doubt | undefined; other?: Candidate | undefined };

/** What becomes of each node, and what may be lost with that. `chain`: the retained range. */
export function planNodes(
  scene: RecoveryContext,
  chain: Chain,
  { yardstick, candidates }: { yardstick: ReferenceChain; candidates: readonly Candidate[] },
): ({ plan: NodePlan } & Findings)[] {
  const { nodes, ours, quorum, roster } = scene;
  // A committed block is on q nodes. While fewer than q nodes lost their data, another node still shows it.
  const enoughRemember = ours.filter(({ view }) => isBeingFilled(view)).length <= nodes.length - quorum;
  return nodes.map((asked) => {
    const node = ours.find(({ id }) => id === asked.id);
    if (node === undefined) return leftOut(asked);
    const own = candidates.find(({ id, store }) => id === node.id && store === undefined);
    const judged = refillIfDamaged(node, compareNodeChain(node, own, yardstick));
    const isHarmless = isBeingFilled(node.view) && enoughRemember && judged.doubt?.kind === 'gap';
    // Filling it from its own head would overfill it.
    const isTooLow = judged.action === 'fill' && topOf(own!.chain).height < chain.floor;
    const plan = planNode(node, isTooLow ? { ...judged, action: 'refill' } : judged, chain);
    const drops = (isTooLow || roster?.isVouched === true) && roomOn(node.view.info) < Infinity;
    return {
      plan: drops ? { ...plan, drops } : plan,
      doubt: isHarmless ? undefined : judged.doubt && { ...judged.doubt, text: `${node.id} ${judged.doubt.text}` },
      other: judged.isOtherChain ? own : undefined,
    };
  });
}

/** Redis refuses the ids of deleted entries, so a stream that may have lost its end is never appended to. */
function refillIfDamaged(node: AnsweringNode, compared: NodeChainComparison): NodeChainComparison {
  const { damage, chain, mayRefuseBlocks, view } = node;
  if (damage === undefined || chain === null) {
    // Without its record, nothing says where the stream ended.
    const isSuspect = compared.action === 'fill' && (mayRefuseBlocks === true || view.headHash === '');
    return isSuspect ? { ...compared, action: 'refill' } : compared;
  }
  const text = `has a damaged stream (${damage})`;
  return {
    ...compared,
    action: 'refill',
    finding: `${compared.finding}; it ${text}`,
    doubt: compared.doubt ?? doubt('gap', text),
  };
}

function leftOut({ id, url, view, why }: NodeEvidence): { plan: NodePlan; doubt: Doubt } {
  const facts = { head: 0, headEpoch: 0, headHash: '', floor: 0, floorHash: '' };
  const plan: NodePlan = { id, url, action: 'left-out', finding: why, expect: '', facts, fillFrom: 0 };
  if (view === null)
    return { plan, doubt: doubt('gap', `${id} did not respond (${why}), and may hold an acknowledged block`) };
  return {
    plan: { ...plan, finding: 'holds data of another node or cluster' },
    doubt: doubt('contradiction', `${id} holds data of another node or cluster: ${view.admissionWhy || view.cluster}`, {
      holder: { name: `node ${id}` },
    }),
  };
}

function planNode(node: AnsweringNode, { action, finding }: NodeChainComparison, chain: Chain): NodePlan {
  const kept = action === 'refill' ? { ...chain, links: [] } : (node.chain as Chain);
  const head = topOf(kept);
  return {
    id: node.id,
    url: node.url,
    action,
    finding,
    expect: recoveryExpectation(node.view),
    facts: {
      head: head.height,
      headEpoch: head.epoch,
      headHash: head.hash,
      floor: kept.floor,
      floorHash: kept.floorHash,
    },
    fillFrom: head.height + 1,
  };
}

export function findStores(
  { stores }: RecoveryContext,
  yardstick: ReferenceChain,
  candidates: readonly Candidate[],
): ({ found: StoreFinding } & Findings)[] {
  const ofNodes = candidates.filter(({ store }) => store === undefined);
  return stores.map((store) => {
    const { id, url } = store;
    if (store.isReplaced) return { found: { id, url, finding: `${store.why}, from before the lane was re-created` } };
    const own = candidates.find((one) => one.store === store);
    const judged = compareStoreChain(
      store,
      own && { ...own, isOutrankedByNodes: isAbandoned(own, ofNodes) },
      yardstick,
    );
    return {
      found: { id, url, finding: judged.finding },
      doubt: judged.doubt && { ...judged.doubt, text: `the store of ${id} ${judged.doubt.text}` },
      other: judged.isOtherChain ? own : undefined,
    };
  });
}

// Says how the chain of each node and store relates to the chosen one (docs/PROTOCOL.md section 8), and what may be
// lost with it. Pure. Invariant: every dropped block that a node or store showed is named.
import { advice } from '../../errors/steps.js';
import { isEarlier, isNotLater, type Provenance } from '../../protocol/provenance.js';
import type { Height, NodeView } from '../../protocol/types.js';
import { stepsToGainAccess } from '../../sequencer-api/access-denial.js';
import type { Candidate } from './choose-chain.js';
import { doubt, passStore, startStore, type Doubt, type Holder } from './doubts.js';
import { blockText, hashAt, topOf, type AnsweringNode, type Chain, type StoreEvidence } from './evidence.js';
import { RECOVERY_NONCE } from './stand-ins.js';
import { firstDifference } from './two-chains.js';

/** The chosen chain, and what is known of it. */
export interface ReferenceChain {
  chain: Chain;
  /** What a store shows of the same chain below the nodes' retained range. */
  below: Chain;
  /** Of those whose heads are on it. */
  provenances: readonly Provenance[];
  /** The oldest generation from which only lossless recoveries lead to this one. */
  losslessSince(generation: number): number;
  /** The newest generation that anything shows. */
  lastGeneration: number;
  /** The highest head of a node. */
  nodesHead: Height;
  /** The plan gives up the nodes' blocks above the chain, and has one doubt for all of them. */
  abandonsGap: boolean;
}

export interface ChainComparison {
  /** One sentence: its blocks, and how they relate to the chain. */
  finding: string;
  /** Its text follows the name of the node or store. */
  doubt?: Doubt | undefined;
  /** It has committed blocks that are not on the chain. */
  isOtherChain?: boolean;
}

export interface NodeChainComparison extends ChainComparison {
  action: 'keep' | 'fill' | 'refill';
}

const TOO_LOW = 'which is too old to be compared with the chain being recovered';

export function compareNodeChain(
  node: AnsweringNode,
  own: Candidate | undefined,
  yardstick: ReferenceChain,
): NodeChainComparison {
  const { chain, below } = yardstick;
  if (own === undefined) {
    const finding = `holds no usable blocks (${node.view.admission === 'pristine' ? 'it is empty' : node.why})`;
    return { action: 'refill', finding, doubt: doubt('gap', finding) };
  }
  const head = topOf(own.chain);
  const top = topOf(chain);
  const state = doubtOfState(node.view, head.epoch);
  const says = `ends in ${blockText(head)}`;
  if (head.hash === top.hash)
    return { action: 'keep', finding: `${says}, the newest block of the chain`, doubt: state };
  if (yardstick.abandonsGap && head.height > top.height)
    return { action: 'refill', finding: `${says}; its blocks are exported, and then set aside for a day` };
  const there = hashAt(chain, head.height);
  if (there === head.hash) {
    const behind = top.height - head.height;
    const far = doubt('gap', `is ${behind} blocks behind, although a healthy node is at most one block behind`);
    const finding = `${says}, ${behind} ${behind === 1 ? 'block' : 'blocks'} behind`;
    return { action: 'fill', finding, doubt: behind > 1 ? far : state };
  }
  if (isGivenUp(own, yardstick)) {
    const finding = `${says}, from before an earlier recovery (generation ${own.provenance.generation})`;
    const gap = doubt('gap', `${finding}, and has no blocks from after that recovery`);
    // A node's head may never have been committed.
    const isOtherChain = (firstDifference(own.chain, chain)?.heightFrom ?? Infinity) < head.height;
    return { action: 'refill', finding, doubt: gap, isOtherChain };
  }
  const parent = own.chain.links.at(-1)?.parent;
  const parentThere = hashAt(chain, head.height - 1) ?? hashAt(below, head.height - 1);
  if (there !== undefined && parent !== undefined && parentThere === parent) {
    // Only the head may differ: a pending block that lost against the block of a later term, or against the block that
    // the next one proves.
    const isRival = head.height === top.height && head.epoch >= top.epoch;
    const rival =
      `holds block ${head.hash.slice(0, 8)} (epoch ${head.epoch}) at height ${head.height}, but the ` +
      `chain has block ${there.slice(0, 8)} there`;
    const finding =
      `${says}, where the chain has ${there.slice(0, 8)}; the node's newest block is removed and kept ` + 'as evidence';
    return { action: 'refill', finding, doubt: isRival ? doubt('gap', rival) : state };
  }
  if (there === undefined && head.height < top.height) {
    const finding = `${says}, ${TOO_LOW}`;
    return { action: 'refill', finding, doubt: doubt('gap', finding) };
  }
  const finding = `${says}, which is not on the chain`;
  return { action: 'refill', finding, doubt: contradiction(`node ${node.id}`, own.chain, chain), isOtherChain: true };
}

function doubtOfState(view: NodeView, headEpoch: number): Doubt | undefined {
  if (view.cluster === '') return doubt('gap', 'has lost its admission record, so its earlier votes are unknown');
  if (view.admission === 'damaged') return doubt('gap', `is damaged: ${view.admissionWhy}`);
  if (isBeingFilled(view)) return doubt('gap', 'had lost its data earlier, and was still being backfilled');
  if (headEpoch > view.epoch && view.epoch > 0)
    return doubt(
      'gap',
      `has a newest block from epoch ${headEpoch}, which is above the node's own epoch ${view.epoch}`,
    );
  return undefined;
}

/** A leader had begun to re-admit it. */
export function isBeingFilled(view: NodeView): boolean {
  return view.admission === 'admitting' && !view.pending.startsWith(RECOVERY_NONCE);
}

/** `isOutrankedByNodes`: its chain would lose even if it were the only store. */
export function compareStoreChain(
  store: StoreEvidence,
  own: (Candidate & { isOutrankedByNodes: boolean }) | undefined,
  yardstick: ReferenceChain,
): ChainComparison {
  const { chain, nodesHead } = yardstick;
  const fromDisk = store.seat && (store.seat.isRunning ? passStore(store.seat) : startStore(store.seat));
  const remedy = stepsToGainAccess([store])[0] ?? fromDisk;
  const name = store.seat ? `the store of ${store.seat.name}` : `the store of ${store.id}`;
  if (own === undefined) {
    const text = `could not be read (${store.why}), and may hold blocks that the nodes have lost`;
    return { finding: store.why, doubt: doubt('unread', text, { holder: { name }, remedy }) };
  }
  const head = topOf(own.chain);
  const says = `ends in ${blockText(head)}`;
  const there = hashAt(chain, head.height);
  if (there === head.hash) {
    const ahead = head.height - nodesHead;
    if (ahead <= 0) return { finding: `${says}, on the chain` };
    const role = head.height === topOf(chain).height ? 'it supplies the missing blocks' : 'another store has more';
    return {
      finding: `${says}, ${ahead} ahead of every node; ${role}`,
      doubt: doubt('gap', `is ahead of every node by ${ahead}, so the nodes have lost acknowledged blocks`),
    };
  }
  if (there === undefined && head.height < chain.floor) {
    if (head.height === 0 || store.isLinked || isMerelyBehind(own, yardstick))
      return { finding: `${says}, far behind` };
    const finding = `${says}, ${TOO_LOW}`;
    return { finding, doubt: doubt('unread', finding, { holder: { name, aboveHeight: 0 } }) };
  }
  if (isGivenUp(own, yardstick))
    return {
      finding:
        `${says}, on an old chain (generation ${own.provenance.generation}) that an earlier recovery ` + 'abandoned',
      isOtherChain: true,
    };
  if (store.isHeadOnly && own.chain.links.length === 0 && there === undefined)
    return {
      finding: `${says}, above the chain`,
      doubt: doubt('unread', `${says}, above the chain`, { holder: { name }, remedy }),
    };
  const finding = `${says}, which is NOT on the chain`;
  const choose = advice(
    `${name} holds a different chain. Copy the stores, and find out which chain your clients rely on. ` +
      'Then stop the sequencers of the other chain, and pass only the stores that you keep with --store',
  );
  return {
    finding,
    doubt: { ...contradiction(name, own.chain, chain), remedy: own.isOutrankedByNodes ? undefined : choose },
    isOtherChain: true,
  };
}

function isGivenUp({ provenance }: Candidate, { provenances }: ReferenceChain): boolean {
  return provenances.some((later) => isEarlier(provenance, later));
}

/** A store with a lower head has nothing to add, unless a recovery has gone on from it without the higher chain. */
function isMerelyBehind(
  { provenance }: Candidate,
  { provenances, losslessSince, lastGeneration }: ReferenceChain,
): boolean {
  if (lastGeneration > 0 && losslessSince(lastGeneration) <= 1) return true;
  const unbroken = { generation: losslessSince(provenance.generation) };
  return provenances.some(
    (ahead) =>
      isNotLater(provenance, ahead) || (provenance.generation > ahead.generation && isNotLater(unbroken, ahead)),
  );
}

function contradiction(name: string, own: Chain, chain: Chain): Doubt {
  const head = topOf(own);
  const there = hashAt(chain, head.height)?.slice(0, 8) ?? 'nothing';
  const text = `CONTRADICTS the chain: it ends in ${blockText(head)}, where the chain has ${there}`;
  const first = firstDifference(own, chain);
  const holder: Holder = { name, aboveHeight: first?.isExact ? first.heightFrom - 1 : 0 };
  if (first === undefined) return doubt('contradiction', text, { holder });
  const where = `the first height at which they differ is ${first.heightFrom}${first.isExact ? '' : ' or lower'}`;
  return doubt('contradiction', `${text}; ${where}`, { holder });
}

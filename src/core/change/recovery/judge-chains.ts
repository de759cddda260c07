// Says how the chain of each node and store relates to the chosen one (docs/PROTOCOL.md section 8), and what may be
// lost with it. Pure. Invariant: every dropped block that a node or store showed is named.
import { advice } from '../../base/steps.js';
import { isEarlier, isNotLater, type Provenance } from '../../protocol/provenance.js';
import type { Height, NodeView } from '../../protocol/types.js';
import type { Candidate } from './choose-chain.js';
import { doubt, giveStore, startStore, type Doubt } from './doubts.js';
import { blockText, hashAt, topOf, type AnsweringNode, type Chain, type StoreEvidence } from './evidence.js';
import { RECOVERY_NONCE } from './stand-ins.js';

/** The chosen chain, and what is known of it. */
export interface Yardstick {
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
}

export interface Judged {
  /** One sentence: its blocks, and how they relate to the chain. */
  finding: string;
  /** Its text follows the name of the node or store. */
  doubt?: Doubt | undefined;
}

export interface JudgedNode extends Judged {
  action: 'keep' | 'fill' | 'refill';
}

export function judgeNode(node: AnsweringNode, own: Candidate | undefined, yardstick: Yardstick): JudgedNode {
  const { chain, below } = yardstick;
  if (own === undefined) {
    const text = `holds nothing to go on with (${node.why}): what only it and a lost copy held is gone`;
    return { action: 'refill', finding: `holds nothing to go on with: ${node.why}`, doubt: doubt('gap', text) };
  }
  const head = topOf(own.chain);
  const top = topOf(chain);
  const state = doubtOfState(node.view, head.epoch);
  const says = `ends in ${blockText(head)}`;
  if (head.hash === top.hash) return { action: 'keep', finding: `${says}, the head of the chain`, doubt: state };
  const there = hashAt(chain, head.height);
  if (there === head.hash) {
    const behind = top.height - head.height;
    const far = doubt('gap', `is ${behind} blocks behind: more than the block that may be under way`);
    const finding = `${says}, ${behind} ${behind === 1 ? 'block' : 'blocks'} behind`;
    return { action: 'fill', finding, doubt: behind > 1 ? far : state };
  }
  if (isGivenUp(own, yardstick)) {
    const finding = `${says}, in generation ${own.provenance.generation}, which has ended`;
    return { action: 'refill', finding, doubt: doubt('gap', `${finding}: it shows nothing of the later one`) };
  }
  const parent = own.chain.links.at(-1)?.parent;
  const parentThere = hashAt(chain, head.height - 1) ?? hashAt(below, head.height - 1);
  if (there !== undefined && parent !== undefined && parentThere === parent) {
    // Only the head may differ: a pending block that lost against the block of a later term, or against the block that
    // the next one proves.
    const isRival = head.height === top.height && head.epoch >= top.epoch;
    const rival =
      `holds another block at height ${head.height} (${head.hash.slice(0, 8)}, epoch ${head.epoch}) than ` +
      `the chain (${there.slice(0, 8)})`;
    const finding = `${says}; the chain has ${there.slice(0, 8)} there: its head is set aside`;
    return { action: 'refill', finding, doubt: isRival ? doubt('gap', rival) : state };
  }
  if (there === undefined && head.height < top.height) {
    const finding = `${says}, below what the chain shows`;
    return {
      action: 'refill',
      finding,
      doubt: doubt('gap', `${finding}: whether it is the same chain cannot be told`),
    };
  }
  const finding = `${says}, which is not on the chain`;
  return { action: 'refill', finding, doubt: doubt('contradiction', contradiction(own.chain, chain)) };
}

function doubtOfState(view: NodeView, headEpoch: number): Doubt | undefined {
  if (view.cluster === '') return doubt('gap', 'lost its record: what it promised is not known');
  if (view.admission === 'damaged') return doubt('gap', `is damaged: ${view.admissionWhy}`);
  if (isBeingFilled(view)) return doubt('gap', 'had lost its data before and was being filled again');
  if (headEpoch > view.epoch && view.epoch > 0)
    return doubt('gap', `bears epoch ${headEpoch} on its head, above its own token ${view.epoch}`);
  return undefined;
}

/** A leader had begun to re-admit it. */
export function isBeingFilled(view: NodeView): boolean {
  return view.admission === 'admitting' && !view.pending.startsWith(RECOVERY_NONCE);
}

/** `isAbandoned`: by the ranking of chains, which also takes a hint where there is no proof. */
export function judgeStore(
  store: StoreEvidence,
  own: (Candidate & { isAbandoned: boolean }) | undefined,
  yardstick: Yardstick,
): Judged {
  const { chain, nodesHead } = yardstick;
  const remedy = store.seat && (store.seat.isRunning ? giveStore(store.seat) : startStore(store.seat));
  if (own === undefined) {
    const text = `could not be asked (${store.why}): it may hold blocks that the nodes lost`;
    return { finding: store.why, doubt: doubt('unknown', text, remedy) };
  }
  const head = topOf(own.chain);
  const says = `ends in ${blockText(head)}`;
  const there = hashAt(chain, head.height);
  if (there === head.hash) {
    const ahead = head.height - nodesHead;
    if (ahead <= 0) return { finding: `${says}, on the chain` };
    return {
      finding: `${says}, ${ahead} ahead of every node: the missing blocks come from it`,
      doubt: doubt('gap', `is ahead of every node by ${ahead}: the nodes lost blocks that were acknowledged`),
    };
  }
  if (there === undefined && head.height < chain.floor) {
    const finding = `${says}, below what the chain shows`;
    if (head.height === 0 || store.isLinked || isMerelyBehind(own, yardstick)) return { finding };
    const text = `${says}, below what the nodes show: whether it is the same chain cannot be told`;
    return { finding, doubt: doubt('unknown', text) };
  }
  if (isGivenUp(own, yardstick))
    return { finding: `${says}, on a chain of generation ${own.provenance.generation} that a recovery has abandoned` };
  if (store.isHeadOnly && own.chain.links.length === 0 && there === undefined)
    return { finding: `${says}, above the chain`, doubt: doubt('outdone', `${says}, above the chain`, remedy) };
  const finding = `${says}, which is NOT on the chain`;
  const text = contradiction(own.chain, chain);
  if (own.isAbandoned) return { finding, doubt: doubt('contradiction', text) };
  const choose = advice(
    `the store of ${store.id} holds another chain: copy the stores, and find out which chain is this cluster's; ` +
      'then stop the sequencers of the other one, and give only its own stores by --store',
  );
  return { finding, doubt: doubt('outdone', text, choose) };
}

function isGivenUp({ provenance }: Candidate, { provenances }: Yardstick): boolean {
  return provenances.some((later) => isEarlier(provenance, later));
}

/** A store with a lower head has nothing to add, unless a recovery has gone on from it without the higher chain. */
function isMerelyBehind({ provenance }: Candidate, { provenances, losslessSince, lastGeneration }: Yardstick): boolean {
  if (lastGeneration > 0 && losslessSince(lastGeneration) <= 1) return true;
  const unbroken = { generation: losslessSince(provenance.generation) };
  return provenances.some(
    (ahead) =>
      isNotLater(provenance, ahead) || (provenance.generation > ahead.generation && isNotLater(unbroken, ahead)),
  );
}

function contradiction(own: Chain, chain: Chain): string {
  const head = topOf(own);
  const there = hashAt(chain, head.height)?.slice(0, 8) ?? 'nothing';
  return `CONTRADICTS the chain: it ends in ${blockText(head)}, the chain has ${there} there${parting(own, chain)}`;
}

/** The first height at which two chains differ, of those that both show. */
function parting(own: Chain, chain: Chain): string {
  const first = [{ height: own.floor, hash: own.floorHash }, ...own.links].find(
    ({ height, hash }) => height > 0 && (hashAt(chain, height) ?? hash) !== hash,
  );
  if (first === undefined) return '';
  const lowest = first.height === Math.max(1, own.floor, chain.floor) && first.height > 1;
  return (
    '; the first height at which they differ is ' +
    `${first.height}${lowest ? ' or lower (nothing below is shown)' : ''}: ${first.hash.slice(0, 8)} ` +
    `there, ${hashAt(chain, first.height)?.slice(0, 8)} in the chain`
  );
}

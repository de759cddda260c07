// Decides whether and how a lane that has lost its quorum is recovered (docs/PROTOCOL.md section 8). The plan says
// which node keeps, fills or refills its stream, and lists the doubts. Pure: evidence in, plan out. Without doubts, the
// plan explains everything that was shown.
import { familyOf, losslessSince } from '../../format/chain/generation.js';
import type { Configuration } from '../../protocol/configuration.js';
import type { Epoch, Hash, Height } from '../../protocol/types.js';
import {
  candidatesOf,
  chooseChain,
  chosenSide,
  retained,
  roomOn,
  type Candidate,
  type Chosen,
} from './choose-chain.js';
import { damageDoubts, describeDamage } from './damaged-blocks.js';
import { digestOfPlan } from './digest.js';
import { doubt, riskOf, type Doubt } from './doubts.js';
import { hashAt, topOf, type Chain, type Evidence } from './evidence.js';
import { storesOnChain, type Gap } from './gap.js';
import type { ReferenceChain } from './compare-chains.js';
import {
  lastGeneration,
  lastSettings,
  losslessRecords,
  nextConfiguration,
  nextEpoch,
  nextGeneration,
  withLosslessFrom,
} from './next-generation.js';
import { findStores, planNodes, type NodePlan, type StoreFinding } from './node-plans.js';
import { abandonedBlocks, copiedStores, damagedJournals, forkDoubts, unasked } from './plan-doubts.js';
import {
  impossible,
  movedNode,
  notNeeded,
  nothingToDecide,
  outdoneByRunning,
  replacedChain,
  stillLed,
  strayEpoch,
  tooManyStandIns,
  type Impossible,
  type NotNeeded,
} from './preconditions.js';
import { addressWarnings, unlistedMembers } from './remembered-members.js';
import { rosterDoubts, unreadStores } from './roster-evidence.js';
import { recoveryContextOf, type RecoveryContext } from './recovery-context.js';
import { twoChainsOf, type TwoChains } from './two-chains.js';
import {
  afterDumps,
  dumpedNodes,
  interruptedRecovery,
  knowsEveryRecovery,
  riskFloorOf,
  unreadSequencers,
} from './unseen-blocks.js';
import { droppedCommits } from './voting-quorum.js';

export interface RecoveryPlan {
  /** The next generation, `<id>.<g+1>`. */
  cluster: string;
  /** The latest generation that a node or a store knows. Nodes that restarted from dumps may show an older one. */
  previous: string;
  /** Above every epoch seen anywhere. */
  epoch: Epoch;
  top: { height: Height; hash: Hash };
  chain: Chain;
  source: Chosen['source'];
  nodes: NodePlan[];
  stores: StoreFinding[];
  /** Those of them that showed a chain. */
  storesRead: string[];
  /** Sentences that name the damaged blocks of the stores. */
  damage: string[];
  /** Sentences that name the nodes which the stores have at other addresses. */
  moves: string[];
  /** Why this may lose blocks, unlike a restart. Unless the risk is `none`, they need `--accept-possible-loss`. */
  doubts: Doubt[];
  /** Further reasons why the risk is not `none`. They need no flag, because released command lines have none. */
  unproven: Doubt[];
  /** A store or node that was not read may hold other acknowledged blocks above this height. */
  riskFloor: Height;
  /** False if only unread stores may know of an earlier recovery. They can then differ below `riskFloor` too. */
  isRiskFloorExact: boolean;
  /** The gap that this plan abandons, together with the blocks above it. */
  gap?: Gap | undefined;
  /** A current roster names every store that can acknowledge items in this lane. */
  hasRoster: boolean;
  isForked: boolean;
  /** One entry for each chain that the plan sees and does not keep. */
  chains: TwoChains[];
  /** The head of the restored backup among the stores that were passed. */
  backupHeight?: Height | undefined;
  /** The first configuration of the new generation, in which no incarnation is named yet. */
  configuration: Configuration;
  /** False: no node and no store knew the agreed settings. */
  knowsSettings: boolean;
  /** Only dumps say which sequencers there are, and one may have started since. */
  mayMissStores: boolean;
  /** The nodes have trimmed blocks that no store among the evidence reaches, so none of those could lead. */
  isBeyondStores: boolean;
  /** Set when the lane begins at its genesis. */
  emptyChain?: Evidence['emptyChain'];
  /** The empty chain of the evidence. Its settings also count for a store's chain that has none. */
  assumed?: Evidence['emptyChain'];
  /** Where no retention is known: this lane's part of the nodes' free memory, in bytes. */
  share?: number | undefined;
  digest: string;
}

export type RecoveryDecision = NotNeeded | Impossible | { outcome: 'plan'; plan: RecoveryPlan };

type Start = Chosen & Pick<RecoveryPlan, 'emptyChain' | 'gap'>;

/** `named`: the cluster's name on nodes or in the configuration. '' when every record is gone; then stores name it. */
export function decideRecovery(evidence: Evidence, named: string): RecoveryDecision {
  const scene = recoveryContextOf(evidence, named);
  const moved = movedNode(scene);
  if (moved !== null) return moved;
  const rest = notNeeded(scene);
  if (rest?.gap && scene.abandonGap) return planBelowGap(scene, rest.gap, scene.abandonGap.genesis);
  if (rest !== null) return rest;
  const missing = stillLed(scene) ?? replacedChain(scene) ?? nothingToDecide(scene) ?? strayEpoch(scene);
  if (missing !== null) return missing;
  const candidates = candidatesOf(scene.ours, scene.stores);
  const side = chosenSide(candidates, scene.roster?.fork);
  const best = chooseChain(side);
  const outdone = outdoneByRunning(side, best);
  const damage = describeDamage(scene.stores);
  if (outdone !== null) return { ...outdone, why: [...damage, outdone.why].join('; ') };
  const chosen = best ?? fromGenesis(scene);
  if (chosen === null) {
    const texts = unasked(scene, 0).map(({ text }) => text);
    const why = ['no node or reachable store holds a chain that can be verified', ...damage, ...texts];
    return impossible('NOTHING_TO_RECOVER_FROM', why.join('; '));
  }
  // Old servers that are only cut off do no harm when nobody is left who may lead their generation.
  const standIns = scene.roster?.isVouched ? null : tooManyStandIns(scene);
  return standIns ?? { outcome: 'plan', plan: planOf(scene, chosen, candidates) };
}

/** Continues from the highest store, as if the nodes had lost their blocks. */
function planBelowGap(scene: RecoveryContext, gap: Gap, genesis: Hash): RecoveryDecision {
  const stores = storesOnChain(scene);
  const best = chooseChain(stores);
  const chosen = best ?? emptyStart(genesis);
  const storedHeight = topOf(chosen.chain).height;
  const refusal = strayEpoch(scene) ?? outdoneByRunning(stores, best) ?? tooManyStandIns(scene);
  if (refusal !== null) return refusal;
  const [unread] = unasked(scene, storedHeight);
  if (unread) return { ...impossible('NOTHING_TO_RECOVER_FROM', unread.text), remedy: unread.remedy };
  const start = { ...chosen, gap: { ...gap, storedHeight } };
  return { outcome: 'plan', plan: planOf(scene, start, candidatesOf(scene.ours, scene.stores)) };
}

function fromGenesis({ emptyChain }: RecoveryContext): Start | null {
  return emptyChain === undefined ? null : { ...emptyStart(emptyChain.genesis), emptyChain };
}

function emptyStart(genesis: Hash): Chosen {
  return { chain: { floor: 0, floorHash: genesis, links: [] }, source: { node: '', store: '' } };
}

/** A store that comes straight from a backup has no owner yet. */
function backupHeightOf({ restoredAtMs, stores }: RecoveryContext): Height | undefined {
  const heights = stores.flatMap(({ isGiven, owner, chain }) =>
    isGiven && !owner && chain ? topOf(chain).height : [],
  );
  return restoredAtMs && heights.length > 0 ? Math.max(...heights) : undefined;
}

function planOf(
  scene: RecoveryContext,
  { chain: whole, source, emptyChain, gap }: Start,
  candidates: readonly Candidate[],
): RecoveryPlan {
  const { height, hash } = topOf(whole);
  const top = { height, hash };
  const yardstick = { ...yardstickOf(scene, whole, candidates), abandonsGap: gap !== undefined };
  const room = Math.min(...scene.ours.map(({ view }) => roomOn(view.info)));
  const share = scene.retention ? undefined : (scene.share ?? room / (scene.laneCount ?? 1));
  const chain = retained(whole, share ?? room, scene.retention);
  const nodes = planNodes(scene, chain, { yardstick, candidates });
  const stores = findStores(scene, yardstick, candidates);
  const others = [...nodes, ...stores].flatMap(({ other }) => other ?? []);
  const next = { cluster: nextGeneration(scene), epoch: nextEpoch(scene), top };
  const configuration = nextConfiguration(scene, next, gap !== undefined);
  const newest = lastSettings(scene);
  const isVouched = scene.roster?.isVouched === true;
  // A lane of `cluster init --lane` shares the servers with the roster, and its stores never join that.
  const hasRoster = scene.roster?.isCurrent === true && configuration.settings.autoRecover === true;
  const hasEveryStore = isVouched || (hasRoster && unreadStores(scene).length === 0);
  const doubts = [
    ...forkDoubts(scene, whole),
    ...damageDoubts(candidates),
    ...(gap ? [abandonedBlocks(gap)] : droppedCommits(scene, whole)),
    ...[...nodes, ...stores].flatMap((one) => one.doubt ?? []),
    ...(isVouched ? [] : [...unasked(scene, height), ...interruptedRecovery(scene, height)]),
    ...(emptyChain ? [doubt('gap', 'no node or store has a block of this lane, so it restarts at height 0')] : []),
    ...(hasEveryStore ? [] : afterDumps(scene, height)),
    ...damagedJournals(scene),
    ...(isVouched || scene.configuration ? [] : unlistedMembers(newest, configuration)),
    ...rosterDoubts(scene, { top: height, provenances: yardstick.provenances, configuration, newest }),
  ];
  const unproven = hasRoster ? copiedStores(scene) : unreadSequencers(scene, height);
  const hasProof = isVouched || riskOf({ doubts, unproven, hasRoster }) === 'none';
  const plan = {
    ...next,
    previous: `${familyOf(scene.cluster)}.${lastGeneration(scene)}`,
    chain: nodes.some(({ plan: one }) => one.action === 'refill') ? chain : whole,
    source,
    nodes: nodes.map((one) => one.plan),
    stores: stores.map((one) => one.found),
    storesRead: scene.stores.flatMap(({ id, chain: held }) => (held === null ? [] : id)),
    // The stores of the roster hold all that was acknowledged. Only what contradicts them leaves a doubt then.
    doubts: doubts.filter(({ kind }) => !isVouched || kind !== 'gap'),
    damage: describeDamage(scene.stores),
    moves: scene.configuration ? [] : addressWarnings(newest, configuration),
    unproven,
    riskFloor: riskFloorOf(scene, yardstick, newest?.settings.began),
    isRiskFloorExact: knowsEveryRecovery(scene),
    gap,
    hasRoster,
    isForked: scene.roster?.fork !== undefined,
    chains: twoChainsOf(whole, { all: candidates, others }, scene.roster?.fork),
    backupHeight: backupHeightOf(scene),
    configuration: hasProof ? withLosslessFrom(scene, configuration, next.cluster) : configuration,
    knowsSettings: newest !== null,
    mayMissStores:
      dumpedNodes(scene).length > 0 && (scene.roster?.isOff === true || (scene.roster?.isEveryMemberAway ?? true)),
    isBeyondStores: whole.floor > 0 && !scene.stores.some((one) => one.chain && topOf(one.chain).height >= whole.floor),
    emptyChain,
    assumed: scene.emptyChain,
    share,
  };
  const unreadIds = unreadStores(scene).map(({ id }) => id);
  return { ...plan, digest: digestOfPlan(plan, unreadIds) };
}

function yardstickOf(
  scene: RecoveryContext,
  chain: Chain,
  candidates: readonly Candidate[],
): Omit<ReferenceChain, 'abandonsGap'> {
  const below = candidates.find(
    (one) => one.store && one.chain.floor < chain.floor && hashAt(one.chain, chain.floor) === chain.floorHash,
  );
  const onChain = candidates.filter((one) => hashAt(chain, topOf(one.chain).height) === topOf(one.chain).hash);
  const records = [...losslessRecords(scene), lastSettings(scene)?.settings.lossless];
  return {
    chain,
    below: below?.chain ?? chain,
    provenances: onChain.map(({ provenance }) => provenance),
    losslessSince: (generation) => Math.min(...records.map((record) => losslessSince(generation, record))),
    lastGeneration: lastGeneration(scene),
    nodesHead: Math.max(0, ...candidates.flatMap((one) => (one.store ? [] : topOf(one.chain).height))),
  };
}

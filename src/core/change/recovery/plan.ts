// Decides whether and how a lane that has lost its quorum is recovered (docs/PROTOCOL.md section 8). The plan says
// which node keeps, fills or refills its stream, and lists the doubts. Pure: evidence in, plan out. Without doubts, the
// plan explains everything that was shown.
import { advice, type NextStep } from '../../base/steps.js';
import { forkText, seatText } from '../../nodes/roster-posts.js';
import { familyOf, losslessSince, replaces } from '../../format/generation.js';
import { factOf } from '../../format/presence.js';
import { displaced, memberOf, type Configuration } from '../../protocol/configuration.js';
import { isEarlier } from '../../protocol/provenance.js';
import type { Seat } from '../../protocol/roster.js';
import {
  MAX_EPOCH_LEAP,
  MAX_NUMBER,
  reached,
  recoveryExpectation,
  type Epoch,
  type Hash,
  type HeadFacts,
  type Height,
} from '../../protocol/types.js';
import {
  candidatesOf,
  chooseChain,
  chosenSide,
  isAbandoned,
  outdoing,
  retained,
  roomOn,
  type Candidate,
  type Chosen,
} from './choose-chain.js';
import { damageDoubts, describeDamage } from './damaged-blocks.js';
import { digestOfPlan } from './digest.js';
import { doubt, passStore, riskOf, type Doubt } from './doubts.js';
import {
  blockText,
  hashAt,
  topOf,
  type AnsweringNode,
  type Chain,
  type Evidence,
  type NodeEvidence,
} from './evidence.js';
import { blocksText, findGap, storesOnChain, type Gap } from './gap.js';
import { isBeingFilled, judgeNode, judgeStore, type JudgedNode, type Yardstick } from './judge-chains.js';
import {
  lastGeneration,
  lastSettings,
  losslessRecords,
  nextConfiguration,
  nextEpoch,
  nextGeneration,
  withLosslessFrom,
} from './next-generation.js';
import { addressWarnings, unlistedMembers } from './remembered-members.js';
import { rosterDoubts, unreadStores } from './roster-evidence.js';
import { sceneOf, type Scene } from './scene.js';
import { whyStandIn } from './stand-ins.js';
import { twoChainsOf, type TwoChains } from './two-chains.js';
import {
  afterDumps,
  dumpedNodes,
  interruptedRecovery,
  knowsEveryRecovery,
  riskFloorOf,
  unreadSequencers,
} from './unseen-blocks.js';
import { droppedCommits, votingQuorum } from './voting-quorum.js';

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
  stores: { id: string; url: string; finding: string }[];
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

export type RecoveryDecision =
  /** A quorum is admitted. The leader fills the nodes of an older generation. */
  | {
      outcome: 'not-needed';
      cluster: string;
      admitted: string[];
      settings?: Configuration['settings'] | undefined;
      rejoin: { id: string; url: string; expect: string; epoch: Epoch }[];
      /** No sequencer can lead although a quorum votes. */
      gap?: Gap | undefined;
    }
  | {
      outcome: 'impossible';
      code:
        'NO_QUORUM' | 'NOT_INITIALISED' | 'NODE_MOVED' | 'NOTHING_TO_RECOVER_FROM' | 'OLD_SERVER_SILENT' | 'STILL_LED';
      why: string;
      /** With OLD_SERVER_SILENT: the nodes that need the operator's confirmation. */
      nodes?: string[];
      /** The address of a node whose epoch key must be deleted first. */
      strayAt?: string;
      /** Running stores that hold more than any that can be read from here. */
      outdoneBy?: Seat[];
      /** The one step that helps, in place of the usual steps for the code. */
      remedy?: NextStep | undefined;
      /** Nodes that must first let go of a chain in whose place the lane was made anew. */
      replacedOn?: AnsweringNode[];
    }
  | { outcome: 'plan'; plan: RecoveryPlan };

type Impossible = Extract<RecoveryDecision, { outcome: 'impossible' }>;
/** Of one node or store. `other`: its chain, if that is not the plan's. */
type Findings = { doubt?: Doubt | undefined; other?: Candidate | undefined };
type Start = Chosen & Pick<RecoveryPlan, 'emptyChain' | 'gap'>;

/** `named`: the cluster's name on nodes or in the configuration. '' when every record is gone; then stores name it. */
export function decideRecovery(evidence: Evidence, named: string): RecoveryDecision {
  const scene = sceneOf(evidence, named);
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
function planBelowGap(scene: Scene, gap: Gap, genesis: Hash): RecoveryDecision {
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

/** A store that runs can be had, so no confirmation goes on without its blocks. Other lanes are recovered meanwhile. */
function outdoneByRunning(candidates: readonly Candidate[], best: Chosen | null): Impossible | null {
  const running = outdoing(candidates, best).filter(({ seat }) => seat?.isRunning !== false);
  if (running.length === 0) return null;
  const heads = running.map(({ id, chain }) => `the store of ${id} ends in ${blockText(topOf(chain!))}`);
  const [rival] = candidates
    .filter((one) => one.store && !one.store.isHeadOnly && isAbandoned(one, candidates))
    .filter((one) => running.every((store) => !isEarlier(one.provenance, store.provenance)));
  const why = rival
    ? `there may be two chains: ${heads.join(', ')}, ` +
      `and the store of ${rival.id} ends in ${blockText(topOf(rival.chain))}`
    : `${heads.join(', ')}, which is higher than any chain that this command can read`;
  return { ...impossible('NOTHING_TO_RECOVER_FROM', why), outdoneBy: running.flatMap(({ seat }) => seat ?? []) };
}

function impossible(code: Impossible['code'], why: string): Impossible {
  return { outcome: 'impossible', code, why };
}

function movedNode({ nodes, ours, oldGone, configuration }: Scene): Impossible | null {
  const [elsewhere] = displaced(
    nodes.map((node) => ({
      ...node,
      view: node.view && { config: ours.some(({ id }) => id === node.id) ? node.view.config : '' },
    })),
    configuration,
  ).filter(({ id }) => !oldGone.includes(id));
  if (elsewhere === undefined) return null;
  return impossible(
    'NODE_MOVED',
    `${elsewhere.id} was moved from ${elsewhere.url} to ${elsewhere.to}; use its new address`,
  );
}

/** The chain goes on, on other servers than these. No confirmation by an operator may start a second one. */
function stillLed({ cluster, stores }: Scene): Impossible | null {
  const leader = stores.find(
    (store) => store.leads && (cluster === '' || familyOf(store.cluster) === familyOf(cluster)),
  );
  if (leader === undefined) return null;
  return impossible(
    'STILL_LED',
    `${leader.id} (${leader.url}) is still the leader, with a quorum of nodes that this command cannot reach`,
  );
}

/** Dumps have brought back a chain that was given up. To recover it would drop all that its successor acknowledged. */
function replacedChain({ cluster, seen, ours, stores }: Scene): Impossible | null {
  const holders = [...stores, ...seen.map(({ id, view }) => ({ id, cluster: view.cluster }))];
  const replacedOn = ours.filter(({ view }) => view.cluster !== '');
  const names = [cluster, ...holders.map((one) => one.cluster).filter((one) => familyOf(one) === familyOf(cluster))];
  const successor = holders.find((one) => names.every((name) => replaces(one.cluster, name)));
  if (successor === undefined || replacedOn.length === 0) return null;
  const why =
    `the chain on ${replacedOn.map(({ id }) => id).join(', ')} (${cluster}) is obsolete, ` +
    `because the lane was re-created as ${successor.cluster}, which ${successor.id} holds`;
  return { ...impossible('NOTHING_TO_RECOVER_FROM', why), replacedOn };
}

/** The next generation begins above every epoch, and could never come down from this one. */
function strayEpoch({ ours }: Scene): Impossible | null {
  // A leap below the epochs that give no vote (`isNearEnd`): the first terms of the generation must not reach them.
  const most = MAX_NUMBER / 2 - MAX_EPOCH_LEAP;
  const stray = ours.find(({ view }) => reached(view.epoch) > Math.max(most, view.headEpoch + MAX_EPOCH_LEAP));
  if (stray === undefined) return null;
  const why =
    `${stray.id} has epoch ${stray.view.epoch}, which is higher than any leader's epoch; delete its ` +
    'epoch key first';
  return { ...impossible('NO_QUORUM', why), strayAt: stray.url };
}

/** The marks must reach a quorum of the servers that counted. */
function tooManyStandIns(scene: Scene): Impossible | null {
  const { ours, quorum, oldGone, configuration, announcedOn = [], homeRunsOn = [] } = scene;
  // The default lane may run on other servers than this lane did, so the stores must name the same address.
  const hearsProcess = ({ id, url }: AnsweringNode): boolean =>
    announcedOn.includes(id) || (homeRunsOn.includes(id) && memberOf(lastSettings(scene), id)?.url === url);
  const unsure = ours
    .map((node) => ({
      id: node.id,
      why: whyStandIn({ ...node, hearsProcess: hearsProcess(node) }, configuration),
    }))
    .filter(({ id, why }) => why !== '' && !oldGone.includes(id));
  if (ours.length - unsure.length >= quorum) return null;
  const reasons = unsure.map((one) => one.why).join('; ');
  const why = `${reasons}; if the old servers still run, a recovery would fork the chain`;
  return { ...impossible('OLD_SERVER_SILENT', why), nodes: unsure.map(({ id }) => id) };
}

/** A quorum of the newest generation is admitted: the cluster goes on by itself. */
function notNeeded(scene: Scene): Extract<RecoveryDecision, { outcome: 'not-needed' }> | null {
  const { cluster, newest, ours, roster, configuration } = scene;
  if (newest <= (roster?.givenUp ?? -1)) return null;
  const current = `${familyOf(cluster)}.${newest}`;
  const admitted = votingQuorum(scene);
  if (admitted.length === 0) return null;
  const behind = ours.filter((node) => node.view.cluster !== '' && node.view.cluster !== current);
  return {
    outcome: 'not-needed',
    cluster: current,
    admitted: admitted.map((node) => node.id),
    settings: configuration?.settings,
    rejoin: behind.map(({ id, url, view }) => ({ id, url, expect: recoveryExpectation(view), epoch: view.epoch })),
    gap: findGap(scene),
  };
}

/** Too few nodes answered, or there is no cluster yet. */
function nothingToDecide(scene: Scene): Impossible | null {
  const { cluster, nodes, seen, ours, stores, quorum, emptyChain } = scene;
  const silent = nodes.flatMap(({ id, view, why }) => (view === null ? [`; ${id}: ${why}`] : [])).join('');
  if (ours.length < quorum)
    return impossible(
      'NO_QUORUM',
      `a recovery needs ${quorum} nodes of this cluster, and only ${ours.length} of ${nodes.length} responded${silent}`,
    );
  const empty =
    ours.length === seen.length &&
    seen.every((node) => node.view.admission === 'pristine') &&
    stores.every((store) => store.chain === null);
  if (emptyChain !== undefined || (cluster !== '' && !empty)) return null;
  // A sequencer that runs with blocks, or cannot be asked, may hold the chain.
  if (seen.some(({ view }) => view.sequencers.some(({ height }) => height > 0))) return null;
  const unread = stores.flatMap(({ id, chain, why }) => (chain === null ? [`; ${id}: ${why}`] : [])).join('');
  return impossible(
    'NOT_INITIALISED',
    `every node that responded is empty, and no store that was read holds a chain${unread}`,
  );
}

function fromGenesis({ emptyChain }: Scene): Start | null {
  return emptyChain === undefined ? null : { ...emptyStart(emptyChain.genesis), emptyChain };
}

function emptyStart(genesis: Hash): Chosen {
  return { chain: { floor: 0, floorHash: genesis, links: [] }, source: { node: '', store: '' } };
}

function abandonedBlocks({ storedHeight, head }: Gap): Doubt {
  const holder = { name: 'the abandoned chain', aboveHeight: storedHeight };
  return doubt('contradiction', `the plan abandons ${blocksText(storedHeight + 1, head)}`, { holder });
}

/** A store that comes straight from a backup has no owner yet. */
function backupHeightOf({ restoredAtMs, stores }: Scene): Height | undefined {
  const heights = stores.flatMap(({ isGiven, owner, chain }) =>
    isGiven && !owner && chain ? topOf(chain).height : [],
  );
  return restoredAtMs && heights.length > 0 ? Math.max(...heights) : undefined;
}

/** The chain that the plan does not continue has acknowledged items of its own. */
function forkDoubts({ roster }: Scene, chain: Chain): Doubt[] {
  const fork = roster?.fork;
  if (fork === undefined) return [];
  const keepsStore = hashAt(chain, fork.head.height) === fork.head.hash;
  const name = keepsStore ? `the chain of generation ${fork.generation} on the nodes` : seatText(fork.store);
  const holder = {
    name,
    ...(!keepsStore && { owner: fork.store.name }),
    aboveHeight: fork.isExact ? fork.height - 1 : 0,
    isSideOfFork: true,
  };
  return [doubt('contradiction', `the lane has forked: ${forkText(fork)}`, { holder })];
}

/** Nothing shows whether a copy was taken before its sequencer stopped. */
function copiedStores({ roster }: Scene): Doubt[] {
  return (roster?.copies ?? []).map((store) =>
    doubt('unread', `only a copy of ${store} was read, not the original`, {
      holder: { name: `the original of ${store}` },
    }),
  );
}

function damagedJournals({ stores }: Scene): Doubt[] {
  return stores
    .filter(({ isLossAccepted }) => isLossAccepted === true)
    .map(({ id }) =>
      doubt('unread', `the store of ${id} has a damaged journal, so its last acknowledged blocks may be missing`, {
        holder: { name: `the damaged journal of ${id}` },
      }),
    );
}

/** Sequencers that announce blocks above `height`, and whose stores could not be read. */
function unasked({ ours, stores }: Scene, height: Height): Doubt[] {
  const ahead = ours.flatMap(({ view }) => view.sequencers).filter((one) => one.height > height);
  return [...new Map(ahead.map((one) => [one.id, one])).values()].flatMap((record) => {
    const { id, url, height: own } = record;
    const store = stores.find((one) => one.id === id || one.url === url);
    if (store?.chain) return [];
    const host = factOf(record, 'host');
    const dir = factOf(record, 'store');
    const remedy =
      host && dir
        ? passStore({ name: id, host, dir })
        : advice(`run this command on the host of ${id}, and pass its store with --store`);
    const text = `${id} is running and has ${own} blocks, but cannot be queried (${store?.why ?? 'it has no --http'})`;
    return doubt('unread', text, { holder: { name: `the store of ${id}` }, remedy });
  });
}

function planOf(
  scene: Scene,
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

function yardstickOf(scene: Scene, chain: Chain, candidates: readonly Candidate[]): Omit<Yardstick, 'abandonsGap'> {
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

/** What becomes of each node, and what may be lost with that. `chain`: the retained range. */
function planNodes(
  scene: Scene,
  chain: Chain,
  { yardstick, candidates }: { yardstick: Yardstick; candidates: readonly Candidate[] },
): ({ plan: NodePlan } & Findings)[] {
  const { nodes, ours, quorum, roster } = scene;
  // A committed block is on q nodes. While fewer than q nodes lost their data, another node still shows it.
  const enoughRemember = ours.filter(({ view }) => isBeingFilled(view)).length <= nodes.length - quorum;
  return nodes.map((asked) => {
    const node = ours.find(({ id }) => id === asked.id);
    if (node === undefined) return leftOut(asked);
    const own = candidates.find(({ id, store }) => id === node.id && store === undefined);
    const judged = judgeNode(node, own, yardstick);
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

function planNode(node: AnsweringNode, { action, finding }: JudgedNode, chain: Chain): NodePlan {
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

function findStores(
  { stores }: Scene,
  yardstick: Yardstick,
  candidates: readonly Candidate[],
): ({ found: RecoveryPlan['stores'][number] } & Findings)[] {
  const ofNodes = candidates.filter(({ store }) => store === undefined);
  return stores.map((store) => {
    const { id, url } = store;
    if (store.isReplaced) return { found: { id, url, finding: `${store.why}, from before the lane was re-created` } };
    const own = candidates.find((one) => one.store === store);
    const judged = judgeStore(store, own && { ...own, isOutrankedByNodes: isAbandoned(own, ofNodes) }, yardstick);
    return {
      found: { id, url, finding: judged.finding },
      doubt: judged.doubt && { ...judged.doubt, text: `the store of ${id} ${judged.doubt.text}` },
      other: judged.isOtherChain ? own : undefined,
    };
  });
}

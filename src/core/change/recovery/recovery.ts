// The recovery of a set of lanes, of which one is the small case (docs/PROTOCOL.md section 8). `planRecovery` only
// reads. `applyRecovery` carries a plan out, and then gives the nodes the lane registry back. Between the two, the
// caller decides whether the plan may go ahead: a person by its digest, a program by its having no doubts.
import { setMaxListeners } from 'node:events';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { asDryRun } from '../../errors/given-step.js';
import { advice, seq, type GivenStep } from '../../errors/steps.js';
import { genesisHash } from '../../format/chain/block.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import { HELD_LANE } from '../../format/heartbeat/process-lane.js';
import { whatLaneShows } from '../lanes/lane-nodes.js';
import {
  applyLanes,
  laneNamesText,
  planLanes,
  requireFinished,
  type EveryLaneDone,
  type EveryLaneOptions,
  type LaneOutcome,
  type LanePlan,
  type LaneScope,
} from '../every-lane.js';
import { type FoundLane, type LaneAccess, type NodeAt } from '../../nodes/discovery/find-lane.js';
import { hasEnded } from '../../fleet/entries.js';
import { isRemoved } from '../../fleet/lanes-held.js';
import { askToReread, type RegistryNodes } from '../../fleet/registry.js';
import { clusterIdOf, familyOf } from '../../format/chain/generation.js';
import { auditChange, type Operator } from '../../nodes/records/audit-record.js';
import type { NodePort, Random } from '../../ports/ports.js';
import type { BeginPhase } from '../../text/progress.js';
import { settingsText } from '../../protocol/configuration.js';
import {
  forgettingWarnings,
  markOrWarn,
  resolveForks,
  rosterAfterRecovery,
  type RosterSeat,
  type StoreMarks,
} from '../roster/edit-roster.js';
import { dataLossOf, type DataLoss } from './data-loss.js';
import { digestOfLanes } from './digest.js';
import { riskOf } from './doubts.js';
import { chosenIn, clusterAfter, emptyChainOf } from './empty-chain.js';
import type { Evidence } from './evidence.js';
import { blocksText } from './gap.js';
import { laneWord, readLaneGaps, type LaneGap } from './lane-gaps.js';
import type { RecoveryPlan } from './plan.js';
import { lostTogether, withoutDefaultLane } from './next-steps.js';
import { rejectOldCopy } from './old-copy.js';
import { withProbe, type LaneProbe, type LaneToProbe, type ProbeOptions } from './probe.js';
import { carryOut, handToLeader } from './recover.js';
import { isRegistryForgotten, relistLanes, relistLateLane } from './relist.js';
import { evidenceOf, storesToForget, type KnownRoster } from './roster-evidence.js';
import { findKnownLanes, findStoredHeads, unreadProcesses, withStoredHeads, type KnownLanes } from './known-lanes.js';

export interface RecoveryRequest extends ProbeOptions, Omit<LaneScope, 'names'> {
  /** `nodes`: the members of the home lane. Unless that is the default lane, no other lane is covered. */
  access: LaneAccess & RegistryNodes;
  /** Of the home lane, as the nodes or the operator name it; '' when nobody does. */
  cluster: string;
  /** Members of the home lane that the operator lists at another address than the agreed one. */
  listed: readonly NodeAt[];
  /** Sequencers to ask, besides those in presence records. */
  peers: readonly string[];
  /** The operator has named lanes by a pattern, so they are those of a fleet. */
  isFleet?: boolean;
  /** In a cluster with automatic recovery. `others`: its stores that are not among `stores`. */
  roster?: KnownRoster | undefined;
  /** Absent in an automatic recovery, which forgets no store. */
  marks?: StoreMarks;
  /** The addresses of the nodes that run with `appendfsync always`. */
  durableUrls?(): Promise<string[]>;
  /** Only `seq cluster recover --abandon-gap` sets this. */
  abandon?: {
    /** See `laneWord`. */
    lanes: readonly string[];
    /** Saves the blocks above the gap, and returns the path of the bundle. Throws unless all of them are saved. */
    exportBlocks(gap: LaneGap): Promise<string>;
  };
  random: Random;
  operator: Operator;
  reason: string;
  step(doing: string): void;
  /** Counts the lanes, and the blocks of the home lane. */
  beginPhase?: BeginPhase | undefined;
  /** Called before a write, and with the nodes that are known to be changed. */
  changing(state: 'unknown' | 'some', nodes: string[]): void;
}

/** What was decided for one lane. A plan is kept without its links: those of a thousand lanes would fill the memory. */
type LaneDecision = LaneProbe['decision'];

export interface Recovery extends EveryLaneDone<LaneDecision> {
  /** What an operator confirms. */
  digest: string;
  /** The lanes that go on in a new generation. */
  recovers: LaneOutcome<LaneDecision>[];
  dataLoss: DataLoss;
  /** The details behind `dataLoss`, lane by lane. */
  doubts: string[];
  /** Some lane has doubts, and no proof that they are harmless. */
  needsAcceptance: boolean;
  /** The plan has no doubts, and every node syncs each write. That proves nothing about the time before the outage. */
  areNodesDurable: boolean;
  /** The nodes have forgotten the lane registry, and get it back. */
  relists: boolean;
  knownLanes: KnownLanes;
  /** The stores that the recovery forgets, and can mark on this host. */
  markable: RosterSeat[];
  /** The members of the default lane, where its dumps name earlier ones. A lane that no node has gets them too. */
  laterMembers?: readonly NodeAt[] | undefined;
}

/** Reads only. Throws a lane's error when a lane needs a recovery and none can have one. */
export async function planRecovery(request: RecoveryRequest): Promise<Recovery> {
  const { home, cluster, signal, step } = request;
  // Every HTTP call listens to the signal, in many lanes at once.
  setMaxListeners(0, signal);
  step('reading every node and store');
  const knownLanes =
    home === DEFAULT_LANE
      ? await findKnownLanes(await seeking(request), cluster, request)
      : await findStoredHeads(await seeking(request), request);
  const options = await laneOptions(request, knownLanes);
  const first = await planLanes(options);
  const laterMembers = request.vouched ? undefined : laterMembersIn(first, options.access.nodes);
  const lanes = laterMembers ? await planLanes(await laneOptions(request, knownLanes, laterMembers)) : first;
  // Old servers that may still run concern every lane: no lane goes ahead before that is settled.
  const forks = lanes.filter(({ state, error }) => state === 'refused' && error?.exit === EXIT.safety);
  if (forks.length > 0) requireFinished(lanes, options.again, forks);
  refuseOtherFleet(lanes, knownLanes, request);
  const last = lanes.at(-1)!;
  const relists =
    home === DEFAULT_LANE && last.result?.outcome === 'not-needed' && (await isRegistryForgotten(options.access));
  const planned = lanes.filter(({ state }) => state === 'planned');
  if (planned.length === 0 && !relists)
    requireRecovered(request.isFleet ? lanes : withoutDefaultLane(lanes, request), request);
  const recovers = planned.filter(({ digest }) => digest !== undefined);
  const plans = plansOf(recovers);
  const forgets = updatesRoster(lanes, request) && usesRoster(recovers, request);
  const forgotten = forgets && request.roster ? storesToForget(request.roster) : [];
  const markable = (await request.marks?.findMarkable(forgotten)) ?? [];
  const covered = lanes.filter(({ lane }) => lane === home || request.wanted(lane));
  const dataLoss = dataLossOf(plans, await readLaneGaps(covered, request));
  const mayBeDurable = dataLoss.risk === 'possible' && plans.every(({ doubts }) => doubts.length === 0);
  const durableUrls = (mayBeDurable && (await request.durableUrls?.())) || [];
  return {
    dataLoss,
    areNodesDurable: mayBeDurable && plans.every(({ nodes }) => nodes.every(({ url }) => durableUrls.includes(url))),
    needsAcceptance: plans.some((plan) => plan.doubts.length > 0 && riskOf(plan) !== 'none'),
    lanes,
    recovers,
    relists,
    knownLanes,
    markable,
    laterMembers,
    digest: digestOfLanes(recovers),
    doubts: recovers.flatMap(({ lane, doubts = [] }) =>
      doubts.map((doubt) => (lane === home ? doubt : `lane ${lane}: ${doubt}`)),
    ),
    warnings: [
      ...knownLanes.warnings,
      ...notAbandonedWarnings(covered, dataLoss.gaps ?? [], request),
      ...new Set(plans.flatMap(({ moves }) => moves)),
      ...(forgets ? forgettingWarnings(request.roster, markable) : []),
      ...plans.flatMap(({ lane, damage }) => damage.map((text) => (lane === home ? text : `lane ${lane}: ${text}`))),
      ...cautions(plans, knownLanes, request),
    ],
  };
}

/** Throws PLAN_STALE for a lane whose evidence has changed, and PARTIAL when only some lanes are recovered. */
export async function applyRecovery(plan: Recovery, request: RecoveryRequest): Promise<Recovery> {
  // Each lane is probed again afterwards, and its digest shows that the nodes still end in the exported blocks.
  const gaps = await exportAbandoned(plan.dataLoss.gaps, request);
  const options = await laneOptions(request, plan.knownLanes, plan.laterMembers);
  const { lanes, warnings } = await applyLanes(plan.lanes, options);
  const home = lanes.at(-1)!;
  const relist = request.home === DEFAULT_LANE ? relistLanes : relistLateLane;
  if (home.state === 'changed' || (home.state === 'not-needed' && !request.vouched))
    warnings.push(...(await relist(options.access, lanes, { ...request, knownLanes: plan.knownLanes })));
  if (!request.vouched && plan.knownLanes.processes.size + plan.knownLanes.announcedOn.length > 0)
    await askToReread(
      request.access.nodes,
      { writer: request.random.hex(8), by: request.operator.by },
      options.access.limitMs,
    );
  const changed = lanes.filter(({ state }) => state === 'changed').map(({ lane }) => lane);
  if (!request.vouched) await resolveForks(options.access, request.roster, changed);
  // The operator repeats a recovery in which a planned lane has failed, and that plan must still name every store.
  const hasFailed = lanes.some(({ state }, at) => state === 'refused' && plan.lanes[at]!.state !== 'refused');
  if (plan.recovers.length > 0 && updatesRoster(lanes, request) && !(hasFailed && request.roster)) {
    warnings.push(...markOrWarn(request.marks, plan.markable));
    await rosterAfterRecovery(options.access, request.roster, {
      confirms: plan.dataLoss.risk !== 'none',
      isRosterUsed: usesRoster(plan.recovers, request),
    });
  }
  requireRecovered(lanes, request);
  return { ...plan, lanes, dataLoss: { ...plan.dataLoss, gaps }, warnings: [...plan.warnings, ...warnings] };
}

async function exportAbandoned(gaps: DataLoss['gaps'], { abandon }: RecoveryRequest): Promise<DataLoss['gaps']> {
  if (gaps === undefined || abandon === undefined) return gaps;
  const exported: LaneGap[] = [];
  for (const gap of gaps) exported.push(gap.isAbandoned ? { ...gap, bundle: await abandon.exportBlocks(gap) } : gap);
  return exported;
}

/** These are no errors, because an operator repeats the same command after an interruption. */
function notAbandonedWarnings(
  lanes: readonly LaneOutcome<LaneDecision>[],
  gaps: readonly LaneGap[],
  { abandon }: RecoveryRequest,
): string[] {
  return (abandon?.lanes ?? []).flatMap((name) => {
    const named = lanes.find(({ lane }) => laneWord(lane) === name);
    if (named?.state === 'refused' || gaps.some(({ lane }) => laneWord(lane) === name)) return [];
    const start = `--abandon-gap ${name} has no effect, because`;
    if (named?.result === undefined) return `${start} this recovery covers no such lane`;
    return named.result.outcome === 'plan'
      ? `${start} the lane needs its quorum back first; if a gap remains after this recovery, run the command again`
      : `${start} a store has the blocks that the nodes have trimmed, or no sequencer of the lane is running`;
  });
}

/** Whether one of these lanes runs only on stores that are on the roster. */
function usesRoster(recovers: Recovery['recovers'], { home, roster }: RecoveryRequest): boolean {
  return plansOf(recovers).some(
    ({ lane, configuration }) => configuration.settings.autoRecover && (roster !== undefined || lane === home),
  );
}

/**
 * Whether the recovery forgets the stores that it does without. A lane that stays lost does not prevent that, because
 * the other lanes may have no leader until then. The roster marks that lane, so that it never restarts empty by itself.
 */
function updatesRoster(lanes: readonly LaneOutcome[], { home, vouched, roster }: RecoveryRequest): boolean {
  if (vouched || home !== DEFAULT_LANE || lanes.some(({ state }) => state === 'left')) return false;
  if (lanes.every(({ state }) => state !== 'refused')) return true;
  const recoversHome = ['planned', 'changed'].includes(lanes.at(-1)!.state);
  return recoversHome && (roster === undefined || storesToForget(roster).length > 0);
}

function requireRecovered(lanes: readonly LaneOutcome<LaneDecision>[], { command }: RecoveryRequest): void {
  // The same command would be refused in the same way.
  const isFutile = lanes.every(
    ({ state, error }) => state !== 'left' && (error?.code ?? 'NOTHING_TO_RECOVER_FROM') === 'NOTHING_TO_RECOVER_FROM',
  );
  requireFinished(lostTogether(lanes), isFutile ? seq('status') : asDryRun(command));
}

/**
 * The nodes hold another cluster than the one that the lanes or a store belong to: somebody initialised them after they
 * had lost their data. Lanes that were recovered beside it would be listed nowhere.
 */
function refuseOtherFleet(
  lanes: readonly LaneOutcome<LaneDecision>[],
  knownLanes: KnownLanes,
  { home, stores, command }: RecoveryRequest,
): void {
  const { result } = lanes.at(-1)!;
  if (home !== DEFAULT_LANE || result === undefined) return;
  const ours = clusterIdOf(clusterAfter(result));
  // A lane that `cluster init --lane` made has a cluster of its own, and is in no fleet.
  const inFleet = (lane: string): boolean =>
    stores.some(({ registry }) => registry?.entries.some(({ name }) => name === lane)) ||
    [...knownLanes.processes.values()].some((names) => names.has(lane));
  const planned = lanes.flatMap((one) => (one.result?.outcome === 'plan' && inFleet(one.lane) ? one.result : []));
  const stored =
    result.outcome === 'not-needed'
      ? stores.flatMap((one) => one.chainOf('')?.cluster ?? one.registry?.cluster ?? [])
      : [];
  const theirs = [...planned.map(clusterAfter), ...stored].map(clusterIdOf).find((id) => id !== ours);
  if (theirs === undefined) return;
  throw new SeqError({
    code: 'STORE_FOREIGN',
    message: `the stores hold chains of cluster ${theirs}, and the nodes hold cluster ${ours}`,
    why: 'either these are the wrong servers, or they were initialised again after losing their data',
    changed: 'nothing',
    next: [
      seq('status'),
      advice(
        `if cluster ${ours} was created by mistake and has never committed, start an old sequencer once, so that ` +
          'its store reports to the nodes, then run',
        command,
      ),
      advice(
        `to give up what cluster ${ours} has committed, stop its sequencers and delete its nodes' seq:* keys, then run`,
        command,
      ),
    ],
  });
}

/** Lanes are sought where the operator lists a node whose agreed server is gone. */
async function seeking({ access, listed, oldGone }: RecoveryRequest): Promise<LaneAccess & RegistryNodes> {
  const members: readonly NodePort[] = access.nodes;
  const nodes = members.map(async (node) => {
    const moved = listed.find(({ id }) => id === node.id && oldGone.includes(id));
    return moved === undefined ? node : access.openLaneNode({ cluster: '', lane: DEFAULT_LANE }, moved);
  });
  return { ...access, nodes: await Promise.all(nodes) };
}

function laterMembersIn(lanes: readonly LaneOutcome<LaneDecision>[], sought: readonly NodeAt[]): NodeAt[] | undefined {
  const { result } = lanes.at(-1)!;
  if (lanes.length === 1 || result?.outcome !== 'plan') return undefined;
  const members = result.plan.nodes.map(({ id, url }) => ({ id, url }));
  const isSought = ({ id, url }: NodeAt): boolean => sought.some((one) => one.id === id && one.url === url);
  return members.length === sought.length && members.every(isSought) ? undefined : members;
}

async function laneOptions(
  request: RecoveryRequest,
  knownLanes: KnownLanes,
  laterMembers?: readonly NodeAt[],
): Promise<EveryLaneOptions<LaneDecision>> {
  const access = await seeking(request);
  const probing = { ...request, known: withStoredHeads(request.known, knownLanes, request.home) };
  const sought = (found: FoundLane, emptyChain: Evidence['emptyChain']): LaneToProbe => {
    const { lane, cluster } = found;
    const members = (cluster === '' && laterMembers) || found.members;
    const isKnown = knownLanes.names.includes(lane) || knownLanes.registry(cluster).size > 0;
    const existed =
      isKnown || (lane === DEFAULT_LANE && (request.roster?.stores.size ?? 0) + knownLanes.announcedOn.length > 0);
    const running = [...knownLanes.processes].filter(([, lanes]) => lane === DEFAULT_LANE || lanes.has(lane));
    const peers = [...request.peers, ...running.map(([url]) => `${url}/lanes/${lane || HELD_LANE}`)];
    const { vouched } = request;
    const known = {
      abandonsGap: request.abandon?.lanes.includes(laneWord(lane)),
      laneCount: knownLanes.names.length + 1,
      reported: vouched?.reported(lane),
      unreadProcesses: unreadProcesses(lane, knownLanes, request),
      roster:
        request.roster &&
        evidenceOf(request.roster, lane, { isVouched: !!vouched, others: request.roster.others ?? [] }),
    };
    if (lane === request.home) {
      const { listed, cluster } = request;
      return {
        ...known,
        lane,
        existed,
        peers,
        cluster,
        listed,
        members: request.access.nodes,
        beginPhase: request.beginPhase,
        emptyChain,
        announcedOn: knownLanes.announcedOn,
        homeRunsOn: lane === DEFAULT_LANE ? [] : knownLanes.homeRunsOn,
      };
    }
    const listed = access.nodes.filter(({ id, url }) => found.members.some((one) => one.id === id && one.url !== url));
    const isHomeNode = ({ id, url }: NodeAt): boolean => access.nodes.some((one) => one.id === id && one.url === url);
    const isShared = (id: string): boolean => members.some((one) => one.id === id && isHomeNode(one));
    const heard = {
      announcedOn: knownLanes.announcedOn.filter(isShared),
      homeRunsOn: knownLanes.homeRunsOn.filter(isShared),
    };
    return { ...known, ...heard, lane, existed, peers, cluster, listed, members, emptyChain: vouched && emptyChain };
  };
  return {
    ...request,
    access,
    names: knownLanes.names,
    again: asDryRun(request.command),
    change: {
      acceptsLowerLevel: true,
      plan: async (found, others) =>
        request.vouched?.lanes.includes(found.lane) === false ||
        (found.lane !== request.home && wasRemoved(found, knownLanes, request))
          ? null
          : withProbe(sought(found, emptyChainOf(found, others, request, knownLanes)), probing, (probe) => {
              rejectOldCopy(knownLanes.registry(request.cluster).get(found.lane), probe, probing);
              return planOf(probe);
            }),
      make: (found, planned) => {
        const plan = planned.result?.outcome === 'plan' ? planned.result.plan : undefined;
        const asPlanned = { ...sought(found, plan?.assumed), share: plan?.share };
        return withProbe(asPlanned, probing, (probe) => recoverLane(probe, planned, request));
      },
      // The registry names a lane that could not be recovered, so the default lane need not wait for it.
      holdsHome: ({ state }) => state === 'left',
    },
  };
}

/**
 * Stores and old dumps keep the chain of a removed lane, and a store's copy of the registry may say only that the
 * removal has begun. A stray entry on one node hides no lane that a quorum of nodes still has.
 */
function wasRemoved(found: FoundLane, knownLanes: KnownLanes, { cluster }: RecoveryRequest): boolean {
  if (isRemoved(found)) return true;
  if (!hasEnded(knownLanes.registry(cluster).get(found.lane))) return false;
  return knownLanes.ended.has(found.lane) || whatLaneShows(found, found.cluster) !== 'made';
}

function planOf({ decision }: LaneProbe): LanePlan<LaneDecision> {
  if (decision.outcome === 'plan') {
    const { cluster, nodes, digest, chain } = decision.plan;
    const doubts = decision.plan.doubts.map(({ text }) => text);
    const text = `as ${cluster}: ${nodes.map(({ id, action }) => `${id} ${action}`).join(', ')}`;
    return {
      text,
      doubts,
      digest,
      result: { ...decision, plan: { ...decision.plan, chain: { ...chain, links: [] } } },
    };
  }
  const behind = decision.rejoin.map(({ id }) => id).join(', ');
  if (behind === '')
    return { state: 'not-needed', text: decision.gap ? 'has a quorum, but a gap' : '', result: decision };
  return { text: `the leader will re-admit ${behind}`, result: decision };
}

/** The evidence was gathered again, and must give the plan that was confirmed. */
async function recoverLane(
  probe: LaneProbe,
  confirmed: LaneOutcome<LaneDecision>,
  request: RecoveryRequest,
): Promise<{ warnings: string[] }> {
  const { decision, evidence } = probe;
  const { access, random, command, operator, reason, changing } = request;
  const { digest, doubts = [] } = planOf(probe);
  if (digest !== confirmed.digest || (doubts.length > 0 && !confirmed.doubts?.length)) throw planStale(command);
  const kept = request.roster?.holds.get(confirmed.lane);
  const heldMs = Math.ceil((kept?.untilMs ?? 0) - access.clock.wall());
  const hold = kept && heldMs > 0 ? { by: kept.by, reason: kept.reason, ttlMs: heldMs } : undefined;
  const options = {
    hold: kept?.untilMs === 0 ? ('lifted' as const) : hold,
    nodes: await probe.open(clusterAfter(decision)),
    readers: await probe.open(''),
    limitMs: access.limitMs,
    clock: access.clock,
    random,
    command,
    step: (doing: string) => (confirmed.lane === request.home ? request.step(doing) : undefined),
    beginPhase: confirmed.lane === request.home ? request.beginPhase : undefined,
    changed: (nodes: string[]) => changing('some', nodes),
  };
  changing('unknown', []);
  if (decision.outcome === 'not-needed') {
    await handToLeader(decision, genesisHash(familyOf(decision.cluster), confirmed.lane), options);
    return { warnings: [] };
  }
  const { plan } = decision;
  const { warnings } = await carryOut(plan, evidence, options);
  const abandoned = plan.gap ? `; abandoned ${blocksText(plan.top.height + 1, plan.gap.head)}` : '';
  const record = {
    what: 'cluster recover',
    before: `${plan.previous}: ${plan.nodes.map((node) => `${node.id} ${node.finding}`).join('; ')}`.slice(0, 2000),
    after: `${plan.cluster}, head ${plan.top.height} ${plan.top.hash}${abandoned}`,
    outcome: 'recovered',
    plan: plan.digest,
  };
  const unaudited = await auditChange({ ...access, nodes: options.nodes, operator, reason }, record);
  return { warnings: [...warnings, ...unaudited] };
}

function plansOf(lanes: readonly LaneOutcome<LaneDecision>[]): (RecoveryPlan & { lane: string })[] {
  return lanes.flatMap(({ lane, result }) => (result?.outcome === 'plan' ? { lane, ...result.plan } : []));
}

/** What an operator must know besides the risk of data loss. */
function cautions(plans: ReturnType<typeof plansOf>, knownLanes: KnownLanes, { stores }: RecoveryRequest): string[] {
  const unset = plans.filter(({ knowsSettings, emptyChain }) => !knowsSettings && emptyChain === undefined);
  const unlisted = plans.filter(
    ({ lane, cluster, nodes }) =>
      knownLanes.names.includes(lane) &&
      stores.some(({ lanes }) => lanes.includes(lane)) &&
      nodes.every(({ action }) => action === 'refill' || action === 'left-out') &&
      !knownLanes.registry(cluster).has(lane) &&
      ![...knownLanes.processes.values()].some((lanes) => lanes.has(lane)),
  );
  const shortOfKeys = plans.filter(({ lane, top }) =>
    stores.some((store) => (store.chainOf(lane)?.keysWholeAt?.() ?? 0) > top.height),
  );
  const leaderless = plans.filter(({ isBeyondStores, doubts }) => isBeyondStores && doubts.length > 0);
  const guessed = plans.find(({ knowsSettings, emptyChain }) => !knowsSettings && emptyChain !== undefined);
  const isAssumed = plans.some(({ lane, emptyChain }) => lane === DEFAULT_LANE && emptyChain !== undefined);
  return [
    guessed !== undefined &&
      'no node or store has the settings of the default lane, which new lanes inherit; the settings ' +
        `become ${settingsText(chosenIn(guessed.configuration.settings))}, and seq cluster set can ` +
        'change them',
    unset.length > 0 &&
      `no node or store has the cluster-wide settings of ${laneNamesText(unset)}, so the first leader ` +
        'sets them; start it with the former --dedup-window, --dedup-items and --max-block-bytes',
    unlisted.length > 0 &&
      `only stores have a record of ${laneNamesText(unlisted)}, because the lane registry is lost. ` +
        'Lane pins are therefore lost, and a lane that you had removed is restored too; to remove such a ' +
        'lane again, run seq lane rm before the sequencers start',
    isAssumed &&
      unlisted.length === 1 &&
      `the plan assumes that seq lane add created ${unlisted[0]!.lane}, and starts an empty default ` +
        `lane; if seq cluster init --lane created that lane, add --lane ${unlisted[0]!.lane} to this ` +
        'command',
    leaderless.length > 0 &&
      `in ${laneNamesText(leaderless)}, every store that was read ends below the oldest block on the ` +
        'nodes; no sequencer can lead there until another store or a backup supplies the missing blocks; ' +
        'if none has them, run seq cluster recover again afterwards',
    shortOfKeys.length > 0 &&
      `a store may lack de-duplication keys of ${laneNamesText(shortOfKeys)} (KEYS_MISSING), so a ` +
        "retry of an item older than that store's first block would be sequenced again",
  ].filter((text) => text !== false);
}

function planStale(command: GivenStep): SeqError {
  return new SeqError({
    code: 'PLAN_STALE',
    message: 'the nodes or stores have changed since the plan was made',
    why: 'a plan is valid only for the state that it was made from',
    changed: 'nothing',
    next: [asDryRun(command)],
    retryable: true,
  });
}

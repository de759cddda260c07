// Reads the evidence for one lane's recovery, and makes its plan (docs/PROTOCOL.md section 8). Nothing is written here.
// A lane that cannot be recovered is an error that says what is missing.
import { closingAll } from '../../base/disposable.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { asDryRun, withFlags } from '../../errors/given-step.js';
import { IF_MEMBERS_CHANGED, startMembers } from '../../errors/remedies.js';
import { advice, blank, seq, type GivenStep, type NextStep } from '../../errors/steps.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import type { LaneAccess, NodeAt } from '../../nodes/discovery/find-lane.js';
import { genesisHash } from '../../format/chain/block.js';
import { familyOf } from '../../format/chain/generation.js';
import { tellAll } from '../../nodes/ask-all.js';
import type { NodePort } from '../../ports/ports.js';
import { haveAllRestarted } from '../../nodes/discovery/membership.js';
import { commonCluster } from '../../nodes/discovery/cluster-name.js';
import { deleteEpoch, forgetRecord, setStreamAside } from '../../inspect/view/nodes/epochs.js';
import { reachCommand } from '../../inspect/view/nodes/reach-command.js';
import { stepsToGainAccess } from '../../sequencer-api/access-denial.js';
import { passStore, startStore } from './doubts.js';
import type { AnsweringNode, Evidence } from './evidence.js';
import { gather, type Gathered, type GatherOptions } from './gather.js';
import { decideRecovery, type RecoveryDecision } from './plan.js';
import { hasBlocks, type LocalStoreFolder } from './read-store.js';
import { membersOf, rememberedConfiguration } from './remembered-members.js';
import type { LaneSearch } from './known-lanes.js';

type Impossible = Extract<RecoveryDecision, { outcome: 'impossible' }>;

export interface ProbeOptions extends Omit<LaneSearch, 'peers'>, Pick<Evidence, 'fenceAbove'> {
  access: LaneAccess;
  /** Nodes of which the operator says that no other server runs for them than the listed one. */
  oldGone: readonly string[];
  /** The command line that repeats the recovery, without a confirmation. */
  command: GivenStep;
  /** What to do instead when no recovery is possible. */
  insteadOf(why: Impossible['code'], lane: string): NextStep[];
}

/** One lane, and where to look for it. */
export interface LaneToProbe
  extends
    Pick<Evidence, 'emptyChain' | 'announcedOn' | 'homeRunsOn' | 'roster' | 'unreadProcesses' | 'laneCount' | 'share'>,
    Pick<GatherOptions, 'reported' | 'beginPhase'> {
  lane: string;
  /** As the nodes or the operator name it; '' when nobody does. */
  cluster: string;
  members: readonly NodeAt[];
  /** Members that the operator lists at another address. */
  listed: readonly NodeAt[];
  peers: readonly string[];
  /** Something besides its chain shows that there was such a lane, so it must not be initialised. */
  existed: boolean;
  /** The operator has named it with `--abandon-gap`. */
  abandonsGap?: boolean | undefined;
}

export interface LaneProbe {
  /** The generation that the nodes are in; '' when no node shows it. */
  now: string;
  decision: Exclude<RecoveryDecision, Impossible>;
  evidence: Gathered;
  /** Opens the members under this cluster name; '' takes whatever their records name. */
  open(cluster: string): Promise<NodePort[]>;
}

/** Calls `use` while the nodes are open. Throws SeqError when there is nothing to base a recovery on. */
export async function withProbe<T>(
  sought: LaneToProbe,
  options: ProbeOptions,
  use: (probe: LaneProbe) => T | Promise<T>,
): Promise<T> {
  const { access, oldGone, fenceAbove, stores, known, readHere, http, signal } = options;
  const { limitMs, clock } = access;
  const { lane, peers, emptyChain, announcedOn, roster, reported, beginPhase } = sought;
  const { homeRunsOn, unreadProcesses, laneCount, share } = sought;
  await using opened = closingAll<NodePort>([]);
  const openOne = async (cluster: string, node: NodeAt): Promise<NodePort> => {
    const port = await access.openLaneNode({ cluster, lane }, node);
    opened.push(port);
    return port;
  };
  /** A node whose agreed server is said to be gone, and is silent, is where the operator lists it. */
  const whereIs = async (member: NodeAt): Promise<NodeAt> => {
    const listed = sought.listed.find(({ id, url }) => id === member.id && url !== member.url && oldGone.includes(id));
    if (listed === undefined) return member;
    const reply = await (await openOne('', member)).call({ script: 'inspect', brief: true }, limitMs);
    return reply.outcome === 'unknown' ? listed : member;
  };
  let members = await Promise.all(sought.members.map(whereIs));
  const open = (cluster: string): Promise<NodePort[]> => Promise.all(members.map((one) => openOne(cluster, one)));
  const atHand = stores.flatMap((store) => store.chainOf(lane) ?? []);
  const read = async () => {
    const readers = await open('');
    const replies = await tellAll(readers, (node) => node.call({ script: 'inspect' }, limitMs));
    // The generation that the nodes are in, even when the context names another.
    const shown = commonCluster(replies);
    const now = sought.cluster === '' || familyOf(shown) === familyOf(sought.cluster) ? shown : sought.cluster;
    const asking = { limitMs, clock, peers, lane, http, signal, beginPhase, retention: options.vouched?.retention };
    const nodes = await open(now);
    const evidence = await gather({ ...asking, nodes, readers, stores: atHand, known, readHere, reported });
    return { replies, now, evidence };
  };
  const first = await read();
  const remembered = rememberedConfiguration(first.replies, first.evidence.stores, roster);
  if (remembered !== undefined) members = await Promise.all(membersOf(remembered, first.replies, members).map(whereIs));
  const { now, evidence } = remembered === undefined ? first : await read();
  const restoredAtMs = Math.max(0, ...stores.map((store) => store.restoredAtMs ?? 0));
  const fleetStoresWithout = lane === DEFAULT_LANE ? withOnlyFleetLanes(options, evidence) : [];
  const told = { oldGone, fenceAbove, emptyChain, announcedOn, roster, restoredAtMs, remembered, fleetStoresWithout };
  const ofOtherLanes = { homeRunsOn, unreadProcesses, laneCount, share };
  const abandonGap = sought.abandonsGap ? { genesis: genesisHash(familyOf(now), lane) } : undefined;
  const decision = decideRecovery({ ...evidence, ...told, ...ofOtherLanes, abandonGap, nowMs: clock.wall() }, now);
  if (decision.outcome === 'impossible') throw impossible(decision, sought, options, evidence);
  return await use({ now, decision, evidence, open });
}

/** A process may never have held the default lane. The blocks of other lanes show that its store is the true one. */
function withOnlyFleetLanes({ stores, known = [] }: ProbeOptions, shown: Evidence): Evidence['fleetStoresWithout'] {
  const asked = [...(shown.without ?? []), ...shown.stores.map((one) => one.chain && (one.seat?.name ?? one.owner))];
  const running = known.filter(({ seat, folder, posted }) => {
    if (!seat.isRunning || !asked.includes(seat.name)) return false;
    if (folder) return hasOnlyFleetLanes(folder);
    const held = [...(posted?.heads ?? [])].flatMap(([lane, { height }]) => (height > 0 ? [lane] : []));
    return held.length > 0 && !held.includes(DEFAULT_LANE);
  });
  return [...stores.filter(hasOnlyFleetLanes), ...running.map(({ seat }) => ({ owner: seat.name }))];
}

function hasOnlyFleetLanes(store: LocalStoreFolder): boolean {
  return (
    store.registry !== undefined &&
    !hasBlocks(store, DEFAULT_LANE) &&
    store.lanes.some((lane) => hasBlocks(store, lane))
  );
}

function impossible(
  { code: found, why, nodes = [], strayAt, outdoneBy = [], replacedOn, remedy, stoppingLeader }: Impossible,
  { lane, listed, existed, roster }: LaneToProbe,
  { command, insteadOf, oldGone }: ProbeOptions,
  evidence: Gathered,
): SeqError {
  const code = found === 'NOT_INITIALISED' && existed ? 'NOTHING_TO_RECOVER_FROM' : found;
  const forks = code === 'OLD_SERVER_SILENT' || code === 'STILL_LED';
  const sought = code === 'NO_QUORUM' ? listed.map(({ id }) => id) : nodes;
  const unsure = sought.filter((id) => !oldGone.includes(id));
  const confirmation = [
    // A silent node that comes back may make the operator's confirmation unnecessary.
    ...evidence.nodes.flatMap((node) =>
      node.view === null && !sought.includes(node.id) ? [reachCommand(node.url, node.why)] : [],
    ),
    advice(`if ${unsure.join(', ')} ran on other servers before, bring those servers back, or stop them permanently`),
    asDryRun(withFlags(command, { 'old-server-is-gone': unsure.join(',') })),
  ];
  const stores = (roster?.others ?? []).flatMap((one) => (one.isRunning || one.isReplaced ? [] : startStore(one.seat)));
  const silent = evidence.nodes.filter(({ view }) => view === null);
  const mayHold = silent.map(({ id, url }) =>
    advice(`bring ${id} (${url}) back if you can, because it may hold the chain`),
  );
  const access = stepsToGainAccess(evidence.stores);
  const sources = outdoneBy.length > 0 ? outdoneBy.map(passStore) : [...stores, ...mayHold, ...insteadOf(code, lane)];
  const steps: Partial<Record<Impossible['code'], NextStep[]>> = {
    STILL_LED: stoppingLeader
      ? [advice(`wait a few seconds for ${stoppingLeader} to step down, and stop it if it does not`), asDryRun(command)]
      : [seq('explain', code), seq('status')],
    NO_QUORUM: [...bringBack(silent), ...byLaterMembers(evidence, command), ...insteadOf(code, lane)],
    NOTHING_TO_RECOVER_FROM: replacedOn
      ? [...replacedOn.flatMap((node) => letGo(node, lane)), asDryRun(command)]
      : [...access, ...sources],
    NOT_INITIALISED: [...access, ...insteadOf(code, lane)],
  };
  const usual = unsure.length > 0 ? confirmation : ((remedy && [remedy]) ?? steps[code] ?? insteadOf(code, lane));
  return new SeqError({
    code,
    exit: code === 'NO_QUORUM' ? EXIT.noQuorum : forks ? EXIT.safety : EXIT.precondition,
    message: why,
    why:
      code === 'STILL_LED'
        ? 'a recovery would create a second chain while a leader can still commit blocks'
        : "a recovery needs a quorum of this cluster's nodes to respond, and at least one node or store " +
          'that still holds the chain',
    changed: 'nothing',
    next: strayAt === undefined ? usual : [deleteEpoch(strayAt, lane), asDryRun(command)],
    retryable: code === 'NO_QUORUM' && strayAt === undefined,
  });
}

/** The stream goes first: without its record, it would pass for a chain of the new lane. */
function letGo({ url, view }: AnsweringNode, lane: string): NextStep[] {
  return [...(view.length > 0 ? [setStreamAside(url, lane, view.cluster)] : []), forgetRecord(url, lane)];
}

function byLaterMembers({ nodes, stores }: Gathered, command: GivenStep): NextStep[] {
  if (stores.some(({ chain }) => chain !== null) || !haveAllRestarted(nodes.flatMap(({ view }) => view ?? [])))
    return [];
  return [advice(IF_MEMBERS_CHANGED, asDryRun(withFlags(command, { store: blank('DIR') })))];
}

/** `seq status` may not know these nodes: dumps that are older than a resize name others than the stores do. */
function bringBack(silent: Gathered['nodes']): NextStep[] {
  if (silent.length === 0) return [];
  return [startMembers(silent), ...silent.map(({ url, why }) => reachCommand(url, why))];
}

// Probes every node and computes the state of the cluster (docs/PROTOCOL.md section 9). It asks all nodes in parallel,
// each with its own deadline. A node that misses the deadline gets a second try. Heads differ for a moment while a
// block is written. Later probes tell such a moment from a real problem.
import { bounded } from '../../nodes/ask-all.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import { isTlsFailure } from '../../net/tls-causes.js';
import { describeReply } from '../../protocol/describe.js';
import { shownBy } from '../../protocol/copies.js';
import { highestAnnounced, type Announced } from '../../nodes/records/announced.js';
import { admittedViews } from '../../nodes/probe.js';
import type { Height, NodeReply, NodeView } from '../../protocol/types.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { RosterHeartbeats, type RosterReading } from '../../nodes/records/roster-heartbeats.js';
import { newest } from '../../protocol/configuration.js';
import { commonCluster, markForeign } from '../../nodes/discovery/cluster-name.js';
import { membershipOf } from '../../nodes/discovery/membership.js';
import { findLeaderReportingQuorum, hasCommittedSince } from './sequencers/leader-evidence.js';
import { fleetFacts, type SurveyedLane } from './fleet-facts.js';
import { findForks, hasDivergence } from './nodes/forks.js';
import { gracePeriodMs, mayBeInFlight } from './nodes/in-flight.js';
import { summarize } from './model.js';
import { committedBlockIfDiverged } from './nodes/node-row.js';
import type { ClusterView, SummarizeOptions } from './cluster-view.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { proveCommitted } from './nodes/proof.js';
import { askSilentSequencers, type AskSequencer } from './sequencers/silent-sequencers.js';
import { pause } from '../../base/pause.js';
import { isLate, lateAgain } from '../../protocol/no-answer.js';

/** Two blocks at the default block time, with some slack. */
const MAX_WATCH_MS = 2500;
const WATCH_POLL_MS = 100;
const MIN_SETTLE_POLL_MS = 15;

export interface InspectOptions extends SummarizeOptions, SurveyedLane {
  nodes: readonly NodePort[];
  /** Limit for each call (nodeTimeout). */
  limitMs: number;
  clock: Clock;
  /** Answers of a probe just before this one. A node that did not answer then gets its second try here. */
  known?: ReadonlyMap<string, NodeReply<NodeView>>;
  /** Shortens the wait for a commit, for a command that reaches no quorum and has little time. */
  maxWatchMs?: number;
  /** Always probes twice. The second round trip is measured on open connections, without the handshake. */
  twice?: boolean;
  /** Gives writes and handovers that are in flight a grace period before it reports them. Defaults to `twice`. */
  settle?: boolean;
  /** Leaves out what the servers say of themselves (INFO): one of many lanes on the same servers. */
  brief?: boolean;
  /** Gives a brief answer its INFO, from a reading that many lanes share. If that fails, so does the answer. */
  infoOf?: (node: NodePort) => Promise<NodeReply<NodeView>>;
  /** Reads the roster once for many lanes. Called only for a lane that lacks its quorum or a sequencer. */
  readSharedRoster?: () => Promise<RosterReading>;
  askSequencer?: AskSequencer | undefined;
}

export async function inspectCluster(options: InspectOptions): Promise<ClusterView> {
  return (await inspectWithProbes(options)).view;
}

/** The view of the cluster, together with the nodes' answers. */
export async function inspectWithProbes(given: InspectOptions): Promise<{ view: ClusterView; probes: NodeProbe[] }> {
  const startedAt = given.clock.now();
  let first = await probeWithRetry(given);
  const lane = given.nodes[0]?.lane ?? DEFAULT_LANE;
  const options = { brief: false, ...given, lane, roster: await postsBeside(first, given) };
  let view = summarize(first, options);
  if (view.reasonCode === 'NODES_UNREACHED') {
    ({ probes: first, hasSeenCommit: options.hasSeenCommit } = await watchLeader(first, view, options, startedAt));
    view = summarize(first, options);
  }
  const ofFleet = await fleetFacts(view, options);
  if (ofFleet !== undefined) view = summarize(first, Object.assign(options, ofFleet));
  // The roster says what a recovery waits for.
  if (given.readSharedRoster && options.roster === undefined && hasLostQuorum(view))
    view = summarize(first, Object.assign(options, { roster: await given.readSharedRoster() }));
  else if (given.readSharedRoster && view.autoRecover && view.absent.length > 0 && view.verdict !== 'OK')
    view = summarize(first, Object.assign(options, { sharedRoster: await given.readSharedRoster() }));
  // A bundle cannot change, and says nothing about today's processes.
  const isLive = given.nodes[0]?.recordedRttMs === undefined;
  const signsOfLife = isLive ? await askSilentSequencers(view, options) : undefined;
  if (signsOfLife?.size) view = summarize(first, Object.assign(options, { signsOfLife }));
  const announced = announcedTo(first, view.quorum);
  const setBack = announced.height > Math.max(0, ...view.nodes.map((n) => (n.admitted ? (n.head ?? 0) : 0)));
  const open = view.pending !== null || view.committed?.hash === null;
  const unsettled = setBack || open || hasDivergence(view) || view.nodes.some((n) => (n.lag ?? 0) > 0);
  const settles = (given.settle ?? given.twice) && isLive;
  if (!unsettled && !options.twice && !(settles && mayBeInFlight(view))) return { view, probes: first };
  const earlier = { ...options, earlier: { committed: view.committed, pending: view.pending, announced } };
  const latest = await (settles ? probeUntilSettled(first, view, earlier) : probeAgain(first, options));
  const second = await addHeadEntries(latest, options);
  const now = summarize(second, earlier);
  const compared = await addChainAtHeads(second, now, options);
  const atHeads = compared === second ? now : summarize(compared, earlier);
  const forks = await findForks(atHeads, options);
  return { view: forks.length === 0 ? atHeads : summarize(compared, { ...earlier, forks }), probes: compared };
}

/** Too few nodes are admitted, and some that respond are not. */
export function hasLostQuorum({ nodes, quorum, answered }: ClusterView): boolean {
  return nodes.filter(({ admitted }) => admitted).length < Math.min(quorum, answered);
}

/** The nodes' answers, without an evaluation. */
export async function probeWithRetry(options: InspectOptions): Promise<NodeProbe[]> {
  return markForeign(await secondTry(await probeNodes(options), options), options.expectedCluster);
}

/** Every probe is compared with the first one, because a busy chain always has a newer block in flight. */
async function probeUntilSettled(
  first: NodeProbe[],
  before: ClusterView,
  options: InspectOptions,
): Promise<NodeProbe[]> {
  const { clock } = options;
  const startedAt = clock.now();
  let probes = first;
  for (let waitedMs = 0; ;) {
    probes = await probeAgain(probes, options);
    const view = summarize(probes, options);
    const leftMs = gracePeriodMs(before, view) - waitedMs;
    if (leftMs <= 0 || !mayBeInFlight(view)) return probes;
    const pauseMs = Math.min(leftMs, Math.max(MIN_SETTLE_POLL_MS, 2 * waitedMs));
    await pause(clock, pauseMs);
    // Measured before the probe, so that a slow reply from within the grace period is not the last word.
    waitedMs = Math.max(waitedMs + pauseMs, clock.now() - startedAt);
  }
}

/** Asks only the nodes that have answered. One that fails this time keeps its earlier answer. */
async function probeAgain(probes: readonly NodeProbe[], options: InspectOptions): Promise<NodeProbe[]> {
  const answering = new Set(probes.filter((o) => o.reply.outcome === 'accepted').map((o) => o.id));
  const again = await probeNodes({
    ...options,
    nodes: options.nodes.filter((n) => answering.has(n.id)),
    known: undefined,
  });
  const latest = probes.map((o) => again.find((a) => a.id === o.id && a.reply.outcome === 'accepted') ?? o);
  return markForeign(latest, options.expectedCluster);
}

/**
 * In the first moments of a real outage, the leader's heartbeat still reports a quorum. This waits until the leader
 * commits a block or stops reporting one. A bundle cannot change, and a survey of many lanes has no time to wait.
 */
async function watchLeader(
  first: NodeProbe[],
  before: ClusterView,
  options: InspectOptions,
  startedAt: number,
): Promise<{ probes: NodeProbe[]; hasSeenCommit: boolean }> {
  const { clock, brief, nodes, maxWatchMs = Infinity } = options;
  if (brief || nodes[0]?.recordedRttMs !== undefined) return { probes: first, hasSeenCommit: false };
  // The wait for hanging nodes counts, because the leader has had that time too. One more probe is always made.
  const deadline = Math.max(startedAt + Math.min(maxWatchMs, MAX_WATCH_MS), clock.now() + WATCH_POLL_MS);
  let probes = first;
  let view = before;
  while (findLeaderReportingQuorum(view) && !hasCommittedSince(before, view) && clock.now() < deadline) {
    await pause(clock, WATCH_POLL_MS);
    probes = await probeAgain(probes, options);
    view = summarize(probes, options);
  }
  return { probes, hasSeenCommit: hasCommittedSince(before, view) };
}

/** Only where the setting is on, or may be lost with the nodes' data. Of many lanes, only the default one asks. */
async function postsBeside(probes: readonly NodeProbe[], options: InspectOptions): Promise<RosterReading | undefined> {
  if (options.brief && options.nodes[0]?.lane) return undefined;
  const views = probes.flatMap(({ reply }) => (reply.outcome === 'accepted' ? reply.value : []));
  const configuration = newest(...views.map(({ config }) => config));
  const isPossible = configuration?.settings.autoRecover || views.every(({ admission }) => admission !== 'admitted');
  const nodes = options.nodes.filter(({ id }) =>
    probes.some((one) => one.id === id && one.reply.outcome === 'accepted'),
  );
  if (!isPossible || nodes.length === 0 || nodes[0]!.recordedRttMs !== undefined) return undefined;
  const cluster = options.expectedCluster || commonCluster(probes.map(({ reply }) => reply));
  return new RosterHeartbeats(clusterIdOf(cluster), options).exchange(nodes);
}

/** The highest block that a sequencer has announced to q of these nodes. */
function announcedTo(probes: readonly NodeProbe[], quorum: number): Announced {
  return highestAnnounced(admittedViews({ replies: probes.map(({ reply }) => reply) }), quorum);
}

/**
 * A node that let its time run out may only have been busy for that moment. It is asked once more before anything is
 * concluded, and both tries are reported. A node that hangs costs two limits, at the same time as all others that hang.
 */
async function secondTry(probes: NodeProbe[], options: InspectOptions): Promise<NodeProbe[]> {
  const late = new Set(probes.filter(({ reply }) => isLate(reply) || isVague(reply)).map(({ id }) => id));
  if (late.size === 0) return probes;
  // A connection that is late goes on opening, and fails every call at once meanwhile. Its second try is this wait.
  if (probes.some(({ reply }) => isLate(reply) && isOpening(reply))) await pause(options.clock, options.limitMs);
  const nodes = options.nodes.filter((node) => late.has(node.id));
  const again = new Map((await probeNodes({ ...options, nodes, known: undefined })).map((probe) => [probe.id, probe]));
  return probes.map((before) => {
    const now = again.get(before.id);
    if (now !== undefined && isVague(before.reply)) return now.reply.outcome === 'unknown' ? before : now;
    if (now === undefined || before.reply.outcome !== 'unknown') return before;
    return bothTries(before, now);
  });
}

/** The probe that counts of two tries, with what there is to tell of the other one. The first one was late. */
function bothTries(first: NodeProbe, second: NodeProbe): NodeProbe {
  const { reply } = first;
  if (reply.outcome !== 'unknown') return second;
  // Not asked again: the connection waits after its failed attempt.
  if (second.reply.outcome === 'unknown' && second.reply.retryInMs !== undefined)
    return isTlsFailure(second.reply.cause) ? second : first;
  const stillOpening = second.reply.outcome === 'unknown' && second.reply.late === 'opening';
  return isLate(second.reply) || stillOpening
    ? { ...first, reply: lateAgain(reply) }
    : { ...second, firstTry: describeReply(reply) };
}

function isOpening(reply: NodeReply<unknown>): boolean {
  return reply.outcome === 'unknown' && (reply.step === 'connect' || reply.step === 'handshake');
}

/** Denied, and there was no time to ask which right is missing. */
function isVague(reply: NodeReply<unknown>): boolean {
  return reply.outcome === 'refused' && reply.reason === 'NOPERM' && reply.detail.grant === undefined;
}

/** One inspect per node. Resolves when the last node has answered or its time is up. */
export async function probeNodes({
  nodes,
  limitMs,
  clock,
  known,
  brief = false,
  infoOf,
}: Pick<InspectOptions, 'nodes' | 'limitMs' | 'clock' | 'known' | 'brief' | 'infoOf'>): Promise<NodeProbe[]> {
  return Promise.all(
    nodes.map(async (node) => {
      const before = known?.get(node.id);
      if (before?.outcome === 'unknown') return { id: node.id, url: node.url, reply: before, rttMs: null };
      const startedAt = clock.now();
      const reply = await bounded(node.call({ script: 'inspect', brief }, limitMs), limitMs, clock);
      const rttMs =
        node.recordedRttMs !== undefined
          ? node.recordedRttMs
          : reply.outcome === 'unknown'
            ? null
            : Math.round((clock.now() - startedAt) * 10) / 10;
      if (infoOf && reply.outcome === 'accepted') {
        const full = await infoOf(node);
        if (full.outcome !== 'accepted') return { id: node.id, url: node.url, reply: full, rttMs: null };
        reply.value.info = full.value.info;
      }
      return { id: node.id, url: node.url, reply, rttMs, askedAt: startedAt };
    }),
  );
}

/** Reads the header of each head above the committed one. Its parent names the committed block. */
async function addHeadEntries(
  probes: NodeProbe[],
  { nodes, limitMs, clock, expectedCluster }: InspectOptions,
): Promise<NodeProbe[]> {
  const { configuration, members } = membershipOf(probes, expectedCluster);
  const views = members.flatMap((o) => (o.reply.outcome === 'accepted' ? [{ id: o.id, view: o.reply.value }] : []));
  const proof = proveCommitted(
    views.map(({ id, view }) => ({
      id,
      admitted: view.admission === 'admitted',
      facts: view,
      shown: configuration && shownBy(view),
      headEntry: null,
    })),
    members.length,
  );
  if (!proof.wantsHeadEntries) return probes;
  return Promise.all(
    probes.map(async (o) => {
      const node = nodes.find((n) => n.id === o.id);
      if (node === undefined || o.reply.outcome !== 'accepted') return o;
      const { head, floor } = o.reply.value;
      if (head === floor || head !== (proof.committed?.height ?? 0) + 1) return o;
      const headEntry = await bounded(
        node.read({ from: head, to: head, limit: 1, data: false }, limitMs),
        limitMs,
        clock,
      );
      return { ...o, headEntry };
    }),
  );
}

/** A node that is behind may have another block at its head. A node with the committed head says what belongs there. */
async function addChainAtHeads(
  probes: NodeProbe[],
  view: ClusterView,
  { nodes, limitMs, clock }: InspectOptions,
): Promise<NodeProbe[]> {
  const behind = headsBehind(view);
  if (behind.length === 0) return probes;
  return Promise.all(
    probes.map(async (probe) => {
      const row = behind.find(({ id }) => id === probe.id);
      const node = nodes.find(({ id }) => id === row?.source);
      if (row === undefined || node === undefined) return probe;
      const { head } = row;
      const readFrom = (port: NodePort) =>
        bounded(port.read({ from: head, to: head, limit: 1, data: false }, limitMs), limitMs, clock);
      const compared = { ...probe, chainAtHead: await readFrom(node) };
      if (probe.reply.outcome !== 'accepted' || !committedBlockIfDiverged(compared, probe.reply.value)) return compared;
      // The parent of its own head tells an orphan from a second chain (I5).
      return { ...compared, headEntry: await readFrom(nodes.find(({ id }) => id === probe.id)!) };
    }),
  );
}

/** The nodes that are behind, and for each a node with the committed head that still has the block at that height. */
function headsBehind({ nodes }: ClusterView): { id: string; head: Height; source: string }[] {
  const whole = nodes.filter((row) => row.admitted && row.lag === 0);
  return nodes.flatMap(({ id, admitted, lag, head, floor }) => {
    if (!admitted || (lag ?? 0) === 0 || head === null || head <= (floor ?? 0)) return [];
    const source = whole.find((row) => (row.floor ?? head) < head);
    return source === undefined ? [] : [{ id, head, source: source.id }];
  });
}

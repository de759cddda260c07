// The overview of many lanes: a row for each lane, sequencer and node (`seq status --lanes`, `lane ls`, `watch`).
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../text/default-lane.js';
import { seq } from '../../errors/steps.js';
import { findingsOf, type Assessment, ok } from '../../errors/verdicts.js';
import { whyNewerEntry, type LaneEntry } from '../../fleet/entries.js';
import type { FleetMember } from '../../fleet/processes.js';
import { laneFindings, type ClusterReport, type LaneFindings } from '../view/planner/cluster-report.js';
import { pause } from '../../base/pause.js';
import type { NodePort } from '../../ports/ports.js';
import type { NodeView } from '../../protocol/types.js';
import type { ClusterView, NodeState } from '../view/cluster-view.js';
import type { LoadSummary } from '../../ports/load.js';
import { laneCopies, type LaneCopies } from '../view/sequencers/copies.js';
import { findDelays, longestDelays, type Delay } from '../view/sequencers/delays.js';
import { isMinCommitted } from '../view/nodes/write-refusal.js';
import { laneLoad } from '../view/sequencers/lane-load.js';
import { lastRenewal, type Renewal } from '../view/sequencers/lease.js';
import { restartRisk } from '../view/nodes/restart-safety.js';
import { mapConcurrently } from '../../base/concurrency.js';
import type { LaneList, ListedLane } from './reader.js';
import type { Coverage, LaneSet } from './survey.js';
import { judgeWhole, worstFirst } from './whole.js';
import type { LaneVerdict, Whole } from './whole.js';
import type { ReportedSettings } from '../view/lane-settings.js';
import { nodesWithReplacedChain } from '../view/sequencers/auto-recovery-outlook.js';
import { withServiceFindings } from '../view/service.js';
import { reportForPattern } from './scoped-report.js';
import { answeringNodes } from '../history/event-log.js';
import type { LaneLayout } from './unfinished-fleet-work.js';
import { addHoldTimes, layoutOf, readFleetWork } from './read-unfinished-work.js';
import { factOf } from '../../format/heartbeat/presence.js';
import { summarizeGroups, type GroupSummary } from '../../fleet/groups.js';

export interface LaneRow
  extends LaneVerdict, Pick<LaneEntry, 'state' | 'by' | 'atMs' | 'place' | 'group' | 'movingFrom'> {
  leader: string | null;
  epoch: number | null;
  height: number | null;
  /** Without a quorum, more may be committed. */
  isMinHeight?: boolean;
  renewal?: Renewal | undefined;
  /** Blocks a second. Null when it was not measured. */
  rate: number | null;
  /** Null when the lane has no leader, or its leader has published no load. */
  load: LoadSummary | null;
  /** Committed blocks that the slowest node or living sequencer lacks. Null when the height is unknown. */
  lag: number | null;
  /** Sequencers that announce themselves in the lane. */
  sequencers: number;
  settings: ReportedSettings | null;
  freeze?: ClusterView['freeze'];
  dedupWindow?: ClusterView['dedupWindow'];
}

/** In how many lanes a sequencer has each role. */
interface Share {
  id: string;
  led: number;
  /** It could take these over. */
  standby: number;
  /** False: nothing shows that its process runs. */
  alive: boolean;
  /** Free space on the store's disk, if possible from a busy lane, because the record of an idle one is old. */
  storeFreeBytes?: number;
}

/** In how many lanes a node has each state. */
export interface NodeShare {
  id: string;
  states: Partial<Record<NodeState, number>>;
  /** Its state is DOWN, but the server runs and is at `maxclients`. */
  atClientLimit?: true;
}

export interface Overview {
  report: ClusterReport;
  /** What the report was built from, for a caller that adds the default lane. */
  sources: LaneFindings[];
  processes: FleetMember[];
  /** Whether a process with `--lanes` runs, or a lane remembers one. */
  hasFleet?: boolean;
  /** Counts only the lanes that were read. */
  groups?: GroupSummary[];
  /** For each lane, the most that one of its sequencers retains on a node. */
  retainBytes?: number[];
  whole: Whole;
  /** The longest of all open lanes. */
  delays?: Delay[];
  /** Of each open lane. */
  copies?: LaneCopies[];
  /** By name. */
  lanes: LaneRow[];
  sequencers: Share[];
  nodes: NodeShare[];
  /** How many more nodes the weakest open lane may lose. Null without an open lane. */
  margin: number | null;
  /** Why no node may be restarted now. '' when the list of lanes and every open lane allow it. */
  restartUnsafe: string;
  /** The open lanes that automatic recovery does not cover. */
  manual: string[];
  silent: LaneList['silent'];
}

/** The head of one node of a lane, and when it was read. */
interface Head {
  row: LaneRow;
  node: NodePort;
  height: number;
  at: number;
}

const HEADS_AT_ONCE = 128;
const LIST_WITHOUT_QUORUM = { fault: 'quorum', text: 'the list of lanes may be incomplete' } as const;

/** `rateMs`: measures each lane's rate over about this time, or over the time of the reading if that is longer. */
export async function overviewOf(set: LaneSet<ListedLane>, rateMs = 0, coverage: Coverage = 'all'): Promise<Overview> {
  const tally = new Tally();
  const heads: Head[] = [];
  const manual: string[] = [];
  const sources: LaneFindings[] = [];
  const entries: LaneEntry[] = [];
  const retainBytes: number[] = [];
  const layouts: LaneLayout[] = [];
  const answering = new Map<string, readonly NodePort[]>();
  const silentUrls = new Set<string>();
  const { lanes, doubt, silent } = await set.survey((read) => {
    const view = coverage === 'all' ? withServiceFindings(read.view) : { ...read.view, serviceFindings: undefined };
    // The processes' start reports are read once for all lanes.
    const lane = { ...read, view: { ...view, notices: view.notices.filter(({ code }) => code !== 'START_BLOCKED') } };
    const isDefault = lane.name === DEFAULT_LANE;
    if (!isDefault) entries.push(lane.entry);
    retainBytes.push(retainBytesOf(lane));
    const row = rowOf(lane);
    if (row.state === 'open') tally.add(row.name, lane.view);
    sources.push(
      row.state === 'open' ? laneFindings(lane.name, lane.view) : { lane: row.name, findings: findingsOf(row) },
    );
    // A listed lane that the nodes have lost has its settings in the stores.
    const isManual = !lane.isListed || (lane.view.cluster !== '' && !lane.view.autoRecover);
    if (row.state === 'open' && (isManual || nodesWithReplacedChain(lane.view).length > 0)) manual.push(row.name);
    if (row.state === 'open' && lane.isListed && !isDefault) layouts.push(...layoutOf(row.name, viewsOf(lane)));
    answering.set(lane.name, answeringNodes(lane));
    for (const { url, state } of view.nodes) if (state === 'DOWN') silentUrls.add(url);
    if (rateMs > 0) heads.push(...headOf(row, lane, set.options.clock.now()));
    return row;
  });
  await measureRates(set, heads, rateMs);
  const { processes = [], sources: ofProcesses = [], defaultLane } = (await set.outside('OK', coverage)) ?? {};
  layouts.push(...layoutOf(DEFAULT_LANE, defaultLane?.views ?? []));
  const nodesOf = (lane: string): readonly NodePort[] => answering.get(lane) ?? defaultLane?.nodes ?? [];
  const [ofFleet] = await Promise.all([
    readFleetWork({ entries, processes, layouts, silentUrls, nodesOf }, set.options),
    addHoldTimes(
      sources.flatMap((one) => one.unfinished ?? []),
      nodesOf,
      set.options,
    ),
  ]);
  const resultOf = doubt?.code === 'NO_QUORUM' ? LIST_WITHOUT_QUORUM : undefined;
  const ofList = findingsOf(judgeWhole([], doubt)).map((one) => ({ ...one, resultOf }));
  sources.push({ lane: null, findings: ofList, unfinished: ofFleet }, ...ofProcesses);
  const { counts, troubles } = judgeWhole(lanes, doubt);
  const { headline, findings, notices, unfinished } = reportForPattern(sources, counts);
  const overview = {
    report: { verdict: headline.verdict, findings, notices, unfinished },
    sources,
    processes,
    hasFleet: processes.length > 0 || tally.hasFleet,
    groups: summarizeGroups(entries, processes),
    retainBytes,
    whole: { ...headline, counts, troubles },
    lanes,
    ...tally.result(),
    manual: manual.sort(),
    silent,
  };
  if (silent[0] !== undefined) overview.restartUnsafe = `${silent[0].node} did not return the list of lanes`;
  return overview;
}

function viewsOf({ probes }: ListedLane): NodeView[] {
  return probes.flatMap(({ reply }) => (reply.outcome === 'accepted' ? reply.value : []));
}

function retainBytesOf(lane: ListedLane): number {
  const records = viewsOf(lane).flatMap(({ sequencers }) => sequencers);
  return Math.max(0, ...records.map((record) => factOf(record, 'retainBytes') ?? 0));
}

function rowOf({ entry: { name, state, by, atMs, place, group, movingFrom }, view }: ListedLane): LaneRow {
  const lags = [...view.nodes, ...view.sequencers.filter(({ alive }) => alive)].map(({ lag }) => lag ?? 0);
  const { verdict, reasonCode, reason, next } =
    state === 'open' ? view : state === 'newer' ? judgeNewer(name) : judgeClosed(view);
  return {
    name: name || DEFAULT_LANE_NAME,
    state,
    by,
    atMs,
    place,
    group,
    movingFrom,
    verdict,
    reasonCode,
    reason,
    next,
    leader: view.leader?.id ?? null,
    epoch: view.leader?.epoch ?? null,
    height: view.committed?.height ?? null,
    isMinHeight: isMinCommitted(view),
    renewal: lastRenewal(view),
    rate: null,
    load: laneLoad(view),
    lag: view.committed === null ? null : Math.max(0, ...lags),
    sequencers: view.sequencers.length,
    settings: view.settings,
    freeze: view.freeze,
    dedupWindow: view.dedupWindow,
  };
}

function judgeNewer(lane: string): Assessment {
  return {
    verdict: 'WARN',
    reasonCode: 'FORMAT_NEWER',
    reason: whyNewerEntry(lane),
    next: [seq('explain', 'FORMAT_NEWER')],
  };
}

function judgeClosed({ leader }: ClusterView): Assessment {
  if (leader === null) return ok('the lane is closed and needs no leader');
  const reason = `the lane is closed, but ${leader.id} still leads it`;
  return { verdict: 'WARN', reasonCode: 'LANE_IN_USE', reason, next: [seq('explain', 'LANE_IN_USE')] };
}

function headOf(row: LaneRow, { nodes, view }: ListedLane, at: number): Head[] {
  const current = view.nodes.find(({ admitted, lag }) => admitted && lag === 0);
  const node = nodes.find(({ id }) => id === current?.id);
  return node === undefined ? [] : [{ row, node, height: current!.head ?? 0, at }];
}

/** Asks one node of each lane for its head again. */
async function measureRates({ options }: LaneSet, heads: readonly Head[], rateMs: number): Promise<void> {
  const { clock, limitMs, signal } = options;
  const last = heads.at(-1);
  if (last === undefined) return;
  await pause(clock, Math.max(0, (heads[0]!.at + last.at) / 2 + rateMs - clock.now()), signal);
  await mapConcurrently(heads, HEADS_AT_ONCE, async ({ row, node, height, at }) => {
    if (signal?.aborted) return;
    const reply = await node.call({ script: 'read_lease' }, limitMs);
    if (reply.outcome === 'accepted') row.rate = rateOf(reply.value.head - height, clock.now() - at);
  });
}

/** Blocks a second, to one decimal. Null for a head that went back. */
export function rateOf(blocks: number, ms: number): number | null {
  return blocks < 0 || ms <= 0 ? null : Math.round((10_000 * blocks) / ms) / 10;
}

const byName = (a: LaneRow, b: LaneRow): number => (a.name < b.name ? -1 : 1);
export const LANE_ORDERS = {
  trouble: worstFirst,
  name: byName,
  rate: (a: LaneRow, b: LaneRow): number => (b.rate ?? -1) - (a.rate ?? -1) || byName(a, b),
};
export type LaneOrder = keyof typeof LANE_ORDERS;

class Tally {
  hasFleet = false;
  private readonly sequencers = new Map<string, Share>();
  private readonly nodes = new Map<string, NodeShare>();
  private readonly copies: LaneCopies[] = [];
  private delays: Delay[] = [];
  private margin: number | null = null;
  private restartUnsafe = '';

  add(name: string, view: ClusterView): void {
    this.margin = Math.min(this.margin ?? Infinity, view.margin);
    this.hasFleet ||= [...view.sequencers, ...view.absent].some(({ lanes }) => lanes === 'many');
    this.copies.push(laneCopies(view));
    const risk = restartRisk(view);
    if (risk !== '') this.restartUnsafe ||= `lane ${name}: ${risk}`;
    this.delays = longestDelays([...this.delays, ...findDelays(view)]);
    if (view.leader !== null) this.share(view.leader.id).led += 1;
    for (const { id, waiting, runsWith, cutOffBy } of view.absent)
      this.share(id).alive ||= (waiting ?? runsWith ?? cutOffBy) !== undefined;
    for (const { id, alive, ready, role, load, storeFreeBytes } of view.sequencers) {
      const share = this.share(id);
      share.alive ||= alive;
      if (storeFreeBytes !== undefined && (load?.windowMs || share.storeFreeBytes === undefined))
        share.storeFreeBytes = storeFreeBytes;
      if (alive && ready && role !== 'stopping' && id !== view.leader?.id) share.standby += 1;
    }
    for (const { id, state, error } of view.nodes) {
      const node = this.nodes.getOrInsert(id, { id, states: {} });
      node.states[state] = (node.states[state] ?? 0) + 1;
      if (error?.atClientLimit) node.atClientLimit = true;
    }
  }

  result(): Pick<Overview, 'copies' | 'delays' | 'sequencers' | 'nodes' | 'margin' | 'restartUnsafe'> {
    const byId = (a: { id: string }, b: { id: string }): number => (a.id < b.id ? -1 : 1);
    return {
      sequencers: [...this.sequencers.values()].sort(byId),
      nodes: [...this.nodes.values()].sort(byId),
      copies: this.copies,
      delays: this.delays,
      margin: this.margin,
      restartUnsafe: this.restartUnsafe,
    };
  }

  private share(id: string): Share {
    return this.sequencers.getOrInsert(id, { id, led: 0, standby: 0, alive: false });
  }
}

/** `OK`, or what is not: `DOWN`, `OUT in 12`. */
export function statesText({ states }: NodeShare): string {
  const all = Object.entries(states);
  if (all.length === 1) return all[0]![0];
  return all.flatMap(([state, lanes]) => (state === 'OK' ? [] : [`${state} in ${lanes}`])).join(', ');
}

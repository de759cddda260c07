// The lanes of the registry that fit a pattern, as a set for the survey. Each lane is counted by its own configuration
// and judged as `seq status --lane` judges it.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { advice, blank, inLane, isBlank, isSeq, type NextStep } from '../../errors/steps.js';
import { amended, SeqError } from '../../errors/errors.js';
import { clusterIdOf, clusterNamed, familyOf } from '../../format/chain/generation.js';
import { bounded } from '../../nodes/ask-all.js';
import { pause } from '../../base/pause.js';
import type { NodePort } from '../../ports/ports.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';
import type { StartCommands } from '../view/cluster-view.js';
import { mergePresence, type SequencerRow } from '../view/sequencers/presence.js';
import { mayBeInFlight } from '../view/nodes/in-flight.js';
import { isOn } from '../../protocol/roster.js';
import { hasLostQuorum, inspectWithProbes } from '../view/inspect.js';
import { configurationAmong } from '../../nodes/discovery/membership.js';
import type { LaneEntry } from '../../fleet/entries.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { hasNoMembers, isHalfAdded, SCAN_INCOMPLETE, unlistedLanes } from '../../fleet/lanes-held.js';
import { findLane, openFound, type LaneAccess, type NodeAt } from '../../nodes/discovery/find-lane.js';
import { liveProcesses, type FleetMember } from '../../fleet/processes.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import { requireQuorum, surveyRegistry, type RegistryNodes } from '../../fleet/registry.js';
import { HangingServers } from './hanging.js';
import type { LaneSet, InspectedLane, Survey } from './survey.js';
import { processFindings } from './scoped-report.js';
import { RosterHeartbeats, type RosterReading } from '../../nodes/records/roster-heartbeats.js';
import type { SettingsSummary } from '../../format/node-records/settings-summary.js';
import { readDefaultLaneSummaries } from '../../nodes/records/summaries.js';
import { readStartFacts } from '../view/sequencers/start-facts.js';

export interface LaneReaderOptions extends RegistryNodes, StartCommands {
  /** Of the default lane. '' when it is not known. */
  cluster: string;
  /** The ports share their connections, so they need no closing. */
  openLane(lane: string, cluster: string): NodePort[];
  openLaneNode: LaneAccess['openLaneNode'];
  wanted(lane: string): boolean;
  /** Of `--lanes`. */
  pattern: string;
  /** Also the lanes of `cluster init --lane`, which no list names. */
  withUnlisted?: boolean;
  /** Called when the servers hold too many keys to find every such lane. */
  onPartialScan?: ((warning: string) => void) | undefined;
  signal: AbortSignal;
}

export interface LaneList extends Pick<Survey<unknown>, 'silent' | 'doubt'> {
  /** The lanes that fit, by name. Removed lanes are left out. The default lane is last, if the pattern names it. */
  entries: LaneEntry[];
}

export interface ListedLane extends InspectedLane {
  entry: LaneEntry;
  /** False: `cluster init --lane` has made it. */
  isListed: boolean;
}

/** Two batches: the servers answer one while the other is judged. */
const AT_ONCE = 128;
const HAND_OVER_MS = 200;
/** A command that waits scans the servers for unlisted lanes this often. */
const SCAN_MS = 2000;
/** The nodes do not know by which flag a sequencer that is gone had named its lanes. */
const ONE_LANE = advice('if the sequencer ran with --lane NAME, use that flag again instead of --lanes PATTERN');

const isRestart = (step: NextStep): boolean => isSeq(step, 'run') && isBlank(step.flags['store']);

export class LaneReader {
  readonly hanging: HangingServers;
  /** The sequencers of the default lane, where a fleet's processes report on their links to the nodes. */
  hosts: readonly SequencerRow[] = [];
  private readonly access: LaneAccess;
  /** By the address of the server, for one reading of the lanes. */
  private readonly infos = new Map<string, Promise<NodeReply<NodeView>>>();
  private members: Promise<FleetMember[]> | undefined;
  private defaultViews: Promise<NodeView[]> | undefined;
  private summaries: Promise<SettingsSummary[]> | undefined;
  private roster: Promise<RosterReading> | undefined;
  /** A fault has outlasted its grace period in this reading. It may affect too many lanes to wait for each. */
  private hasLastingFault = false;
  private cluster: string;
  private unlisted = { names: [] as string[], separate: [] as string[], nextAt: -Infinity };

  constructor(readonly options: LaneReaderOptions) {
    this.hanging = new HangingServers(options.clock);
    this.access = { ...options, openLaneNode: (...args) => options.openLaneNode(...args).then(this.hanging.guard) };
    this.cluster = options.cluster;
  }

  /** The lanes that `list` names. It is asked at each survey. */
  over(list: () => LaneList | Promise<LaneList>): LaneSet<ListedLane> {
    return {
      options: this.options,
      readHosts: async () => void (this.hosts = mergePresence(await this.viewsIn(DEFAULT_LANE), null)),
      survey: async (judge, atOnce) => {
        const { entries, silent, doubt } = await list();
        const lanes = await this.each(entries, (lane) => judge(lane, entries.length), atOnce);
        return { lanes, only: null, silent, doubt };
      },
      outside: async (_, coverage = 'all') => {
        const nodes = this.options.openLane(DEFAULT_LANE, '').map(this.hanging.guard);
        const [processes, start, views] = await Promise.all([
          this.processes(),
          coverage === 'all' ? readStartFacts({ ...this.options, nodes }) : undefined,
          coverage === 'all' ? this.readDefaultLane() : [],
        ]);
        return { sources: [processFindings(processes, start)], processes, defaultLane: { nodes, views } };
      },
    };
  }

  /** Adds what an automatic recovery waits for. While the list is lost, only the default lane shows that. */
  async withRecovery(error: SeqError): Promise<SeqError> {
    this.roster = undefined;
    const { roster } = await this.readRoster();
    if (!isOn(roster) || roster.stores.size === 0) return error;
    const nodes = this.options.openLane(DEFAULT_LANE, '').map(this.hanging.guard);
    const { view } = await inspectWithProbes({ ...this.options, nodes, brief: true });
    if (!hasLostQuorum(view)) return error;
    return amended(error, { message: `${view.reason}; ${error.message}`, next: inLane(DEFAULT_LANE, view.next) });
  }

  /** Where too few nodes show the list, the cluster may have come up, or been recovered, since it was opened. */
  async list(): Promise<LaneList> {
    const list = await this.readList();
    if (list.doubt === null) return list;
    const { cluster } = await findLane(this.access, DEFAULT_LANE);
    if (cluster === this.cluster || (this.cluster !== '' && familyOf(cluster) !== familyOf(this.cluster))) return list;
    this.cluster = cluster;
    return this.readList();
  }

  /** A lane that only a silent node could confirm is listed too: to leave it out would hide its trouble. */
  private async readList(): Promise<LaneList> {
    const { openLane, wanted } = this.options;
    const { cluster } = this;
    const registry = await surveyRegistry({
      ...this.options,
      nodes: openLane('', cluster).map(this.hanging.guard),
      openMember: (member) => this.access.openLaneNode({ cluster, lane: DEFAULT_LANE }, member),
    });
    const named = [...registry.possible.values()].map((entry) => registry.lanes.get(entry.name) ?? entry);
    const unlisted = await this.readUnlisted((lane) => registry.possible.has(lane));
    const entries = [...named, ...unlisted].filter(({ name, state }) => state !== 'removed' && wanted(name));
    if (unlisted.length > 0) entries.sort((a, b) => (a.name < b.name ? -1 : 1));
    if (wanted(DEFAULT_LANE) && cluster !== '') entries.push(openEntry(DEFAULT_LANE));
    // Servers that only have lanes of `cluster init --lane` have no default lane, and so no list.
    if (cluster === '' && named.length === 0 && unlisted.length > 0 && (await this.hasNoDefaultLane()))
      return { entries, silent: [], doubt: null };
    const forgot = [...registry.answers].flatMap(([node, { remembers }]) =>
      remembers ? [] : [{ node, why: 'it restarted or lost its data, and has no list of lanes yet' }],
    );
    const listed = { entries, silent: [...registry.silent, ...forgot] };
    try {
      requireQuorum(registry);
      return { ...listed, doubt: null };
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
      return { ...listed, doubt: error };
    }
  }

  private async readUnlisted(isListed: (lane: string) => boolean): Promise<LaneEntry[]> {
    const { withUnlisted, openLane, clock } = this.options;
    if (withUnlisted && clock.now() >= this.unlisted.nextAt) {
      const nodes = openLane(DEFAULT_LANE, '').filter(({ url }) => !this.hanging.hangs(url));
      const found = await unlistedLanes({ ...this.access, nodes }, isListed, (found) =>
        isHalfAdded(found, this.cluster),
      );
      if (found.isPartial) this.options.onPartialScan?.(SCAN_INCOMPLETE);
      this.unlisted = { ...found, nextAt: clock.now() + SCAN_MS };
    }
    this.unlisted.names = this.unlisted.names.filter((lane) => !isListed(lane));
    this.unlisted.separate = this.unlisted.separate.filter((lane) => !isListed(lane));
    return this.unlisted.names.map(openEntry);
  }

  private async hasNoDefaultLane(): Promise<boolean> {
    return hasNoMembers(await findLane(this.access, DEFAULT_LANE)) && (await this.processes()).length === 0;
  }

  /** The processes of the fleet, as far as the nodes that answer show them. */
  private async processes(): Promise<FleetMember[]> {
    return liveProcesses(await this.viewsIn(PROCESS_LANE));
  }

  private async viewsIn(lane: string): Promise<NodeView[]> {
    const { openLane, limitMs, clock } = this.options;
    const replies = await Promise.all(
      openLane(lane, '')
        .map(this.hanging.guard)
        .map((node) => bounded(node.call({ script: 'inspect', brief: true }, limitMs), limitMs, clock)),
    );
    return replies.flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : []));
  }

  /** The steps of one lane, for an answer about all. An operator of many lanes does not start a process for each. */
  stepsOf(lane: string, steps: readonly NextStep[]): NextStep[] {
    const own = inLane(lane, steps);
    const lastRestart = own.findLast(isRestart);
    return own.flatMap((step): NextStep | NextStep[] => {
      if (!isSeq(step) || this.unlisted.separate.includes(lane)) return step;
      // One recovery covers all listed lanes.
      if (step.command === 'cluster recover') return { ...step, lane: DEFAULT_LANE };
      if (step.command !== 'run') return step;
      // A process that has run before had a pattern of its own.
      const lanes = isRestart(step) ? blank('PATTERN') : this.options.pattern;
      const run = { ...step, flags: { ...step.flags, lanes: step.flags['lanes'] ?? lanes } };
      return step === lastRestart && step.flags['group'] === undefined ? [run, ONE_LANE] : run;
    });
  }

  /** Reads each lane and keeps only what `take` makes of it, in the order of the entries. Throws when aborted. */
  each<R>(entries: readonly LaneEntry[], take: (lane: ListedLane) => R | Promise<R>, atOnce = AT_ONCE): Promise<R[]> {
    this.infos.clear();
    this.roster = undefined;
    this.summaries = undefined;
    this.members = undefined;
    this.defaultViews = undefined;
    this.hasLastingFault = false;
    return mapConcurrently(entries, atOnce, async (entry) => {
      this.options.signal.throwIfAborted();
      const lane = await this.read(entry);
      if (!isChangingHands(lane)) return take(lane);
      await pause(this.options.clock, HAND_OVER_MS);
      return take(await this.read(entry));
    });
  }

  private async read(entry: LaneEntry): Promise<ListedLane> {
    const { access, cluster, hanging } = this;
    // A lane says itself to which generation of the cluster it belongs.
    const lane = await this.inspect(entry, this.options.openLane(entry.name, '').map(hanging.guard));
    const own = clusterNamed(lane.view.cluster);
    const isOwnCluster = cluster === '' || own === '' || this.unlisted.names.includes(entry.name);
    if (!isOwnCluster && clusterIdOf(own) !== clusterIdOf(cluster)) return this.inspect(entry, lane.nodes, cluster);
    if (hasTheseMembers(lane)) return lane;
    // Members that cannot be opened are rows without an answer in the first reading.
    const members = await openFound(access, await findLane(access, entry.name), '').catch(() => null);
    return members === null ? lane : this.inspect(entry, members);
  }

  private async inspect(entry: LaneEntry, nodes: readonly NodePort[], expectedCluster = ''): Promise<ListedLane> {
    const { options, infoOf, readProcesses, readDefaultLane } = this;
    const isListed = !this.unlisted.separate.includes(entry.name);
    const { view, probes } = await inspectWithProbes({
      expectedCluster,
      brief: true,
      settle: !this.hasLastingFault,
      hosts: this.hosts,
      summaries: isListed ? await this.readSummaries() : undefined,
      infoOf,
      isListed,
      ...(isListed && { entry, readProcesses, readDefaultLane, readSharedRoster: this.readRoster }),
      ...options,
      nodes,
    });
    this.hasLastingFault ||= mayBeInFlight(view);
    for (const judged of [view, ...view.findings, ...(view.serviceFindings ?? []), ...view.notices])
      judged.next = this.stepsOf(entry.name, judged.next);
    return { name: entry.name, entry, isListed, nodes, view, probes };
  }

  private readonly readProcesses = (): Promise<FleetMember[]> => (this.members ??= this.processes());

  private readonly readDefaultLane = (): Promise<NodeView[]> => (this.defaultViews ??= this.viewsIn(DEFAULT_LANE));

  private readSummaries(): Promise<SettingsSummary[]> {
    const { options, hanging } = this;
    this.summaries ??= readDefaultLaneSummaries({
      ...options,
      nodes: options.openLane(DEFAULT_LANE, '').map(hanging.guard),
    });
    return this.summaries;
  }

  private readonly readRoster = (): Promise<RosterReading> => {
    const { options, cluster, hanging } = this;
    this.roster ??= new RosterHeartbeats(clusterIdOf(cluster), options).exchange(
      options.openLane(DEFAULT_LANE, '').map(hanging.guard),
    );
    return this.roster;
  };

  /** Whether a server takes writes is the same for all its lanes, and costs more to ask than a lane does. */
  private readonly infoOf = (node: NodePort): Promise<NodeReply<NodeView>> => {
    if (!this.infos.has(node.url)) this.infos.set(node.url, this.askInfo(node));
    return this.infos.get(node.url)!;
  };

  private async askInfo(node: NodePort): Promise<NodeReply<NodeView>> {
    const { limitMs, clock } = this.options;
    const reply = await bounded(node.call({ script: 'inspect' }, limitMs), limitMs, clock);
    if (reply.outcome !== 'accepted') this.infos.delete(node.url);
    return reply;
  }
}

/** Stands in for a lane that the registry does not list. */
export function openEntry(name: string): LaneEntry {
  return { name, version: 0, state: 'open', writer: '', by: '', atMs: 0 };
}

/** While a fleet is balanced or drained, some lane is between two leaders at every moment. That is no alarm. */
function isChangingHands({ view, probes }: InspectedLane): boolean {
  return view.verdict !== 'OK' && probes.some(({ reply }) => reply.outcome === 'accepted' && reply.value.handover);
}

/** As a rule a lane stands on the servers of the default lane, and one reading is enough. */
function hasTheseMembers({ probes, view }: InspectedLane): boolean {
  if (view.answered === 0 || view.nodes.every(({ admitted }) => admitted)) return true;
  const members = configurationAmong(probes)?.members ?? [];
  const isAsked = ({ id, url }: NodeAt): boolean => probes.some((probe) => probe.id === id && probe.url === url);
  return members.length === probes.length && members.every(isAsked);
}

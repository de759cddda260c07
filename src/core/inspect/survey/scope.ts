// The lanes that a command surveys: those of `--lanes`, the one that is selected, or else the default lane and all
// others.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { seq } from '../../errors/steps.js';
import { isWorse, type Finding, type Verdict } from '../../errors/verdicts.js';
import { hasOpenLane } from '../../fleet/entries.js';
import { isScanPartial, MOST_KEYS_JUDGED, SCAN_INCOMPLETE } from '../../fleet/lanes-held.js';
import type { Overview } from './overview.js';
import { oneLane, readLane } from './survey.js';
import type { Coverage, LaneOptions, LaneSet, OutsideFindings, InspectedLane } from './survey.js';
import { isLate } from '../../protocol/no-answer.js';
import { aborted } from '../../base/pause.js';
import { tellAll } from '../../nodes/ask-all.js';
import type { Fleet, Listing } from './fleet.js';
import { showsLaterGeneration, showsLosslessRecovery } from '../../nodes/discovery/recovered.js';
import { type OpenCluster, acceptedViews, askingOf } from '../../nodes/discovery/found-cluster.js';
import type { ClusterView, StartCommands } from '../view/cluster-view.js';
import { declarationOf } from '../view/findings/registry.js';
import type { SequencerRow } from '../view/sequencers/presence.js';
import { withServiceFindings } from '../view/service.js';
import { reportForLane, reportForPattern, type ScopedReport } from './scoped-report.js';

export interface OtherLanes extends OutsideFindings {
  /** Null: there was no time to read them. */
  survey: Overview | null;
}

export interface ClusterReading {
  /** The lane of the settings, which is the default lane with `--lanes`. Its view has the service findings. */
  own: InspectedLane;
  /** Null when there are no other lanes, or when they are outside the scope. */
  others: OtherLanes | null;
  /** Whether `--lanes` has selected the other lanes. */
  isPattern: boolean;
  report: ScopedReport;
}

/** Where a command reads its own lane in another way than others do. */
type Reading = Partial<Pick<LaneOptions, 'known' | 'twice' | 'limitMs' | 'expectedCluster'>>;

/** The other lanes get this long. */
const SURVEY_MS = 5000;

const LEADER_FAULTS = ['NO_LEADER', 'LEADER_SILENT', 'LEADER_STALLED', 'LOCK_STUCK'];

const NOT_READ: Finding = {
  verdict: 'UNKNOWN',
  code: 'DEADLINE',
  nodes: [],
  reason: `the default lane is healthy, but the other lanes were not read within ${SURVEY_MS / 1000} s`,
  next: [seq('status', { lanes: '*' })],
};

interface ScopeHooks {
  starts: StartCommands;
  /** Called when the servers hold too many keys to find every lane. */
  onPartialScan: (warning: string) => void;
  /** The operator has selected the command's own lane, so no report covers other lanes. */
  isLaneSelected?: boolean;
  /** How many of the other lanes are evaluated without a pause. */
  lanesAtOnce?: number;
  /** Called for each lane besides the command's own, as soon as it has been read. */
  onLane?: (lane: InspectedLane, total: number) => void;
}

export class Scope<Cluster extends OpenCluster = OpenCluster> {
  constructor(
    /** With `--lanes`, of the default lane. */
    readonly cluster: Cluster,
    /** Null: the lane of the settings is meant. */
    readonly listed: Fleet | null,
    private readonly signal: AbortSignal,
    /** The time limit of the command. */
    private readonly timeoutMs: number,
    private readonly hooks: ScopeHooks,
  ) {}

  observedBy(onLane: NonNullable<ScopeHooks['onLane']>): Scope<Cluster> {
    return new Scope(this.cluster, this.listed, this.signal, this.timeoutMs, { ...this.hooks, onLane });
  }

  lanes(listing: Listing, reading?: Reading): LaneSet {
    return this.listed?.lanes(listing) ?? this.ownLane(reading);
  }

  ownLane(reading?: Reading): LaneSet {
    return oneLane(this.options(reading), async (verdict, coverage, hosts) =>
      isWorse({ verdict }, { verdict: 'WARN' }) ? null : this.readOthersInTime(verdict, coverage, hosts),
    );
  }

  /** Reads all lanes of the scope, and ranks their findings. */
  async read(listing: Listing, reading?: Reading): Promise<ClusterReading> {
    const { cluster, listed } = this;
    const defaults = { known: cluster.views, twice: true, expectedCluster: cluster.settings.cluster };
    const ownLane = readLane(this.options({ ...defaults, ...reading }));
    const [lane, survey] = await Promise.all([ownLane, listed && this.readListed(listed, listing, ownLane)]);
    const view = withServiceFindings(lane.view);
    const own = { ...lane, view };
    if (survey !== null) {
      const report = reportForPattern(survey.sources, survey.whole.counts, view);
      return { own, others: { survey, sources: survey.sources }, isPattern: true, report };
    }
    const others = await this.readOtherLanes(view);
    return { own, others, isPattern: false, report: reportForLane(own.name, view, others?.sources) };
  }

  /** The lanes that a report on the default lane covers too. The view must have its service findings. */
  async readOtherLanes({ verdict, reasonCode, findings, sequencers }: ClusterView): Promise<OtherLanes | null> {
    // The list of lanes needs the quorum of the default lane, but not its leader.
    const isAvailable = findings.every((one) => one.verdict === 'WARN' || declarationOf(one.code)?.kind === 'service');
    return isAvailable || LEADER_FAULTS.includes(reasonCode) ? this.readOthersInTime(verdict, 'all', sequencers) : null;
  }

  /** For people, who want to see a fleet's lanes even while the default lane has no quorum. */
  async readFleet({ verdict, sequencers }: ClusterView): Promise<OtherLanes | null> {
    return this.readOthersInTime(verdict, 'all', sequencers);
  }

  private async readListed(fleet: Fleet, listing: Listing, ownLane: Promise<InspectedLane>): Promise<Overview> {
    const { overviewOf } = await import('./overview.js');
    // With a hanging node, two readings in a row could outlast the command.
    if (![...this.cluster.views.values()].some(isLate)) fleet.reader.hosts = (await ownLane).view.sequencers;
    return overviewOf(this.withHooks(fleet.lanes(listing)));
  }

  private withHooks<Lane extends InspectedLane>(lanes: LaneSet<Lane>, atOnce?: number): LaneSet<Lane> {
    const survey: typeof lanes.survey = (evaluate) =>
      lanes.survey((lane, total) => {
        this.hooks.onLane?.(lane, total);
        return evaluate(lane, total);
      }, atOnce);
    return { ...lanes, survey };
  }

  options(reading?: Reading): LaneOptions {
    const { cluster, signal, hooks } = this;
    return {
      ...askingOf(cluster),
      ...hooks.starts,
      strangers: cluster.strangers.map(({ port }) => port),
      signal,
      maxWatchMs: this.timeoutMs / 4,
      ...reading,
    };
  }

  /** The nodes have gone on to a later generation, and the cluster has to be opened again under that name. */
  async wasRecovered(): Promise<boolean> {
    const { configuration, settings } = this.cluster;
    if (configuration !== null && configuration.settings.autoRecover !== true) return false;
    // Nodes that came back from dumps have shown an earlier generation than the one that is continued.
    return settings.cluster === '' ? showsLaterGeneration(this.cluster) : showsLosslessRecovery(this.cluster);
  }

  /** All lanes, where the scope is the default lane of a cluster that has open lanes, or may have. Null otherwise. */
  async others(signal = this.signal, { skipsSilent = false } = {}): Promise<Fleet<Cluster> | null> {
    const { identity, nodes, nodeTimeoutMs, quorum, views } = this.cluster;
    // A bundle holds one lane.
    if (identity.lane !== DEFAULT_LANE || nodes.some(({ recordedRttMs }) => recordedRttMs !== undefined)) return null;
    // Most clusters have no lanes: one round trip says so, and nothing more is loaded.
    // A node that has cost its timeout once is not waited for again.
    const answering = nodes.filter(({ id }) => views.get(id)?.outcome === 'accepted');
    const asked = answering.length >= quorum ? answering : nodes;
    const [replies, scans] = await Promise.all([
      tellAll(asked, (node) => node.call({ script: 'read_lanes', part: 'active' }, nodeTimeoutMs)),
      Promise.all(asked.map(async (node) => node.scanLanes?.(nodeTimeoutMs, MOST_KEYS_JUDGED))),
    ]);
    if (isScanPartial(scans, nodes.length)) this.hooks.onPartialScan(SCAN_INCOMPLETE);
    const hasKeysOfLanes = scans.some((scan) => scan?.outcome === 'accepted' && scan.value.names.length > 0);
    const hasLanes = replies.map((reply) => (reply.outcome === 'accepted' ? hasOpenLane(reply.value.entries) : null));
    if (hasLanes.every((has) => has === false) && !hasKeysOfLanes) return null;
    const fleet = await (
      await import('./fleet.js')
    ).Fleet.open(this.cluster, '*', { signal, starts: this.hooks.starts, withUnlisted: true });
    for (const { id, url } of skipsSilent ? nodes : []) {
      const view = views.get(id);
      if (view?.outcome === 'unknown' && isLate(view)) fleet.reader.hanging.assume(url, view);
    }
    const { entries, doubt } = await fleet.reader.list();
    const mayHaveLanes = doubt !== null && hasLanes.some(Boolean);
    return mayHaveLanes || entries.some(({ state }) => state !== 'closed') ? fleet : null;
  }

  /** The same, for a command that has its own answer to silent nodes, and must not wait for them again. */
  async othersIfReachable(): Promise<Fleet<Cluster> | null> {
    return acceptedViews(this.cluster).length === 0 ? null : this.others(this.signal, { skipsSilent: true });
  }

  /** `own`: the verdict on the default lane. Null where there are no other lanes. */
  private async readOthersInTime(
    own: Verdict,
    coverage: Coverage = 'all',
    hosts: readonly SequencerRow[] = [],
  ): Promise<OtherLanes | null> {
    if (this.hooks.isLaneSelected) return null;
    // A warning may be about a node that hangs. It must still be shown within the time of the command.
    const late = AbortSignal.timeout(own === 'OK' ? SURVEY_MS : Math.ceil(Math.min(SURVEY_MS, this.timeoutMs / 4)));
    const notRead = { survey: null, sources: own === 'OK' ? [{ lane: null, findings: [NOT_READ] }] : [] };
    const reading = this.readOthers(own, coverage, hosts, AbortSignal.any([this.signal, late])).catch(
      (error: unknown) => {
        if (error !== late.reason) throw error;
        return notRead;
      },
    );
    // A call to a node is not interrupted.
    return Promise.race([reading, aborted(late).then(() => notRead)]);
  }

  private async readOthers(
    own: Verdict,
    coverage: Coverage,
    hosts: readonly SequencerRow[],
    signal: AbortSignal,
  ): Promise<OtherLanes | null> {
    const reader = (await this.others(signal, { skipsSilent: own !== 'OK' }))?.reader;
    if (reader === undefined) return null;
    reader.hosts = hosts;
    const { overviewOf } = await import('./overview.js');
    const lanes = reader.over(() => reader.list());
    const survey = await overviewOf(this.withHooks(lanes, this.hooks.lanesAtOnce), 0, coverage);
    return { survey, sources: survey.sources };
  }
}

/** For a report that has a finding already, and so does not become UNKNOWN if the other lanes are too slow. */
export function unreadLaneWarnings(others: OtherLanes | null): string[] {
  const isUnread = others?.survey === null && others.sources.length === 0;
  return isUnread ? ["the other lanes of this cluster were not read in time; --lanes '*' checks them"] : [];
}

// Evaluates a sample of a fleet's named lanes for a scrape, with the reader of `seq status --lanes`. The sample also
// has lanes of other groups and patterns, because a lane without any process cannot report itself.
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import type { NodePort } from '../../../core/ports/ports.js';
import type { LaneEntry } from '../../../core/fleet/entries.js';
import { runsLane } from '../../../core/fleet/groups.js';
import type { FleetMember } from '../../../core/fleet/processes.js';
import type { LaneDirectory } from '../../../core/host/directory.js';
import { LaneReader } from '../../../core/inspect/survey/reader.js';
import { laneFindings } from '../../../core/inspect/view/planner/cluster-report.js';
import type { ClusterView } from '../../../core/inspect/view/cluster-view.js';
import type { LaneAccess } from '../../../core/nodes/discovery/find-lane.js';
import { pause } from '../../../core/base/pause.js';
import { unhealthyReason } from './fleet-metrics.js';
import { LaneSample, type ExportedFinding } from './lane-sample.js';

/** Shorter than any alert waits, so that a single reading cannot raise one. */
const REUSE_MS = 5000;
/** A slower reading goes on, and the next scrape gets its result. */
const MAX_WAIT_MS = 3000;
/** The lanes' commits use the same connections. */
const LANES_AT_ONCE = 8;

export interface SampledLanes {
  evaluated: number;
  findings: ExportedFinding[];
  failovers: number;
}

const FAILOVER_WINDOW_MS = 10 * 60_000;

/** A sequencer that has just started knows fewer of them than the others. */
export function countRecentFailovers({ sequencers }: ClusterView): number {
  const counts = sequencers.map(({ failoverAgesMs = [] }) => failoverAgesMs.filter((ms) => ms < FAILOVER_WINDOW_MS));
  return Math.max(0, ...counts.map(({ length }) => length));
}

export class FleetReader {
  readonly #sample = new LaneSample();
  #pending: Promise<void> | undefined;
  #latest: { lanes: SampledLanes | undefined; firstUsedAt?: number } | undefined;

  constructor(
    private readonly access: Omit<LaneAccess, 'nodes'>,
    private readonly directory: LaneDirectory,
  ) {}

  /** `nodes` and `view` are those of the default lane. Undefined when the lanes could not be read. */
  async read(nodes: readonly NodePort[], view: ClusterView): Promise<SampledLanes | undefined> {
    const { clock } = this.access;
    if (clock.now() - (this.#latest?.firstUsedAt ?? Infinity) >= REUSE_MS) this.#latest = undefined;
    if (this.#latest?.firstUsedAt === undefined) {
      this.#pending ??= this.#refresh(nodes, view).finally(() => (this.#pending = undefined));
      const waited = new AbortController();
      await Promise.race([this.#pending, pause(clock, MAX_WAIT_MS, waited.signal)]);
      waited.abort();
    }
    if (this.#latest) this.#latest.firstUsedAt ??= clock.now();
    return this.#latest?.lanes;
  }

  async #refresh(nodes: readonly NodePort[], view: ClusterView): Promise<void> {
    this.#latest = { lanes: await this.#evaluate(nodes, view).catch(() => undefined) };
  }

  async #evaluate(nodes: readonly NodePort[], view: ClusterView): Promise<SampledLanes | undefined> {
    const reader = await this.#openReader(nodes, view);
    const { entries, doubt } = await reader.list();
    if (doubt !== null) return undefined;
    const { processes = [], sources = [] } = (await reader.over(() => reader.list()).outside('OK')) ?? {};
    const open = new Map(entries.filter(({ state }) => state === 'open').map((entry) => [entry.name, entry]));
    const chosen = this.#sample.choose([...open.keys()], (lane) => this.#symptomOf(open.get(lane)!, processes));
    const lanes = await reader.each(
      chosen.map((lane) => open.get(lane)!),
      (lane) => ({ ...laneFindings(lane.name, lane.view), failovers: countRecentFailovers(lane.view) }),
      LANES_AT_ONCE,
    );
    return {
      evaluated: lanes.length,
      findings: this.#sample.keepExamples([...sources, ...lanes]),
      failovers: Math.max(0, ...lanes.map(({ failovers }) => failovers)),
    };
  }

  /** The members may have changed since the previous reading. */
  async #openReader(members: readonly NodePort[], { cluster, sequencers }: ClusterView): Promise<LaneReader> {
    const { access } = this;
    const openAs = (expected: string): Promise<NodePort[]> =>
      Promise.all(members.map((one) => access.openLaneNode({ cluster: expected, lane: DEFAULT_LANE }, one)));
    // The registry is read under the cluster's name, but each lane says itself to which generation it belongs.
    const [nodes, ofAnyCluster] = await Promise.all([openAs(cluster), openAs('')]);
    const reader = new LaneReader({
      ...access,
      nodes,
      cluster,
      openLane: (lane, expected) => (expected === '' ? ofAnyCluster : nodes).map((node) => node.inLane!(lane)),
      wanted: (lane) => lane !== DEFAULT_LANE,
      pattern: '*',
      signal: new AbortController().signal,
    });
    reader.hosts = sequencers;
    return reader;
  }

  /** Asks no node. */
  #symptomOf(entry: LaneEntry, processes: readonly FleetMember[]): string {
    const runners = processes.filter((one) => runsLane(one, entry));
    const shortage = runners.length < 2 ? `${runners.length} processes` : '';
    const api = this.directory.get(entry.name);
    if (api === undefined)
      return runners.some(({ id }) => id === this.directory.status().id) ? 'not running' : shortage;
    const { role, blocked, nodes, frozenUntilMs } = api.status();
    const symptom = [
      shortage,
      unhealthyReason(api),
      blocked !== '' && 'blocked',
      frozenUntilMs !== undefined && 'frozen',
      nodes.some(({ state }) => state !== 'admitted' && state !== 'claimed') && 'nodes',
      ...Object.keys(api.load?.summary().sustained ?? {}),
    ].filter(Boolean);
    return symptom.length === 0 ? '' : [role, ...symptom].join();
  }
}

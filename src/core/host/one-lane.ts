// The source of a host without --lanes: the one lane that its cluster was opened for. That lane has the host's address
// and log to itself, and its failure ends the process.
import { DEFAULT_LANE } from '../text/default-lane.js';
import type { SeqError } from '../errors/errors.js';
import type { SeqEvent } from '../ports/events.js';
import type { RegistryNodes } from '../fleet/registry.js';
import { aborted, pause } from '../base/pause.js';
import type { NodePort, SequencerStatus } from '../ports/ports.js';
import { currentViews, findLane } from '../nodes/discovery/find-lane.js';
import { continues, familyOf, generationOf, losslessSince } from '../format/chain/generation.js';
import { fatalError } from '../lane/fatal-error.js';
import { loneSchedule } from '../lane/lone-schedule.js';
import type { ChosenSettings } from '../protocol/open-settings.js';
import { HOST_TIMES, TIMES } from '../timings/times.js';
import type { LaneSeat } from './hosted-lane.js';
import type { HostParts, LaneSource } from './lane-source.js';
import type { HostCluster, HostPorts } from './ports.js';
import { keepAndTell } from './registry-turns.js';

type OwnLane = Pick<HostCluster, 'identity' | 'agreed' | 'nodes' | 'openNode'>;

export class OneLane implements LaneSource {
  readonly only: string;
  readonly endsHost = (): boolean => true;
  readonly isListed = (): boolean => true;
  readonly isClosed = (): boolean => false;
  readonly close = (): Promise<void> => Promise.resolve();

  /** The lane as it runs now. A lossless recovery gives it another generation, and other connections. */
  private now: OwnLane;
  private wasSeated = false;
  /** No node was admitted since the process started, so it has taken no part in the generation that it started in. */
  private hasOnlyWaited = true;

  constructor(private readonly host: HostParts) {
    this.now = host.ports.cluster;
    this.only = host.ports.cluster.identity.lane;
  }

  async seat(_lane: string, chosen: ChosenSettings): Promise<LaneSeat> {
    const { id, priority, timing } = this.host.settings;
    const { clock } = this.host.ports;
    if (this.wasSeated) this.now = await this.reopened(chosen);
    this.wasSeated = true;
    const { identity, agreed, nodes, openNode } = this.now;
    return { identity, agreed, nodes, openNode, path: '', schedule: loneSchedule({ id, priority, clock, timing }) };
  }

  /**
   * An empty store joins the roster only beside a quorum, so no round tells it of an automatic recovery. Whether that
   * has lost anything shows when the lane is opened again.
   */
  reopensAfter({ code }: SeqError): boolean {
    return code === 'CLUSTER_RECOVERED' && this.hasOnlyWaited && this.now.agreed.autoRecover === true;
  }

  log(_lane: string, event: SeqEvent): void {
    if (event.type === 'node' && event.state === 'admitted') this.hasOnlyWaited = false;
    this.host.ports.log.event(event);
  }

  /** A sequencer keeps the connections of a node that was removed. Such a node is left out here. */
  members(): readonly NodePort[] {
    const counted = this.status()?.nodes ?? [];
    return this.now.nodes.filter((node) => counted.some(({ id }) => id === node.id));
  }

  /** The registry lives in the data of the default lane, so that lane's leader keeps it. */
  async watch(over: AbortSignal): Promise<void> {
    if (this.only !== DEFAULT_LANE) return;
    const { ports, turns, stored } = this.host;
    let lane = this.now;
    let at = registryNodes(this.now, ports);
    while (!over.aborted) {
      if (lane !== this.now) {
        lane = this.now;
        at = registryNodes(this.now, ports);
      }
      // A cluster without lanes has nothing to say about them, so a failure is a debug line.
      const leads = this.status()?.role === 'leader';
      let read = leads ? await keepAndTell(at, new Map(), stored, ports.log, 'debug') : null;
      const all = read && stored.withLost(read.lanes);
      if (all && all !== read?.lanes) read = await keepAndTell(at, all, stored, ports.log, 'debug');
      if (read !== null) stored.keep(read.lanes, at.cluster);
      await turns.next(HOST_TIMES.registryKeepMs, !leads || read?.whole === true, over);
      // The claims of a takeover end that wait, and a reading would go ahead of the first block.
      await pause(ports.clock, TIMES.takeoverMs, over);
    }
  }

  async leave(asked: AbortSignal): Promise<void> {
    await aborted(asked);
    await this.host.lanes.get(this.only)?.sequencer.giveNotice();
  }

  /** Throws CLUSTER_RECOVERED after a recovery that may have lost blocks. */
  private async reopened(chosen: ChosenSettings): Promise<OwnLane> {
    const { clock, cluster } = this.host.ports;
    const { openLaneNode, limitMs, openOwnNode = openLaneNode } = cluster;
    const { nodes, identity: before } = this.now;
    const found = await findLane({ nodes, openLaneNode, limitMs, clock }, this.only);
    const isLater = generationOf(found.cluster) > generationOf(before.cluster);
    // It may have started on nodes that came back from a dump, in an earlier generation than its store had reached.
    const stored = this.host.ports.roster?.folder().chainOf(this.only)?.cluster ?? '';
    const last = generationOf(stored) > generationOf(before.cluster) ? stored : before.cluster;
    const lossless = found.configuration?.settings.lossless;
    // An operator's recovery before the dump was loaded is none of its matter: the store is judged as at any start.
    const generation = generationOf(found.cluster);
    const isAutomatic = familyOf(found.cluster) === familyOf(last) && losslessSince(generation, lossless) < generation;
    if (isLater && !continues({ ...found, lossless }, last) && !(this.hasOnlyWaited && isAutomatic)) {
      const reason = `the cluster was recovered as ${found.cluster}, but this sequencer ran in ${before.cluster}`;
      throw fatalError('CLUSTER_RECOVERED', reason, undefined);
    }
    const identity = isLater ? { ...before, cluster: found.cluster } : before;
    const openNode: OwnLane['openNode'] = (member) => openOwnNode(identity, member);
    const agreed = isLater ? cluster.agreedIn(this.only, currentViews(found), chosen) : this.now.agreed;
    return { identity, agreed, openNode, nodes: await Promise.all(found.members.map(openNode)) };
  }

  private status(): SequencerStatus | undefined {
    return this.host.lanes.get(this.only)?.sequencer.status();
  }
}

/** Members that are added or moved while the host runs are opened once, as soon as they can be. */
function registryNodes(
  { nodes, openNode, identity }: OwnLane,
  { cluster, clock }: HostPorts,
): RegistryNodes & { cluster: string } {
  const opened = new Map<string, Promise<NodePort>>();
  return {
    nodes,
    cluster: identity.cluster,
    limitMs: cluster.limitMs,
    clock,
    openMember: (member) => {
      const key = `${member.id} ${member.url}`;
      const port = opened.getOrInsertComputed(key, () => openNode(member));
      // A secret that cannot be read now is read again at the next reading.
      port.catch(() => opened.delete(key));
      return port;
    },
  };
}

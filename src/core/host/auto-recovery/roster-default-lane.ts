// The default lane as the roster needs it, in a process of any lanes: its members carry the posts, and its registry
// names the lanes. When the nodes have forgotten who they are, the members are those that the stores have kept.
import { closingAll } from '../../base/disposable.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { NodePort } from '../../ports/ports.js';
import { HOST_TIMES } from '../../timings/times.js';
import {
  findLane,
  memberViews,
  openFound,
  type FoundLane,
  type LaneAccess,
  type NodeAt,
} from '../../nodes/discovery/find-lane.js';
import { isForgotten, surveyRegistry, votersOf } from '../../fleet/registry.js';
import { clusterIdOf, generationOf } from '../../format/chain/generation.js';
import { configurationText, parseConfiguration, quorumFor } from '../../protocol/configuration.js';
import { mostOfLocks } from '../../protocol/fence.js';
import { latestConfiguration } from '../../protocol/provenance.js';
import { quorumOf } from '../../protocol/quorum.js';
import { isOn, type Roster } from '../../protocol/roster.js';
import type { HostPorts } from '../ports.js';
import type { StoredRegistry } from '../registry/stored-registry.js';
import { laneQuorumStateOf, type LaneQuorumState } from './lane-quorum-state.js';

export class RosterDefaultLane {
  access: LaneAccess;
  found: FoundLane = { lane: DEFAULT_LANE, cluster: '', configuration: null, members: [] };
  private state: LaneQuorumState = 'unknown';

  /** `cluster`: its id. */
  constructor(
    private readonly cluster: string,
    ports: HostPorts,
    private readonly stored: StoredRegistry,
    seeksNodes: boolean,
  ) {
    const { nodes, limitMs, openLaneNode } = ports.cluster;
    const at = nodes.map(({ id, url }) => ({ id, url }));
    this.access = { nodes: at, limitMs, openLaneNode, clock: ports.clock, seeksNodes };
  }

  get hasVotingQuorum(): boolean {
    return this.state === 'whole';
  }

  get isLost(): boolean {
    return this.state === 'lost';
  }

  /** Somebody has made another cluster of the nodes. */
  get isOtherCluster(): boolean {
    return this.found.cluster !== '' && clusterIdOf(this.found.cluster) !== this.cluster;
  }

  /** Asks the nodes. Returns what the roster should keep of their answer. */
  async follow(roster: Roster): Promise<Partial<Roster>> {
    const found = (this.found = await findLane(this.access, ''));
    const { configuration } = found;
    this.state = laneQuorumStateOf(found, this.cluster, roster);
    if (this.isOtherCluster) return {};
    // Nodes that do not count may have come back from a dump that is older than a change of the members.
    const remembered = this.hasVotingQuorum ? null : parseConfiguration(roster.home.config);
    const kept = latestConfiguration(configuration, remembered) === configuration ? undefined : remembered?.members;
    // An address that no leader has assigned is only a hint: this process may know the node by another name.
    const nodes = kept?.map((member) => (!member.since && found.members.find(({ id }) => id === member.id)) || member);
    this.access = { ...this.access, nodes: (nodes ?? found.members).map(({ id, url }) => ({ id, url })) };
    if (!this.hasVotingQuorum || configuration === null) return {};
    const generation = generationOf(found.cluster);
    const home = { generation, ...configuration.version, config: configurationText(configuration) };
    const timesMs = memberViews(found).map(({ timeMs }) => timeMs);
    const fence = mostOfLocks(configuration.settings.fence, timesMs, quorumFor(configuration));
    const isDue = isOn(roster) && fence - BigInt(roster.fence) >= BigInt(HOST_TIMES.recovery.fenceMs) * 1000n;
    return isDue ? { home, fence: String(fence) } : { home };
  }

  /** Whether these members of a lane are the servers that carry the posts. */
  isOnSameServers(members: readonly NodeAt[]): boolean {
    const { nodes } = this.access;
    return nodes.length === members.length && nodes.every(({ url }) => members.some((member) => member.url === url));
  }

  /** The members, in whatever generation they are. */
  async withNodes<T>(use: (nodes: NodePort[]) => Promise<T>): Promise<T> {
    const { nodes, openLaneNode } = this.access;
    await using ports = closingAll(
      await Promise.all(nodes.map((node) => openLaneNode({ cluster: '', lane: DEFAULT_LANE }, node))),
    );
    return await use(ports);
  }

  /**
   * Brings the store's copy of the lane registry up to date. `forgotten`: a quorum counts, and none remembers it.
   * `lost`: no quorum counts, so nobody can have changed it. `unread`: the copy may lack a change.
   */
  async updateStoredRegistry(): Promise<'kept' | 'unread' | 'forgotten' | 'lost'> {
    if (!this.hasVotingQuorum) return this.state === 'lost' ? 'lost' : 'unread';
    await using nodes = await openFound(this.access, this.found);
    const registry = await surveyRegistry({ ...this.access, nodes }, this.stored.scope());
    const voters = votersOf(registry).length;
    if (voters === 0) return isForgotten(registry) ? 'forgotten' : 'unread';
    if (voters >= quorumOf(registry.members)) this.stored.noteReading(registry, this.found.cluster);
    await this.stored.merge(registry.lanes, this.found.cluster);
    return registry.answers.size >= quorumOf(registry.members) ? 'kept' : 'unread';
  }
}

// Finds the store heartbeats whose generation began on other servers (lineage.ts). Every reader checks for itself,
// because the writer may run a release that does not.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { NodePort } from '../../ports/ports.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import type { Membership } from '../../protocol/roster.js';
import type { NodeView } from '../../protocol/types.js';
import { askAll, type AskOptions } from '../ask-all.js';
import { beganElsewhere, lineageOf, serversOf, withWitnesses, type Lineage } from './lineage.js';

/** `foreign`: a voting quorum has proved it. `suspect`: only addresses say so. */
type HeartbeatOrigin = 'local' | 'foreign' | 'suspect';

export class ForeignHeartbeats {
  /** By `keyOf`, for the generations in the last heartbeats. */
  private origins = new Map<string, HeartbeatOrigin>();

  /** `cluster`: its id, or '' for any. */
  constructor(
    private readonly cluster: string,
    private readonly asking: AskOptions,
  ) {}

  /**
   * Call it after the heartbeats were read, so that the nodes show every recovery that a heartbeat knows of. `trusted`:
   * the reader's own stores. The nodes are queried only while the heartbeats name different, unchecked generations.
   */
  async check(
    nodes: readonly NodePort[],
    heartbeats: readonly Membership[],
    trusted: readonly Membership[],
  ): Promise<(heartbeat: Membership) => HeartbeatOrigin> {
    const lineages = lineagesOf([...heartbeats, ...trusted]);
    const keys = [...new Set(lineages.map(keyOf))];
    if (keys.length > 1 && keys.some((key) => this.origins.get(key) !== 'local'))
      this.origins = await this.evaluate(nodes, lineages, lineagesOf(trusted));
    const { origins } = this;
    return (heartbeat) => {
      const lineage = lineageOf(heartbeat.roster.home);
      return (keys.length > 1 && lineage && origins.get(keyOf(lineage))) || 'local';
    };
  }

  private async evaluate(
    nodes: readonly NodePort[],
    lineages: readonly Lineage[],
    trusted: readonly Lineage[],
  ): Promise<Map<string, HeartbeatOrigin>> {
    const views = await this.inspectDefaultLane(nodes);
    const shown = serversOf(
      nodes.map(({ url }) => url),
      views.filter(({ cluster }) => [clusterIdOf(cluster), ''].includes(this.cluster)),
    );
    const known = shown.voting ? shown.known : [...shown.known, ...trusted];
    const servers = withWitnesses({ ...shown, known }, lineages);
    const originOf = (lineage: Lineage): HeartbeatOrigin => {
      if (servers.voting) return beganElsewhere(lineage, servers) ? 'foreign' : 'local';
      if (this.origins.get(keyOf(lineage)) === 'foreign') return 'foreign';
      return servers.known.length > 0 && beganElsewhere(lineage, servers) ? 'suspect' : 'local';
    };
    return new Map(lineages.map((lineage) => [keyOf(lineage), originOf(lineage)]));
  }

  private async inspectDefaultLane(nodes: readonly NodePort[]): Promise<NodeView[]> {
    const { asking } = this;
    const ports = nodes.map((node) => (node.lane && node.inLane?.(DEFAULT_LANE)) || node);
    const replies = await askAll(
      ports,
      (port) => port.call({ script: 'inspect', brief: true }, asking.limitMs),
      asking,
    );
    await Promise.all(ports.filter((port) => !nodes.includes(port)).map((port) => port.close()));
    return replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
  }
}

export function lineagesOf(stores: readonly Membership[]): Lineage[] {
  return stores.flatMap(({ roster }) => lineageOf(roster.home) ?? []);
}

function keyOf({ generation, timeUs }: Lineage): string {
  return `${generation}:${timeUs}`;
}

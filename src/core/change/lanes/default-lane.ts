// Tracks the current nodes of the default lane. A process that runs for months outlives the addresses that it was
// started with, and the generation. It finds its lanes and reads their list through these nodes.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { familyOf } from '../../format/chain/generation.js';
import type { NodePort } from '../../ports/ports.js';
import type { RegistryNodes } from '../../fleet/registry.js';
import { findLane, openFound, type FoundLane, type LaneAccess, type NodeAt } from '../../nodes/discovery/find-lane.js';

export class DefaultLaneNodes {
  private opened: NodePort[] = [];

  /** `at`: the nodes as the process found them at its start, under `cluster`. */
  constructor(
    private at: LaneAccess & RegistryNodes,
    public cluster: string,
  ) {}

  get now(): LaneAccess & RegistryNodes {
    return this.at;
  }

  /** Asks the nodes, and follows what they have agreed. Nodes that cannot be opened are tried at the next call. */
  async follow(): Promise<FoundLane> {
    const found = await findLane(this.at, DEFAULT_LANE);
    const isOurs = found.configuration !== null && familyOf(found.cluster) === familyOf(this.cluster);
    if (!isOurs || (found.cluster === this.cluster && textOf(found.members) === textOf(this.at.nodes))) return found;
    const nodes = await openFound(this.at, found).catch(() => null);
    if (nodes === null) return found;
    await Promise.all(this.opened.map((node) => node.close()));
    this.at = { ...this.at, nodes };
    this.cluster = found.cluster;
    this.opened = nodes;
    return found;
  }
}

function textOf(nodes: readonly NodeAt[]): string {
  return nodes
    .map(({ id, url }) => `${id}=${url}`)
    .sort()
    .join(' ');
}

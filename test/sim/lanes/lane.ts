// One lane of a simulated fleet: its keys on each server, the links of each process to them, and its history. To the
// checkers it is a cluster of its own. A fault of a server or of a connection strikes these parts of all lanes at once.
import { genesisHash } from '../../../src/core/format/chain/block.js';
import { quorumOf } from '../../../src/core/timings/config.js';
import { OPERATOR, operatorPost, postDigest, postText } from '../../../src/core/format/node-records/roster-text.js';
import { EMPTY_ROSTER } from '../../../src/core/protocol/roster.js';
import { firstConfig, memoryIdentity, MemoryServer, newNodeState } from '../../support/memory/memory-node.js';
import { CLUSTER, IDENTITY } from '../../support/memory/virtual-cluster.js';
import type { History } from '../history.js';
import { Prng } from '../random.js';
import { WALL_START, type SimClock } from '../sim-clock.js';
import { Link, QUIET, SimNode, type Wire } from '../wire.js';
import type { FleetPlan } from './plan.js';

/** A lane that came back to its leader twice rests for 12 leases before it is handed over again. */
const HEALING_LEASES = 20;

export interface SimLane {
  name: string;
  wire: Wire;
  nodes: SimNode[];
  /** By process, then by node. */
  links: Link[][];
}

/** `shared`: the lane in which processes announce themselves. null makes that one. */
export function makeLane(name: string, plan: FleetPlan, clock: SimClock, shared: SimLane | null): SimLane {
  const genesis = genesisHash(CLUSTER, name);
  const ids = Array.from({ length: plan.nodes }, (_, i) => `r${i + 1}`);
  const first = firstConfig(ids.map((id) => ({ id, url: `sim://${id}` })));
  const config = plan.autoRecover ? first.replace(' |', ' auto-recover=on |') : first;
  const nodes = ids.map((id, i) => {
    const state = shared ? newNodeState(id, IDENTITY.cluster, genesis, `run-${id}`, 'boot', config) : undefined;
    if (state && shared) state.processes = shared.nodes[i]!.server.state;
    // The nodes remember the lane registry from the start.
    if (state && name === '') state.lanesMark = state.record!.incarnation;
    if (state && name === '' && plan.autoRecover) {
      const text = postText(CLUSTER, operatorPost({ ...EMPTY_ROSTER, switched: 1 }));
      state.posts = new Map([[OPERATOR, { digest: postDigest(text), text, atMs: WALL_START }]]);
      state.founding = { cluster: CLUSTER, runId: state.runId };
    }
    return new SimNode(id, new MemoryServer(id, () => WALL_START + clock.now(), state));
  });
  const history: History = {
    nodes: plan.nodes,
    quorum: quorumOf(plan.nodes),
    genesis,
    retainBlocks: plan.retainBlocks,
    memoryFaults: false,
    entries: [],
    final: { nodes: [], stores: [] },
    healedAt: plan.healAt,
    convergedAt: null,
    boundMs: HEALING_LEASES * plan.timing.ttlMs,
    missing: '',
  };
  const wire: Wire = {
    clock,
    history,
    prng: new Prng(plan.seed, `wire ${name}`),
    noise: QUIET,
    identity: memoryIdentity({ ...IDENTITY, lane: name }),
    play: null,
    servers: new Map(nodes.map((node) => [node.url, node])),
    healAt: plan.healAt,
    watching: new Set(),
    over: false,
  };
  return { name, wire, nodes, links: plan.processes.map(({ id }) => nodes.map((node) => new Link(id, node))) };
}

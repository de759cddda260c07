// The operator of a simulated fleet after a power cut: `seq cluster recover` with the store of every process, again and
// again until it has gone through. It runs the shipped recovery.
import { given } from '../../../src/core/errors/steps.js';
import { SeqError } from '../../../src/core/errors/errors.js';
import { entryText } from '../../../src/core/fleet/entries.js';
import { pause } from '../../../src/core/base/pause.js';
import type { ClusterIdentity, NodePort } from '../../../src/core/ports/ports.js';
import type { NodeView } from '../../../src/core/protocol/types.js';
import { applyRecovery, planRecovery, type RecoveryRequest } from '../../../src/core/change/recovery/recovery.js';
import { heartbeatsForRecovery, rosterForRecovery } from '../../../src/core/change/roster/edit-roster.js';
import type { LocalStoreFolder } from '../../../src/core/change/recovery/read-store.js';
import { memoryIdentity } from '../../support/memory/memory-node.js';
import { OneLife } from '../process.js';
import { Prng } from '../random.js';
import { Link, SimPort } from '../wire.js';
import { textOf } from '../world.js';
import { clusterNow, type FleetHost, type SimFleet } from './process.js';

const AGAIN_MS = 500;

/** `hosts`: those whose stores the operator has. */
export async function recoverFleet(fleet: SimFleet, hosts = fleet.processes): Promise<void> {
  const life = new OneLife(fleet.clock);
  const random = new Prng(fleet.plan.seed, 'recovery');
  for (; ; await pause(fleet.clock, AGAIN_MS))
    try {
      const request = requestOf(fleet, hosts, life, random);
      const { access, cluster, stores } = request;
      if (fleet.plan.autoRecover)
        request.roster = rosterForRecovery(await heartbeatsForRecovery(access, cluster, stores), cluster, stores);
      const plan = await planRecovery(request);
      const plans = plan.recovers.flatMap(({ result }) => (result?.outcome === 'plan' ? result.plan : []));
      // A careful operator waits for every node and every lane.
      if (plans.some(({ nodes }) => nodes.some(({ action }) => action === 'left-out'))) continue;
      await applyRecovery(plan, request);
      return fleet.note(`recovered ${plans.length} lanes${plan.doubts.map((doubt) => `; ${doubt}`).join('')}`);
    } catch (error) {
      if (!(error instanceof SeqError)) return fleet.trouble('operator', textOf(error));
      fleet.note(`the recovery is tried again: ${error.code}: ${error.message}`);
    }
}

function requestOf(fleet: SimFleet, hosts: readonly FleetHost[], life: OneLife, random: Prng): RecoveryRequest {
  const ids = fleet.shared.nodes.map(({ id }) => id);
  const open = (identity: ClusterIdentity, id: string): NodePort => portOf(fleet, life, identity, id);
  const nodes = ids.map((id) => open({ cluster: '', lane: '' }, id));
  return {
    access: { nodes, clock: fleet.clock, limitMs: 1000, openLaneNode: async (identity, { id }) => open(identity, id) },
    home: '',
    cluster: clusterNow(fleet),
    wanted: () => true,
    leavesLanes: false,
    // A power cut has stopped every server, and the operator knows it.
    oldGone: ids,
    listed: [],
    peers: [],
    http: {},
    stores: hosts.map((host) => folderOf(host, fleet)),
    random,
    reason: 'power cut',
    command: given('cluster recover'),
    signal: new AbortController().signal,
    operator: { by: 'sim', host: 'sim', command: 'seq cluster recover' },
    insteadOf: () => [],
    step: () => undefined,
    changing: () => undefined,
  };
}

/** It shows no process's address: a recovery would call that over a real network. The stores are at hand instead. */
export function portOf(fleet: SimFleet, life: OneLife, identity: ClusterIdentity, id: string): NodePort {
  const { wire, nodes } = [fleet.shared, ...fleet.lanes].find(({ name }) => name === identity.lane)!;
  const node = nodes.find((one) => one.id === id)!;
  const link = new Link('operator', node);
  const port: NodePort = new SimPort(wire, link, life, memoryIdentity(identity));
  const send = port.call.bind(port);
  port.call = async (call, limitMs) => {
    const reply = await send(call, limitMs);
    if (call.script !== 'inspect' || reply.outcome !== 'accepted') return reply;
    const view = reply.value as NodeView;
    return { ...reply, value: { ...view, sequencers: view.sequencers.map((one) => ({ ...one, url: '' })) } } as never;
  };
  port.scanLanes = async () => {
    const names = fleet.lanes.filter((lane) => lane.nodes.some((one) => one.id === id && one.server.state.record));
    const listed = [...node.server.state.lanes].map(([name, text]) => ({ name, text }));
    return { outcome: 'accepted', incarnation: '', value: { names: names.map(({ name }) => name), listed } };
  };
  port.close = async () => void node.links.delete(link);
  return port;
}

function folderOf({ id, seats, rosterDisk }: FleetHost, { registry, plan }: SimFleet): LocalStoreFolder {
  const held = seats.filter(({ store }) => store.syncedHeight() > 0);
  const entries = [...registry.values()].map((entry) => ({ name: entry.name, text: entryText(entry) }));
  return {
    lanes: held.map(({ lane }) => lane.name),
    registry: plan.moves ? rosterDisk.registry : { cluster: seats.at(-1)!.cluster, entries },
    roster: rosterDisk.text,
    chainOf: (lane) => {
      const seat = held.find((one) => one.lane.name === lane);
      if (seat === undefined) return undefined;
      const { store, cluster } = seat;
      return {
        id,
        url: `/stores/${id}`,
        cluster,
        config: plan.autoRecover ? seat.config : undefined,
        head: () => store.get(store.syncedHeight())!,
        *range(from) {
          for (let height = Math.max(1, from); height <= store.syncedHeight(); height++) yield store.get(height)!;
        },
      };
    },
  };
}

// Reads many lanes for every command that looks at a fleet. Each lane is counted by its own configuration and judged as
// `seq status --lane` judges it. A server that hangs costs its time limit once, not once for each lane.
import { SeqError } from '../../errors.js';
import { familyOf } from '../../generation.js';
import { showsMemory, whichAddress } from '../../nodes/node-address.js';
import type { NodePort } from '../../ports.js';
import type { Member } from '../../protocol/configuration.js';
import type { NodeReply } from '../../protocol/types.js';
import type { ClusterView, NodeProbe, StartCommands } from '../../view/cluster-view.js';
import { inspectWithProbes } from '../../view/inspect.js';
import { configurationAmong } from '../../view/membership.js';
import type { LaneEntry } from '../entries.js';
import { inTurns, type OpenLane } from '../lane-nodes.js';
import { requireQuorum, surveyRegistry, type RegistryNodes } from '../registry.js';

export interface LaneReaderOptions extends RegistryNodes, StartCommands {
  /** Of the default lane. '' when it is not known. */
  cluster: string;
  /** The ports share their connections, so they need no closing. */
  openLane: OpenLane;
  openLaneMember(lane: string, member: { id: string; url: string }): Promise<NodePort>;
  wanted(lane: string): boolean;
  /** Flags that name the cluster in a command. */
  target: string;
  signal: AbortSignal;
}

export interface LaneList {
  /** The lanes that fit, by name. Removed lanes are left out. */
  entries: LaneEntry[];
  /** Nodes that did not show their lanes. */
  silent: readonly { node: string; why: string }[];
  /** Why lanes may be missing: fewer than a quorum showed the list. */
  doubt: SeqError | null;
}

export interface ReadLane {
  entry: LaneEntry;
  /** The members of this lane. */
  nodes: NodePort[];
  view: ClusterView;
  probes: NodeProbe[];
  /** Flags that name this lane in a command. */
  target: string;
}

type Silence = Extract<NodeReply<never>, { outcome: 'unknown' }>;

const AT_ONCE = 64;
/** A member that was just found may know a later configuration. */
const MEMBER_ROUNDS = 3;

export class LaneReader {
  /** The servers that let two limits pass, by address. They are not waited for until they answer again. */
  private readonly hanging = new Map<string, { port: NodePort; reply: Silence }>();

  constructor(readonly options: LaneReaderOptions) {}

  /** A lane that only a silent node could confirm is listed too: to leave it out would hide its trouble. */
  async list(): Promise<LaneList> {
    const { nodes, wanted } = this.options;
    const registry = await surveyRegistry({ ...this.options, nodes: nodes.map((node) => this.unlessHanging(node)) });
    const entries = [...registry.possible.values()]
      .map((entry) => registry.lanes.get(entry.name) ?? entry)
      .filter(({ name, state }) => state !== 'removed' && wanted(name));
    const forgot = [...registry.answers].flatMap(([node, { remembers }]) =>
      remembers ? [] : [{ node, why: 'it lost its memory, and was not given the list yet' }],
    );
    const listed = { entries, silent: [...registry.silent, ...forgot] };
    try {
      requireQuorum(registry);
      return { ...listed, doubt: null };
    } catch (error) {
      if (error instanceof SeqError) return { ...listed, doubt: error };
      throw error;
    }
  }

  /** Reads each lane and keeps only what `take` makes of it, in the order of the entries. Throws when aborted. */
  each<R>(entries: readonly LaneEntry[], take: (lane: ReadLane) => R | Promise<R>, atOnce = AT_ONCE): Promise<R[]> {
    for (const [url, { port }] of this.hanging)
      void port.call({ script: 'inspect', brief: true }, this.options.limitMs).then(({ outcome }) => {
        if (outcome !== 'unknown') this.hanging.delete(url);
      });
    return inTurns(entries, atOnce, async (entry) => {
      this.options.signal.throwIfAborted();
      return take(await this.read(entry));
    });
  }

  private async read(entry: LaneEntry): Promise<ReadLane> {
    const { openLane, cluster } = this.options;
    let lane = await this.inspect(entry, openLane(entry.name));
    if (cluster !== '' && lane.view.cluster !== '' && familyOf(lane.view.cluster) !== familyOf(cluster))
      return this.inspect(entry, lane.nodes, cluster);
    for (let round = 0; round < MEMBER_ROUNDS; round += 1) {
      const members = configurationAmong(lane.probes)?.members;
      if (members === undefined) break;
      const ports = (await Promise.all(members.map((member) => this.portOf(member, lane)))).flatMap((one) => one ?? []);
      if (ports.length === lane.nodes.length && ports.every((port) => lane.nodes.includes(port))) break;
      lane = await this.inspect(entry, ports);
    }
    return lane;
  }

  private async inspect(entry: LaneEntry, ports: NodePort[], expectedCluster = ''): Promise<ReadLane> {
    const nodes = ports.map((port) => this.unlessHanging(port));
    const target = `${this.options.target} --lane ${entry.name}`.trim();
    const { view, probes } = await inspectWithProbes({ ...this.options, nodes, target, expectedCluster, brief: true });
    for (const [at, { url, reply }] of probes.entries())
      if (reply.outcome === 'unknown' && reply.cause.startsWith('no answer') && nodes[at] === ports[at])
        this.hanging.set(url, this.hanging.get(url) ?? { port: ports[at]!, reply });
    return { entry, nodes, view, probes, target };
  }

  /** A lane may have other servers than the default lane. Undefined: the member cannot be opened. */
  private async portOf(member: Member, { entry, nodes, probes, view }: ReadLane): Promise<NodePort | undefined> {
    const port = nodes.find(({ id }) => id === member.id);
    const listed = probes.find(({ id }) => id === member.id)?.reply ?? null;
    if (port?.url === member.url || showsMemory(listed, member, view.cluster)) return port;
    const other = await this.options.openLaneMember(entry.name, member).catch(() => undefined);
    if (port === undefined || other === undefined) return port ?? other;
    const agreed = (await this.inspect(entry, [other])).probes[0]!.reply;
    return whichAddress(member, view.cluster, { listed, agreed }) === 'listed' ? port : other;
  }

  private unlessHanging(port: NodePort): NodePort {
    const known = this.hanging.get(port.url);
    if (known === undefined) return port;
    const silence = async (): Promise<Silence> => known.reply;
    return Object.assign(Object.create(port) as NodePort, { call: silence, read: silence });
  }
}

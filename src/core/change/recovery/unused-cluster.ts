// Lets a recovery replace a cluster that was created by mistake and has never committed (docs/PROTOCOL.md section 8,
// "Start reports"). The plan is made as if that cluster were gone, and the cluster is discarded after the confirmation.
// The recovery itself therefore meets only empty nodes. Keeps I18.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import { asDryRun } from '../../errors/given-step.js';
import type { NodePort } from '../../ports/ports.js';
import type { GivenStep } from '../../errors/steps.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { parsePost } from '../../format/node-records/roster-text.js';
import { askAll } from '../../nodes/ask-all.js';
import { rejectIfDenied } from '../../nodes/denied-write.js';
import { clusterIn, findMistakenInit, readViews, withLanePorts } from '../../nodes/discovery/mistaken-init.js';
import type { LaneNodes, MistakenInit } from '../../nodes/discovery/mistaken-init.js';
import { rememberSequencer } from '../../nodes/records/start-reports.js';
import { newest } from '../../protocol/configuration.js';
import { describeReply } from '../../protocol/describe.js';
import type { CallResult, NodeCall, NodeView, ReplyTo } from '../../protocol/types.js';

export class UnusedCluster {
  private isDiscarded = false;

  private constructor(
    /** The nodes that responded. */
    private readonly at: LaneNodes,
    private readonly mistake: MistakenInit,
  ) {}

  /** Undefined unless a store has reported a former chain, and the cluster on the nodes is known to be unused. */
  static async find(listed: LaneNodes): Promise<UnusedCluster | undefined> {
    const byNode = await Promise.all(listed.nodes.map((node) => readViews({ ...listed, nodes: [node] })));
    const views = byNode.flat();
    const cluster = clusterIn(views);
    // Empty nodes name no members, so a recovery on them would leave out those that are not listed.
    const members = newest(...views.map(({ config }) => config))?.members.length ?? 0;
    if (cluster === '' || listed.nodes.length < members) return undefined;
    const mistake = await findMistakenInit(listed, cluster, views);
    const nodes = listed.nodes.filter((_, index) => byNode[index]!.length > 0);
    return mistake?.usage === 'unused' ? new UnusedCluster({ ...listed, nodes }, mistake) : undefined;
  }

  get warning(): string {
    return (
      `this recovery replaces cluster ${this.mistake.cluster}, which was created after the nodes had lost their ` +
      'data, and has never committed a block'
    );
  }

  /** Modifies `port`, so that it reads its node as the node will be after `discard`. */
  hideFrom(port: NodePort): NodePort {
    const call = port.call.bind(port);
    const scanLanes = port.scanLanes?.bind(port);
    const inLane = port.inLane?.bind(port);
    const { lanes } = this.mistake;
    port.call = async <C extends NodeCall>(request: C, limitMs: number): Promise<ReplyTo<C>> => {
      const reply = await call(request, limitMs);
      if (this.isDiscarded || reply.outcome !== 'accepted') return reply;
      if (request.script === 'inspect')
        return { ...reply, value: this.hideView(reply.value as NodeView, port.lane ?? DEFAULT_LANE) } as ReplyTo<C>;
      if (request.script !== 'post_roster') return reply;
      return { ...reply, value: this.hideRoster(reply.value as CallResult['post_roster']) } as ReplyTo<C>;
    };
    if (inLane) port.inLane = (lane) => this.hideFrom(inLane(lane));
    if (scanLanes && lanes.includes(DEFAULT_LANE))
      port.scanLanes = async (...args) => {
        const reply = await scanLanes(...args);
        if (this.isDiscarded || reply.outcome !== 'accepted') return reply;
        const names = reply.value.names.filter((name) => !lanes.includes(name));
        return { ...reply, value: { ...reply.value, names, listed: [] } };
      };
    return port;
  }

  /** Empties the nodes. The registry goes last, so that an interrupted run finds the remaining lanes again. */
  async discard(command: GivenStep): Promise<void> {
    const { at, mistake } = this;
    // The confirmation may have taken minutes, and a sequencer may have used the cluster since.
    const now = await findMistakenInit(at, mistake.cluster, await readViews(at));
    if (now?.usage !== 'unused')
      throw new SeqError({
        code: 'PLAN_STALE',
        message: `cluster ${mistake.cluster} has changed since the plan was made`,
        why: 'a recovery replaces another cluster only if that cluster has never committed a block',
        changed: 'nothing',
        next: [asDryRun(command)],
        retryable: true,
      });
    for (const lane of now.lanes) await withLanePorts(at, lane, (ports) => this.discardLane(ports, lane, command));
    this.isDiscarded = true;
  }

  private async discardLane(ports: readonly NodePort[], lane: string, command: GivenStep): Promise<void> {
    const { limitMs } = this.at;
    const { cluster, reports } = this.mistake;
    const replies = await askAll(
      ports,
      (port) => port.call({ script: 'discard_unused', unused: cluster }, limitMs),
      this.at,
    );
    rejectIfDenied(replies);
    // A node that holds another cluster is not hidden, so the plan has already dealt with it.
    const failures = replies.flatMap((reply, index) =>
      reply.outcome === 'accepted' || (reply.outcome === 'refused' && reply.reason === 'WRONG_CLUSTER')
        ? []
        : `${ports[index]!.id}: ${describeReply(reply)}`,
    );
    if (failures.length > 0)
      throw new SeqError({
        code: 'RECOVERY_BROKEN_OFF',
        exit: EXIT.outcomeUnknown,
        message: `the recovery stopped while it removed cluster ${cluster}: ${failures.join('; ')}`,
        why: 'each node must confirm that it holds no block of that cluster; no block has been deleted',
        changed: 'unknown',
        next: [asDryRun(command)],
        retryable: true,
      });
    for (const report of reports) if (report.lane === lane) await rememberSequencer(ports, report, limitMs);
  }

  private hideView(view: NodeView, lane: string): NodeView {
    const { cluster, lanes, reports } = this.mistake;
    if (view.cluster !== cluster || !lanes.includes(lane)) return view;
    const { runId, timeMs, info } = view;
    const absent = reports
      .filter((report) => report.lane === lane)
      .map(({ id, pattern }) => ({ id, seenAtMs: timeMs, ...(pattern !== '' && { lanes: 'many' as const }) }));
    return { ...EMPTY_NODE, runId, timeMs, info, absent };
  }

  private hideRoster({ founding, posts }: CallResult['post_roster']): CallResult['post_roster'] {
    const id = clusterIdOf(this.mistake.cluster);
    const isOfOtherCluster = ({ text }: { text: string }): boolean => {
      const parsed = parsePost(text);
      return parsed === null || parsed === 'newer' || parsed.cluster !== id;
    };
    return { founding: founding === id ? '' : founding, posts: posts.filter(isOfOtherCluster) };
  }
}

const EMPTY_NODE: Omit<NodeView, 'runId' | 'timeMs' | 'info'> = {
  admission: 'pristine',
  admissionWhy: '',
  cluster: '',
  node: '',
  incarnation: '',
  pending: '',
  config: '',
  admittedRunId: '',
  head: 0,
  headEpoch: 0,
  headHash: '',
  floor: 0,
  floorHash: '',
  lock: null,
  epoch: 0,
  claimant: '',
  length: 0,
  hold: null,
  handover: null,
  request: null,
  sequencers: [],
};

// Carries out requests to the leader from an operator, or from a follower that found damage (docs/PROTOCOL.md sections
// 2 and 8). A request is carried out once, when q nodes show it. The audit trail gets the outcome. A refusal says why
// in a sentence.
import { pause } from '../base/pause.js';
import type { EmitEvent } from '../ports/events.js';
import type { ChainStore, Clock, NodePort } from '../ports/ports.js';
import { answerText, type LeaderAnswer } from '../format/node-records/leader-answer.js';
import { memberOf } from '../protocol/configuration.js';
import { counts } from '../protocol/node-progress.js';
import { isDone, isUnderWay, whyNoChange as refusalOf, whyNotNoted } from '../protocol/reconfigure.js';
import { bounded } from '../nodes/ask-all.js';
import { describeReply } from '../protocol/describe.js';
import { serverOf, type LeaderRequest, type NodeView } from '../protocol/types.js';
import { admittedViews, probe } from '../nodes/probe.js';
import type { Membership } from './lead/membership.js';
import { findRefillObstacle } from './lead/refill-check.js';
import { carryOutOrder } from './lead/repair-order.js';
import {
  admitPlan,
  answerRequest,
  changeOfRequest,
  nodeOfPlan,
  standsOn,
  urlOfPlan,
} from '../nodes/records/requests.js';
import type { TermDriver } from './lead/term-driver.js';
import { TIMES } from '../timings/times.js';

export interface LeaderRequestsOptions {
  id: string;
  nodes: readonly NodePort[];
  store: ChainStore;
  clock: Clock;
  timing: { nodeTimeoutMs: number };
  readmit: boolean;
  emit: EmitEvent;
  membership: Membership;
  /** The term that leads or is about to lead. Null when there is none. */
  driver(): TermDriver | null;
  /** A change is recorded after the next block, so a resting lane has to make one. */
  endRest(): void;
  stepdown(driver: TermDriver, request: LeaderRequest): void;
}

const TAKEN: LeaderAnswer = { is: 'taken' };
const refused = (why: string): LeaderAnswer => ({ is: 'refused', why });

export class LeaderRequests {
  private readonly handled: string[] = [];
  /** Who asked for the repair that is under way. Undefined when no repair is under way. */
  private repairing: string | undefined;
  private reading = false;
  private readonly stopHints: (() => void)[] = [];

  constructor(private readonly options: LeaderRequestsOptions) {}

  /** While this sequencer leads, a hint of this node makes it fetch the request. */
  listenTo(node: NodePort): void {
    const stop = node.onHint((hint) => {
      if (hint === 'request' && this.options.driver()) void this.fetch(node);
    });
    this.stopHints.push(stop);
  }

  stop(): void {
    for (const stop of this.stopHints.splice(0)) stop();
  }

  private async fetch(node: NodePort): Promise<void> {
    const reply = await node.call({ script: 'inspect' }, this.options.timing.nodeTimeoutMs);
    if (reply.outcome === 'accepted' && reply.value.request) await this.take(reply.value.request);
  }

  async take(request: LeaderRequest): Promise<void> {
    const driver = this.options.driver();
    if (!driver || request.epoch !== driver.state.epoch || this.handled.includes(request.id)) return;
    if (!(await this.standsOnQuorum(request)) || this.options.driver() !== driver || this.handled.includes(request.id))
      return;
    this.handled.push(request.id);
    if (this.handled.length > 64) this.handled.shift();
    const answer = await this.carryOut(request, driver);
    const { emit, membership, id, clock } = this.options;
    emit({ type: 'request', id: request.id, kind: request.kind, outcome: answerText(answer), by: request.by });
    await answerRequest(membership.nodes, request, answer, id, clock);
    if (request.kind === 'stepdown') this.options.stepdown(driver, request);
  }

  private carryOut(request: LeaderRequest, driver: TermDriver): LeaderAnswer | Promise<LeaderAnswer> {
    switch (request.kind) {
      case 'stepdown':
        // The term ends once the answer is on the nodes.
        return { is: 'done' };
      case 'admit':
        return this.admitAnew(request, driver);
      case 'replace':
        return request.to === '' ? this.tryAddress(request) : this.replaceNode(request, driver);
      case 'repair':
        return this.repair(request, driver);
      case 'resize':
      case 'set':
        return this.changeMembers(request, driver);
      default:
        return refused(`this version of seq does not support requests of kind ${request.kind}`);
    }
  }

  /**
   * A request that one node shows is carried out when q nodes show it. It may still be on its way to the others. Every
   * later write shows the request again.
   */
  private async standsOnQuorum(request: LeaderRequest): Promise<boolean> {
    const { nodes, timing, clock, membership } = this.options;
    if (this.reading) return false;
    this.reading = true;
    try {
      for (let attempt = 0; attempt < 4; attempt++) {
        if (attempt > 0) await pause(clock, timing.nodeTimeoutMs / 4);
        const seen = await probe(nodes, membership.quorum, timing.nodeTimeoutMs, clock, membership.asks);
        if (standsOn(admittedViews(seen), request) >= membership.quorum) return true;
      }
      return false;
    } finally {
      this.reading = false;
    }
  }

  private async admitAnew(request: LeaderRequest, driver: TermDriver): Promise<LeaderAnswer> {
    const node = this.options.nodes.findIndex((one) => one.id === request.to);
    const plan = admitPlan(request.plan);
    if (node < 0) return refused(`there is no node ${request.to}`);
    if (!plan) return refused("the request does not specify the node's incarnation (the id of its copy of the data)");
    if (!this.options.readmit) return refused('this leader was started with --no-readmit');
    const track = driver.state.nodes[node];
    if (track?.incarnation !== plan.incarnation)
      return refused(
        `the data on ${request.to} has changed since the request was made (its incarnation id is ` +
          `${track?.incarnation || 'none'}, not ${plan.incarnation})`,
      );
    const { store, clock } = this.options;
    const obstacle = await findRefillObstacle({ driver, store, clock }, node);
    if (obstacle !== undefined) return refused(obstacle);
    driver.damaged(node, plan.incarnation, plan.why);
    return TAKEN;
  }

  /** One repair at a time. A second operator is told that the first repair is under way. */
  private async repair(request: LeaderRequest, driver: TermDriver): Promise<LeaderAnswer> {
    if (this.repairing !== undefined) return { is: 'busy', by: this.repairing };
    this.repairing = request.by;
    try {
      const { nodes, store, clock } = this.options;
      return await carryOutOrder(request, { driver, nodes, store, clock });
    } finally {
      this.repairing = undefined;
    }
  }

  /** One change of the members, or of the agreed settings, at a time. It is done when the configuration says so. */
  private async changeMembers(request: LeaderRequest, driver: TermDriver): Promise<LeaderAnswer> {
    const { readmit, membership } = this.options;
    const change = changeOfRequest(request);
    if (change === null && request.kind === 'set')
      return refused("the leader's release does not support one of the requested settings or values");
    if (change === null) return refused('the request does not specify a membership change');
    const { configuration } = driver.state;
    if (configuration === null) return refused('the leader does not know the membership');
    const waits = isUnderWay(driver.state, change) ? whyNotNoted(driver.state) : undefined;
    if (waits !== undefined) return { is: 'taken', waits };
    if (isDone(configuration, change) || isUnderWay(driver.state, change)) return TAKEN;
    if (change.kind === 'add' && !readmit) return refused('this leader was started with --no-readmit');
    const refusal = refusalOf(driver.state, change);
    if (refusal !== undefined) return refused(refusal);
    const node = change.kind === 'add' ? await membership.indexOf(change.id, change.url) : -1;
    if (change.kind === 'add' && node < 0) return refused('this leader cannot connect to additional nodes');
    if (this.options.driver() !== driver || driver.state.phase !== 'leading') return refused('the term has ended');
    driver.change(change, node);
    if (change.kind === 'set' && change.settings.freeze !== undefined) this.options.endRest();
    return isUnderWay(driver.state, change) || driver.state.ended !== null
      ? TAKEN
      : refused('the change could not start yet; retry it');
  }

  /** Connects to the server that is to replace a node, and says which server it is. Nothing is changed. */
  private async tryAddress({ plan }: LeaderRequest): Promise<LeaderAnswer> {
    const { nodes, timing, clock } = this.options;
    const url = urlOfPlan(plan);
    const node = url === null ? undefined : nodes.find(({ id }) => id === nodeOfPlan(plan));
    if (url === null || !node?.elsewhere) return refused('the request does not specify a known node and an address');
    // The limit covers a new connection.
    const limitMs = Math.max(TIMES.tryAddressMs, timing.nodeTimeoutMs);
    try {
      const port = node.elsewhere(url);
      const reply = await bounded<NodeView>(port.call({ script: 'inspect' }, limitMs), limitMs, clock);
      await port.close();
      if (reply.outcome !== 'accepted') return { is: 'failed', why: describeReply(reply) };
      return { is: 'reached', server: serverOf(reply.value.runId) };
    } catch (error) {
      return { is: 'failed', why: `the leader cannot use that address: ${(error as Error).message}` };
    }
  }

  /** The old server must be out before another server becomes this node. A server that still counts was not retired. */
  private replaceNode(request: LeaderRequest, driver: TermDriver): LeaderAnswer {
    const { nodes, readmit, emit, membership } = this.options;
    const { quorum } = membership;
    const node = nodes.findIndex((one) => one.id === request.to);
    const url = urlOfPlan(request.plan);
    if (node < 0) return refused(`there is no node ${request.to}`);
    if (url === null) return refused('the request does not specify an address');
    if (!readmit) return refused('this leader was started with --no-readmit');
    const { state } = driver;
    const member = state.configuration && memberOf(state.configuration, request.to);
    if (!member) return refused(`${request.to} is not a member of the cluster`);
    const progress = state.nodes[node];
    if (progress === undefined) return refused(`the leader has not connected to ${request.to} yet`);
    const answers = counts(progress) && progress.failures === 0;
    if ((member.since !== undefined && member.url === url) || (answers && nodes[node]!.url === url)) return TAKEN;
    if (answers) return refused(`${request.to} at ${nodes[node]!.url} is still a healthy member`);
    if (state.change?.next) return refused('a membership change is in progress');
    const busy = nodes.find((_, i) => i !== node && state.nodes[i]?.admission);
    if (busy) return refused(`${busy.id} is being admitted, and only one node can change at a time`);
    const others = state.nodes.filter((other, i) => i !== node && counts(other) && !other.unnoted).length;
    if (others < quorum) return refused(`${quorum} other healthy nodes are needed, but the leader has ${others}`);
    if (state.phase !== 'leading') return refused('this leader has not committed a block in its term yet');
    nodes[node]!.moveTo?.(url);
    emit({ type: 'node', node: request.to, state: 'moved', why: `its address is now ${url}` });
    driver.replaced(node, url);
    membership.take(driver.state.configuration);
    return TAKEN;
  }
}

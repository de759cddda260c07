// This sequencer's latest view of the nodes and the leader. Keeps the last answer of each node, logs each change once,
// and keeps the leader that q locks show.
import type { EmitEvent } from '../../ports/events.js';
import type { NodePort, SeenNodeState, SequencerStatus } from '../../ports/ports.js';
import { describeUnknown } from '../../protocol/no-answer.js';
import type { Height, NodeReply, NodeView } from '../../protocol/types.js';
import { seenHeads } from './node-tails.js';
import { leaderOf, type ProbeResult } from '../../nodes/probe.js';

const NOT_ASKED = 'not contacted yet';

export class ClusterState {
  private seenLeader: SequencerStatus['leader'] = null;
  private seenNodes: SequencerStatus['nodes'];
  private seenHeight: Height = 0;
  /** Grows whenever the state of a node changes. */
  changes = 0;
  private readonly unreachable = new Set<string>();
  private readonly said = new Map<string, string>();

  constructor(
    private readonly ports: readonly NodePort[],
    private readonly membership: { quorum: number; asks(node: number): boolean },
    private readonly emit: EmitEvent,
  ) {
    this.seenNodes = ports.map((node) => ({ id: node.id, state: 'unknown', why: NOT_ASKED }));
  }

  get leader(): SequencerStatus['leader'] {
    return this.seenLeader;
  }

  /** Only the members. A term also reports on a node that is still joining, and never retracts a removed one. */
  get nodes(): SequencerStatus['nodes'] {
    const { ports, membership, seenNodes } = this;
    if (ports.every((_, at) => membership.asks(at))) return seenNodes;
    return seenNodes.filter(({ id }) => ports.some((port, at) => port.id === id && membership.asks(at)));
  }

  /** True when a term of this sequencer has claimed every node, and none of them has trouble. */
  get claimsAll(): boolean {
    return this.nodes.every(({ state, why }) => state === 'claimed' && why === '');
  }

  /** The greatest height that any node showed. */
  get height(): Height {
    return this.seenHeight;
  }

  /** This sequencer leads now, so the leader seen before does not. */
  leadsItself(): void {
    this.seenLeader = null;
  }

  /** A hand-over has shown the successor. False when a probe has shown a leader already. */
  succeededBy(leader: SequencerStatus['leader']): boolean {
    this.seenLeader ??= leader;
    return this.seenLeader === leader;
  }

  /** True when the leader changed or is gone. */
  learn(seen: ProbeResult): boolean {
    const known = this.leader;
    const leader = leaderOf(seen, this.membership.quorum);
    // With a long lease, a dead leader's heartbeat expires before its lock. Its address holds for the whole term.
    const knownUrl = known !== null && known.id === leader?.id && known.epoch === leader.epoch ? known.url : '';
    this.seenLeader = leader ? { id: leader.id, epoch: leader.epoch, url: leader.url || knownUrl } : null;
    this.reached(seenHeads(seen, 0).head);
    this.seenNodes = seen.replies.flatMap((reply, i): SequencerStatus['nodes'] => {
      const { id } = this.ports[i]!;
      if (!this.membership.asks(i)) return [];
      // The probe was closed once a quorum had answered. Nothing new is known of this node.
      if (!reply) return [this.nodes.find((known) => known.id === id) ?? { id, state: 'unknown', why: NOT_ASKED }];
      return [seenAs(id, reply)];
    });
    for (const state of this.nodes) this.say(state.id, state.state, state.why);
    return known?.id !== this.leader?.id || known?.epoch !== this.leader?.epoch || known?.url !== this.leader?.url;
  }

  /** Where a node stands with a term of this sequencer. */
  stands(node: string, state: SeenNodeState, why: string, routine?: boolean): void {
    const seen = { id: node, state, why };
    const known = this.seenNodes.some(({ id }) => id === node);
    this.seenNodes = known ? this.seenNodes.map((one) => (one.id === node ? seen : one)) : [...this.seenNodes, seen];
    this.say(node, state, why, routine);
  }

  reached(height: Height): void {
    this.seenHeight = Math.max(this.height, height);
  }

  private say(node: string, state: SeenNodeState, why: string, routine?: boolean): void {
    const text = `${state} ${why}`;
    const before = this.said.get(node);
    if (why === NOT_ASKED || before === text) return;
    this.said.set(node, text);
    this.changes += 1;
    // The term has ended, and the node is as it was.
    if (before === 'claimed ' && text === 'admitted ') return;
    // A claimed node has a reason only while its requests get no response.
    if (state === 'unknown' || (state === 'claimed' && why !== '')) this.unreachable.add(node);
    const respondsAgain = (text === 'claimed ' || text === 'admitted ') && this.unreachable.delete(node);
    this.emit({ type: 'node', node, state, why, routine, ...(respondsAgain && { respondsAgain }) });
  }
}

function seenAs(id: string, reply: NodeReply<NodeView>): SequencerStatus['nodes'][number] {
  if (reply.outcome === 'unknown') return { id, state: 'unknown', why: describeUnknown(reply) };
  if (reply.outcome === 'refused') return { id, state: 'refused', why: reply.reason };
  return { id, state: reply.value.admission, why: reply.value.admissionWhy };
}

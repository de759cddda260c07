// Derives the leader's view of each node from the replies that one term receives. The view is published in the presence
// record for `seq status`, `doctor`, `repair` and `watch`. No decision of the protocol depends on it.
import type { NodeProblem } from '../../format/heartbeat/node-problems.js';
import { isCandidate, isMember } from '../../protocol/members.js';
import { describeUnknown } from '../../protocol/no-answer.js';
import { isNamed, type NodeIndex } from '../../protocol/node-progress.js';
import { refusalText } from '../../protocol/refusals.js';
import { nodeName, type TermState } from '../../protocol/term-state.js';
import { SERVER_REASONS, type NodeReply, type NodeView, type Refused, type Unknown } from '../../protocol/types.js';

/** A single timeout or a dropped connection is not worth a report. */
const MIN_MISSED_CALLS = 2;
/** The other refusals are normal steps of the protocol, and the node's standing shows their outcome. */
const REPORTED_REFUSALS: readonly string[] = [...SERVER_REASONS, 'WRONG_CLUSTER'];

interface Contact {
  failure: Refused | Unknown | null;
  /** Consecutive calls without a response. */
  missed: number;
  /** The last call was a successful probe. */
  probed: boolean;
  /** What the last probe showed, until the node is claimed. */
  view: Pick<NodeView, 'admission' | 'incarnation'> | null;
}

export class NodeHealth {
  private readonly contacts: Contact[] = [];

  /** Records the reply to any call but a probe. */
  replied(node: NodeIndex, reply: NodeReply<unknown>): void {
    const contact = this.contactOf(node);
    contact.probed = false;
    contact.missed = reply.outcome === 'unknown' ? contact.missed + 1 : 0;
    contact.failure = reply.outcome === 'accepted' ? null : reply;
    if (reply.outcome === 'accepted') contact.view = null;
  }

  /** A server that refuses writes still answers probes, so one successful probe does not clear a refusal. */
  probed(node: NodeIndex, reply: NodeReply<NodeView>): void {
    if (reply.outcome !== 'accepted') return this.replied(node, reply);
    const contact = this.contactOf(node);
    if (contact.probed || contact.failure?.outcome === 'unknown') contact.failure = null;
    contact.probed = true;
    contact.missed = 0;
    contact.view = { admission: reply.value.admission, incarnation: reply.value.incarnation };
  }

  problems(state: TermState): NodeProblem[] {
    return state.nodes.flatMap((_, node) => {
      const problem = (isMember(state, node) || isCandidate(state, node)) && this.problemOf(state, node);
      return problem ? [{ node: nodeName(state.settings, node), ...problem }] : [];
    });
  }

  private problemOf(state: TermState, node: NodeIndex): Omit<NodeProblem, 'node'> | null {
    const { failure, missed, view } = this.contactOf(node);
    const progress = state.nodes[node]!;
    if (failure?.outcome === 'unknown' && missed >= MIN_MISSED_CALLS) {
      const failed = failure.kind === 'unconfirmed-address' ? 'ADDRESS_UNCONFIRMED' : 'CONNECTION_FAILED';
      const code = failure.late === undefined ? failed : 'TIMEOUT';
      return { kind: 'unreachable', code, detail: describeUnknown(failure) };
    }
    if (failure?.outcome === 'refused' && REPORTED_REFUSALS.includes(failure.reason))
      return { kind: 'refused', code: failure.reason, detail: refusalText(failure) };
    if (view?.admission === 'foreign')
      return { kind: 'refused', code: 'WRONG_CLUSTER', detail: 'the server belongs to another cluster or generation' };
    if (progress.admission) return { kind: 'readmitting', code: '', detail: '' };
    if (progress.damage || (view && (view.admission !== 'admitted' || !isNamed(progress, view.incarnation)))) {
      const code = state.settings.readmit ? 'WAITING' : 'NO_READMIT';
      return { kind: 'not-admitted', code, detail: progress.damage?.why ?? progress.why };
    }
    if (progress.standing === 'quarantined') return { kind: 'quarantined', code: '', detail: progress.why };
    if (progress.standing === 'unclaimed' && view) return { kind: 'unclaimed', code: '', detail: progress.why };
    return null;
  }

  private contactOf(node: NodeIndex): Contact {
    return (this.contacts[node] ??= { failure: null, missed: 0, probed: false, view: null });
  }
}

// Findings about the way to a node rather than the node: this command and the leader may have different routes. Pure.
import { shellWord } from '../../../errors/step-lines.js';
import { advice, shellLine } from '../../../errors/steps.js';
import { describeNodeProblem } from '../../../format/heartbeat/node-problems.js';
import type { NodeRow, SummarizeOptions } from '../cluster-view.js';
import { findLeaderReportingQuorum } from '../sequencers/leader-evidence.js';
import { locksUsOut } from '../nodes/no-answer.js';
import { canVote } from '../nodes/write-refusal.js';
import { idsOf, isAtClientLimit, letIn, list, members, nodeFaults, type Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  NODES_UNREACHED: {
    kind: 'availability',
    severity: 'UNKNOWN',
    check: 'quorum',
    alert: { runbook: 'No quorum' },
    explanation: {
      meaning:
        'This process reaches fewer than a majority of the nodes, but the leader still works or the servers are ' +
        'known to run. The cluster needs no recovery.',
      causes: [
        'the servers are at `maxclients`, so only connections that are already open work',
        'a firewall, a route or DNS differs between this host and the leader',
        'a round trip from this host takes longer than --node-timeout',
      ],
      todo: [
        'fix the error that is shown for each node, or run the command on the host of the leader',
        'do not restart a sequencer before that, because it may be unable to reconnect',
      ],
    },
  },
  ADDRESS_UNCONFIRMED: {
    kind: 'cause',
    explanation: {
      meaning:
        "A node's name does not resolve, and the server at its last known address has no admission record of this " +
        'cluster and node. That server gets no writes.',
      causes: ['another server has taken over the address', 'the node lost its data during a DNS outage'],
      todo: ["make the name resolve on the sequencers' hosts; the leader then re-admits the server that it points to"],
    },
  },
} satisfies Declarations;

export const REACH: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts }) => members(facts).flatMap((node) => unconfirmedAddress(facts, node) ?? []),
};

/** For a view with too few voters. Null: nothing suggests that the sequencers fare better than this command. */
export function nodesUnreached(facts: Facts, options: SummarizeOptions): Observation | null {
  const nodes = members(facts);
  const unreached = nodes.filter((node) => node.state === 'DOWN' || locksUsOut(node));
  const missing = facts.quorum - nodes.filter(canVote).length;
  const leader = findLeaderReportingQuorum(facts);
  const running = unreached.filter((node) => isAtClientLimit(node) || locksUsOut(node));
  const isUndisputed = running.length >= missing && !facts.sequencers.some(({ alive }) => alive);
  if (unreached.length < missing || (leader === undefined && !isUndisputed)) return null;
  const state = options.hasSeenCommit ? 'is still committing' : 'reports a quorum';
  const outcome = leader === undefined ? 'so the quorum is unknown' : `but the leader ${leader.id} ${state}`;
  const { observer = 'this command' } = options;
  const reason = [`${observer} cannot reach ${list(idsOf(unreached))}, ${outcome}`, describeErrors(unreached)];
  // The servers are running, so the commands that start them are not offered.
  const steps = unreached.map((node) => letIn(node, {}));
  const elsewhere = leader?.host ? [advice(`or run this command on ${leader.host}, where ${leader.id} runs`)] : [];
  const found = observed('NODES_UNREACHED', reason, idsOf(unreached), [...steps, ...elsewhere]);
  return { ...found, describes: nodeFaults(unreached) };
}

function describeErrors(nodes: readonly NodeRow[]): string {
  const notes = [...new Set(nodes.map(({ note }) => note))];
  return notes.length === 1 ? notes[0]! : nodes.map(({ id, note }) => `${id}: ${note}`).join('; ');
}

/** A command that has just started remembers no address, so only the leader's heartbeat shows this. */
function unconfirmedAddress({ sequencers }: Facts, { id, url, state }: NodeRow): Observation | undefined {
  // The finding about a node that responds to this command already quotes the leader.
  if (state !== 'DOWN') return undefined;
  for (const leader of sequencers.filter(({ alive }) => alive)) {
    const problem = leader.nodeProblems?.find(({ node, code }) => node === id && code === 'ADDRESS_UNCONFIRMED');
    if (problem === undefined) continue;
    const next = URL.canParse(url) ? [shellLine(`getent ahosts ${shellWord(new URL(url).hostname)}`)] : [];
    const found = observed('ADDRESS_UNCONFIRMED', describeNodeProblem(leader.id, problem), [id], next);
    return { ...found, explains: ['NODE_DOWN'] };
  }
  return undefined;
}

// Findings about a quorum that is missing, or that this command cannot see. cluster.ts declares their codes. Pure.
import { groupBy } from '../../../base/group-by.js';
import { IF_MEMBERS_CHANGED } from '../../../errors/remedies.js';
import { advice, type NextStep } from '../../../errors/steps.js';
import { isNearEnd } from '../../../protocol/types.js';
import type { NodeRow, Statement, SummarizeOptions } from '../cluster-view.js';
import { findLeaderReportingQuorum } from '../sequencers/leader-evidence.js';
import { deleteEpoch } from '../nodes/epochs.js';
import { deniedNext, locksUsOut } from '../nodes/no-answer.js';
import { mention } from '../text/statements.js';
import { isLockedOut, whyUnable } from '../sequencers/why-unable.js';
import { verb } from '../text/words.js';
import { canVote, letWrite, voterCount } from '../nodes/write-refusal.js';
import {
  describeByNote,
  hasLostWrites,
  idsOf,
  isAtClientLimit,
  isSilent,
  list,
  members,
  nodeFaults,
  restoreNodes,
  type Facts,
} from './facts.js';
import { nodesUnreached } from './reachability.js';
import { reviveNodes, undoByHand } from './revive.js';
import { observed, type Observation } from './topic.js';
import { RECOVER, RECOVER_FROM_STORE } from './intents.js';
import { waitForRecovery } from './roster.js';

const IF_GONE = advice(
  'only if these servers are permanently lost, recover onto new ones (docs/RECOVERY.md, "A quorum is gone for good")',
);

export function noQuorum(facts: Facts, options: SummarizeOptions): Observation | null {
  const { quorum } = facts;
  const nodes = members(facts);
  const admitted = nodes.filter((n) => n.admitted);
  if (admitted.length >= quorum) return tooFewWrite(facts, options);
  const silent = nodes.filter(isSilent);
  const denied = silent.filter(locksUsOut);
  // They answer, and refuse us: whether they can vote is not known. The sequencers may have the right password.
  if (admitted.length + denied.length >= quorum) return quorumDenied(denied, facts, options);
  const unreached = nodesUnreached(facts, options);
  if (unreached !== null) return unreached;
  const out = nodes.filter((n) => !n.admitted && !isSilent(n));
  const reason = [
    noQuorumText(facts),
    ...describeByNote(
      silent.filter(({ state }) => state === 'DOWN'),
      ['is unreachable', 'are unreachable'],
    ),
    ...describeByNote(
      silent.filter(({ state }) => state !== 'DOWN'),
      ['rejects requests', 'reject requests'],
    ),
    ...describeNotAdmitted(out),
  ];
  const describes = nodeFaults([...silent, ...out.filter(hasLostWrites)]);
  const enoughWithSilent = admitted.length + silent.length >= quorum;
  // Before anything is recovered: what somebody wrote by hand is undone, and these nodes are as they were.
  const undone = out.flatMap((n) => undoByHand(facts, n));
  const bringBack = restoreNodes(silent, facts, options);
  // A plan would have nothing to go on with.
  const hasNoSource = facts.sequencers.length === 0 && admitted.length === 0 && out.every((n) => n.state === 'EMPTY');
  const sources = [
    ...(hasNoSource || nodes.length - silent.length < quorum ? bringBack : []),
    ...(hasNoSource ? [RECOVER_FROM_STORE] : []),
  ];
  if (!enoughWithSilent && admitted.length + undone.length >= quorum) {
    const edited = 'their admission records were edited by hand, and the commands below undo the edit';
    return { ...observed('NO_QUORUM', [...reason, edited], idsOf(out), undone), describes };
  }
  const recovery = enoughWithSilent ? byLaterMembers(facts) : [...sources, RECOVER];
  const next = [
    ...(recovery.length > 0 ? reviveNodes(facts, options) : []),
    ...(enoughWithSilent ? [...bringBack, ...recovery, ...lastResort(facts, silent)] : recovery),
    ...waitForRecovery(facts, options),
  ];
  return { ...observed('NO_QUORUM', reason, idsOf([...silent, ...out]), next), describes };
}

function describeNotAdmitted(nodes: readonly NodeRow[]): Statement[] {
  const groups = groupBy(nodes, (node) => (!hasLostWrites(node) ? 'other' : node.hasRestarted ? 'restart' : 'loss'));
  return [...groups].map(([cause, alike]) => {
    const state = `${list(idsOf(alike))} ${verb(alike, 'is', 'are')} not admitted`;
    if (cause === 'other') return mention(nodeFaults(alike), state);
    return cause === 'restart'
      ? `${state}, because ${verb(alike, 'it has', 'they have')} restarted and may have lost recent writes`
      : `${state}, because ${verb(alike, 'it is', 'they are')} empty or not completely refilled`;
  });
}

/** A recovery is mentioned only if a node has shown that no leader works, and the other servers may really be gone. */
function lastResort({ answered }: Facts, silent: readonly NodeRow[]): NextStep[] {
  if (silent.some((node) => node.state !== 'DOWN' || isAtClientLimit(node))) return [];
  return [
    answered > 0
      ? IF_GONE
      : advice('if the sequencers cannot reach the nodes either, see docs/RUNBOOKS.md, "No quorum"'),
  ];
}

export function noQuorumText(view: Pick<Facts, 'nodes' | 'margin' | 'configured' | 'quorum'>): string {
  if (view.nodes.every(({ state }) => state === 'DOWN'))
    return 'this command cannot reach any node, so it cannot tell whether the cluster works';
  return `there is no quorum (${voterCount(view)} of ${view.configured} nodes can vote, ${view.quorum} needed)`;
}

/** The operator lists a node that the dumps do not know. */
function byLaterMembers({ nodes }: Facts): NextStep[] {
  if (!nodes.some((n) => n.state === 'STRANGER')) return [];
  if (nodes.some((n) => n.admitted) || !nodes.some((n) => n.admission === 'restarted')) return [];
  return [advice(IF_MEMBERS_CHANGED, RECOVER_FROM_STORE)];
}

/** A quorum remembers, but some of it takes no writes. Nodes that only lock us out may vote for the sequencers. */
function tooFewWrite(facts: Facts, options: SummarizeOptions): Observation | null {
  const { quorum } = facts;
  const nodes = members(facts);
  const voters = nodes.filter(canVote).length;
  if (voters >= quorum) return null;
  const denied = nodes.filter(locksUsOut);
  if (voters + denied.length >= quorum) return quorumDenied(denied, facts, options);
  const unreached = nodesUnreached(facts, options);
  if (unreached !== null) return unreached;
  const others = nodes.filter((n) => !canVote(n));
  const notes = others.map((node) => mention(nodeFaults([node]), `${node.id}: ${node.note}`));
  const refusing = others.filter(({ admitted }) => admitted);
  return observed('NO_QUORUM', [noQuorumText(facts), ...notes], idsOf(others), [
    ...refusing.flatMap((n) => (isNearEnd(n) ? deleteEpoch(n.url, facts.lane) : letWrite(n, refusing))),
    ...restoreNodes(others.filter(isSilent), facts, options),
  ]);
}

function quorumDenied(denied: readonly NodeRow[], facts: Facts, options: SummarizeOptions): Observation {
  const leader = findLeaderReportingQuorum(facts);
  const alive = facts.sequencers.filter((one) => one.alive);
  const ids = idsOf(denied);
  const describes = nodeFaults(denied);
  const notes = new Set(denied.map(({ note }) => note));
  const { observer = 'this command' } = options;
  // A node that lets us in shows what the sequencers say, and that settles it.
  if (alive.length > 0 && alive.every(isLockedOut)) {
    const cause = `there is no quorum, because access to ${list(ids)} is denied to ${observer} and to every sequencer`;
    const next = [...deniedNext(denied), ...waitForRecovery(facts, options)];
    const ofSequencers = alive.map((one) => mention(describes, whyUnable(one)));
    return { ...observed('NO_QUORUM', [mention(describes, cause), ...notes, ...ofSequencers], ids, next), describes };
  }
  const reason = [
    `the quorum is unknown, because ${observer} cannot log in to ${list(ids)}`,
    ...notes,
    leader && `the leader ${leader.id} reports a quorum`,
  ];
  return { ...observed('NODE_DENIED', reason, ids, deniedNext(denied)), describes };
}

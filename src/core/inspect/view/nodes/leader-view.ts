// The leader's own view of a node, from its presence record. A command may reach a node that the leader cannot. Pure.
import type { NodeProblem } from '../../../format/heartbeat/node-problems.js';
import type { LeaderRow, NodeRow } from '../cluster-view.js';
import { locksUsOut } from './no-answer.js';
import type { SequencerRow } from '../sequencers/presence.js';

export interface Leadership {
  leader: LeaderRow | null;
  sequencers: readonly SequencerRow[];
}

/** The leader needs about this long to reconnect to a restarted server and to publish that. */
const RECONNECT_MS = 3000;

/** The record of the sequencer that holds the lease. A dead leader's record lingers, and is ignored. */
export function activeLeader({ leader, sequencers }: Leadership): SequencerRow | undefined {
  return sequencers.find(({ id, alive }) => alive && id === leader?.id);
}

export function leaderProblem(view: Leadership, node: string): NodeProblem | undefined {
  return activeLeader(view)?.nodeProblems?.find((problem) => problem.node === node);
}

/** This command is kept from a server that may well run, and the leader reports no problem with that node. */
export function isUsedByLeaderOnly(view: Leadership, node: NodeRow): boolean {
  const { id, state, error, hangs } = node;
  const mayRun = error?.atClientLimit || hangs || error?.step === 'resolve' || locksUsOut(node);
  const leader = activeLeader(view);
  if (!mayRun || state === 'STRANGER' || leader?.nodeProblems === undefined) return false;
  return leaderProblem(view, id) === undefined && !leader.links?.some((link) => link.node === id && link.failures > 0);
}

/** Set when the leader cannot write to a node that responds to this command. */
export function connectionProblem(
  view: Leadership,
  { id, info }: Pick<NodeRow, 'id' | 'info'>,
): NodeProblem | undefined {
  const problem = leaderProblem(view, id);
  if (problem?.kind !== 'unreachable' && problem?.kind !== 'refused') return undefined;
  const hasJustStarted = Number(info['uptime_in_seconds']) * 1000 < RECONNECT_MS;
  return hasJustStarted ? undefined : problem;
}

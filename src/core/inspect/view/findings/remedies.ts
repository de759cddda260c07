// Decides who fixes a node whose stream differs from the committed chain: the leader, the next leader, or `seq repair`.
// Every command takes the answer from here, so they all name the same step. Pure.
import { advice, essential, manual, restartRunning, seq, type NextStep } from '../../../errors/steps.js';
import { describeNodeProblem } from '../../../format/heartbeat/node-problems.js';
import type { NodeRow } from '../cluster-view.js';
import { activeLeader, connectionProblem, type Leadership } from '../nodes/leader-view.js';
import { somebodyMayLead, isHeld } from '../standstill.js';
import { canLead, giveCredentials } from '../sequencers/why-unable.js';
import type { Facts } from './facts.js';
import type { Intent } from './intents.js';
import type { Observation } from './topic.js';

export const WAIT_UNTIL_HEALTHY: NextStep = seq('wait', { for: 'healthy', timeout: '30s' });

export interface Remedy {
  /** Who is fixing the fault. '' when nobody is. */
  progress: string;
  next: readonly Intent[];
}

/** What a leader does about a fault, in two tenses: `is backfilling it`, `will backfill it`. */
interface Healing {
  now: string;
  later: string;
}

/** `blocker`: the worst finding about the cluster as a whole. */
export function remedyFor(facts: Facts, blocker: Observation | undefined, { now, later }: Healing): Remedy {
  const leader = activeLeader(facts);
  if (leader?.nodeProblems !== undefined) return { progress: `${leader.id} ${now}`, next: [WAIT_UNTIL_HEALTHY] };
  // A leader whose term has not begun yet does not publish whether it reaches the node.
  if (leader !== undefined)
    return { progress: `${leader.id} ${later} if it can reach the node`, next: [WAIT_UNTIL_HEALTHY, seq('repair')] };
  if (needsManualRepair(facts, blocker)) return { progress: '', next: [seq('repair')] };
  return { progress: `the next leader ${later}`, next: blocker?.next ?? [WAIT_UNTIL_HEALTHY] };
}

/** No sequencer is about to lead, and nothing keeps a command from taking the lease. */
export function needsManualRepair(facts: Facts, blocker: Observation | undefined): boolean {
  if (facts.leader !== null || isHeld(facts)) return false;
  return (blocker?.code === 'NO_LEADER' && !somebodyMayLead(facts)) || (facts.locksOnly && blocker === undefined);
}

/** Why the leader does not fix a node, and what the operator can do about it. */
interface Obstruction {
  reason: string;
  next: NextStep[];
}

/** The leader cannot write to a node that responds to this command. No repair helps, because the leader does them. */
export function cutOffFromLeader(view: Leadership, node: NodeRow): Obstruction | undefined {
  const problem = connectionProblem(view, node);
  if (problem === undefined) return undefined;
  const leader = activeLeader(view)!;
  const { id, host } = leader;
  const where = host === '' ? id : `${id} (on ${host})`;
  const fix =
    problem.kind === 'unreachable'
      ? [advice(`check the firewall, DNS and TLS between ${where} and ${node.url}`), ...listEmptyNode(id, node)]
      : [...(problem.code === 'NOAUTH' ? [giveCredentials(id, [leader])] : []), seq('explain', problem.code)];
  const canFollow = view.sequencers.some((one) => one.id !== id && canLead(one) && !one.cordoned);
  const stepdown = canFollow ? [advice('or let another sequencer lead', seq('stepdown'))] : [];
  return { reason: describeNodeProblem(id, problem), next: [...fix, ...stepdown] };
}

/** A sequencer follows a node to its recorded address by itself, unless the server there is empty. */
function listEmptyNode(sequencer: string, { id, url, state }: NodeRow): NextStep[] {
  if (state !== 'EMPTY') return [];
  const text = `if the log of ${sequencer} reports NODE_ADDRESS, restart it with ${id}=${url} in its node list`;
  return [essential(manual({ type: 'restart-running', id: sequencer, listsNode: { id, url } }, text))];
}

/** Set when the leader runs with --no-readmit. Then neither `seq node admit` nor `seq repair` re-admits a node. */
export function noReadmitRemedy(view: Leadership): Obstruction | undefined {
  const leader = activeLeader(view);
  if (leader?.readmit !== false) return undefined;
  const successor = view.sequencers.find((one) => one.readmit === true && canLead(one) && !one.cordoned);
  return {
    reason: `${leader.id} will not re-admit it because it runs with --no-readmit`,
    next: [
      restartRunning(leader.id, `restart ${leader.id} without --no-readmit`),
      successor === undefined
        ? advice('or stop every sequencer, and then re-admit the node', seq('repair'))
        : advice(`or let ${successor.id} lead`, seq('stepdown', { to: successor.id })),
    ],
  };
}

// What every finding is made from, and the words and steps that all of them share. Pure.
import { advice, blank, essential, seq, type NextStep, type SeqStep, type StepFlags } from '../../../errors/steps.js';
import { isAboutCertificate, mismatchedProtocol } from '../../../net/tls-causes.js';
import { reachCommand } from '../nodes/reach-command.js';
import { clusterNamed, familyOf, generationOf } from '../../../format/chain/generation.js';
import { correctAddressStep, wrongServerIn } from '../../../errors/wrong-server.js';
import { deniedNext, locksUsOut } from '../nodes/no-answer.js';
import type { CopiedNode } from '../nodes/copied-node.js';
import type { OffClock } from '../nodes/off-clocks.js';
import type { OtherLeader } from '../sequencers/other-leader.js';
import type { ClusterView, Diagnosis, NodeRow, SummarizeOptions } from '../cluster-view.js';
import type { FaultId } from '../text/fault-id.js';
import { verb } from '../text/words.js';
import { repairDisks, whyNoWrites } from '../nodes/write-refusal.js';
import { groupBy } from '../../../base/group-by.js';
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import type { StartFacts } from '../../../format/node-records/start-report.js';

export type Facts = Omit<ClusterView, keyof Diagnosis> & {
  /** '' is the default lane. */
  lane: string;
  /** What the lane has agreed on (protocol/producers.ts). '' when nobody has said yet. */
  producer: string;
  /** Members that a later release has written. Nothing on them may be deleted or recovered by this one. */
  newer: string[];
  /** The cluster and the node id in the admission record of each member that responds. */
  clusters: { id: string; cluster: string; node: string }[];
  clocks: readonly OffClock[];
  otherLeader: OtherLeader | null;
  copied: readonly CopiedNode[];
  /** Members whose data was retired because the lane was removed. */
  retired: string[];
  /** Absent sequencers whose stores `seq store forget` has declared lost on the nodes, which needs no roster. */
  forgotten?: readonly string[];
  start: StartFacts;
};

export const LOCKS_ONLY = 'the default lane is used only for seq lock and needs no leader';

export function members({ nodes }: Facts): NodeRow[] {
  return nodes.filter((n) => n.state !== 'STRANGER');
}

export const isSilent = ({ state }: NodeRow): boolean => state === 'DOWN' || state === 'REFUSED';

export const isAtClientLimit = ({ error }: NodeRow): boolean => error?.atClientLimit === true;

export const idsOf = (rows: readonly { id: string }[]): string[] => rows.map(({ id }) => id);

export function nodeFaults(nodes: readonly NodeRow[]): FaultId[] {
  return nodes.map(({ id }) => `node ${id}` as const);
}

/** A restart or a loss of data is all that keeps it from voting. */
export function hasLostWrites(node: NodeRow): boolean {
  const { hasRestarted, state, admission, info } = node;
  const isRefillable = info['role'] !== 'slave' && whyNoWrites(node) === '';
  return isRefillable && (hasRestarted === true || state === 'EMPTY' || admission === 'admitting');
}

/** One statement for each distinct note, such as `r1 and r2 are unreachable (NOTE)`. */
export function describeByNote(nodes: readonly NodeRow[], state: [singular: string, plural: string]): string[] {
  const groups = [...groupBy(nodes, ({ note }) => note)];
  return groups.map(([note, alike]) => `${list(idsOf(alike))} ${verb(alike, ...state)} (${note})`);
}

/** The step for a node that shows no state. If it refuses, the step depends on its reason. */
export function letIn(node: NodeRow, options: SummarizeOptions): NextStep {
  const code = node.error?.code;
  if (locksUsOut(node)) return deniedNext([node])[0] as NextStep;
  const correction = correctAddressStep(node.url, node.note);
  if (correction) return correction;
  return node.state === 'DOWN' ? reach(node, options) : seq('explain', code ?? 'NO_ANSWER');
}

/** The steps for nodes that show no state. A command can only test the connection, so advice comes first. */
export function restoreNodes(nodes: readonly NodeRow[], { answered }: Facts, options: SummarizeOptions): NextStep[] {
  const probes = [...repairIfUnsaved(nodes), ...nodes.map((node) => letIn(node, options))];
  const resumes = resumeHanging(nodes, options);
  // If no node responds, the route of this command may only be slow.
  return [...startStopped(nodes, options), ...(answered > 0 ? [...resumes, ...probes] : [...probes, ...resumes])];
}

/** A server that cannot save rejects every script, so it shows no state. */
export function repairIfUnsaved(nodes: readonly NodeRow[]): NextStep[] {
  return repairDisks(nodes.filter(({ error }) => error?.code === 'MISCONF'));
}

export function startStopped(nodes: readonly NodeRow[], options: SummarizeOptions): NextStep[] {
  const stopped = nodes.filter((node) => mayHaveStopped(node) && options.startCommand?.(node.id) === undefined);
  if (stopped.length === 0) return [];
  return [advice(`start ${serversOf(stopped)}, or reconnect ${stopped.length === 1 ? 'it' : 'them'}`)];
}

/** Resuming comes first, because a restart costs the node its vote. */
export function resumeHanging(nodes: readonly NodeRow[], options: SummarizeOptions): NextStep[] {
  const hanging = nodes.filter((node) => node.hangs && options.startCommand?.(node.id) === undefined);
  if (hanging.length === 0) return [];
  const [is, restart] = hanging.length === 1 ? ['it is', 'it if it keeps'] : ['they are', 'them if they keep'];
  return [
    essential(advice(`resume ${serversOf(hanging)} if ${is} paused (kill -CONT), or restart ${restart} hanging`)),
  ];
}

function serversOf(nodes: readonly NodeRow[]): string {
  return `the Redis server${nodes.length === 1 ? '' : 's'} of ${list(nodes.map(({ id, url }) => `${id} (${url})`))}`;
}

function mayHaveStopped(node: NodeRow): boolean {
  const isTlsFault = isAboutCertificate(node.note) || mismatchedProtocol(node.note) !== undefined;
  if (wrongServerIn(node.note) !== undefined) return false;
  return node.state === 'DOWN' && !node.hangs && !isAtClientLimit(node) && !locksUsOut(node) && !isTlsFault;
}

/** A server that takes connections and does not answer lets `redis-cli` wait for ever. */
function reach(node: NodeRow, options: SummarizeOptions): NextStep {
  if (isAtClientLimit(node))
    return advice('close unused connections to these servers, or raise maxclients over a connection that is open');
  return (
    options.startCommand?.(node.id) ??
    (node.hangs
      ? seq('node list', { on: node.id, 'node-timeout': '5s', timeout: '30s' })
      : reachCommand(node.url, node.note))
  );
}

/** How the first sequencer of a lane is started. Only the operator knows the command of an exec producer. */
export function runStep({ producer }: Pick<Facts, 'producer'>, flags: StepFlags): SeqStep {
  if (!producer.startsWith('exec:')) return seq('run', flags);
  return { ...seq('run', { ...flags, producer: 'exec' }), child: [blank('CMD')] };
}

/**
 * The address for a lane's first sequencer, which accepts no items without one. A named lane gets a free port, because
 * the sequencer of the default lane may already listen on this host.
 */
export function firstHttpAddress(lane: string): string {
  return lane === DEFAULT_LANE ? '127.0.0.1:7070' : '127.0.0.1:0';
}

/** `a`, `a and b`, `a, b and c`. */
export function list(words: string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}

/** Its record names this cluster in a generation that no recovery can have written. */
export function isMisnamed({ cluster }: Facts, n: NodeRow): boolean {
  return isOfFamily(cluster, n) && generationOf(cluster) > 0 && generationOf(n.cluster) === 0;
}

export function isOfFamily(cluster: string, n: NodeRow): boolean {
  return n.state === 'FOREIGN' && n.cluster === clusterNamed(n.cluster) && familyOf(n.cluster) === familyOf(cluster);
}

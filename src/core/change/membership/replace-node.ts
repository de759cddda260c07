// Replaces the server of a node by another one (docs/PROTOCOL.md section 8): check the new server, retire the old one,
// and tell the leader the new address. Then wait until the leader has noted the new address on a quorum of other nodes
// (I13: two servers never count as one node), has filled the new server and has admitted it. It replaces one node at a
// time, and never when fewer than a quorum of other nodes count.
import { advice, seq } from '../../errors/steps.js';
import { createHash } from 'node:crypto';
import { SeqError } from '../../errors/errors.js';
import type { NodePort } from '../../ports/ports.js';
import { describeReply } from '../../protocol/describe.js';
import { displaced, memberOf } from '../../protocol/configuration.js';
import { quorumOf } from '../../protocol/quorum.js';
import { serverOf, type NodeReply, type NodeView } from '../../protocol/types.js';
import { admissionText } from '../../protocol/refusals.js';
import { refuseUnfit } from './unfit-nodes.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { nodeMoved, requireExpected } from '../../nodes/change-all.js';
import type { ClusterView, LeaderRow } from '../../inspect/view/cluster-view.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { inspectCluster, inspectWithProbes } from '../../inspect/view/inspect.js';
import { configurationAmong } from '../../nodes/discovery/membership.js';
import { refused, requireRecordable, type OperatorChange } from '../operator-change.js';
import { LeaderAsker } from '../ask-leader.js';
import {
  inspectNode,
  isLeftOver,
  requireAnswer,
  requireEmpty,
  requireNoAdmission,
  takeUpLeftOver,
} from './new-server.js';
import { bounded } from '../../nodes/ask-all.js';

const EVERY_MS = 100;
/** A request without an answer, or whose admission has stopped, is repeated after this time. */
const ASK_AGAIN_MS = 1500;
/** An idle leader refuses until its next write has shown it that the old server is retired. */
const ASK_AFTER_REFUSAL_MS = 400;

export interface ReplaceOptions extends OperatorChange<ReplacePlan> {
  id: string;
  /** The new server, under the node's id. */
  successor: NodePort;
  /** The operator says that the old server, which does not answer, will never come back. */
  oldIsGone: boolean;
}

export interface ReplacePlan {
  digest: string;
  id: string;
  from: string;
  to: string;
  /** retire: it answers, and is told to retire for good. gone: it does not answer. done: it is retired already. */
  old: 'retire' | 'gone' | 'done';
  oldIncarnation: string;
  /** The new server is empty, or its admission has begun already. */
  successor: 'empty' | 'begun';
  version: string;
  leader: string;
  margin: number;
  /** The limit until the new server counts. */
  marginMeanwhile: number;
}

export interface ReplaceDone {
  plan: ReplacePlan;
  admitted: { waitedMs: number; head: number; margin: number } | null;
  warnings: string[];
}

export async function replaceNode(options: ReplaceOptions): Promise<ReplaceDone> {
  const { id, clock, limitMs, timeoutMs } = options;
  options.step('checking every node and the new server');
  const plan = await planReplace(options);
  if (options.dryRun) return { plan, admitted: null, warnings: [] };
  await options.confirm(plan);
  const startedAt = clock.now();
  options.changing('unknown', []);
  await takeUpLeftOver(options.successor, options);
  if (plan.old === 'retire') await retire(options, plan);
  options.changing('some', [id]);
  const view = await untilAdmitted(options, plan, startedAt + timeoutMs);
  const nodes = options.nodes.map((node) => (node.id === id ? options.successor : node));
  const { margin } = await inspectCluster({ nodes, limitMs, clock, expectedCluster: options.expectedCluster });
  const warnings = await auditChange(
    { ...options, nodes },
    {
      what: 'node replace',
      before: `${id} at ${plan.from}, incarnation ${plan.oldIncarnation || 'unknown'}`,
      after: `${id} at ${plan.to}, incarnation ${view.incarnation}`,
      outcome: `admitted at height ${view.head}`,
      plan: plan.digest,
    },
  );
  return {
    plan,
    admitted: { waitedMs: Math.round(clock.now() - startedAt), head: view.head, margin },
    warnings,
  };
}

async function planReplace(options: ReplaceOptions): Promise<ReplacePlan> {
  const { nodes, id, successor, limitMs, clock, expectedCluster } = options;
  const status = seq('status');
  const [{ view, probes }, reply] = await Promise.all([
    inspectWithProbes({ nodes, limitMs, clock, expectedCluster }),
    inspectNode(successor, { limitMs, clock }),
  ]);
  const old = nodes.find((node) => node.id === id);
  const configuration = configurationAmong(probes, expectedCluster);
  if (old === undefined || (configuration !== null && !memberOf(configuration, id)))
    throw refused(
      'NOT_MEMBER',
      `${id} is not a member of the cluster`,
      'only a current member can be replaced; a removed node must be added again',
      [status, seq('cluster resize', { add: `${id}=${successor.url}`, 'dry-run': true })],
    );
  requireExpected(view.leader, options.expect, [status]);
  refuseMoved(options, probes);
  const member = memberOf(configuration, id);
  // The leader has finished what an earlier run began. The rest needs no quorum of other nodes.
  const counts =
    reply.outcome === 'accepted' &&
    reply.value.admission === 'admitted' &&
    member?.url === successor.url &&
    member.since !== undefined &&
    member.incarnation === reply.value.incarnation;
  const leader = counts ? view.leader : leaderThatAdmits(view, id);
  requireRecordable(successor);
  const fresh = requireAnswer(successor, reply);
  const was = probes.find((one) => one.id === id)!.reply;
  // An earlier run has got so far that the node is found at its new address.
  const moved = member?.since !== undefined && member.url === successor.url && old.url === successor.url;
  if (!moved) refuseSameServer(old, was, successor, fresh);
  refuseUnfit([
    ...probes.flatMap((one) =>
      one.reply.outcome === 'accepted' && one.id !== id
        ? [{ port: { id: one.id, url: one.url }, view: one.reply.value }]
        : [],
    ),
    { port: successor, view: fresh },
  ]);
  const begun =
    (['admitting', 'admitted'].includes(fresh.admission) && fresh.node === id) ||
    isLeftOver(successor, fresh, expectedCluster, configuration);
  requireEmpty(successor, fresh, begun);
  const state = moved ? 'done' : oldState(was);
  if (state === 'gone' && !options.oldIsGone) throw oldIsSilent(old, was);
  const counted = !moved && view.nodes.find((row) => row.id === id)!.admitted;
  const plan = {
    id,
    from: old.url,
    to: successor.url,
    old: state,
    oldIncarnation: was.outcome === 'accepted' ? was.value.pending || was.value.incarnation : '',
    successor: begun ? ('begun' as const) : ('empty' as const),
    version: fresh.info['redis_version'] ?? '',
    leader: leader?.id ?? '',
    margin: view.margin,
    marginMeanwhile: view.margin - (counted ? 1 : 0),
  };
  return {
    ...plan,
    digest: createHash('sha256')
      .update(JSON.stringify([plan.id, plan.from, plan.to, plan.old, plan.oldIncarnation, fresh.runId]))
      .digest('hex'),
  };
}

/** Another node, or this one to another address, was moved. */
function refuseMoved({ id, successor }: ReplaceOptions, probes: readonly NodeProbe[]): void {
  const elsewhere = displaced(
    probes.map(({ id: node, url, reply: seen }) => ({
      id: node,
      url,
      view:
        seen.outcome === 'accepted' ? { config: seen.value.admission === 'foreign' ? '' : seen.value.config } : null,
    })),
  ).find((one) => one.id !== id || one.to !== successor.url);
  if (elsewhere) throw nodeMoved(elsewhere);
}

/** The leader, if it can admit a node now: on a quorum of other nodes, and no other admission is under way. */
function leaderThatAdmits(view: ClusterView, id: string): LeaderRow {
  const quorum = quorumOf(view.nodes.length);
  const others = view.nodes.filter((row) => row.admitted && row.id !== id);
  if (others.length < quorum)
    throw refused(
      'QUORUM_AT_RISK',
      `cannot replace ${id}, because too few other nodes are admitted (${others.length}, and the quorum is ` +
        `${quorum}): ${view.reason}`,
      'the leader needs a quorum of the other nodes to admit the new server',
    );
  if (view.leader === null)
    throw refused(
      'NO_LEADER',
      'there is no leader to replace the node',
      'only a leader can backfill and admit the new server',
    );
  requireNoAdmission(view.nodes.filter((row) => row.id !== id));
  return view.leader;
}

function refuseSameServer(old: NodePort, was: NodeReply<NodeView>, successor: NodePort, fresh: NodeView): void {
  const server = serverOf(fresh.runId);
  if (server === '' || was.outcome !== 'accepted' || serverOf(was.value.runId) !== server) return;
  throw refused(
    'SAME_SERVER',
    `${successor.url} and ${old.url} are the same server`,
    'the replacement must be a different server',
  );
}

function oldIsSilent(old: NodePort, was: NodeReply<NodeView>): SeqError {
  return refused(
    'OLD_SERVER_SILENT',
    `cannot disable (retire) the old server of ${old.id}, because ${old.url} does not respond: ` +
      `${describeReply(was)}`,
    'if the old server came back, sequencers that still use its address would treat two servers as the same node',
    [
      advice('bring the old server back, or shut it down permanently'),
      advice('if it is permanently shut down, add --old-server-is-gone'),
    ],
  );
}

function oldState(reply: NodeReply<NodeView>): ReplacePlan['old'] {
  if (reply.outcome !== 'accepted') return 'gone';
  return reply.value.admission === 'foreign' ||
    reply.value.admission === 'pristine' ||
    reply.value.admission === 'wiped'
    ? 'done'
    : 'retire';
}

async function retire({ nodes, id, limitMs, clock, step }: ReplaceOptions, plan: ReplacePlan): Promise<void> {
  const old = nodes.find((node) => node.id === id)!;
  step(`retiring ${id} at ${plan.from}`);
  const reply = await bounded(
    old.call({ script: 'retire_node', expect: plan.oldIncarnation, movedTo: plan.to }, limitMs),
    limitMs,
    clock,
  );
  if (reply.outcome === 'accepted') return;
  // No answer came. A read of the node shows the outcome.
  const now = await inspectNode(old, { limitMs, clock });
  if (now.outcome === 'accepted' && oldState(now) === 'done') return;
  const open = reply.outcome === 'unknown';
  throw new SeqError({
    code: open ? 'OUTCOME_UNKNOWN' : 'EXPECTATION',
    message: `${id} at ${plan.from} was not retired: ${describeReply(reply)}`,
    why: open
      ? 'the server did not respond, so it may or may not have been retired'
      : 'the server has changed since the plan was made',
    changed: open ? 'unknown' : 'nothing',
    next: [seq('node list')],
    retryable: true,
  });
}

/**
 * Asks the leader until the new server counts: it is admitted, and the *present* leader writes to it. It asks again
 * when the leader changes, or when the request was too early. A sequencer that was started with the old address may
 * become leader before anybody tells it the new one. Without a request it would go on without that node for ever.
 */
async function untilAdmitted(options: ReplaceOptions, plan: ReplacePlan, endAt: number): Promise<NodeView> {
  const { nodes, id, successor, limitMs, clock, expectedCluster } = options;
  const others = nodes.filter((node) => node.id !== id);
  const asker = new LeaderAsker({ ...options, nodes: others });
  let told = '';
  let seen = '';
  let refusal = '';
  let stillSince = clock.now();
  const wish = { kind: 'replace', to: id, plan: JSON.stringify({ url: plan.to }) };
  const counting = await asker.until(wish, { everyMs: EVERY_MS, endAt, ttlMs: ASK_AGAIN_MS }, async () => {
    const reply = await inspectNode(successor, { limitMs, clock });
    const view = reply.outcome === 'accepted' ? reply.value : null;
    const admitted = view?.admission === 'admitted';
    const now = view === null ? '' : `${view.pending} ${view.head}`;
    if (now !== seen) {
      seen = now;
      stillSince = clock.now();
    }
    // The admission has not begun, or it has stopped. The leader that began it is gone, and the present leader may not
    // know the new address.
    const ask =
      view !== null &&
      asker.sinceAskedMs > (refusal === '' ? ASK_AGAIN_MS : ASK_AFTER_REFUSAL_MS) &&
      (view.admission !== 'admitting' || clock.now() - stillSince > ASK_AGAIN_MS);
    // Once the new server is admitted, its lock is one of those that show who leads.
    const present = admitted ? [...others, successor] : nodes;
    const leader =
      admitted || ask
        ? (await inspectWithProbes({ nodes: present, limitMs, clock, expectedCluster })).view.leader
        : null;
    if (admitted && leader !== null && view.lock?.owner === leader.owner && view.epoch === leader.epoch)
      return { done: view };
    told =
      view === null
        ? describeReply(reply)
        : `height ${view.head}, ` +
          `${admissionText(view.admission)}${admitted ? ', but the current leader does not use it yet' : ''}`;
    refusal = view?.admission === 'pristine' ? await asker.readRefusal() : '';
    if (refusal !== '') told += `; ${refusal}`;
    options.step(`waiting for the leader to backfill and admit ${plan.to}: ${told}`);
    return { ask: ask ? leader : null };
  });
  if (counting !== undefined) return counting;
  throw new SeqError({
    code: 'NOT_ADMITTED_YET',
    message: `${plan.to} is not serving as ${id} yet: ${told}`,
    why:
      'the old server is no longer in use. If the leader accepted the request, it continues the backfill; run ' +
      'the same command again to resume',
    changed: 'some',
    changedNodes: [id],
    next: [seq('history'), seq('status')],
    retryable: true,
  });
}

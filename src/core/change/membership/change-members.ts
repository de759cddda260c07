// Changes the members of a cluster by one, or its agreed settings (docs/PROTOCOL.md section 8): check everything, ask
// the leader, and wait until the nodes have recorded the change and a leader uses it. An interrupted change continues
// from the state that the configuration shows.
import { advice, seq, type NextStep } from '../../errors/steps.js';
import { SeqError } from '../../errors/errors.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { bounded } from '../../nodes/ask-all.js';
import { requireExpected } from '../../nodes/change-all.js';
import type { NodePort } from '../../ports/ports.js';
import {
  memberOf,
  incarnationNamed,
  newest,
  parseConfiguration,
  quorumFor,
  versionText,
  type Configuration,
  type MembersChange,
} from '../../protocol/configuration.js';
import { describeReply } from '../../protocol/describe.js';
import { quorumOf } from '../../protocol/quorum.js';
import { isDone } from '../../protocol/reconfigure.js';
import { serverOf, type Height, type NodeReply, type NodeView } from '../../protocol/types.js';
import { admissionText } from '../../protocol/refusals.js';
import type { ClusterView } from '../../inspect/view/cluster-view.js';
import { inspectWithProbes } from '../../inspect/view/inspect.js';
import { RECOVERY_NONCE } from '../recovery/stand-ins.js';
import { refuseUnfit } from './unfit-nodes.js';
import { refused, requireClusterSize, requireRecordable, type OperatorChange } from '../operator-change.js';
import { LeaderAsker, type Wish } from '../ask-leader.js';
import {
  inspectNode,
  isLeftOver,
  requireAnswer,
  requireEmpty,
  requireNoAdmission,
  takeUpLeftOver,
} from './new-server.js';

const EVERY_MS = 50;
/** A leader may refuse because something else is under way, or may change. Then the request is made again. */
const ASK_AGAIN_MS = 1000;
/** A leader that took the request is asked seldom: it has one request at a time, and others may be waiting. */
const ASK_TAKER_AGAIN_MS = 5000;

/** What is wanted. The margin that must be left follows from the plan. */
export type WantedChange =
  | { kind: 'add'; server: NodePort }
  | { kind: 'remove'; id: string; server: NodePort | null }
  | { kind: 'set'; settings: Extract<MembersChange, { kind: 'set' }>['settings'] };

export interface ChangeMembersOptions extends OperatorChange<ChangePlan> {
  wanted: WantedChange;
}

export interface ChangePlan {
  change: MembersChange;
  /** The nodes know it already: only what follows it is left to do. */
  done: boolean;
  before: { version: string; members: string[]; quorum: number; margin: number };
  after: { members: string[]; quorum: number; margin: number };
  leader: string;
  configuration: Configuration;
}

export interface ChangeDone {
  plan: ChangePlan;
  /** Null: it was only planned. */
  made: { waitedMs: number; version: string; margin: number; retired: Retired } | null;
  warnings: string[];
}

/** What happened to the server of a removed node. 'none': no node was removed. */
export type Retired = 'none' | 'retired' | 'gone' | 'unknown';

export async function changeMembers(options: ChangeMembersOptions): Promise<ChangeDone> {
  const { clock, timeoutMs } = options;
  options.step('probing every node');
  const plan = await planChange(options);
  if (options.dryRun) return { plan, made: null, warnings: [] };
  if (!plan.done) await options.confirm(plan);
  const startedAt = clock.now();
  options.changing('unknown', []);
  if (options.wanted.kind === 'add' && !plan.done) await takeUpLeftOver(options.wanted.server, options);
  const { view, configuration } = await untilMade(options, plan, startedAt + timeoutMs);
  const retired = await retireRemoved(options);
  const version = versionText(configuration.version);
  const warnings = await auditChange(
    { ...options, nodes: membersOf(options, plan.change) },
    {
      what: plan.change.kind === 'set' ? 'cluster set' : 'cluster resize',
      before: `${plan.before.members.join(', ')} (${plan.before.version})`,
      after: `${plan.after.members.join(', ')} (${version})`,
      outcome: `margin ${view.margin}`,
      plan: version,
    },
  );
  return {
    plan,
    made: { waitedMs: Math.round(clock.now() - startedAt), version, margin: view.margin, retired },
    warnings,
  };
}

async function planChange(options: ChangeMembersOptions): Promise<ChangePlan> {
  const { nodes, wanted } = options;
  const status = seq('status');
  const { view, configuration, replies } = await probeAll(options, nodes);
  if (!replies.some(({ reply }) => reply.outcome === 'accepted'))
    throw refused(
      'NODE_UNREACHABLE',
      'no node responded in time',
      'the current membership must be read from the nodes first',
    );
  if (configuration === null)
    throw refused(
      'EXPECTATION',
      'no node has a membership record for this cluster',
      'a change must start from the membership that the nodes have agreed on',
    );
  requireExpected(view.leader, options.expect, [status]);
  const members = configuration.members.map(({ id }) => id);
  const serving = view.margin + quorumOf(members.length);
  const next = nextMembers(members, wanted);
  const counted = wanted.kind === 'remove' && view.nodes.some((row) => row.id === wanted.id && row.admitted) ? -1 : 0;
  const left = serving + (wanted.kind === 'add' ? 1 : counted) - quorumOf(next.length);
  const change = changeOf(wanted, Math.max(0, left));
  const done = isDone(configuration, change);
  const plan: ChangePlan = {
    change,
    done,
    before: {
      version: versionText(configuration.version),
      members,
      quorum: quorumOf(members.length),
      margin: view.margin,
    },
    after: { members: next, quorum: quorumOf(next.length), margin: done ? view.margin : left },
    leader: view.leader?.id ?? '',
    configuration,
  };
  if (wanted.kind === 'add') refuseMovedMember(configuration, wanted.server, status);
  if (done) return plan;
  requireClusterSize(next.length);
  if (next.length === 0)
    throw refused('QUORUM_AT_RISK', 'cannot remove the last node of the cluster', 'a cluster needs at least one node');
  if (view.margin < 0 || left < 0)
    throw refused(
      'QUORUM_AT_RISK',
      `too few nodes are available for this change (spare nodes beyond the quorum: ${view.margin} now, ` +
        `${left} afterwards): ${view.reason}`,
      'the change needs a quorum of both the current and the new members',
    );
  if (view.leader === null)
    throw refused(
      'NO_LEADER',
      'there is no leader to apply the change',
      'only a leader elected under the current membership can change the membership or the settings',
    );
  requireNoAdmission(view.nodes.filter(({ id }) => memberOf(configuration, id)));
  if (wanted.kind === 'add') await refuseUnfitServer(options, wanted.server, configuration, replies);
  return plan;
}

function nextMembers(members: string[], wanted: WantedChange): string[] {
  if (wanted.kind === 'set') return members;
  if (wanted.kind === 'remove') return members.filter((id) => id !== wanted.id);
  return [...new Set([...members, wanted.server.id])].sort();
}

function changeOf(wanted: WantedChange, margin: number): MembersChange {
  if (wanted.kind === 'set') return wanted;
  if (wanted.kind === 'remove') return { kind: 'remove', id: wanted.id, margin };
  return { kind: 'add', id: wanted.server.id, url: wanted.server.url, margin };
}

function refuseMovedMember(configuration: Configuration, server: NodePort, status: NextStep): void {
  const member = memberOf(configuration, server.id);
  if (member === undefined || member.url === server.url) return;
  throw refused(
    'EXPECTATION',
    `${server.id} is already a member, at ${member.url}`,
    'each node id refers to one server; seq node replace moves an id to a new server',
    [
      advice('give the new server another id'),
      seq('node replace', { on: server.id, to: server.url, 'dry-run': true }),
      status,
    ],
  );
}

/** The new server must answer, be fit, and be empty, unless an earlier run of this command filled it. */
async function refuseUnfitServer(
  options: ChangeMembersOptions,
  server: NodePort,
  configuration: Configuration,
  replies: readonly { node: NodePort; reply: NodeReply<NodeView> }[],
): Promise<void> {
  const { expectedCluster: cluster } = options;
  requireRecordable(server);
  const fresh = requireAnswer(server, await inspectNode(server, options));
  const seen = replies.flatMap(({ node, reply: its }) =>
    its.outcome === 'accepted' ? [{ port: { id: node.id, url: node.url }, view: its.value }] : [],
  );
  const own = serverOf(fresh.runId);
  const same = seen.find(({ view }) => own !== '' && serverOf(view.runId) === own);
  if (same)
    throw refused(
      'SAME_SERVER',
      `${server.url} is the same server as node ${same.port.id}`,
      'one server must not vote twice',
      [advice('use a separate Redis server')],
    );
  refuseUnfit([...seen, { port: server, view: fresh }]);
  const hasBegun = fresh.cluster === cluster && fresh.node === server.id && fresh.admission !== 'foreign';
  requireEmpty(server, fresh, hasBegun || isLeftOver(server, fresh, cluster, configuration));
}

/** Asks the leader until the nodes have noted the change, and until a later term counts by it. */
async function untilMade(
  options: ChangeMembersOptions,
  plan: ChangePlan,
  endAt: number,
): Promise<{ view: ClusterView; configuration: Configuration }> {
  const { clock, step } = options;
  const { change } = plan;
  let told = '';
  let counting = new SameTerm('');
  const asker = new LeaderAsker(options);
  const next = membersOf(options, change);
  let probed = next;
  const pace = { everyMs: EVERY_MS, endAt, ttlMs: ASK_AGAIN_MS };
  const made = await asker.until(requestFor(change), pace, async () => {
    const { view, configuration, replies } = await probeAll(options, probed);
    const { leader } = view;
    const noted = configuration !== null && isNoted(configuration, change, replies);
    // The sequencers of the former producer end now. The next leader uses the new configuration.
    if (noted && change.kind === 'set' && change.settings.producer !== undefined)
      return { done: { view, configuration } };
    // A node that leaves is a member until the change is noted. Without it, too few may show the leader's lock.
    if (noted || leader === null) probed = noted ? next : everyNode(options, next);
    if (noted && leader !== null) {
      if (leader.epoch > configuration.version.epoch) return { done: { view, configuration } };
      const version = versionText(configuration.version);
      if (counting.version !== version) counting = new SameTerm(version);
      else if (leader.epoch === configuration.version.epoch && counting.goesOn(view, clock.now()))
        return { done: { view, configuration } };
    }
    const filled = await progressOf(options);
    const refusal = noted || filled.runs ? '' : await asker.readRefusal();
    if (asker.isRefusedForGood)
      throw refused(
        'REQUEST_REFUSED',
        refusal,
        'only the leader can make this change, and retrying will not help, because the leader has refused it',
      );
    const said =
      asker.waits === undefined ? filled.text : `${filled.text}; the leader ${leader?.id} is waiting: ${asker.waits}`;
    const waitsFor = leader === null && !filled.runs ? view.reason : said;
    told = noted ? 'the nodes have recorded the change; waiting for a leader to start using it' : refusal || waitsFor;
    step(told);
    const again = asker.sinceAskedMs > (asker.taken ? ASK_TAKER_AGAIN_MS : ASK_AGAIN_MS) && !filled.runs;
    return { ask: !noted && (leader?.epoch !== asker.asked.epoch || again) ? leader : null };
  });
  if (made !== undefined) return made;
  throw new SeqError({
    code: 'NOT_ADMITTED_YET',
    message: `the change has not finished yet: ${told}`,
    why: 'the leader continues the change in the background; run the same command again to resume it',
    changed: 'some',
    changedNodes: change.kind === 'add' ? [change.id] : [],
    next: [seq('history'), seq('status')],
    retryable: true,
  });
}

/**
 * A term that changes the members does nothing afterwards. So the term that a configuration names has changed an
 * incarnation since, and counts by the members, when it goes on: it commits a block, or its lock outlives what was left
 * of it. A lane that rests makes no blocks. One extension may have been on its way when the change was noted, so it
 * takes two.
 */
class SameTerm {
  private height: Height | null = null;
  private lockEndsAt: number | null = null;
  private extensions = 0;

  constructor(readonly version: string) {}

  goesOn({ committed, leader }: ClusterView, now: number): boolean {
    const height = committed?.height ?? 0;
    this.height ??= height;
    if (leader !== null && (this.lockEndsAt === null || now > this.lockEndsAt)) {
      if (this.lockEndsAt !== null) this.extensions += 1;
      this.lockEndsAt = now + leader.ttlMs;
    }
    return height > this.height || this.extensions >= 2;
  }
}

/**
 * Whether a quorum of the next members know the change. One node may know a change that was given up: a leader of a
 * later epoch counts without it then.
 */
function isNoted(
  configuration: Configuration,
  change: MembersChange,
  replies: readonly { node: NodePort; reply: NodeReply<NodeView> }[],
): boolean {
  if (!isDone(configuration, change)) return false;
  const noters = replies.filter(({ node: { id }, reply }) => {
    if (reply.outcome !== 'accepted' || reply.value.admission !== 'admitted') return false;
    const known = parseConfiguration(reply.value.config);
    return known !== null && isDone(known, change) && incarnationNamed(configuration, id) === reply.value.incarnation;
  });
  return noters.length >= quorumFor(configuration);
}

function requestFor(change: MembersChange): Wish {
  if (change.kind === 'set') return { kind: 'set', to: '', plan: JSON.stringify({ settings: change.settings }) };
  const plan = change.kind === 'add' ? { url: change.url } : { remove: true };
  return { kind: 'resize', to: change.id, plan: JSON.stringify({ ...plan, margin: change.margin }) };
}

/** How far the new server is filled. `runs`: the leader is filling it. */
async function progressOf({ wanted, limitMs, clock }: ChangeMembersOptions): Promise<{ text: string; runs: boolean }> {
  if (wanted.kind !== 'add') return { text: 'waiting for the leader to record the change', runs: false };
  const reply = await inspectNode(wanted.server, { limitMs, clock });
  if (reply.outcome !== 'accepted') return { text: `${wanted.server.id}: ${describeReply(reply)}`, runs: false };
  const { admission, head, pending } = reply.value;
  const runs = admission === 'admitting' && !pending.startsWith(RECOVERY_NONCE);
  return { text: `${wanted.server.id} is at height ${head}, and ${admissionText(admission)}`, runs };
}

/** A removed server counts for nobody. Retired, it also refuses everybody who still takes it for a node. */
async function retireRemoved({
  wanted,
  limitMs,
  clock,
  step,
  expectedCluster,
}: ChangeMembersOptions): Promise<Retired> {
  if (wanted.kind !== 'remove') return 'none';
  if (wanted.server === null) return 'unknown';
  step(`retiring ${wanted.id} at ${wanted.server.url}`);
  const reply = await inspectNode(wanted.server, { limitMs, clock });
  if (reply.outcome !== 'accepted') return 'gone';
  const { admission, cluster, pending, incarnation } = reply.value;
  if (cluster === `retired:${expectedCluster}`) return 'retired';
  // Another server answers at this address, or this one has lost its data: where the removed node is, nobody knows.
  if (['foreign', 'pristine', 'wiped'].includes(admission)) return 'unknown';
  const done = await bounded(
    wanted.server.call({ script: 'retire_node', expect: pending || incarnation, movedTo: '-' }, limitMs),
    limitMs,
    clock,
  );
  return done.outcome === 'accepted' ? 'retired' : 'unknown';
}

/** The nodes that are members after the change. */
function membersOf({ nodes, wanted }: ChangeMembersOptions, change: MembersChange): NodePort[] {
  if (wanted.kind === 'add' && !nodes.some(({ id }) => id === wanted.server.id)) return [...nodes, wanted.server];
  return nodes.filter(({ id }) => change.kind !== 'remove' || id !== change.id);
}

/** The present members and the next ones. */
function everyNode({ nodes }: ChangeMembersOptions, next: readonly NodePort[]): NodePort[] {
  return [...next, ...nodes.filter((node) => !next.includes(node))];
}

async function probeAll(
  { limitMs, clock, expectedCluster }: ChangeMembersOptions,
  nodes: readonly NodePort[],
): Promise<{
  view: ClusterView;
  configuration: Configuration | null;
  replies: { node: NodePort; reply: NodeReply<NodeView> }[];
}> {
  const { view, probes } = await inspectWithProbes({ nodes: [...nodes], limitMs, clock, expectedCluster });
  const replies = probes.flatMap(({ id, reply }) => {
    const node = nodes.find((one) => one.id === id);
    return node === undefined ? [] : [{ node, reply }];
  });
  const configuration = newest(
    ...replies.map(({ reply }) =>
      reply.outcome === 'accepted' && reply.value.cluster === expectedCluster ? reply.value.config : '',
    ),
  );
  return { view, configuration, replies };
}

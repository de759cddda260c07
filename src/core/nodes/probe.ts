// A sequencer's probe of all nodes: which nodes answer, which are free, and what they hold. This is the pre-vote of
// docs/PROTOCOL.md section 5. Only nodes that *say* that they are admitted and free count. A node without an answer is
// not "free".
import { clusterNamed, familyOf, generationOf, isOfRemovedLane, isRetired } from '../format/chain/generation.js';
import type { Clock, NodePort } from '../ports/ports.js';
import { factOf } from '../format/heartbeat/presence.js';
import { incarnationNamed, memberOf, newest, quorumFor, type Configuration } from '../protocol/configuration.js';
import { hasSameMembers } from '../protocol/provenance.js';
import { quorumOf } from '../protocol/quorum.js';
import {
  isNearEnd,
  MAX_EPOCH_LEAP,
  sequencerOf,
  type CallResult,
  type Epoch,
  type NodeCall,
  type NodeReply,
  type NodeView,
} from '../protocol/types.js';
import { admissionText } from '../protocol/refusals.js';

export interface ProbeResult<T = NodeView> {
  sentAt: number;
  at: number;
  /** One per node, in the configured order. null = no answer before the probe was closed. */
  replies: (NodeReply<T> | null)[];
  /** When each answer came. */
  heardAt: (number | null)[];
}

/**
 * Asks every node at once. The probe closes when all nodes have answered. It also closes a little after a quorum has
 * answered, so a hanging node delays nothing. `asks`: the indexes of the nodes that count. The others are not asked.
 */
export function probe(
  nodes: readonly NodePort[],
  quorum: number,
  limitMs: number,
  clock: Clock,
  asks: (node: number) => boolean = () => true,
): Promise<ProbeResult> {
  return askMembers(
    { script: 'inspect', brief: true },
    { nodes, membership: { quorum, asks }, nodeTimeoutMs: limitMs, clock },
  );
}

export interface Members {
  nodes: readonly NodePort[];
  /** The quorum of the members, and which of the nodes are members. */
  membership: { quorum: number; asks(node: number): boolean };
  nodeTimeoutMs: number;
  clock: Clock;
}

/** As `probe`, for any call. The last nodes have at least `graceMs` after a quorum has accepted. */
export async function askMembers<C extends NodeCall>(
  call: C,
  { nodes, membership, nodeTimeoutMs, clock }: Members,
  graceMs = 2,
): Promise<ProbeResult<CallResult[C['script']]>> {
  const { quorum } = membership;
  const startedAt = clock.now();
  const replies: ProbeResult<CallResult[C['script']]>['replies'] = nodes.map(() => null);
  const heardAt: ProbeResult['heardAt'] = nodes.map(() => null);
  await new Promise<void>((resolve) => {
    const asked = nodes.flatMap((node, i) => (membership.asks(i) ? [{ node, i }] : []));
    let waiting = asked.length;
    let answered = 0;
    let cancel = () => {};
    if (waiting === 0) resolve();
    asked.forEach(({ node, i }) => {
      void node.call(call, nodeTimeoutMs).then((reply) => {
        replies[i] = reply;
        heardAt[i] = clock.now();
        if (reply.outcome === 'accepted') answered++;
        if (--waiting === 0) {
          cancel();
          resolve();
        } else if (answered === quorum) {
          cancel = clock.after(graceMs + 2 * (clock.now() - startedAt), resolve);
        }
      });
    });
  });
  return { sentAt: startedAt, at: clock.now(), replies: [...replies], heardAt: [...heardAt] };
}

export interface Votes {
  votes: { node: number; epoch: number }[];
  /** Why fewer than all nodes are free, for people: one reason per node, the most important first. */
  why: string;
}

export interface VoteRules {
  /** The token of a term that is being renewed. Its own lock counts as free, and neither hold nor handover stops it. */
  own?: string;
  /** When the promotion would begin, by the probe's clock. A lock that has expired since the probe counts as free. */
  at?: number;
  /**
   * Whose incarnations count (I13). null: no node has shown a configuration, so nobody knows whose vote counts. Absent:
   * incarnations are not compared.
   */
  configuration?: Configuration | null;
}

const UNKNOWN_MEMBERS = 'none of the responding nodes has a membership record';
const UNCONFIGURED =
  'the nodes have no membership record, because the first release of seq created this cluster. While all nodes ' +
  'are reachable, run seq cluster upgrade with the full node list and --adopt-nodes';

/** Whether an admitted node answers that knows no configuration: the first release admitted it. */
export function unconfigured(seen: ProbeResult): boolean {
  return seen.replies.some(
    (reply) => reply?.outcome === 'accepted' && reply.value.admission === 'admitted' && reply.value.config === '',
  );
}

/** The nodes that would let `id` promote itself. */
export function votesOf(seen: ProbeResult, nodes: readonly NodePort[], id: string, rules: VoteRules = {}): Votes {
  const { own, at = seen.at, configuration } = rules;
  if (configuration === null) return { votes: [], why: unconfigured(seen) ? UNCONFIGURED : UNKNOWN_MEMBERS };
  const votes: Votes['votes'] = [];
  const reasons: string[] = [];
  seen.replies.forEach((reply, node) => {
    const name = nodes[node]!.id;
    if (configuration && !memberOf(configuration, name)) reasons.push(`${name} is not a member of the cluster`);
    else if (reply === null) reasons.push(`${name} did not respond in time`);
    else if (reply.outcome === 'unknown') reasons.push(`${name} did not respond (${reply.step}: ${reply.cause})`);
    else if (reply.outcome === 'refused') reasons.push(`${name}: ${reply.reason}`);
    else {
      const view = reply.value;
      const mine = own !== undefined && view.lock?.owner === own;
      const member = configuration && memberOf(configuration, name);
      if (view.newer) reasons.push(`${name}: ${view.admissionWhy}`);
      else if (view.admission !== 'admitted')
        reasons.push(`${name} is not admitted (${admissionText(view.admission)})`);
      else if (member && member.incarnation !== view.incarnation)
        reasons.push(
          `${name} does not hold the admitted copy of its data (incarnation ${view.incarnation}, expected ` +
            `${member.incarnation || 'none'})`,
        );
      else if (isNearEnd(view)) reasons.push(`${name} has an implausibly high epoch (${view.epoch})`);
      else if (view.lock && !mine && !(view.lock.pttlMs >= 0 && at - seen.at > view.lock.pttlMs))
        reasons.push(`${name} responds, but ${sequencerOf(view.lock.owner)} holds its leader lock`);
      else if (!mine && view.hold)
        reasons.push(`${name} has a hold (elections paused by ${view.hold.by}: ${view.hold.reason})`);
      else if (!mine && view.handover && view.handover.to !== id)
        reasons.push(`${name} is reserved for a handover to ${view.handover.to}`);
      else votes.push({ node, epoch: view.epoch });
    }
  });
  const near = withinReach(votes, configuration ? quorumFor(configuration) : quorumOf(nodes.length));
  for (const { node, epoch } of votes)
    if (epoch > near) reasons.push(`${nodes[node]!.id} has an implausibly high epoch (${epoch})`);
  return { votes: votes.filter(({ epoch }) => epoch <= near), why: reasons.join('; ') };
}

/**
 * Why `id` could not be promoted even when every running lease had ended: '' when q nodes would have it then. A lock
 * that outlasts every lease that is announced, or never expires, is no running lease (docs/PROTOCOL.md section 9).
 */
export function blockedBy(
  seen: ProbeResult,
  nodes: readonly NodePort[],
  id: string,
  { configuration, ttlMs, quorum }: { configuration: Configuration | null; ttlMs: number; quorum: number },
): string {
  const longest = longestLeaseMs(seen, ttlMs);
  const replies = seen.replies.map((reply) => {
    if (reply?.outcome !== 'accepted' || reply.value.lock === null) return reply;
    const { pttlMs } = reply.value.lock;
    const runs = pttlMs >= 0 && pttlMs <= longest;
    return runs ? { ...reply, value: { ...reply.value, lock: null } } : reply;
  });
  const { votes, why } = votesOf({ ...seen, replies }, nodes, id, { configuration });
  return votes.length < quorum ? why : '';
}

/** The most that a running lease can have left: the longest ttl that is announced, with some slack. */
export function longestLeaseMs(seen: ProbeResult, ownTtlMs: number): number {
  const announced = admittedViews(seen).flatMap((view) =>
    view.sequencers.map((record) => factOf(record, 'ttlMs') ?? 0),
  );
  const longest = Math.max(ownTtlMs, ...announced);
  return longest + Math.max(50, longest / 100);
}

/**
 * The highest epoch that a vote may have. This bound never makes a quorum of votes smaller. Every vote raises the new
 * term above the vote's own epoch. So an epoch that was written by hand must not use up the remaining numbers.
 */
function withinReach(votes: Votes['votes'], quorum: number): number {
  const epochs = votes.map(({ epoch }) => epoch).sort((a, b) => a - b);
  return (epochs[quorum - 1] ?? Infinity) + MAX_EPOCH_LEAP;
}

/** The views of admitted nodes. */
export function admittedViews(seen: Pick<ProbeResult, 'replies'>): NodeView[] {
  return seen.replies.flatMap((reply) =>
    reply?.outcome === 'accepted' && reply.value.admission === 'admitted' ? [reply.value] : [],
  );
}

/** The state of the nodes' incarnations as text. While it stays the same, what failed because of it will fail again. */
export function stateOf(seen: ProbeResult): string {
  return seen.replies
    .map((reply) => {
      if (reply?.outcome !== 'accepted') return '-';
      const { admission, incarnation, head, headEpoch, headHash } = reply.value;
      return `${admission} ${incarnation} ${head}-${headEpoch} ${headHash}`;
    })
    .join(' | ');
}

/**
 * ms until q nodes will have a free lock, if nothing renews the locks. `unknownMs` is used for nodes that did not say.
 * A lock in its last millisecond still counts as held.
 */
export function untilFreeMs(seen: ProbeResult<Pick<NodeView, 'lock'>>, quorum: number, unknownMs: number): number {
  const left = seen.replies.map((reply) => {
    if (reply?.outcome !== 'accepted') return unknownMs;
    const { lock } = reply.value;
    return lock === null ? 0 : lock.pttlMs < 0 ? unknownMs : Math.max(1, lock.pttlMs);
  });
  left.sort((a, b) => a - b);
  return Math.max(0, left[quorum - 1] ?? unknownMs);
}

/** The leader that a quorum of locks shows, or null. `url` comes from its presence record. */
export function leaderOf(
  seen: Pick<ProbeResult, 'replies'>,
  quorum: number,
): { id: string; owner: string; epoch: number; url: string } | null {
  const holders = new Map<string, { count: number; epoch: number }>();
  const urls = new Map<string, string>();
  for (const reply of seen.replies) {
    // A leader of those nodes makes another chain, so its receipts are not valid for this one.
    if (reply?.outcome !== 'accepted' || reply.value.admission === 'foreign') continue;
    for (const presence of reply.value.sequencers) if (presence.url) urls.set(presence.id, presence.url);
    const owner = reply.value.lock?.owner;
    if (owner === undefined) continue;
    const known = holders.get(owner) ?? { count: 0, epoch: 0 };
    holders.set(owner, { count: known.count + 1, epoch: Math.max(known.epoch, reply.value.epoch) });
  }
  for (const [owner, { count, epoch }] of holders) {
    if (count >= quorum) return { id: sequencerOf(owner), owner, epoch, url: urls.get(sequencerOf(owner)) ?? '' };
  }
  return null;
}

/** The later generation that a quorum shows (`seq cluster recover`). null: this generation continues. */
export function recoveredTo(
  seen: ProbeResult,
  { quorum, configuration }: { quorum: number; configuration: Configuration | null },
  cluster: string,
): string | null {
  const views = seen.replies.flatMap((reply) => (reply?.outcome === 'accepted' ? reply.value : []));
  const later = views.filter((view) => {
    // A node that left the cluster since was a node of the later generation, too.
    const shown = clusterNamed(view.cluster);
    // A mark alone may come from a recovery that was interrupted. Until a recovery is finished, it may still ask this
    // sequencer's store.
    return view.pending === '' && familyOf(shown) === familyOf(cluster) && generationOf(shown) > generationOf(cluster);
  });
  if (later.length === 0) return null;
  // A sequencer that was away may count members that left before the recovery. They will never show it.
  const left = views.filter((view) => isRetired(view) && clusterNamed(view.cluster) === cluster);
  // Neither will those that a dump has named, where the recovery has taken later members from a store.
  const theirs = newest(...later.map(({ config }) => config));
  const hasOtherMembers = theirs !== null && configuration !== null && !hasSameMembers(theirs, configuration);
  const isOver = later.length + left.length >= quorum || (hasOtherMembers && admittedViews(seen).length === 0);
  return isOver
    ? later
        .map((view) => clusterNamed(view.cluster))
        .sort()
        .at(-1)!
    : null;
}

/** The nodes that have given the lane up (`seq lane rm`), when too few are left for a quorum. [] otherwise. */
export function laneRemovedOn(
  seen: ProbeResult,
  nodes: readonly { id: string }[],
  quorum: number,
  members: number,
): string[] {
  const retired = seen.replies.flatMap((reply, i) =>
    reply?.outcome === 'accepted' && isOfRemovedLane(reply.value) ? [nodes[i]!.id] : [],
  );
  return members - retired.length < quorum ? retired : [];
}

/**
 * A node that is not admitted still rejects lower epochs (I3). That is a node that
 * lost its data, or an intact server whose data the configuration does not name. It has no vote, so it cannot
 * lift the new term above its epoch. So one of the voters is raised to that epoch first. A failure loses nothing: the
 * node stays out until the next renewal.
 */
export async function liftEpoch(
  seen: ProbeResult,
  nodes: readonly NodePort[],
  votes: { node: number; epoch: Epoch }[],
  { owner, configuration, timeoutMs }: { owner: string; configuration: Configuration | null; timeoutMs: number },
): Promise<typeof votes> {
  const forgetful = seen.replies.flatMap((reply, i) => {
    if (reply?.outcome !== 'accepted') return [];
    const { admission, incarnation, epoch } = reply.value;
    const named = configuration === null ? incarnation : incarnationNamed(configuration, nodes[i]!.id);
    const lost = ['wiped', 'restarted', 'damaged', 'admitting'].includes(admission);
    return lost || (admission === 'admitted' && incarnation !== named) ? [epoch] : [];
  });
  const highestSeen = Math.max(...votes.map((vote) => vote.epoch));
  // An epoch that nobody can have reached is not a promise: `begin_admission` ignores it.
  const value = Math.max(0, ...forgetful.filter((epoch) => epoch <= highestSeen + MAX_EPOCH_LEAP));
  const lifted = votes[0]!;
  if (value <= highestSeen + 1) return votes;
  const reply = await nodes[lifted.node]!.call(
    { script: 'raise_epoch', value, ofOwner: owner, highestSeen, mayDepose: false },
    timeoutMs,
  );
  return reply.outcome === 'accepted'
    ? votes.map((vote) => (vote === lifted ? { ...vote, epoch: reply.value.epoch } : vote))
    : votes;
}

// The parts of one sequencer, and how they are joined. Many need each other, so each gets the whole record, or
// functions that read it, and uses it only once everything is made.
import { genesisHash } from '../format/block.js';
import { familyOf } from '../format/generation.js';
import { probe } from '../nodes/probe.js';
import { DuplicateIdWatch } from '../nodes/duplicate-id.js';
import { TIMES } from '../base/times.js';
import { AgreedWindow } from './agreed-window.js';
import { ClockWatch } from './clock-watch.js';
import { Commits } from './commits.js';
import { Contradictions } from './contradictions.js';
import { DiskWatch } from './disk-watch.js';
import { ElectionDriver } from './election-driver.js';
import { Failure } from './fatal-error.js';
import { BringUp } from './follow/bring-up.js';
import { ClusterState } from './follow/cluster-state.js';
import { Eligibility } from './follow/eligibility.js';
import { Follower } from './follow/follower.js';
import { linkPace } from './follow/link-pace.js';
import { BlockBuilder } from './lead/block-builder.js';
import { ChainTime } from './lead/chain-time.js';
import { DamageReports } from './lead/damage-reports.js';
import { LaneProducer } from './lead/lane-producer.js';
import { LaneSettings } from './lead/lane-settings.js';
import { Leadership } from './lead/leadership.js';
import { Membership } from './lead/membership.js';
import { NodeAddresses } from './lead/node-addresses.js';
import { Retention } from './lead/retention.js';
import { Renewals } from './lead/term-renewal.js';
import { LeaderRequests } from './leader-requests.js';
import { Leader, type LeaderParts } from './leader.js';
import { localChain } from './local-chain.js';
import type { SequencerOptions } from './options.js';
import { OwnPresence } from './own-presence.js';
import { Presences } from './presence.js';
import { ProbeReview, type ProbeReviewParts } from './probe-review.js';
import { Role, type RoleParts } from './role.js';
import { LaneChild } from './state/lane-child.js';
import { newsOf, presenceOf, statusOf, type StatusParts } from './status.js';
import { StoreRepairs } from './store-repairs.js';

const KEYS_IN_DOUBT = 'its store is rebuilding its key index';
/** A follower holds at most this much payload of one node, when every block is as large as allowed. */
const FOLLOW_BYTES = 16 * 1024 * 1024;

export interface Parts extends LeaderParts, ProbeReviewParts, RoleParts, StatusParts {
  addresses: NodeAddresses;
  requests: LeaderRequests;
}

export function joinParts(options: SequencerOptions): Parts {
  const parts = {} as Parts;
  joinState(options, parts);
  joinNodes(options, parts);
  joinStore(options, parts);
  parts.child = new LaneChild(options, parts);
  joinFollowing(options, parts);
  joinLeading(options, parts);
  return parts;
}

function joinState(options: SequencerOptions, parts: Parts): void {
  const { id, instance = '', clock, store, limits, emit } = options;
  parts.startedAtMs = clock.wall();
  parts.status = () => statusOf(options, parts);
  parts.role = new Role(options, parts);
  parts.failure = new Failure(emit, () => parts.leadership.driver?.state.epoch ?? 0);
  parts.own = new OwnPresence(store, limits);
  parts.duplicates = new DuplicateIdWatch({ id, instance, startedAtMs: parts.startedAtMs });
}

function joinNodes(options: SequencerOptions, parts: Parts): void {
  const { nodes, identity, openNode, adoptNodes = true, chosen, schedule, clock, timing, random, emit } = options;
  const membership = new Membership({
    nodes,
    cluster: identity.cluster,
    ...(openNode && { open: openNode }),
    ...(chosen && { chosen }),
    adopts: adoptNodes,
    changed: () => {
      parts.follower.restart();
      parts.presences.announceSoon();
    },
    took: (configuration) => {
      parts.window.agreed(configuration);
      if (configuration) options.whyBarred?.(configuration.settings);
    },
    opened: (id) => memberOpened(options, parts, id),
  });
  parts.membership = membership;
  parts.clusterState = new ClusterState(nodes, membership, emit);
  parts.chainTime = new ChainTime(() => membership.quorum);
  parts.clocks = new ClockWatch(options, parts.chainTime);
  parts.damage = new DamageReports({ ...options, leader: () => parts.clusterState.leader });
  parts.addresses = new NodeAddresses({
    nodes,
    schedule,
    emit,
    cluster: identity.cluster,
    nodeTimeoutMs: timing.nodeTimeoutMs,
    configuration: () => membership.configuration,
    inDoubt: () => !parts.follower.followsAll && !parts.clusterState.claimsAll,
  });
  parts.presences = new Presences({
    clock,
    timing,
    schedule,
    spread: random.unit(),
    nodes: () => membership.nodes,
    presence: () => presenceOf(options, parts),
    news: () => newsOf(options, parts),
    onMemory: (facts, askedAt) => parts.leader.learnMemory(facts, askedAt),
    onTime: (heard) => parts.clocks.hear(heard),
  });
}

/** A member that is not in this process's node list is followed and asked like the others from now on. */
function memberOpened({ nodes, emit }: SequencerOptions, parts: Parts, id: string): void {
  const node = nodes.find((one) => one.id === id)!;
  emit({ type: 'node', node: id, state: 'member', why: `a member of the cluster, at ${node.url}` });
  if (parts.role.stopping.aborted) return;
  parts.requests.listenTo(node);
  parts.leadership.driver?.opened();
  parts.follower.restart();
}

function joinStore(options: SequencerOptions, parts: Parts): void {
  const { nodes, clock, store, timing, schedule, chosen } = options;
  const { membership, role } = parts;
  parts.window = new AgreedWindow(store, chosen);
  parts.commits = new Commits(options, parts);
  parts.disk = new DiskWatch({
    clock,
    boundMs: schedule.times.syncLimitMs,
    ...(store.checkDisk && { check: () => store.checkDisk!() }),
    over: () => role.stopping.aborted,
    changed: () => parts.leader.diskChanged(),
  });
  parts.storeRepairs = new StoreRepairs(
    options,
    () => membership.nodes,
    () => probe(nodes, membership.quorum, timing.nodeTimeoutMs, clock, membership.asks),
    role.stopping,
  );
}

function joinFollowing(options: SequencerOptions, parts: Parts): void {
  const { id, nodes, clock, store, timing, limits, random, schedule, producer, emit } = options;
  const { membership, role, commits, failure } = parts;
  const bringUp = new BringUp(options, role.stopping, commits);
  parts.contradictions = new Contradictions(options, failure);
  parts.review = new ProbeReview(options, parts);
  parts.election = new ElectionDriver(options, parts);
  parts.eligibility = new Eligibility({
    id,
    producer,
    emit,
    quorum: () => membership.quorum,
    knowsMembers: () => membership.configuration !== null,
    backoff: (seen) => parts.election.backoff(seen),
    trouble: () =>
      parts.disk.why ||
      parts.child.obstacle ||
      (store.keysInDoubt === true ? KEYS_IN_DOUBT : '') ||
      parts.leader.barred,
    whyNotFollowing: () => parts.leader.barred,
    height: () => store.head().height,
    pace: (seen) =>
      linkPace(
        membership.nodes.map(({ reading }) => reading),
        seen,
      ),
    needsPeer: (seen) => void bringUp.from(seen),
    stranded: () => bringUp.stranded,
    isBehind: () => parts.follower.probeAfter(TIMES.turnMs),
  });
  parts.follower = new Follower({
    ...timing,
    id,
    nodes,
    membership,
    clock,
    random,
    schedule,
    readLimit: Math.max(4, Math.min(128, Math.floor(FOLLOW_BYTES / limits.maxBlockBytes))),
    isSettled: () => parts.review.settled,
    urgent: () => role.awaited,
    isRead: () => commits.feed.isFollowed,
    counts: (node, incarnation) => membership.counts(nodes[node]!.id, incarnation),
    head: () => store.head(),
    mayApply: () => parts.leader.barred === '',
    apply: (block, epoch) => {
      parts.contradictions.clear();
      return commits.follow(block, epoch);
    },
    onProbe: (seen, at) => parts.review.probed(seen, at),
    onConfiguration: (configuration) => parts.window.shown(configuration),
    onAnomaly: (anomaly) => parts.contradictions.found(anomaly),
    onDamaged: (node, incarnation, why) => parts.damage.found(node, incarnation, why),
    onCut: (node, why) => emit({ type: 'alarm', code: 'READS_CUT', node: nodes[node]!.id, reason: why }),
    onFailure: (error) => failure.fail('BUG', 'following cannot go on', error),
  });
}

function joinLeading(options: SequencerOptions, parts: Parts): void {
  const { store, limits, agreedProducer, chosen = {}, producer, emit } = options;
  const { membership } = parts;
  const configuration = () => membership.configuration;
  parts.leader = new Leader(options, parts);
  parts.laneSettings = new LaneSettings({
    producer: agreedProducer ? new LaneProducer({ ...agreedProducer, store, configuration }) : null,
    chosen,
    configuration,
    recordLevel: () => membership.recordLevel,
  });
  parts.retention = new Retention({
    limits,
    spare: () => membership.nodes.length - membership.quorum,
    head: () => store.head().height,
    blocksIn: ({ retainBlocks, retainBytes }) =>
      store.head().height - store.retainedFloor({ blocks: retainBlocks, bytes: retainBytes }),
    changed: (change) => emit({ type: 'window', ...change }),
  });
  parts.requests = new LeaderRequests({
    ...options,
    membership,
    driver: () => parts.leadership.driver,
    stepdown: (driver, { to, by, reason }) => parts.leadership.handOver(driver, to, `${by} asked for it: ${reason}`),
  });
  parts.blockBuilder = makeBlockBuilder(options, parts);
  parts.leadership = makeLeadership(options, parts);
  producer.onFailure((why) => parts.leader.producerFailed(why));
}

function makeBlockBuilder(options: SequencerOptions, parts: Parts): BlockBuilder {
  const { clock, store, timing, limits, inbox, producer, eager, rests = false, maxItemsBytes, emit } = options;
  const { pipeline, times } = parts.commits;
  return new BlockBuilder({
    producer,
    inbox,
    clock,
    blockTimeMs: timing.blockTimeMs,
    nodeTimeoutMs: timing.nodeTimeoutMs,
    eager,
    rests,
    restBeat: options.schedule.restBeat,
    maxBlockBytes: limits.maxBlockBytes,
    maxItemsBytes,
    timestamp: () => parts.chainTime.next(store.head().timestamp, clock.now()),
    chainTime: () => parts.chainTime.peek(store.head().timestamp, clock.now()),
    caughtUp: () => (producer.needsChain ? pipeline.drained() : pipeline.room()),
    syncing: () => pipeline.syncing(),
    onProposed: ({ height, hash }, items) => {
      times.proposed({ height, hash });
      emit({ type: 'proposed', height, hash, epoch: parts.leadership.driver?.state.epoch ?? 0, items });
    },
  });
}

function makeLeadership(options: SequencerOptions, parts: Parts): Leadership {
  const { store, identity } = options;
  const { blockBuilder, damage, membership, retention, role, leader, commits, follower } = parts;
  return new Leadership(options, {
    blockBuilder,
    damage,
    membership,
    retention,
    renewals: new Renewals(options),
    chain: () =>
      localChain(
        store,
        genesisHash(familyOf(identity.cluster), identity.lane),
        () => retention.limits(),
        () => commits.pipeline.height,
        (height, hash) => follower.seen(height, hash),
      ),
    stopping: () => role.stopping.aborted,
    promoting: () => role.become('promoting', 'the lease is free'),
    leads: (first) => leader.leads(first),
    take: (block, epoch, commitMs) => leader.committed(block, epoch, commitMs),
    request: (request) => void parts.requests.take(request),
    node: (...standing) => parts.clusterState.stands(...standing),
    over: (reason) => {
      role.become('follower', reason);
      parts.eligibility.ended(reason);
    },
  });
}

// What a follower learns from each probe (docs/PROTOCOL.md sections 5 and 7): who leads, where the nodes are, whether
// it must end, and whether it could lead. The votes then go to the election.
import {
  admittedViews,
  blockedBy,
  laneRemovedOn,
  recoveredTo,
  unconfigured,
  votesOf,
  type ProbeResult,
} from '../nodes/probe.js';
import { factOf } from '../format/heartbeat/presence.js';
import { describeDuplicate, type DuplicateIdWatch } from '../nodes/records/duplicate-id.js';
import type { Vote } from '../protocol/election.js';
import type { Presence } from '../protocol/types.js';
import type { ClockWatch } from './clock-watch.js';
import type { Contradictions } from './contradictions.js';
import type { SecondCopy } from './copies/second-copy.js';
import type { ElectionDriver } from './election-driver.js';
import type { Failure } from './fatal-error.js';
import type { ClusterState } from './follow/cluster-state.js';
import type { Eligibility } from './follow/eligibility.js';
import type { Follower } from './follow/follower.js';
import { timesOf } from './lead/chain-time.js';
import type { DamageReports } from './lead/damage-reports.js';
import type { Membership } from './lead/membership.js';
import type { Leader } from './leader.js';
import type { SequencerOptions } from './options.js';
import type { Presences } from './presence.js';
import type { Role } from './role.js';
import type { LaneChild } from './app-state/lane-child.js';
import type { TermRecorder } from './terms/term-recorder.js';

export interface ProbeReviewParts {
  child: LaneChild;
  clocks: ClockWatch;
  clusterState: ClusterState;
  contradictions: Contradictions;
  copies: SecondCopy | undefined;
  damage: DamageReports;
  election: ElectionDriver;
  eligibility: Eligibility;
  failure: Failure;
  follower: Follower;
  leader: Leader;
  membership: Membership;
  presences: Presences;
  role: Role;
  terms: TermRecorder;
  duplicates: DuplicateIdWatch;
}

export class ProbeReview {
  /** Why the nodes would not promote this sequencer even after the running lease; '' when they would. */
  blocked = '';
  /** The last probe showed a leader that is still backfilling blocks which this store has. */
  suppliesLeader = false;
  /** The last probe showed a leader with its presence record, and no other process with this sequencer's id. */
  private calm = false;
  private toldUnconfigured = false;

  constructor(
    private readonly options: SequencerOptions,
    private readonly parts: ProbeReviewParts,
  ) {}

  /** True when another probe would change nothing that this follower says or does. */
  get settled(): boolean {
    const { producer, store } = this.options;
    const { eligibility, contradictions, damage, child } = this.parts;
    if (!this.calm || this.suppliesLeader || contradictions.suspected) return false;
    // A child that becomes ready causes a probe. The polls of a thousand waiting lanes would only slow their loading.
    const isSteady = eligibility.ready ? producer.ready().ready : eligibility.lacksOnlyProducer && child.awaitsOpen;
    return isSteady && store.keysInDoubt !== true && damage.known.every((one) => !one);
  }

  /** `at`: the time at which the locks are judged. They have run on since the probe. */
  probed(seen: ProbeResult, at: number): void {
    const { role, election, presences, damage } = this.parts;
    if (role.current !== 'follower' || election.held) return;
    this.calm = false;
    presences.checkSoon();
    this.learn(seen);
    this.parts.child.probed(seen);
    this.parts.copies?.learn(seen);
    role.searchLeader();
    this.keepFloorKnown();
    damage.repeat(seen);
    this.parts.contradictions.compareHeads(seen, this.parts.membership.quorum);
    const counts = !this.endsOnDuplicateId(seen) && !this.followsMovedNodes(seen) && !this.endsWithLane(seen);
    election.probed(seen, counts ? this.judge(seen, at) : []);
  }

  /** Takes in the nodes' clocks and states, and who leads. */
  learn(seen: ProbeResult): void {
    const { clocks, clusterState, role, terms } = this.parts;
    clocks.hear(timesOf(seen, this.options.nodes));
    if (clusterState.learn(seen)) role.tellWaiters();
    terms.observed(clusterState.leader);
    const lacksOwnBlocks = (one: Presence): boolean =>
      factOf(one, 'backfillTo') !== undefined && (factOf(one, 'firstHeight') ?? 1) > this.options.store.first();
    this.suppliesLeader = admittedViews(seen).some(({ sequencers }) =>
      sequencers.some((one) => one.id === clusterState.leader?.id && lacksOwnBlocks(one)),
    );
  }

  /** Judges whether this sequencer could lead, and returns the nodes that would let it. */
  private judge(seen: ProbeResult, at: number): Vote[] {
    const { id, nodes, timing } = this.options;
    const { membership, eligibility, presences, leader } = this.parts;
    const { configuration, quorum } = membership;
    const { votes, why } = votesOf(seen, nodes, id, { at, configuration });
    const wasReady = eligibility.ready;
    eligibility.judge(seen, why);
    // A successor is chosen by the presence records, so this record must not wait for the next poll.
    if (!wasReady && eligibility.ready) presences.announceSoon();
    // Nodes that do not count may have come back from a dump, with older settings than the stores know.
    if (admittedViews(seen).length >= quorum && leader.endsOnOtherSettings(eligibility.mayTry)) return [];
    this.tellUnconfigured(seen, why);
    const lasting = this.options.schedule.routineHandOvers ? withoutHandover(seen) : seen;
    this.blocked = blockedBy(lasting, nodes, id, { configuration, ttlMs: timing.ttlMs, quorum });
    if (votes.length < quorum) {
      this.calm = this.showsLeaderAlone(seen);
      eligibility.notFree(why);
    }
    return votes;
  }

  private endsOnDuplicateId(seen: ProbeResult): boolean {
    const other = this.parts.duplicates.conflict(seen);
    if (other !== null) this.parts.failure.fail('DUPLICATE_ID', describeDuplicate(other), other);
    return other !== null;
  }

  /** True when a node turned out to be at another address. The old server's answer does not count. */
  private followsMovedNodes(seen: ProbeResult): boolean {
    const { nodes, emit } = this.options;
    const moved = this.parts.membership.learn(seen);
    for (const node of moved) {
      const { url } = nodes.find((one) => one.id === node)!;
      emit({ type: 'node', node, state: 'moved', why: `its address is now ${url}` });
    }
    if (moved.length > 0) this.parts.follower.probeAfter(0);
    return moved.length > 0;
  }

  /** True when the lane that this sequencer was started in no longer exists: it was recovered or removed. */
  private endsWithLane(seen: ProbeResult): boolean {
    const { nodes, identity } = this.options;
    const { membership, failure } = this.parts;
    const next = recoveredTo(seen, membership, identity.cluster);
    if (next !== null) {
      const reason = `the cluster was recovered as ${next}, but this sequencer was started in ${identity.cluster}`;
      failure.fail('CLUSTER_RECOVERED', reason);
      return true;
    }
    const removedOn = laneRemovedOn(seen, nodes, membership.quorum, membership.nodes.length);
    if (removedOn.length === 0) return false;
    failure.fail('LANE_REMOVED', `this lane was removed from ${removedOn.join(', ')}`);
    return true;
  }

  private showsLeaderAlone(seen: ProbeResult): boolean {
    const { clusterState, duplicates } = this.parts;
    const records = admittedViews(seen).flatMap((view) => view.sequencers);
    return records.some(({ id }) => id === clusterState.leader?.id) && !records.some((one) => duplicates.isOther(one));
  }

  /** Raises one alarm: nobody can lead a cluster that does not know its members. */
  private tellUnconfigured(seen: ProbeResult, why: string): void {
    if (this.parts.membership.configuration !== null || this.toldUnconfigured || !unconfigured(seen)) return;
    this.toldUnconfigured = true;
    this.options.emit({ type: 'alarm', code: 'NOT_CONFIGURED', reason: why });
  }

  /**
   * The first computation of the floor reads a header for each retained block. Later ones read the new headers only. A
   * leader needs the floor for its first block, so a follower keeps it computed.
   */
  private keepFloorKnown(): void {
    const { store, limits } = this.options;
    store.retainedFloor({ blocks: limits.retainBlocks, bytes: limits.retainBytes });
  }
}

function withoutHandover(seen: ProbeResult): ProbeResult {
  const replies = seen.replies.map((reply) =>
    reply?.outcome === 'accepted' && reply.value.handover
      ? { ...reply, value: { ...reply.value, handover: null } }
      : reply,
  );
  return { ...seen, replies };
}

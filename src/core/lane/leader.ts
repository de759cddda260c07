// What a sequencer does beside its terms while it leads (docs/PROTOCOL.md section 6): it opens the inbox, keeps the
// lane's agreed settings, watches the nodes' memory, confirms the head, and steps down when its disk hangs.
import type { SequencerApi } from '../ports/ports.js';
import { lastingFailure, replayLine, withLastWords } from '../format/heartbeat/child-report.js';
import { fenceOf } from '../protocol/fence.js';
import type { Block, Epoch, Height } from '../protocol/types.js';
import type { Commits } from './commits.js';
import type { SecondCopy } from './copies/second-copy.js';
import type { DiskWatch } from './disk-watch.js';
import type { ElectionDriver } from './election-driver.js';
import type { Failure } from './fatal-error.js';
import type { ClusterState } from './follow/cluster-state.js';
import type { Eligibility } from './follow/eligibility.js';
import type { Follower } from './follow/follower.js';
import type { BlockBuilder } from './lead/block-builder.js';
import type { ChainTime } from './lead/chain-time.js';
import type { LaneFreeze } from './lead/lane-freeze.js';
import type { LaneSettings } from './lead/lane-settings.js';
import type { Leadership } from './lead/leadership.js';
import type { Membership } from './lead/membership.js';
import type { MemoryFact, Retention } from './lead/retention.js';
import type { SequencerOptions } from './options.js';
import type { OwnPresence } from './own-presence.js';
import type { Presences } from './presence.js';
import type { Role } from './role.js';
import type { TermRecorder } from './terms/term-recorder.js';
import { otherProducer, otherSettings } from './fatal-error.js';

export interface LeaderParts {
  blockBuilder: BlockBuilder;
  chainTime: ChainTime;
  clusterState: ClusterState;
  commits: Commits;
  copies: SecondCopy | undefined;
  disk: DiskWatch;
  election: ElectionDriver;
  eligibility: Eligibility;
  failure: Failure;
  follower: Follower;
  freeze: LaneFreeze;
  laneSettings: LaneSettings;
  leadership: Leadership;
  membership: Membership;
  own: OwnPresence;
  presences: Presences;
  retention: Retention;
  role: Role;
  terms: TermRecorder;
}

export class Leader {
  constructor(
    private readonly options: SequencerOptions,
    private readonly parts: LeaderParts,
  ) {}

  /** Why the host does not let this sequencer lead or follow under its known configuration; '' when it may. */
  get barred(): string {
    const { configuration } = this.parts.membership;
    return (configuration && this.options.whyBarred?.(configuration.settings)) ?? '';
  }

  /** A term has come to lead. `first`: it is not the renewal of a term that led. */
  leads(first: boolean): void {
    const { inbox, schedule } = this.options;
    const { election, leadership, clusterState, role, blockBuilder } = this.parts;
    election.releaseSlot();
    if (leadership.driver) this.parts.freeze.onTermStarted(leadership.driver);
    if (this.endsOnOtherSettings(true)) return;
    // Its claim may have found a newer configuration than the one that it was judged by.
    const barred = first ? this.barred : '';
    if (barred !== '') return leadership.driver?.stepdown('STOPPED', barred);
    if (first) this.begin();
    if (first) this.warnOfMissingKeys();
    clusterState.leadsItself();
    const term = leadership.driver?.state;
    inbox.open(term?.epoch ?? 0, term && fenceOf(term));
    role.tellWaiters();
    // Nobody waits for an empty first block, unless the last leader watches for it.
    if (first && !election.state.named && schedule.isBusy()) blockBuilder.postpone(leadership.driver?.leaseMs() ?? 0);
  }

  /** Only a recovery that has lost blocks lets a store lead below the height that it was being filled to. */
  private warnOfMissingKeys(): void {
    const { store, emit } = this.options;
    const { keysWholeAt = 0 } = store;
    if (store.head().height >= keysWholeAt) return;
    const reason =
      `this store starts at block ${store.first()} and has not reached block ${keysWholeAt}, so an item from an ` +
      'earlier block may be sequenced again even though its key is within the de-duplication window';
    emit({ type: 'alarm', code: 'KEYS_MISSING', reason });
  }

  /** Its own term has committed or adopted this block. */
  committed(block: Block, epoch: Epoch, commitMs: number): void {
    const { commits, own, laneSettings, leadership, terms } = this.parts;
    own.committed(commitMs);
    commits.take(block, epoch, 'leader', commitMs);
    terms.committed(block, epoch);
    if (leadership.driver) laneSettings.note(leadership.driver);
  }

  /** True when the lane has agreed on other settings than this sequencer's. Then the sequencer ends. */
  endsOnOtherSettings(atHead: boolean): boolean {
    const { laneSettings, leadership, failure } = this.parts;
    const conflict = laneSettings.conflict(atHead);
    if (conflict === undefined) return false;
    const { about, why } = conflict;
    leadership.driver?.stepdown('STOPPED', why);
    failure.end(about === 'producer' ? otherProducer(why) : otherSettings(why));
    return true;
  }

  producerFailed(why: string): void {
    const { producer, identity, emit } = this.options;
    const report = producer.machine?.replica?.report();
    const replay = replayLine(identity.lane, report);
    emit({
      type: 'producer',
      state: 'failed',
      why: withLastWords(why, lastingFailure(report)),
      ...(replay !== undefined && { replay }),
    });
    const { leadership, eligibility } = this.parts;
    // Otherwise it would count as ready from the end of its term until its next probe.
    if (leadership.driver) eligibility.prevented(why);
    leadership.driver?.stepdown('PRODUCER_FAILED', why);
  }

  /** Receipts wait for this disk. While it hangs, another leader can give them. */
  diskChanged(): void {
    const { disk, role, eligibility, leadership, follower, presences } = this.parts;
    const { why, stalled } = disk;
    if (role.stopping.aborted) return;
    if (stalled) {
      if (!disk.heard) this.options.emit({ type: 'alarm', code: 'STORE_STALLED', reason: why });
      eligibility.prevented(why);
      leadership.driver?.stepdown('STORE_STALLED', why);
    } else follower.probeNow();
    presences.announceSoon();
  }

  /** Only claimed nodes narrow the retention. Another node may be full of data that was set aside there. */
  learnMemory(facts: MemoryFact[], askedAt: Height): void {
    const { leadership, role, retention, blockBuilder } = this.parts;
    const { driver } = leadership;
    if (role.current !== 'leader' || driver?.state.phase !== 'leading') return;
    const claimed = this.options.nodes.filter((_, i) => driver.state.nodes[i]?.standing === 'claimed');
    const counts = ({ node }: MemoryFact): boolean =>
      claimed.some(({ id }) => id === node) || retention.refusedBy(node);
    retention.learn(facts.filter(counts), askedAt);
    this.parts.copies?.learnMemory(facts);
    if (retention.effectiveAt > this.options.store.head().height) blockBuilder.requireHeight(retention.effectiveAt);
  }

  async confirmHead(): ReturnType<SequencerApi['confirmHead']> {
    const { leadership, role, clusterState, membership } = this.parts;
    const { driver } = leadership;
    if (role.current !== 'leader' || !driver || driver.leaseMs() === 0) {
      const { leader } = clusterState;
      const why = leader ? `the leader is ${leader.id}, not this sequencer` : 'this sequencer is not the leader';
      return { confirmed: false, why };
    }
    const head = await driver.confirm();
    const { epoch } = driver.state;
    if (!head)
      return { confirmed: false, why: `fewer than ${membership.quorum} nodes confirmed epoch ${epoch} in time` };
    return { confirmed: true, height: head.height, hash: head.hash, epoch };
  }

  private begin(): void {
    const { chainTime, own, retention, eligibility, role } = this.parts;
    chainTime.began();
    own.led();
    retention.reset();
    eligibility.led();
    role.become('leader', 'acquired the lease on a quorum');
  }
}

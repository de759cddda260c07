// Joins a lane with the state in its child: the comparison of digests, the snapshots, and what the lane does when its
// standing among the replicas changes. A lane without a child has neither.
import type { ChildState } from '../../ports/snapshots.js';
import type { ChildReport } from '../../ports/child-report.js';
import { describeUnavailable } from '../../format/heartbeat/child-report.js';
import type { ProbeResult } from '../../nodes/probe.js';
import type { Eligibility } from '../follow/eligibility.js';
import type { Follower } from '../follow/follower.js';
import type { BlockBuilder } from '../lead/block-builder.js';
import type { Leadership } from '../lead/leadership.js';
import type { SequencerOptions } from '../options.js';
import { Snapshots, type SnapshotsParts } from './snapshots.js';
import { StateWatch, type StateWatchParts } from './state-watch.js';

const TRUSTS_STATE =
  'this sequencer was started with --trust-state; remove that flag before the next start, or an ' +
  'application build that computes different states will overwrite the recorded state history';

export interface LaneChildParts extends StateWatchParts, Omit<SnapshotsParts, 'role'> {
  blockBuilder: BlockBuilder;
  eligibility: Eligibility;
  follower: Follower;
  leadership: Leadership;
  presences: StateWatchParts['presences'] & { checkSoon(): void };
}

export class LaneChild {
  readonly states: StateWatch | undefined;
  readonly snapshots: Snapshots | undefined;
  private readonly replica: ChildState | undefined;
  private isRunning = false;
  private wasUnavailable = false;

  constructor(
    private readonly options: SequencerOptions,
    private readonly parts: LaneChildParts,
  ) {
    const { producer, snapshots: ports } = options;
    const replica = producer.machine?.replica;
    if (replica === undefined) return;
    this.replica = replica;
    const states = (this.states = new StateWatch(options, parts, () => this.standingChanged(replica, states)));
    const snapshots = (this.snapshots = ports && new Snapshots(options, ports, { ...parts, child: replica, states }));
    producer.onFailure((why) => {
      snapshots?.fetch.onChildFailed();
      this.readinessChanged(why);
    });
    replica.watch({
      offer: async (ended) => snapshots?.offer(ended),
      opened(state) {
        snapshots?.fetch.giveUp();
        snapshots?.choice.loaded();
        states.opened(state);
      },
      unusable: (how) => snapshots?.choice.passOver(how),
      judge: (height, applied, stage) => states.history?.judge(height, applied, stage),
      rank: () => states.rank.index,
      wasApplied: (height) => states.history?.wasApplied(height) ?? false,
      needsDigest: (height) => states.needsDigest(height),
      changed: (what) => {
        if (what === 'wakeAt') return parts.blockBuilder.wishChanged();
        this.checkAvailability(replica);
        this.readinessChanged(replica.behind);
      },
      applied(height, digest) {
        states.applied(height, digest);
        snapshots?.advanced();
      },
      lend: (from) => snapshots?.choice.lower.blocks(from),
      neededFrom: () => snapshots?.neededFrom() ?? 1,
      prepared: async () => snapshots?.prepared(),
    });
  }

  /** Why this sequencer must not take over; '' when it may. */
  get obstacle(): string {
    return this.states?.leadObstacle ?? '';
  }

  /** The child is starting without a failure, and has not opened this lane yet. */
  get awaitsOpen(): boolean {
    return this.replica?.toldHeight === null && this.replica.report().loading === true;
  }

  /** For the presence record and `/readyz`. Undefined without a child. */
  report(): ChildReport | undefined {
    const own = this.replica?.report();
    const added = [
      this.options.trustsState === true ? TRUSTS_STATE : undefined,
      this.states?.history?.remark,
      this.snapshots?.choice.remark,
    ];
    const all = [...(own?.warnings ?? []), ...added].filter((text) => text !== undefined);
    const warnings = all.length > 0 ? all : own?.warnings;
    return own && { ...own, warnings, snapshots: this.snapshots?.trouble, rewrite: this.states?.history?.reported };
  }

  /** Changes when the report has news. The heights of a child that is behind are none. */
  get news(): string | undefined {
    const report = this.report();
    return report && JSON.stringify({ ...report, behind: report.behind !== undefined });
  }

  start(): void {
    this.isRunning = true;
    this.states?.start();
  }

  stop(): void {
    this.isRunning = false;
    this.states?.stop();
    this.snapshots?.stop();
  }

  probed(seen: ProbeResult): void {
    this.states?.read(seen);
    this.snapshots?.fetch.probed(seen, this.parts.membership.quorum);
  }

  /** `why`: the child is not ready from now on. Nobody may go on reading the last probe's word for it. */
  private readinessChanged(why: string | undefined): void {
    const { eligibility, follower, presences, role } = this.parts;
    if (!this.isRunning) return;
    if (role.current === 'follower') {
      if (why !== undefined && eligibility.ready) eligibility.prevented(`its block producer is not ready: ${why}`);
      follower.probeAfter(0);
    }
    presences.announceSoon();
  }

  private checkAvailability({ unavailable }: ChildState): void {
    const { eligibility, leadership } = this.parts;
    if (unavailable !== undefined) {
      const why = describeUnavailable(unavailable);
      if (eligibility.mayTry) eligibility.prevented(`its block producer is not ready: ${why}`);
      leadership.driver?.stepdown('PRODUCER_UNAVAILABLE', why);
    }
    if (this.wasUnavailable === (unavailable !== undefined)) return;
    this.wasUnavailable = !this.wasUnavailable;
    const state = this.wasUnavailable ? 'unavailable' : 'available';
    this.options.emit({ type: 'producer', state, why: unavailable ?? '' });
    // A snapshot may have fallen due meanwhile, and a resting lane has no next block to trigger it.
    this.snapshots?.advanced();
  }

  private standingChanged(replica: ChildState, { isWrong, obstacle, leadObstacle }: StateWatch): void {
    const { eligibility, follower, leadership } = this.parts;
    if (leadObstacle !== '') {
      eligibility.prevented(leadObstacle);
      leadership.driver?.stepdown('STATE_DIVERGED', leadObstacle);
    }
    replica.distrust(isWrong ? obstacle : '', { mayLead: leadObstacle === '' });
    replica.doubt(obstacle);
    if (isWrong) this.snapshots?.outvoted();
    this.snapshots?.choice.standingChanged();
    follower.probeAfter(0);
  }
}

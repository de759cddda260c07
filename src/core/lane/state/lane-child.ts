// Joins a lane with the state in its child: the comparison of digests, the snapshots, and what the lane does when its
// standing among the replicas changes. A lane without a child has neither.
import type { ChildState } from '../../base/snapshots.js';
import type { ProbeResult } from '../../nodes/probe.js';
import type { Eligibility } from '../follow/eligibility.js';
import type { Follower } from '../follow/follower.js';
import type { Leadership } from '../lead/leadership.js';
import type { SequencerOptions } from '../options.js';
import { Snapshots, type SnapshotsParts } from './snapshots.js';
import { StateWatch, type StateWatchParts } from './state-watch.js';

export interface LaneChildParts extends StateWatchParts, Omit<SnapshotsParts, 'role'> {
  eligibility: Eligibility;
  follower: Follower;
  leadership: Leadership;
}

export class LaneChild {
  readonly states: StateWatch | undefined;
  readonly snapshots: Snapshots | undefined;

  constructor(
    options: SequencerOptions,
    private readonly parts: LaneChildParts,
  ) {
    const { producer, snapshots: ports } = options;
    const replica = producer.machine?.replica;
    if (replica === undefined) return;
    const states = (this.states = new StateWatch(options, parts, () => this.standingChanged(replica, states)));
    const snapshots = (this.snapshots = ports && new Snapshots(options, ports, { ...parts, child: replica, states }));
    producer.onFailure(() => snapshots?.fetch.giveUp());
    replica.watch({
      offer: async (ended) => snapshots?.offer(ended),
      opened(height) {
        snapshots?.fetch.giveUp();
        states.opened(height);
      },
      applied(height, digest) {
        states.applied(height, digest);
        snapshots?.advanced();
      },
      neededFrom: () => snapshots?.neededFrom() ?? 1,
      prepared: async () => snapshots?.prepared(),
    });
  }

  /** Why this sequencer must not take over; '' when it may. */
  get obstacle(): string {
    return this.states?.obstacle ?? '';
  }

  start(): void {
    this.states?.start();
  }

  stop(): void {
    this.states?.stop();
    this.snapshots?.stop();
  }

  probed(seen: ProbeResult): void {
    this.states?.read(seen);
    this.snapshots?.fetch.probed(seen, this.parts.membership.quorum);
  }

  private standingChanged(replica: ChildState, { dispute, obstacle }: StateWatch): void {
    const { eligibility, follower, leadership } = this.parts;
    const isOutvoted = dispute?.standing === 'outvoted';
    if (obstacle !== '') {
      eligibility.prevented(obstacle);
      leadership.driver?.stepdown('STATE_DIVERGED', obstacle);
    }
    replica.distrust(isOutvoted ? obstacle : '');
    replica.doubt(obstacle);
    if (isOutvoted) this.snapshots?.outvoted();
    follower.probeAfter(0);
  }
}

// What this sequencer is at the moment: follower, promoting, leader or stopping. Every change is passed to the log, the
// presence record, and the submissions that wait for a leader.
import type { SequencerStatus } from '../ports/ports.js';
import type { ClusterState } from './follow/cluster-state.js';
import type { Follower } from './follow/follower.js';
import { LeaderSearch } from './follow/leader-search.js';
import type { Leadership } from './lead/leadership.js';
import type { SequencerOptions } from './options.js';
import type { Presences } from './presence.js';

export interface RoleParts {
  clusterState: ClusterState;
  follower: Follower;
  leadership: Leadership;
  presences: Presences;
  status(): SequencerStatus;
}

export class Role {
  private role: SequencerStatus['role'] = 'follower';
  private readonly stop = new AbortController();
  /** Submissions that wait for somebody to lead, in the order they came. */
  private readonly waiters = new Set<(status: SequencerStatus) => void>();
  private readonly search: LeaderSearch;

  constructor(
    private readonly options: SequencerOptions,
    private readonly parts: RoleParts,
  ) {
    this.search = new LeaderSearch(options.clock, options.timing.pollMs, () => parts.follower.probeNow());
  }

  get current(): SequencerStatus['role'] {
    return this.role;
  }

  /** Aborted when the sequencer begins to stop. */
  get stopping(): AbortSignal {
    return this.stop.signal;
  }

  /** True while a submission waits here for a leader. */
  get awaited(): boolean {
    return this.waiters.size > 0;
  }

  /** `stopping` is final. */
  become(to: SequencerStatus['role'], reason: string): void {
    const { follower, leadership, presences } = this.parts;
    const from = this.role;
    if (from === to || from === 'stopping') return;
    this.role = to;
    this.searchLeader();
    if (to === 'promoting' || to === 'stopping') follower.stop();
    this.options.emit({ type: 'role', from, to, epoch: leadership.driver?.state.epoch ?? 0, reason });
    if (to === 'stopping') this.stop.abort();
    else presences.announceSoon();
    // A leader opens its inbox a moment later, and tells the waiters then.
    if (to !== 'leader') this.tellWaiters();
  }

  onLeadership(listener: (status: SequencerStatus) => void): () => void {
    this.waiters.add(listener);
    this.parts.follower.hurry();
    this.searchLeader();
    return () => void this.waiters.delete(listener);
  }

  /** Who leads may have changed. */
  tellWaiters(): void {
    if (!this.awaited) return;
    const status = this.parts.status();
    for (const listener of [...this.waiters]) listener(status);
  }

  /** Keeps probing for as long as somebody waits and no leader is known. */
  searchLeader(): void {
    this.search.update(this.role === 'follower' && this.parts.clusterState.leader === null && this.awaited);
  }
}

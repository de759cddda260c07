// Runs the election. It carries out the effects of the pure reducer (protocol/election.ts) and decides nothing itself.
// However a leadership ends, the sequencer is a warm follower again at once, without a restart.
import { backoffMs } from '../protocol/backoff.js';
import { factOf } from '../format/heartbeat/presence.js';
import { admittedViews, stateOf, type ProbeResult } from '../nodes/probe.js';
import {
  elect,
  NEW_ELECTION,
  whyBackingOff,
  type ElectionEffect,
  type ElectionEvent,
  type ElectionSettings,
  type ElectionState,
  type Vote,
} from '../protocol/election.js';
import type { NodeView, Presence } from '../protocol/types.js';
import type { Cancel } from '../ports/schedule.js';
import { TIMES } from '../timings/times.js';
import type { Contradictions } from './contradictions.js';
import type { Eligibility } from './follow/eligibility.js';
import type { Follower } from './follow/follower.js';
import type { Leadership } from './lead/leadership.js';
import type { Membership } from './lead/membership.js';
import type { SequencerOptions } from './options.js';
import type { Role } from './role.js';

export interface ElectionParts {
  contradictions: Contradictions;
  eligibility: Eligibility;
  follower: Follower;
  leadership: Leadership;
  membership: Membership;
  role: Role;
}

export class ElectionDriver {
  state: ElectionState = NEW_ELECTION;
  /** The leadership that is under way. It resolves when the locks are released. */
  held: Promise<void> | null = null;
  /** Lets the host promote another lane. */
  releaseSlot: () => void = () => {};
  private leaveQueue: Cancel = () => {};
  private readonly settings: ElectionSettings;

  constructor(
    private readonly options: SequencerOptions,
    private readonly parts: ElectionParts,
  ) {
    const { standbyMs, attempts } = options.schedule.times;
    this.settings = { recheckMs: TIMES.turnMs, standbyMs, backoffMs: (n) => backoffMs(attempts, n), ...options.timing };
  }

  /** Why attempts are held back, given what this probe shows; '' when they are not. */
  backoff(seen: ProbeResult): string {
    const now = this.options.clock.now();
    if (this.state.failures !== null) this.feed({ type: 'nodes', now, nodes: stateOf(seen) });
    return whyBackingOff(this.state, now);
  }

  probed(seen: ProbeResult, votes: readonly Vote[]): void {
    const { id, clock, random, schedule, store, timing, hostFacts } = this.options;
    const { membership, eligibility, follower, role } = this.parts;
    const views = admittedViews(seen);
    // A sequencer that is not ready leaves a free lane to the ready ones, for as long as they may need.
    const isLastResort = !eligibility.ready && this.readyOthers(views).length > 0;
    const yields = hostFacts?.cordoned && this.readyOthers(views).some((one) => !factOf(one, 'cordoned'));
    this.leaveQueue();
    this.feed({
      type: 'probed',
      now: clock.now(),
      votes,
      quorum: membership.quorum,
      ready: eligibility.mayTry,
      named: views.some(({ handover }) => handover?.to === id),
      turnMs: schedule.turnMs(views) + (isLastResort ? timing.ttlMs : 0),
      yieldsAt: yields ? store.head().height : undefined,
      receiving: follower.isReceiving(seen),
      urgent: role.awaited,
      random: random.unit(),
    });
  }

  stop(): void {
    this.leaveQueue();
    this.feed({ type: 'stop', now: this.options.clock.now() });
  }

  private readyOthers(views: readonly NodeView[]): Presence[] {
    const { id } = this.options;
    const others = views.flatMap(({ sequencers }) => sequencers).filter((one) => one.id !== id);
    const isReady = (one: Presence): boolean =>
      (one.role === 'follower' || one.role === 'promoting') && factOf(one, 'ready') === true;
    return others.filter(isReady);
  }

  private feed(event: ElectionEvent): void {
    const { state, effect } = elect(this.state, event, this.settings);
    this.state = state;
    if (effect) this.carryOut(effect);
  }

  private carryOut(effect: ElectionEffect): void {
    const { clock, schedule } = this.options;
    const { follower, eligibility } = this.parts;
    switch (effect.type) {
      case 'probe':
        return follower.probeAfter(effect.afterMs);
      case 'queue':
        this.leaveQueue = schedule.promotion((done) => {
          this.releaseSlot = done;
          this.feed({ type: 'allowed', now: clock.now(), ready: eligibility.mayTry });
          if (this.held === null) done();
        }, effect.urgent);
        return;
      case 'promote':
        this.held = this.hold([...effect.votes]).finally(() => {
          this.releaseSlot();
          this.held = null;
          this.parts.leadership.forget();
        });
        return;
      case 'follow':
        // Even without a pause it waits for a timer: by then `held` has settled.
        clock.after(effect.afterMs, () => {
          if (this.state.phase === 'following') follower.start(effect.standby ? 'standby' : undefined);
        });
    }
  }

  private async hold(votes: Vote[]): Promise<void> {
    const { clock, random, store, producer, emit } = this.options;
    const { leadership, contradictions, role } = this.parts;
    const from = store.head().height;
    const { end, everLed: led } = await leadership.hold(votes);
    const now = clock.now();
    const progressed = store.head().height > from;
    const transient = end.code === 'PRODUCER_FAILED' && producer.machine?.replica?.hasRefusedToBuild === true;
    this.feed({ type: 'ended', now, end, led, progressed, transient, urgent: role.awaited, random: random.unit() });
    if (end.code === 'CHAIN_MISMATCH') return contradictions.fail(end.reason);
    const reason = whyBackingOff(this.state, now);
    if (reason !== '') emit({ type: 'alarm', code: 'RETRY_BACKOFF', reason });
  }
}

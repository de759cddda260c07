// Following (docs/PROTOCOL.md section 7): decides when the nodes are probed, and reports when the lease has ended. The
// failure detector only decides who tries when (I9). node-tails.ts reads the blocks, and proven-blocks.ts applies them.
import type { Random } from '../../ports/ports.js';
import type { Block, Hash, Height } from '../../protocol/types.js';
import { URGENCIES, type Urgency } from '../../ports/schedule.js';
import { admittedViews, askMembers, leaderOf, untilFreeMs, type ProbeResult } from '../../nodes/probe.js';
import { MAX_ADOPT } from '../lead/leadership.js';
import { LeaseWatch } from './lease-watch.js';
import { LockHints } from './lock-hints.js';
import { NodeTails, seenHeads, type NodeTailsOptions } from './node-tails.js';

export interface FollowerOptions extends NodeTailsOptions {
  id: string;
  ttlMs: number;
  blockTimeMs: number;
  pollJitterMs: number;
  random: Random;
  /** True when another probe would change nothing that this sequencer says or does. */
  isSettled(): boolean;
  /**
   * Called after every probe: the orchestrator decides whether to promote. `at` is the time at which the locks are
   * judged: they have run on since the probe.
   */
  onProbe(seen: ProbeResult, at: number): void;
}

export class Follower {
  private active = false;
  private life = 0;
  private stopHints: (() => void)[] = [];
  private cancelPoll: () => void = () => {};
  private cancelLease: () => void = () => {};
  private probing: Promise<void> | null = null;
  private probeAgain = false;
  /** The probe that waits for its turn. */
  private queued: { urgency: Urgency; cancel(): void } | null = null;
  private lastProbe: ProbeResult | null = null;
  private readonly tails: NodeTails;
  private readonly hints: LockHints;
  private readonly watch: LeaseWatch;

  constructor(private readonly options: FollowerOptions) {
    this.tails = new NodeTails(options, {
      now: (urgency) => this.probeNow(urgency),
      after: (ms) => this.probeAfter(ms),
      last: () => this.lastProbe,
      underWay: () => this.probing !== null,
      rest: () => this.watch.active,
    });
    const follows = (node: number): boolean => this.tails.views[node]?.admitted === true;
    this.hints = new LockHints({ follows, told: () => this.lockWent(), ...options });
    this.watch = new LeaseWatch({ wake: (freeAt, changed) => this.watchEnded(freeAt, changed), ...options });
  }

  /** `standby`: another sequencer is expected to lead. */
  start(as?: 'standby'): void {
    if (this.active) return;
    this.active = true;
    this.life++;
    this.lastProbe = null;
    this.stopHints = this.options.nodes.map((node, i) =>
      node.onHint((hint) => {
        if (hint === 'released' || hint === 'gone') return this.hints.note(i, hint === 'released');
        this.tails.gathering.suspend();
        // A request may name a successor, which can then promote on the hints alone.
        if (hint === 'request') this.probeNow('routine');
      }),
    );
    this.tails.start();
    if (as === 'standby') void this.probeAsStandby();
    else this.probeNow();
  }

  stop(): void {
    this.active = false;
    this.queued?.cancel();
    this.queued = null;
    this.watch.stop();
    this.cancelPoll();
    this.cancelLease();
    this.hints.forget();
    for (const stop of this.stopHints) stop();
    this.tails.stop();
  }

  /** It follows, and every member has shown the incarnation that counts. */
  get followsAll(): boolean {
    return this.active && this.tails.views.every((view, i) => view.admitted || !this.options.membership.asks(i));
  }

  /** Another set of nodes counts. */
  restart(): void {
    if (!this.active) return;
    this.stop();
    this.start();
  }

  /** Probes all nodes and tells the orchestrator. All requests during a probe together cause one more probe. */
  probeNow(urgency: Urgency = 'prompt'): void {
    const queued = { urgency: this.options.urgent() ? 'urgent' : urgency, cancel: () => {} };
    if (!this.active) return;
    if (this.queued && URGENCIES.indexOf(this.queued.urgency) >= URGENCIES.indexOf(queued.urgency)) return;
    this.queued?.cancel();
    this.queued = queued;
    queued.cancel = this.options.schedule.probe(() => {
      this.queued = null;
      return this.probe();
    }, queued.urgency);
  }

  /** A submission has begun to wait: a probe that waits for its turn goes first. */
  hurry(): void {
    if (this.queued) this.probeNow();
  }

  /** A reader has begun to wait for a block. */
  readNow(): void {
    this.tails.gathering.end();
  }

  private async probe(): Promise<void> {
    if (this.probing) {
      this.probeAgain = true;
      return this.probing;
    }
    this.probing = this.probeOnce().finally(() => {
      this.probing = null;
      if (this.probeAgain && this.active) {
        this.probeAgain = false;
        this.probeNow();
      }
    });
    return this.probing;
  }

  /** Probes again after `ms`, unless something else causes an earlier probe. */
  probeAfter(ms: number): void {
    this.arm(ms, () => this.probeNow());
  }

  seen(height: Height, hash: Hash): Block | undefined {
    return this.tails.seen(height, hash);
  }

  isReceiving(seen: ProbeResult): boolean {
    return this.tails.isReceiving(seen);
  }

  /** How long this follower leaves a lease that ends to others before it even probes, by the last probe. */
  private standbyTurnMs(): number {
    const { schedule, urgent } = this.options;
    if (schedule.times.standbyMs === 0 || this.lastProbe === null || urgent()) return 0;
    return schedule.turnMs(admittedViews(this.lastProbe));
  }

  /** The lease ends at `freeAt` unless it is renewed. `changed`: a probe is useful before that. */
  private watchEnded(freeAt: number, changed: boolean): void {
    const { schedule, urgent, clock } = this.options;
    const turnMs = this.standbyTurnMs();
    const freeMs = freeAt + 1 - clock.now();
    // A busy host puts the probe off, and only the lease is read until then.
    const waits = turnMs > 0 || (changed && schedule.isBusy() && !urgent());
    if (waits) this.arm(freeMs + turnMs, () => void this.probeAsStandby());
    else this.probeAfter(freeMs - schedule.times.beforeExpiryMs);
    if (changed) this.probeNow('routine');
    else if (turnMs === 0) this.probeNow();
  }

  private async probeOnce(): Promise<void> {
    // Reads that have paused leave first. Otherwise the probe would find the store behind by the gathered blocks.
    const hadGathered = this.tails.gathering.end();
    if (hadGathered) await Promise.resolve();
    if (!this.active) return;
    const { membership, schedule, ttlMs } = this.options;
    this.watch.stop();
    this.cancelPoll();
    const showTails = this.tails.beforeProbe();
    const { life } = this;
    const seen = await askMembers({ script: 'inspect', brief: true }, this.options, schedule.times.graceMs);
    if (!this.active || this.life !== life) return;
    if (hadGathered && seenHeads(seen, 0).head - this.options.head().height > MAX_ADOPT) {
      // The probe has overtaken the reads. Judged by it, a follower that keeps up would be too far behind to lead.
      this.tails.gathering.suspend();
      this.probeAgain = true;
      return;
    }
    this.pollLater();
    showTails(seen);
    this.lastProbe = seen;
    this.hints.learn(seen);
    const freeMs = untilFreeMs(seen, membership.quorum, ttlMs);
    // If the named successor has just died, nobody else may promote until the hand-over expires.
    const handOverMs = Math.max(...admittedViews(seen).map((one) => one.handover?.pttlMs ?? -1));
    if (freeMs > 0) this.awaitLeaseEnd(seen, freeMs);
    else if (handOverMs >= 0) this.probeAfter(handOverMs + 1);
    this.tails.proven.advance();
    this.tails.chooseSource(seen);
    this.options.onProbe(seen, seen.at);
    if (this.active && this.life === life) this.rest(seen);
  }

  private pollLater(): void {
    const { clock, random, pollMs, pollJitterMs } = this.options;
    this.cancelPoll();
    this.cancelPoll = clock.after(pollMs + random.unit() * pollJitterMs, () => this.probeNow('routine'));
  }

  /** The watch of the lease takes the place of polls, once every node that counts is followed. */
  private rest(seen: ProbeResult): void {
    this.tails.showConfigurations();
    if (!this.tails.agreeWith(seen) || !this.watch.start(seen)) return;
    this.cancelPoll();
    this.cancelLease();
  }

  /**
   * Probes just before the lease can end, when its holder has given up by its own clock. Those answers still hold at
   * the end of the lease, so the promotion need not wait for one more probe.
   */
  private awaitLeaseEnd(seen: ProbeResult, freeMs: number): void {
    const { clock, schedule, blockTimeMs, onProbe } = this.options;
    const { beforeExpiryMs } = schedule.times;
    const endsAt = clock.now() + freeMs + 1;
    if (this.standbyTurnMs() > 0) return this.probeAfter(freeMs + 1);
    if (freeMs <= beforeExpiryMs)
      return this.armAt(endsAt, () => {
        onProbe(seen, clock.now());
        this.probeNow();
      });
    this.arm(freeMs + 1 - beforeExpiryMs, () => {
      if (freeMs > blockTimeMs || !this.showsGoneLeader(seen)) return this.probeNow();
      // A process that is gone has renewed nothing since, so its lanes need not all be probed again.
      this.arm(endsAt - clock.now(), () => {
        this.pollLater();
        onProbe(seen, clock.now() + 1); // a timer may fire a moment early
      });
    });
  }

  private showsGoneLeader(seen: ProbeResult): boolean {
    const { schedule, membership } = this.options;
    const leader = leaderOf(seen, membership.quorum);
    const usable = this.lastProbe === seen && admittedViews(seen).length >= membership.quorum;
    return usable && leader !== null && schedule.isGone(leader.id);
  }

  private lockWent(): void {
    const freed = this.lastProbe && this.hints.applyTo(this.lastProbe, this.tails.highestEpoch);
    this.hints.forget();
    const named = freed !== null && admittedViews(freed).some(({ handover }) => handover?.to === this.options.id);
    if (!named && this.standbyTurnMs() > 0) return this.probeLater();
    // Gathered blocks come with the probe, in one round trip. A promotion would need two to adopt them.
    if (freed && !this.tails.gathering.pauses) this.options.onProbe(freed, freed.at);
    this.probeNow();
  }

  private probeLater(): void {
    this.watch.stop();
    // A probe that is under way may have missed it, so this timer is not the lease's.
    this.options.clock.after(this.options.schedule.times.standbyMs, () => void this.probeAsStandby());
  }

  /** A busy host reads the lease first, at a tenth of a probe's cost. If the lane is taken, the probe can wait. */
  private async probeAsStandby(): Promise<void> {
    const { schedule, urgent, membership } = this.options;
    if (!this.active || urgent() || !schedule.isBusy()) return this.probeNow();
    const { lastProbe } = this;
    const seen = await askMembers({ script: 'read_lease' }, this.options, schedule.times.graceMs);
    const freeMs = untilFreeMs(seen, membership.quorum, 0);
    if (freeMs === 0) return this.probeNow();
    if (!this.active || this.lastProbe !== lastProbe) return;
    this.arm(freeMs + 1, () => void this.probeAsStandby());
    this.probeNow('routine');
  }

  private arm(ms: number, run: () => void): void {
    this.cancelLease();
    this.cancelLease = this.options.clock.after(Math.max(0, ms), run);
  }

  /** Runs at this time: never earlier, and hardly later. */
  private armAt(at: number, run: () => void): void {
    const { clock } = this.options;
    this.cancelLease();
    this.cancelLease = clock.at?.(at, run) ?? clock.after(Math.max(0, at - clock.now()), run);
  }
}

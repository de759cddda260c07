// How a settled follower watches a healthy leader (docs/PROTOCOL.md section 7). A thousand lanes cannot afford a probe
// each poll. So it reads the lease alone, shortly before the lease could end, and probes only when that shows something
// new. Nobody promotes on what is read here.
import {
  admittedViews,
  askMembers,
  longestLeaseMs,
  untilFreeMs,
  type Members,
  type ProbeResult,
} from '../../nodes/probe.js';
import type { Random } from '../../ports/ports.js';
import { leaseState, type CallResult, type Height, type NodeReply, type NodeView } from '../../protocol/types.js';
import type { Schedule } from '../../ports/schedule.js';
import { TIMES } from '../../timings/times.js';

type Lease = CallResult['read_lease'];

export interface LeaseWatchOptions extends Members {
  schedule: Schedule;
  blockTimeMs: number;
  ttlMs: number;
  random: Random;
  head(): { height: Height };
  /** False when something in this process calls for probes. */
  isSettled(): boolean;
  /** A submission waits here for a leader, or for its answer. */
  urgent(): boolean;
  /** The watch is over. Unless it is renewed, the lease ends at `freeAt`. `changed`: a probe is useful before that. */
  wake(freeAt: number, changed: boolean): void;
}

/** The interval, in leases, at which a process that is not next in line reads the lease, unless a submission waits. */
const STANDBY_LEASES = 3;

interface Watch {
  /** Per node, what the probe showed. '' without an answer. */
  lines: string[];
  views: NodeView[];
  longestMs: number;
  until: number;
  freeAt: number;
  /** The store must have reached this height by the next reading. */
  head: Height;
  /** The nodes that are read one at a time, the next one first. Empty unless all members show one lock. */
  turns: number[];
}

export class LeaseWatch {
  private watch: Watch | null = null;
  private cancel: () => void = () => {};

  constructor(private readonly options: LeaseWatchOptions) {}

  get active(): boolean {
    return this.watch !== null;
  }

  /** False: the lane needs probes. */
  start(seen: ProbeResult): boolean {
    const { isSettled, ttlMs, random, membership } = this.options;
    const { settledProbeMs } = this.options.schedule.times;
    this.stop();
    if (settledProbeMs === 0 || !isSettled()) return false;
    const lines = seen.replies.map((reply) =>
      reply?.outcome === 'accepted'
        ? lineOf(reply.incarnation, { lock: reply.value.lock, state: leaseState(reply.value) })
        : '',
    );
    // Only a probe shows presence records and damage.
    const until = seen.at + settledProbeMs * (1 + random.unit());
    const views = admittedViews(seen);
    const members = lines.flatMap((_, node) => (membership.asks(node) ? node : []));
    const alike = views.length === members.length && views.every(({ lock }) => lock?.owner === views[0]!.lock?.owner);
    const longestMs = longestLeaseMs(seen, ttlMs);
    return this.goOn({ lines, until, views, longestMs, freeAt: 0, head: 0, turns: alike ? members : [] }, seen);
  }

  stop(): void {
    this.watch = null;
    this.cancel();
  }

  /** False: the lease may end before the next beat. */
  private goOn(watch: Watch, seen: ProbeResult<Pick<Lease, 'lock' | 'head'>>): boolean {
    const { membership, ttlMs } = this.options;
    const freeMs = Math.min(ttlMs, untilFreeMs(seen, membership.quorum, ttlMs));
    const heads = seen.replies.map((reply) => (reply?.outcome === 'accepted' ? reply.value.head : 0));
    watch.head = heads.sort((a, b) => b - a)[membership.quorum - 1] ?? 0;
    return this.waitFor(watch, seen.at, freeMs);
  }

  private waitFor(watch: Watch, readAt: number, freeMs: number): boolean {
    const { schedule, blockTimeMs } = this.options;
    watch.freeAt = readAt + freeMs;
    if (freeMs <= blockTimeMs + TIMES.leaseSlackMs) return false;
    this.watch = watch;
    // Halfway between two renewals. At a beat just before the leader's, each reading would find the shortest lease.
    this.cancel = schedule.tick(() => this.due(watch, readAt), freeMs - blockTimeMs / 2 - TIMES.leaseSlackMs);
    return true;
  }

  private due(watch: Watch, readAt: number): void {
    const { schedule, clock, ttlMs, isSettled, urgent, head } = this.options;
    const passes =
      clock.now() - readAt < STANDBY_LEASES * ttlMs &&
      head().height >= watch.head &&
      isSettled() &&
      !urgent() &&
      schedule.isStandby(watch.views);
    if (passes) this.cancel = schedule.beat(() => this.due(watch, readAt));
    else if (watch.turns.length > 0) this.readOne(watch);
    else void this.read(watch);
  }

  /** One node is enough to show that nothing has changed. If it shows a change or answers late, all nodes are read. */
  private readOne(watch: Watch): void {
    const { nodes, nodeTimeoutMs, schedule, clock, ttlMs, blockTimeMs, head } = this.options;
    const node = watch.turns.shift()!;
    watch.turns.push(node);
    let late = false;
    this.cancel = schedule.tick(() => {
      late = true;
      void this.read(watch);
    }, blockTimeMs / 4);
    void nodes[node]!.call({ script: 'read_lease' }, nodeTimeoutMs).then((reply) => {
      if (late || this.watch !== watch) return;
      this.cancel();
      const at = clock.now();
      const same = reply.outcome === 'accepted' && reply.value.head <= head().height && !differs(watch, reply, node);
      const freeMs = same && !this.needsProbe(watch, at) ? Math.min(ttlMs, reply.value.lock?.pttlMs ?? 0) : 0;
      if (!this.waitFor(watch, at, freeMs)) void this.read(watch);
    });
  }

  private needsProbe(watch: Watch, at: number): boolean {
    const { isSettled, head } = this.options;
    return !isSettled() || at > watch.until || head().height < watch.head;
  }

  private async read(watch: Watch): Promise<void> {
    const seen = await askMembers({ script: 'read_lease' }, this.options, this.options.schedule.times.graceMs);
    if (this.watch !== watch) return;
    const changed = this.needsProbe(watch, seen.at) || seen.replies.some((reply, node) => differs(watch, reply, node));
    if (this.goOn(watch, seen) && !changed) return;
    this.stop();
    this.options.wake(watch.freeAt, changed);
  }
}

function differs({ lines, longestMs }: Watch, reply: NodeReply<Lease> | null, node: number): boolean {
  if (reply === null) return false;
  if (reply.outcome !== 'accepted') return lines[node] !== '';
  const pttlMs = reply.value.lock?.pttlMs ?? 0;
  return lines[node] !== lineOf(reply.incarnation, reply.value) || pttlMs < 0 || pttlMs > longestMs;
}

function lineOf(incarnation: string, { lock, state }: Omit<Lease, 'head'>): string {
  return `${incarnation} ${lock?.owner ?? ''} ${state}`;
}

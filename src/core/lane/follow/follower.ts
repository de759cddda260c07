// Following (docs/PROTOCOL.md section 7): tails every node, applies proven committed blocks in order, and reports when
// the lease has ended. The failure detector only decides who tries when (I9). A node counts only after it has shown
// that it is admitted. Its calls and its tail may reach two servers, so every answer of the tail must come from the
// memory that the probe has shown (I7).
import type { Clock, NodePort, Random } from '../../base/ports.js';
import { idBelow } from '../../format/block.js';
import { committedPrefix, type LedgerAnomaly } from '../../protocol/ledger.js';
import { parseConfiguration, type Configuration } from '../../protocol/configuration.js';
import type { Block, EntriesRead, Entry, Epoch, Hash, Height, NodeView } from '../../protocol/types.js';
import { URGENCIES, type Schedule, type Urgency } from '../../base/schedule.js';
import { pause } from '../../nodes/pause.js';
import { admittedViews, askMembers, leaderOf, untilFreeMs, type ProbeResult } from '../../nodes/probe.js';
import { Gathering } from './gathering.js';
import { LeaseWatch } from './lease-watch.js';
import { LockHints } from './lock-hints.js';
import { PayloadSource } from './payload-source.js';

export interface FollowerOptions {
  id: string;
  nodes: readonly NodePort[];
  /** The quorum of the members, and which of the nodes are members. */
  membership: { quorum: number; asks(node: number): boolean };
  ttlMs: number;
  blockTimeMs: number;
  nodeTimeoutMs: number;
  pollMs: number;
  pollJitterMs: number;
  /** Entries read from one node at a time. */
  readLimit: number;
  clock: Clock;
  random: Random;
  schedule: Schedule;
  /** True when another probe would change nothing that this sequencer says or does. */
  isSettled(): boolean;
  /** True while a submission waits here for a leader. */
  urgent(): boolean;
  /** True while a reader takes the blocks of this sequencer as they come. */
  isRead(): boolean;
  /** Whether this memory of the node is the one that the configuration names (I13). */
  counts(node: number, incarnation: string): boolean;
  /** The local store's head. */
  head(): { height: Height; hash: Hash };
  /** False while the store must not take blocks. The next probe asks again. */
  mayApply(): boolean;
  /** Takes the next committed block; resolves when more may come (back-pressure). */
  apply(block: Block, epoch: Epoch): Promise<void> | undefined;
  /**
   * Called after every probe: the orchestrator decides whether to promote. `at` is the time at which the locks are
   * judged: they have run on since the probe.
   */
  onProbe(seen: ProbeResult, at: number): void;
  /** A node that counts has shown its configuration. Called before blocks of that term are applied. */
  onConfiguration?(configuration: Configuration | null): void;
  onAnomaly(anomaly: LedgerAnomaly): void;
  /** Entries that are not what their hashes say, on a node that counts. */
  onDamaged(node: number, incarnation: string, why: string): void;
  /** Reads of a node are cut off. Called once, and again only after a read has succeeded. */
  onCut(node: number, why: string): void;
  /** A bug, or a store that failed: following cannot go on. */
  onFailure(error: unknown): void;
}

interface View {
  admitted: boolean;
  incarnation: string;
  generation: number;
  entries: Map<string, Entry>;
  lastId: string;
  /** Of the entries read here. */
  highestEpoch: Epoch;
  /** Answers of the tail in a row that came from another memory than the probe has shown. */
  strange: number;
  /** The configuration that the node showed last. Null: it has shown none. */
  configuration: Configuration | null;
  /**
   * When the node showed it, entries up to this epoch were on it already. Entries of a later epoch do not count yet.
   */
  shownEpoch: Epoch;
  /** The node is being asked for it. */
  asking: boolean;
  /** Whether the cut-off reads have been reported. */
  cut: boolean;
  /** Counts the tail loops. Only the newest one goes on. */
  reader: number;
  /** The tail is in a read that outlasts a poll. */
  rests: boolean;
  /** Wakes the tail loop when the view changed. */
  changed: () => void;
}

export class Follower {
  private active = false;
  private life = 0;
  private views: View[] = [];
  private stopHints: (() => void)[] = [];
  private cancelPoll: () => void = () => {};
  private cancelLease: () => void = () => {};
  private probing: Promise<void> | null = null;
  private probeAgain = false;
  /** The probe that waits for its turn. */
  private queued: { urgency: Urgency; cancel(): void } | null = null;
  private applying = false;
  private applyAgain = false;
  private lastProbe: ProbeResult | null = null;
  private readonly gathering: Gathering;
  private readonly hints: LockHints;
  private readonly source: PayloadSource;
  private readonly watch: LeaseWatch;

  constructor(private readonly options: FollowerOptions) {
    this.gathering = new Gathering(options.clock);
    this.source = new PayloadSource(() => options.head().height);
    const follows = (node: number): boolean => this.views[node]?.admitted === true;
    this.hints = new LockHints({ ...options, follows, told: () => this.lockWent() });
    this.watch = new LeaseWatch({ ...options, wake: (freeAt, changed) => this.watchEnded(freeAt, changed) });
  }

  /** `standby`: another sequencer is expected to lead. */
  start(as?: 'standby'): void {
    if (this.active) return;
    this.active = true;
    this.life++;
    this.views = this.options.nodes.map(() => ({
      admitted: false,
      incarnation: '',
      generation: -1,
      entries: new Map(),
      lastId: '',
      highestEpoch: 0,
      strange: 0,
      configuration: null,
      shownEpoch: 0,
      asking: false,
      cut: false,
      reader: 0,
      rests: false,
      changed: () => {},
    }));
    this.lastProbe = null;
    this.source.reset();
    this.stopHints = this.options.nodes.map((node, i) =>
      node.onHint((hint) => {
        // A request may name a successor, which can then promote on the hints alone.
        if (hint === 'request') this.probeNow('routine');
        else this.hints.note(i, hint === 'released');
      }),
    );
    this.options.nodes.forEach((_, i) => void this.tail(i, this.life));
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
    this.gathering.end();
    for (const stop of this.stopHints) stop();
    for (const view of this.views) view.changed();
  }

  /** It follows, and every member has shown the memory that counts. */
  get followsAll(): boolean {
    return this.active && this.views.every((view, i) => view.admitted || !this.options.membership.asks(i));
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

  /**
   * A block as a node showed it, with its hash checked. It is kept until the store has a block of that height,
   * whichever sequencer leads.
   */
  seen(height: Height, hash: Hash): Block | undefined {
    for (const view of this.views) {
      for (const entry of view.entries.values()) {
        if (entry.height === height && entry.hash === hash && entry.data)
          return { height, hash, parent: entry.parent, timestamp: entry.timestamp, data: entry.data };
      }
    }
    return undefined;
  }

  /** Blocks that the store lacks are on their way, and the other nodes cannot prove them sooner. */
  isReceiving(seen: ProbeResult): boolean {
    const { nodes, membership, head } = this.options;
    const read = nodes.filter((_, i) => this.views[i]?.admitted && this.source.reads(i));
    const idle = read.filter((node) => !node.reading?.arriving).length;
    return idle < Math.min(read.length, membership.quorum) && seenHeads(seen, 0).head > head().height;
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
    if (this.gathering.end()) await Promise.resolve();
    if (!this.active) return;
    const { nodes, membership, schedule, ttlMs } = this.options;
    this.watch.stop();
    this.cancelPoll();
    // The connection generation is read before the probe. An answer over a newer connection counts only at the next
    // probe.
    const generations = nodes.map((node) => node.connectionGeneration);
    const epochs = this.views.map((view) => view.highestEpoch);
    const { life } = this;
    const seen = await askMembers({ script: 'inspect', brief: true }, this.options, schedule.times.graceMs);
    if (!this.active || this.life !== life) return;
    this.pollLater();
    seen.replies.forEach((reply, i) => {
      if (reply)
        this.noteAdmission(i, reply.outcome === 'accepted' ? reply.value : null, generations[i]!, epochs[i] ?? 0);
    });
    this.lastProbe = seen;
    this.hints.learn(seen);
    const freeMs = untilFreeMs(seen, membership.quorum, ttlMs);
    // If the named successor has just died, nobody else may promote until the hand-over expires.
    const handOverMs = Math.max(...admittedViews(seen).map((one) => one.handover?.pttlMs ?? -1));
    if (freeMs > 0) this.awaitLeaseEnd(seen, freeMs);
    else if (handOverMs >= 0) this.probeAfter(handOverMs + 1);
    this.advance();
    this.chooseSource(seen);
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
    const { nodes, counts } = this.options;
    this.views.forEach((view, i) => {
      if (view.admitted && view.highestEpoch > view.shownEpoch) void this.showConfiguration(i, view);
    });
    const followed = this.views.every((view, i) => {
      const reply = seen.replies[i];
      if (reply?.outcome !== 'accepted') return true;
      if (view.generation !== nodes[i]!.connectionGeneration) return false;
      return view.admitted === (reply.value.admission === 'admitted' && counts(i, reply.incarnation));
    });
    if (!followed || !this.watch.start(seen)) return;
    this.cancelPoll();
    this.cancelLease();
  }

  /** Far behind, the payloads come from one node: all of them over one link would take several times as long. */
  private chooseSource(seen: ProbeResult): void {
    const mine = this.options.head().height;
    const usable = this.views.map(({ admitted }, i) => {
      const reply = seen.replies[i];
      if (!admitted || reply?.outcome !== 'accepted' || reply.value.floor > mine) return null;
      return reply.value.head;
    });
    if (this.source.choose(usable)) for (const view of this.views) view.changed();
  }

  private noteAdmission(i: number, view: NodeView | null, generation: number, epoch: Epoch): void {
    const known = this.views[i];
    if (!known) return; // it was opened while the others were probed
    const admitted =
      view?.admission === 'admitted' &&
      this.options.nodes[i]!.connectionGeneration === generation &&
      this.options.counts(i, view.incarnation);
    if (view && (view.incarnation !== known.incarnation || generation !== known.generation)) {
      this.readAnew(i, known); // Another memory or connection: earlier entries prove nothing about it.
    } else if (view && view.head > Math.max(view.floor, this.options.head().height) && known.lastId !== '') {
      // A backfilled id may be lower than one that was superseded. So a head that should have been read, and was not,
      // is read again.
      const read = [...known.entries.values()];
      if (
        !read.some((entry) => entry.height === view.head && entry.hash === view.headHash) &&
        read.some((entry) => entry.height >= view.head)
      ) {
        this.readAnew(i, known);
      }
    }
    if (view) {
      known.incarnation = view.incarnation;
      known.generation = generation;
      known.configuration = parseConfiguration(view.config);
      if (admitted) this.options.onConfiguration?.(known.configuration);
      known.shownEpoch = Math.max(epoch, view.headEpoch);
    }
    if (known.admitted !== admitted) {
      known.admitted = admitted;
      known.changed();
    }
  }

  private readAnew(i: number, view: View): void {
    view.entries.clear();
    view.lastId = '';
    // The pending read asks from another position, and may block for minutes.
    if (view.rests) void this.tail(i, this.life);
  }

  /**
   * Entries of an epoch that this node has not shown before count only by the configuration that the node knows since
   * (I10): the term of that epoch may count by more members than this follower knows of.
   */
  private async showConfiguration(i: number, view: View): Promise<void> {
    if (view.asking) return;
    view.asking = true;
    const { nodes, nodeTimeoutMs } = this.options;
    const { connectionGeneration } = nodes[i]!;
    const epoch = view.highestEpoch;
    const reply = await nodes[i]!.call({ script: 'inspect', brief: true }, nodeTimeoutMs);
    view.asking = false;
    if (!this.active || this.views[i] !== view || reply.outcome !== 'accepted') return; // the next probe shows it
    this.noteAdmission(i, reply.value, connectionGeneration, epoch);
    this.advance();
    if (view.highestEpoch > view.shownEpoch) void this.showConfiguration(i, view);
  }

  private async tail(i: number, life: number): Promise<void> {
    const { nodes, readLimit, pollMs, clock } = this.options;
    const { tailMs } = this.options.schedule.times;
    const node = nodes[i]!;
    const view = this.views[i]!;
    const reader = ++view.reader;
    view.rests = false;
    const here = () => this.active && this.life === life && view.reader === reader;
    while (here()) {
      if (!view.admitted || view.entries.size >= readLimit || !this.source.reads(i)) {
        await this.viewChange(view, view.admitted ? pollMs : tailMs);
        this.forget(view);
        continue;
      }
      // Blocks that the store has got meanwhile, from other nodes or a peer, are not read again.
      if (view.lastId !== '' && Number(view.lastId.split('-', 1)[0]) < this.options.head().height) view.lastId = '';
      const after = view.lastId;
      // Only an empty read shows that a single source of payloads has run dry.
      const waitMs = nodes.every((_, at) => this.source.reads(at)) ? tailMs : Math.min(pollMs, tailMs);
      view.rests = waitMs > pollMs;
      const reply = await node.tail(after || idBelow(this.options.head().height + 1), waitMs, readLimit);
      if (!here()) return;
      view.rests = false;
      if (reply.outcome !== 'accepted') {
        this.source.failed(i);
        this.tellCut(i, view);
        // A read that is cut off again and again must not open a new connection for each attempt.
        const pauseMs = node.reading?.pauseMs ?? 0;
        if (pauseMs > 0) await pause(clock, pauseMs);
        if (!here()) return;
      } else if (reply.value.lastId === '') this.source.failed(i);
      if (node.connectionGeneration !== view.generation) {
        view.admitted = false; // The connection was lost meanwhile. Only a new probe can tell which memory this is.
        this.probeNow('routine');
        continue;
      }
      if (reply.outcome !== 'accepted') {
        await this.viewChange(view, pollMs);
        continue;
      }
      if (reply.incarnation !== view.incarnation) {
        // Re-admitted, restarted, or another server. None of its entries count until a probe shows the same memory
        // again.
        view.admitted = false;
        if (this.watch.active && view.strange > 0) this.probeAfter(pollMs);
        view.entries.clear();
        view.lastId = '';
        // When the answers disagree time after time, the next poll is early enough.
        if (view.strange++ === 0) this.probeNow('routine');
        else await this.viewChange(view, pollMs);
        continue;
      }
      view.strange = 0;
      if (reply.value.lastId === '') continue;
      if (view.lastId === after) view.lastId = reply.value.lastId; // otherwise it was sent back to the start meanwhile
      this.takeEntries(i, view, reply.value);
      const gathered = this.gather(reply.value.entries);
      if (gathered) await gathered;
    }
  }

  /** Undefined when the next read is due now: the node has more, or somebody waits here for what comes. */
  private gather(entries: readonly Entry[]): Promise<void> | undefined {
    const { readLimit, urgent, isRead } = this.options;
    const newest = entries.at(-1);
    if (!newest || !this.lastProbe || entries.length >= readLimit || urgent() || isRead()) return undefined;
    const retained = Math.min(...admittedViews(this.lastProbe).map(({ head, floor }) => head - floor));
    return this.gathering.afterRead(newest.height, retained);
  }

  private takeEntries(i: number, view: View, { entries, damaged: [bad] }: EntriesRead): void {
    if (bad) this.options.onDamaged(i, view.incarnation, `${bad.id}: ${bad.why}`);
    for (const entry of entries) {
      view.entries.set(`${entry.height}-${entry.epoch}`, entry);
      view.highestEpoch = Math.max(view.highestEpoch, entry.epoch);
    }
    // A new epoch: one probe shows the configuration of every node, and who leads now.
    if (view.highestEpoch > view.shownEpoch && !this.probing) this.probeNow('routine');
    this.advance();
  }

  private tellCut(i: number, view: View): void {
    const trouble = this.options.nodes[i]!.reading?.trouble ?? '';
    if (trouble !== '' && !view.cut) this.options.onCut(i, trouble);
    view.cut = trouble !== '';
  }

  /** Applies every proven block, one at a time, so that back-pressure holds. */
  private advance(): void {
    // Entries may come between the last turn of the loop and its end. A settled follower has no poll to apply them.
    this.applyAgain = this.applying;
    if (this.applying) return;
    this.applying = true;
    this.applyAll()
      .finally(() => (this.applying = false))
      .then(() => this.applyAgain && this.advance())
      .catch((error: unknown) => this.options.onFailure(error));
  }

  private async applyAll(): Promise<void> {
    for (;;) {
      if (!this.active) return;
      const { nodes, head, membership } = this.options;
      for (const view of this.views) this.forget(view);
      if (this.source.caughtUp()) for (const view of this.views) view.changed();
      if (this.views.every(({ entries }) => entries.size === 0) || !this.options.mayApply()) return;
      const members = nodes.filter((_, i) => membership.asks(i)).length;
      const followed = this.views.map(({ admitted, incarnation, configuration, shownEpoch, entries }, i) => ({
        id: nodes[i]!.id,
        admitted: admitted && membership.asks(i),
        entries: [...entries.values()].filter(({ epoch }) => epoch <= shownEpoch),
        shown: configuration && { configuration, incarnation, epoch: shownEpoch },
      }));
      const { committed, anomalies } = committedPrefix(followed, members, head());
      for (const next of committed) {
        // A peer delivered it while this loop waited for room. Compute the proven blocks again.
        if (next.height !== head().height + 1) break;
        const entry = this.entryOf(next.height, next.hash);
        if (!entry?.data) return;
        const { height, hash, parent, timestamp, data } = entry;
        const applied = this.options.apply({ height, hash, parent, timestamp, data }, next.epoch);
        if (applied) await applied;
        if (!this.active) return;
      }
      if (committed.length === 0) {
        for (const anomaly of anomalies) this.options.onAnomaly(anomaly);
        return;
      }
    }
  }

  private entryOf(height: Height, hash: Hash): Entry | undefined {
    for (const view of this.views) {
      if (!view.admitted) continue;
      for (const entry of view.entries.values()) if (entry.height === height && entry.hash === hash) return entry;
    }
    return undefined;
  }

  private forget(view: View): void {
    const { height } = this.options.head();
    let removed = false;
    for (const [id, entry] of view.entries) {
      if (entry.height <= height) {
        view.entries.delete(id);
        removed = true;
      }
    }
    if (removed) view.changed();
  }

  private viewChange(view: View, limitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const finish = () => {
        cancel();
        view.changed = () => {};
        resolve();
      };
      const cancel = this.options.clock.after(limitMs, finish);
      view.changed = finish;
    });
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
    const highestEpoch = Math.max(...this.views.map((view) => view.highestEpoch));
    const freed = this.lastProbe && this.hints.applyTo(this.lastProbe, highestEpoch);
    this.hints.forget();
    const named = freed !== null && admittedViews(freed).some(({ handover }) => handover?.to === this.options.id);
    if (!named && this.standbyTurnMs() > 0) return this.probeLater();
    // Gathered blocks come with the probe, in one round trip. A promotion would need two to adopt them.
    if (freed && !this.gathering.pauses) this.options.onProbe(freed, freed.at);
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

/**
 * The greatest head among admitted nodes that answered. Also the lowest floor of those that hold more than `mine`: 0
 * when no node does.
 */
export function seenHeads(seen: ProbeResult, mine: Height): { head: Height; floor: Height } {
  let head = 0;
  let floor = Infinity;
  for (const view of admittedViews(seen)) {
    head = Math.max(head, view.head);
    // A node that lags shows a low floor, but no block that could be fetched from it.
    if (view.head > mine) floor = Math.min(floor, view.floor);
  }
  return { head, floor: floor === Infinity ? 0 : floor };
}

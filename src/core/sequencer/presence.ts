// Presence records say which sequencers exist, not which one leads (docs/PROTOCOL.md section 2). They also give the
// order in which equally eligible followers try to promote.
import { tellAll } from '../nodes/ask-all.js';
import type { Timing } from '../config.js';
import { BY_PROCESS, type FleetShare } from '../fleet-share.js';
import type { Clock, NodePort } from '../ports.js';
import type { Height, Presence } from '../protocol/types.js';
import type { ProbeResult } from '../nodes/probe.js';
import type { HeardTime } from './lead/chain-time.js';
import type { MemoryFact } from './lead/retention.js';
import { LAST_WORD_LENGTH, LAST_WORD_TTL_MS } from '../last-word.js';
import { recordChange } from '../nodes/audit-record.js';

/** A new role is announced this much later, so that the announcement does not delay the first block of a term. */
const SOON_MS = 30;
/** In a fleet it waits for that block, which would be news again. */
const FLEET_SOON_MS = 150;
/**
 * In a fleet, a record without news is written again after one to two times this long, so that the lanes do not all
 * write at once. It lives by the record of its process.
 */
const REWRITE_MS = 90_000;
/** How often a quiet lane checks for news that nobody has told it of. */
const IDLE_CHECK_MS = 5000;
const KEPT_MS = 600_000;

export interface PresencesOptions {
  nodes(): readonly NodePort[];
  clock: Clock;
  timing: Timing;
  presence(): Omit<Presence, 'pttlMs'>;
  /**
   * In a process of many lanes. `news`: values that change when the record must be written again. `spread`: a random
   * number below 1.
   */
  fleet?: { share: FleetShare; spread: number; news(): readonly unknown[] };
  /** Gets the memory figures of the nodes that took a record. */
  onMemory(facts: MemoryFact[], askedAt: Height): void;
  /** What their clocks showed. */
  onTime(heard: HeardTime[]): void;
}

/** What a sequencer ends with. `epoch`: of its term, 0 when it did not lead. */
export interface OwnFailure {
  code: string;
  reason: string;
  epoch: number;
}

type InFleet = NonNullable<PresencesOptions['fleet']>;

export class Presences {
  private cancel: () => void = () => {};
  private stopped = false;
  private written = { news: [] as readonly unknown[], at: -Infinity };
  /** Announcements in a row that some node did not take. */
  private misses = 0;
  /** Until then an older record may arrive and replace a newer one: after a miss, and from a former process. */
  private doubtUntil = 0;
  private queued = false;
  private idle = false;

  constructor(private readonly options: PresencesOptions) {}

  start(): void {
    this.doubtUntil = this.options.clock.now() + IDLE_CHECK_MS;
    // In a fleet the first record waits for the first probe: others pass over a process that says it is not ready.
    if (this.options.fleet) this.awaitNews(this.options.fleet);
    else this.announceNow();
  }

  /** Announces at once and then every poll. It does not wait for answers: no rule depends on a presence record. */
  announceNow(): void {
    this.cancel();
    if (this.stopped) return;
    const { fleet, clock, timing } = this.options;
    if (fleet) return this.announceInTurn(fleet);
    void this.announce(this.ttlMs());
    this.cancel = clock.after(timing.pollMs, () => this.announceNow());
  }

  /** In a fleet: there may be news. */
  checkSoon(): void {
    const { fleet } = this.options;
    if (fleet && this.idle && !this.stopped) this.awaitNews(fleet);
  }

  private announceInTurn(fleet: InFleet): void {
    if (this.queued) return;
    this.queued = true;
    fleet.share.announce(async () => {
      this.queued = false;
      if (this.stopped) return;
      this.written = { news: fleet.news(), at: this.options.clock.now() };
      this.awaitNews(fleet);
      await new Promise<void>((resolve) => void this.announce(KEPT_MS, {}, resolve).then(resolve));
    }, this.written.at === -Infinity);
  }

  private awaitNews(fleet: InFleet): void {
    const { clock, timing } = this.options;
    const check = (): void => {
      const { news, at } = this.written;
      const dueMs =
        this.misses === 0 ? REWRITE_MS * (1 + fleet.spread) : Math.min(REWRITE_MS, timing.pollMs * 2 ** this.misses);
      const dueAt = Math.min(at + dueMs, at < this.doubtUntil ? this.doubtUntil : Infinity);
      if (clock.now() > dueAt || fleet.news().some((one, i) => one !== news[i])) this.announceNow();
      else {
        this.idle = this.misses === 0;
        this.cancel = fleet.share.beat(check, this.idle ? IDLE_CHECK_MS : timing.pollMs);
      }
    };
    this.idle = false;
    this.cancel();
    this.cancel = fleet.share.beat(check, timing.pollMs);
  }

  /** Announces a moment later, after the work that is under way. */
  announceSoon(): void {
    this.idle = false;
    this.cancel();
    if (!this.stopped)
      this.cancel = this.options.clock.after(this.options.fleet ? FLEET_SOON_MS : SOON_MS, () => this.announceNow());
  }

  /** Writes a last record, which expires soon. A failure stays in it, and goes into the audit stream. */
  async stop(failure: OwnFailure | null): Promise<void> {
    this.stopped = true;
    this.cancel();
    if (failure === null) return this.announce(this.ttlMs());
    const { nodes, presence, clock, timing } = this.options;
    const { code: kind, reason, epoch } = failure;
    const change = { what: 'failure', kind, reason, epoch: String(epoch), before: '', after: '', outcome: 'ended' };
    const { id, extra } = presence();
    await Promise.all([
      this.announce(LAST_WORD_TTL_MS, { lastWord: `${kind}: ${reason}`.slice(0, LAST_WORD_LENGTH) }),
      recordChange(nodes(), change, { by: id, host: extra['host'] ?? '', command: '' }, clock, timing.nodeTimeoutMs),
    ]);
  }

  /**
   * How many ready followers come before `id`: lower priority number first, then by id.
   * Only those that are there count: a priority is an order among them, and no wait of its own.
   */
  rank(seen: ProbeResult, id: string, priority: number): number {
    const ahead = new Set<string>();
    for (const reply of seen.replies) {
      if (reply?.outcome !== 'accepted') continue;
      for (const other of reply.value.sequencers) {
        if (other.id === id || other.role === 'leader' || other.role === 'stopping' || other.extra.ready !== 'yes')
          continue;
        const theirs = Number(other.extra.priority ?? 0);
        if (theirs < priority || (theirs === priority && other.id < id)) ahead.add(other.id);
      }
    }
    return ahead.size;
  }

  /** `onQuorum`: called when most nodes have taken the record. */
  private async announce(ttlMs: number, more: Record<string, string> = {}, onQuorum?: () => void): Promise<void> {
    const { timing, clock, fleet } = this.options;
    const nodes = this.options.nodes();
    fleet?.share.announcesOn(nodes);
    const said = this.options.presence();
    // A reader learns from it how old the record is: what is left of this time says when it was written.
    const presence = { ...said, extra: { ...said.extra, ...more, recordTtlMs: String(this.ttlMs()) } };
    if (fleet) presence.id += BY_PROCESS;
    const sentAt = clock.now();
    const times: HeardTime[] = [];
    const replies = await tellAll(nodes, async (node) => {
      const reply = await node.call({ script: 'announce', presence, ttlMs }, timing.nodeTimeoutMs);
      if (reply.outcome === 'accepted')
        times.push({ node: node.id, timeMs: reply.value.timeMs, sentAt, heardAt: clock.now() });
      if (times.length > nodes.length / 2) onQuorum?.();
      return reply;
    });
    const missed = this.misses > 0;
    this.misses = times.length === nodes.length ? 0 : this.misses + 1;
    if (this.misses === 0 && missed) this.doubtUntil = clock.now() + IDLE_CHECK_MS;
    this.options.onTime(times);
    this.options.onMemory(
      replies.flatMap((reply, i) => (reply.outcome === 'accepted' ? [{ node: nodes[i]!.id, ...reply.value }] : [])),
      presence.height,
    );
  }

  private ttlMs(): number {
    return Math.max(3000, 4 * this.options.timing.pollMs);
  }
}

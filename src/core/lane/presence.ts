// Presence records say which sequencers exist, not which one leads (docs/PROTOCOL.md section 2). A record is written
// when there is news, and again when the schedule says so.
import { presenceRecord, type Announcement, type SequencerFacts } from '../format/heartbeat/presence.js';
import { tellAll } from '../nodes/ask-all.js';
import { backoffMs } from '../protocol/backoff.js';
import type { Timing } from '../timings/config.js';
import { FORMAT_LEVEL } from '../format/versions/level.js';
import type { Clock, NodePort } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';
import type { Schedule } from '../ports/schedule.js';
import { TIMES } from '../timings/times.js';
import type { HeardTime } from './lead/chain-time.js';
import type { MemoryFact } from './lead/retention.js';
import { FINAL_RECORD_TTL_MS, lastWordOf } from '../format/heartbeat/final-record.js';
import { auditChange } from '../nodes/records/audit-record.js';

export interface PresencesOptions {
  nodes(): readonly NodePort[];
  clock: Clock;
  timing: Timing;
  presence(): Announcement<SequencerFacts>;
  /** What the nodes keep of the child's history beyond this record. */
  history?(): string | undefined;
  /** Whether the nodes are to make room for blocks without a second copy. */
  needsRoom?(): boolean;
  schedule: Schedule;
  /** A random number below 1, so that the lanes of a host do not all write at once. */
  spread: number;
  /** Values that change when the record must be written again. */
  news(): readonly unknown[];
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

export class Presences {
  private cancel: () => void = () => {};
  private cancelAwaited: (() => void) | null = null;
  private stopped = false;
  private written = { news: [] as readonly unknown[], at: -Infinity };
  /** Announcements in a row that some node did not take. */
  private misses = 0;
  /**
   * Until this time, a delayed older record may replace a newer one: after a missed write, or from a former process.
   */
  private doubtUntil = 0;
  private queued = false;
  private idle = false;

  constructor(private readonly options: PresencesOptions) {}

  start(): void {
    const { clock, schedule } = this.options;
    this.doubtUntil = clock.now() + TIMES.newsCheckMs;
    if (schedule.times.firstRecordMs === 0) this.announceInTurn();
    else this.checkAfter(schedule.times.firstRecordMs);
  }

  /** There may be news. */
  checkSoon(): void {
    if (this.idle) this.checkAfter(this.options.timing.pollMs);
  }

  /**
   * There is news that other sequencers wait for. It is written within a poll, and does not wait for the lane's beat,
   * which in a fleet comes up to a block time later.
   */
  announceWithinPoll(): void {
    const { schedule, timing } = this.options;
    if (this.stopped || this.written.at === -Infinity) return;
    this.cancelAwaited ??= schedule.tick(() => this.announceInTurn(), timing.pollMs);
  }

  /** Announces a moment later, after the work that is under way. */
  announceSoon(): void {
    const { clock, schedule } = this.options;
    this.idle = false;
    this.cancel();
    if (!this.stopped) this.cancel = clock.after(schedule.times.announceMs, () => this.announceInTurn());
  }

  /** Nothing waits for the answers: no rule depends on a presence record. */
  private announceInTurn(): void {
    const { clock, schedule, timing, news } = this.options;
    if (this.queued) return;
    this.queued = true;
    schedule.announce(async () => {
      this.queued = false;
      if (this.stopped) return;
      this.cancelAwaited?.();
      this.cancelAwaited = null;
      this.written = { news: news(), at: clock.now() };
      this.checkAfter(timing.pollMs);
      await new Promise<void>((resolve) => void this.announce(schedule.times.recordKeptMs, {}, resolve).then(resolve));
    }, this.written.at === -Infinity);
  }

  private checkAfter(ms: number): void {
    this.idle = false;
    this.cancel();
    if (!this.stopped) this.cancel = this.options.schedule.beat(() => this.check(), ms);
  }

  private check(): void {
    const { clock, timing, schedule, spread } = this.options;
    const { rewriteMs } = schedule.times;
    const { news, at } = this.written;
    const retry = { firstMs: 2 * timing.pollMs, mostMs: rewriteMs };
    const dueMs = this.misses === 0 ? rewriteMs * (1 + spread) : backoffMs(retry, this.misses);
    const dueAt = Math.min(at + dueMs, at < this.doubtUntil ? this.doubtUntil : Infinity);
    if (clock.now() > dueAt || this.options.news().some((one, i) => one !== news[i])) return this.announceInTurn();
    this.checkAfter(this.misses === 0 ? TIMES.newsCheckMs : timing.pollMs);
    this.idle = this.misses === 0;
  }

  /** Writes a last record, which expires soon. A failure stays in it, and goes into the audit stream. */
  async stop(failure: OwnFailure | null): Promise<void> {
    this.stopped = true;
    this.cancel();
    this.cancelAwaited?.();
    if (failure === null) return this.announce(this.options.schedule.times.recordTtlMs);
    const { nodes, presence, clock, timing } = this.options;
    const { code: kind, reason, epoch } = failure;
    const change = { what: 'failure', kind, epoch: String(epoch), before: '', after: '', outcome: 'ended' };
    const { id, facts } = presence();
    const operator = { by: id, host: facts.host ?? '', command: '' };
    await Promise.all([
      this.announce(FINAL_RECORD_TTL_MS, { lastWord: lastWordOf(kind, reason) }),
      auditChange({ nodes: nodes(), limitMs: timing.nodeTimeoutMs, clock, operator, reason }, change),
    ]);
  }

  /** `onQuorum`: called when most nodes have taken the record. */
  private async announce(ttlMs: number, more: SequencerFacts = {}, onQuorum?: () => void): Promise<void> {
    const { timing, clock, schedule } = this.options;
    const nodes = this.options.nodes();
    const said = this.options.presence();
    const facts = { ...said.facts, ...more, format: FORMAT_LEVEL, recordTtlMs: schedule.times.recordTtlMs };
    const presence = presenceRecord({ ...said, id: schedule.recordId(said.id, nodes), facts });
    const history = this.options.history?.();
    const needsRoom = this.options.needsRoom?.();
    const sentAt = clock.now();
    const times: HeardTime[] = [];
    const replies = await tellAll(nodes, async (node) => {
      const reply = await node.call({ script: 'announce', presence, ttlMs, history, needsRoom }, timing.nodeTimeoutMs);
      if (reply.outcome === 'accepted')
        times.push({ node: node.id, timeMs: reply.value.timeMs, sentAt, heardAt: clock.now() });
      if (times.length > nodes.length / 2) onQuorum?.();
      return reply;
    });
    const missed = this.misses > 0;
    this.misses = times.length === nodes.length ? 0 : this.misses + 1;
    if (this.misses === 0 && missed) this.doubtUntil = clock.now() + TIMES.newsCheckMs;
    this.options.onTime(times);
    this.options.onMemory(
      replies.flatMap((reply, i) => (reply.outcome === 'accepted' ? [{ node: nodes[i]!.id, ...reply.value }] : [])),
      presence.height,
    );
  }
}

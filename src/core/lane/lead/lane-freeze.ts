// Enforces a lane's freeze at its leader (docs/PROTOCOL.md, I19). It makes the inbox refuse new items, confirms the
// height at which the accepted ones are committed, and removes the freeze from the configuration when it expires.
import type { Clock, NodePort, SubmitOutcome } from '../../ports/ports.js';
import type { Cancel, Schedule } from '../../ports/schedule.js';
import { describeFreeze } from '../../format/node-records/describe-freeze.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import type { Freeze } from '../../protocol/freeze.js';
import type { Height } from '../../protocol/types.js';
import type { BlockBuilder } from './block-builder.js';
import type { ChainTime } from './chain-time.js';
import type { Inbox } from './inbox.js';
import type { TermDriver } from './term-driver.js';

/** A freeze is usually ended early, so callers must not sleep until it expires. */
const MAX_RETRY_AFTER_MS = 5000;
const EXPIRY_CHECK_MS = 1000;

interface LaneFreezeOptions {
  id: string;
  inbox: Inbox;
  clock: Clock;
  schedule: Schedule;
  timing: { nodeTimeoutMs: number };
}

interface LaneFreezeParts {
  blockBuilder: BlockBuilder;
  chainTime: ChainTime;
  membership: { nodes: readonly NodePort[] };
  presences: { announceWithinPoll(): void };
}

interface FrozenTerm {
  driver: TermDriver;
  freeze: Freeze;
  startHeight: Height;
  isConfirmed: boolean;
  hasExpired: boolean;
}

export class LaneFreeze {
  private term: FrozenTerm | undefined;
  /** Of the previous term of this leadership; 0 if there was none. */
  private lastEpoch = 0;
  /** Outlives a renewal, so that an extension reports the same height. */
  private height: Height | undefined;
  private cancelCheck: Cancel | undefined;

  constructor(
    private readonly options: LaneFreezeOptions,
    private readonly parts: LaneFreezeParts,
  ) {}

  get untilMs(): number | undefined {
    return this.term?.freeze.untilMs;
  }

  /** No submitted item commits above this height until the freeze ends. Undefined until this term is sure of that. */
  get confirmedHeight(): Height | undefined {
    return this.term?.isConfirmed ? this.height : undefined;
  }

  /** Must be called before the term accepts an item or builds a block. */
  onTermStarted(driver: TermDriver): void {
    const { inbox } = this.options;
    const { epoch, configuration, committed } = driver.state;
    const freeze = configuration?.settings.freeze;
    const isNextTerm = epoch === this.lastEpoch + 1;
    const previous = this.term;
    this.lastEpoch = epoch;
    this.cancelCheck?.();
    this.term = freeze && { driver, freeze, startHeight: committed.height, isConfirmed: false, hasExpired: false };
    if (!isNextTerm || !freeze) this.height = undefined;
    inbox.setFreeze(freeze && (() => this.refusal(freeze)));
    if (this.term) {
      // I19: the queue outlives a renewal, and another leader may have confirmed the freeze in between.
      if (!isNextTerm) inbox.refuseQueued(this.refusal(this.term.freeze));
      this.scheduleCheck(this.term, this.remainingMs(this.term.freeze));
    } else if (previous) {
      this.parts.presences.announceWithinPoll();
      if (previous.hasExpired) void this.auditExpiry(previous.freeze);
    }
  }

  onLeadershipEnded(): void {
    this.cancelCheck?.();
    this.term = this.height = undefined;
    this.lastEpoch = 0;
  }

  /** The block is committed and synced, and its items have their receipts. */
  onBlockSettled(height: Height): void {
    const { term } = this;
    // I19: until this term has committed a new block, a successor could still adopt the last one of an earlier term.
    if (!term || term.isConfirmed || height <= term.startHeight || this.options.inbox.status().items > 0) return;
    term.isConfirmed = true;
    this.height ??= height;
    this.parts.presences.announceWithinPoll();
  }

  private refusal(freeze: Freeze): SubmitOutcome {
    const retryAfterMs = Math.min(MAX_RETRY_AFTER_MS, this.remainingMs(freeze));
    return { outcome: 'refused', reason: 'frozen', why: describeFreeze({ ...freeze, by: '' }), retryAfterMs };
  }

  private remainingMs({ untilMs }: Freeze): number {
    const nowMs = this.parts.chainTime.steadyTime(this.options.clock.now());
    return nowMs === undefined ? Infinity : Math.max(0, Math.ceil(untilMs - nowMs));
  }

  private scheduleCheck(term: FrozenTerm, afterMs: number): void {
    const { clock, schedule } = this.options;
    this.cancelCheck = clock.after(Math.min(afterMs, EXPIRY_CHECK_MS), () => {
      const remainingMs = this.remainingMs(term.freeze);
      if (remainingMs > 0) return this.scheduleCheck(term, remainingMs);
      // The lanes of a fleet expire together, so their renewals are paced like re-admissions.
      schedule.regain(() => this.expire(term), true);
    });
  }

  private expire(term: FrozenTerm): void {
    if (this.term !== term) return;
    this.scheduleCheck(term, EXPIRY_CHECK_MS);
    // A pending change of the settings may be an extension, and ends this term in any case.
    if (term.driver.state.change?.change.kind === 'set') return;
    term.hasExpired = true;
    term.driver.change({ kind: 'set', settings: { freeze: null } }, -1);
    this.parts.blockBuilder.endRest();
  }

  private async auditExpiry(freeze: Freeze): Promise<void> {
    const { id, clock, timing } = this.options;
    const operator = { by: id, host: '', command: '' };
    await auditChange(
      { nodes: this.parts.membership.nodes, limitMs: timing.nodeTimeoutMs, clock, operator, reason: freeze.reason },
      { what: 'freeze ended', before: describeFreeze(freeze), after: 'not frozen', outcome: 'it expired' },
    );
  }
}

// Whether this sequencer may lead (docs/EXEC.md, "Unavailable"). The program, its `health` and its `produce` can each
// report an outage. `seq` keeps only the latest message, so the end of one outage must not hide another.
import { setTimeout as sleep } from 'node:timers/promises';

const HEALTH_INTERVAL_MS = 1000;
/** `seq` never asks an unavailable child again. This is long enough for a standby to take the lease. */
const PRODUCE_PAUSE_MS = 3000;

export class Availability {
  /** An old sequencer would end a child that sends these messages. */
  readonly isSupported = process.env['SEQUENCER_FEATURES']?.split(',').includes('availability') === true;
  /** What the program has said, by lane. The key undefined stands for all lanes, and the value for "available". */
  private readonly declared = new Map<string | undefined, string | undefined>();
  private readonly paused = new Map<string, { reason: string }>();
  private healthFailure: string | undefined;
  private isMonitoring = false;

  constructor(private readonly write: (line: string) => void) {}

  /** Without a lane, it concerns all lanes. Without a reason, they are available. */
  declare(lane: string | undefined, reason: string | undefined): void {
    if (lane === undefined) this.declared.clear();
    this.declared.set(lane, reason);
    this.report(lane);
  }

  /** Notes that `produce` was answered with `unavailable`, and ends that outage after a pause. */
  pause(lane: string, reason: string): void {
    const outage = { reason };
    this.paused.set(lane, outage);
    setTimeout(() => {
      if (this.paused.get(lane) !== outage) return;
      this.paused.delete(lane);
      this.report(lane);
    }, PRODUCE_PAUSE_MS).unref();
  }

  /** `seq` forgets the report for a lane when it closes the lane. */
  forget(lane: string): void {
    this.declared.delete(lane);
    this.paused.delete(lane);
  }

  /** Calls `health` until the process ends. Further calls do nothing. */
  async monitor(health: () => unknown): Promise<void> {
    if (this.isMonitoring) return;
    this.isMonitoring = true;
    for (;;) {
      const failure = await Promise.try(health).then(() => undefined, reasonOf);
      if (failure !== this.healthFailure) {
        this.healthFailure = failure;
        this.report(undefined);
      }
      await sleep(HEALTH_INTERVAL_MS, undefined, { ref: false });
    }
  }

  private report(lane: string | undefined): void {
    if (!this.isSupported) return;
    // A message without a lane replaces those of the single lanes.
    const lanes = lane === undefined ? new Set([lane, ...this.declared.keys(), ...this.paused.keys()]) : [lane];
    const messages = [...lanes].map((one) => {
      const reason = this.reasonFor(one);
      return JSON.stringify({ type: reason === undefined ? 'available' : 'unavailable', lane: one, reason });
    });
    this.write(`${messages.join('\n')}\n`);
  }

  private reasonFor(lane: string | undefined): string | undefined {
    const declared = this.declared.get(this.declared.has(lane) ? lane : undefined);
    return declared ?? this.healthFailure ?? (lane === undefined ? undefined : this.paused.get(lane)?.reason);
  }
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

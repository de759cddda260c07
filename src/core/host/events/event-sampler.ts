// Decides when a host evaluates which lane for the event log. The main lane is always evaluated. A named lane of a
// fleet is evaluated only after it has had work or trouble, and only a few are per round, so idle lanes cost nothing.
import type { SeqEvent } from '../../ports/events.js';
import type { HostLog } from '../../ports/log.js';
import type { Clock } from '../../ports/ports.js';
import { pause } from '../../base/pause.js';
import type { EventRecorder } from './event-recorder.js';

const ROUND_MS = 1000;
const MAX_LANES_PER_ROUND = 8;
/** For the findings of which the leader has no sign, such as those in a follower's heartbeat. */
const BUSY_LANES_PER_ROUND = 2;
const LANES_SCANNED_PER_ROUND = 50;

export interface EventSamplerOptions {
  clock: Clock;
  log: Pick<HostLog, 'line'>;
  /** The only lane of the host, or the default lane of a fleet. */
  mainLane: string;
  /** Undefined while the lane does not run here. */
  recorderOf(lane: string): EventRecorder | undefined;
}

export class EventSampler {
  /** The lanes with a sign of trouble. The one that has waited longest comes first. */
  private readonly due = new Set<string>();
  /** The lanes that have only had items. They have a queue of their own, so that trouble never waits behind them. */
  private readonly busy = new Set<string>();
  /** The lanes in which a node has come back, possibly without its data. */
  private readonly regained = new Set<string>();
  private round: string[] = [];
  private readonly running = new Set<string>();
  private unscanned: string[] = [];

  constructor(private readonly options: EventSamplerOptions) {}

  /** Runs on the commit path, so it only marks the lane. */
  observe(name: string, event: SeqEvent): void {
    if (event.type === 'proposed' && event.items > 0) this.busy.add(name);
    else if (mayChangeFindings(event)) this.due.add(name);
    else if (event.type === 'started') this.running.add(name);
    else if (event.type === 'stopped') this.running.delete(name);
    else if (event.type === 'node' && (event.state === 'claimed' || event.state === 'admitted'))
      this.regained.add(name);
  }

  async run(over: AbortSignal): Promise<void> {
    const { clock, log } = this.options;
    for (;;) {
      await pause(clock, ROUND_MS, over);
      if (over.aborted) return;
      // No failure of the diagnosis may stop a lane that commits.
      await this.runRound().catch((error: unknown) =>
        log.line('warn', `the timeline of seq history could not be updated (${String(error)})`, {}, 'event log'),
      );
    }
  }

  private async runRound(): Promise<void> {
    const { mainLane, recorderOf } = this.options;
    for (const name of this.regained) {
      this.regained.delete(name);
      if (recorderOf(name)?.planRefill()) this.due.add(name);
    }
    this.markUnhealthy();
    const unconfirmed = this.round.filter((name) => recorderOf(name)?.hasUnconfirmed);
    const busy = [...this.busy].slice(0, BUSY_LANES_PER_ROUND);
    this.round = [...new Set([mainLane, ...unconfirmed, ...busy, ...this.due])].slice(0, MAX_LANES_PER_ROUND);
    await Promise.all(this.round.map((name) => this.sample(name)));
  }

  /** A lane that is slow, or that stays without a leader, emits no event. */
  private markUnhealthy(): void {
    const { recorderOf } = this.options;
    if (this.unscanned.length === 0) this.unscanned = [...this.running];
    for (const name of this.unscanned.splice(-LANES_SCANNED_PER_ROUND))
      if (recorderOf(name)?.looksUnhealthy) this.due.add(name);
  }

  private async sample(name: string): Promise<void> {
    const recorder = this.options.recorderOf(name);
    this.due.delete(name);
    this.busy.delete(name);
    await recorder?.sample();
    if (recorder?.isSettled === false) this.due.add(name);
  }
}

function mayChangeFindings(event: SeqEvent): boolean {
  switch (event.type) {
    case 'leader-changed':
      return event.unplanned;
    case 'producer':
      return event.state === 'failed';
    case 'alarm':
    case 'store':
    case 'window':
      return true;
    default:
      return false;
  }
}

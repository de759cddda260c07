// Detects when a process that joins a fleet has caught up on all its lanes. A single lane is ready much earlier, but a
// lane that is handed over then would queue behind the others and have no leader for a second or more.
import type { MoverOptions } from './mover.js';

export interface StartOptions extends Pick<MoverOptions, 'clock' | 'timing' | 'lanes'> {
  /** The share of the time since the last call in which the event loop had work, 0 to 1. */
  utilization?(): number;
}

const CALM = { utilization: 0.85, polls: 2 };
/** After this many leases a process gets its share even if it is still busy: the others may be busier. */
const MOST_LEASES = 20;

export class Start {
  isOver: boolean;
  private calmPolls = 0;
  private readonly endsAt: number;

  constructor(private readonly options: StartOptions) {
    this.isOver = options.utilization === undefined;
    this.endsAt = options.clock.now() + MOST_LEASES * options.timing.ttlMs;
  }

  poll(): void {
    if (this.isOver) return;
    const { clock, lanes, utilization } = this.options;
    const calm = utilization!() <= CALM.utilization && [...lanes()].length > 0;
    this.calmPolls = calm ? this.calmPolls + 1 : 0;
    this.isOver = this.calmPolls >= CALM.polls || clock.now() >= this.endsAt;
  }
}

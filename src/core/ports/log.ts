// The port to the log of a sequencer (adapters/log).
import type { SeqEvent } from './events.js';

export type Level = 'debug' | 'info' | 'warn' | 'error' | 'fatal';

export interface HostLog {
  /** Every EmitEvent of the engine may be this function. */
  event(event: SeqEvent): void;
  /** For the sequencer of one lane among many in this process. Its end is not the end of the process. */
  laneEvent(lane: string, event: SeqEvent): void;
  /** `same`: repeats under this name are collapsed. */
  line(level: Level, message: string, fields?: Record<string, unknown>, same?: string): void;
}

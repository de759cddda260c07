// A source reads one lane or a fleet again and again. Nothing here changes the cluster.
import type { Clock } from '../../core/ports/ports.js';
import type { HeightComparison } from '../../core/compare/types.js';
import { pause } from '../../core/base/pause.js';
import type { Reading } from '../model/reading.js';
import type { Scope } from '../model/state.js';

export interface ReadRequest {
  /** Undefined selects the default of the source. */
  intervalMs: number | undefined;
  /** False while nobody looks at the newest blocks of a lane. */
  withEntries?: boolean;
  /** No reading follows, so this one must measure the rates by itself. */
  isOnly?: boolean;
}

/** Reads payloads, which happens only on request. Both methods throw a SeqError if the blocks cannot be read. */
export interface ChainReader {
  compare(height: number, signal: AbortSignal): Promise<HeightComparison>;
  /** A committed item with that key, or else a sentence on how far it was searched for. */
  findKey(key: string, signal: AbortSignal): Promise<{ height: number; index: number } | { notFound: string }>;
}

export interface Source {
  readonly scope: Scope;
  /** Undefined while there is no verdict yet. */
  read(request: ReadRequest): Promise<Reading | undefined>;
  /** The nodes that the current reading is waiting for. */
  readonly awaitedNodes?: readonly string[];
  /** A fleet has none. */
  readonly chain?: ChainReader | undefined;
  close?(): Promise<void>;
}

export interface Pace {
  clock: Clock;
  signal: AbortSignal;
  intervalMs: number | undefined;
  count: number | undefined;
}

export const DEFAULT_INTERVAL_MS = 1000;
/** A key waits while one batch of answers is evaluated. */
export const LANES_AT_ONCE = 32;

/** For output without a screen. Resolves when aborted, or after `count` readings. */
export async function eachReading(source: Source, pace: Pace, use: (reading: Reading) => Promise<void>): Promise<void> {
  const { clock, signal, intervalMs, count = Infinity } = pace;
  try {
    for (let taken = 1; !signal.aborted; taken += 1) {
      const reading = await source.read({ intervalMs, withEntries: false });
      if (reading && !signal.aborted) await use(reading);
      if (taken >= count) return;
      await pause(clock, reading?.intervalMs ?? DEFAULT_INTERVAL_MS, signal);
    }
  } finally {
    await source.close?.();
  }
}

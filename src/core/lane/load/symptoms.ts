// Decides which delays count as slow, and when a symptom is sustained (docs/MONITORING.md). Pure.
import type { Timing } from '../../timings/config.js';
import type { SustainedSymptom, Symptom } from '../../ports/load.js';

/** A symptom is sustained once it has affected 10 of the last 20 seconds, and ends after 6 seconds without it. */
const MIN_AFFECTED_SECONDS = 10;
const LOOKBACK_SECONDS = 20;
const CLEAR_AFTER_MS = 6000;
/** One observation counts for no more than this, so that a single long pause is not a sustained symptom. */
const MAX_OBSERVATION_MS = 3000;
/** No shorter delay is slow, however short the configured timings are. */
const MIN_SLOW_MS = 250;

export type Delay = Exclude<Symptom, 'busy' | 'unknown'>;

export function slowThresholdsMs({ blockTimeMs, nodeTimeoutMs }: Timing, eager: boolean): Record<Delay, number> {
  // Without --eager, callers expect to wait up to a block time.
  const expectedMs = eager ? 0 : blockTimeMs;
  return {
    cpu: MIN_SLOW_MS,
    disk: Math.max(MIN_SLOW_MS, expectedMs / 4),
    // A node timeout that fits the links is at least four round trips.
    nodes: Math.max(MIN_SLOW_MS, nodeTimeoutMs / 3),
    child: Math.max(MIN_SLOW_MS, (3 * expectedMs) / 4),
    queue: expectedMs + 1000,
    forward: 500,
  };
}

interface Episode {
  startedAt: number;
  lastAt: number;
  /** The affected seconds of the lookback, in order, each with its longest delay. */
  seconds: Map<number, number>;
  isSustained: boolean;
}

export class Symptoms<Name extends string = Symptom> {
  private readonly episodes = new Map<Name, Episode>();

  /** `affectedMs` is how long before `now` the symptom was present. */
  observe(symptom: Name, now: number, delayMs: number, affectedMs = delayMs): void {
    const from = now - Math.min(affectedMs, MAX_OBSERVATION_MS);
    this.expire(from);
    const episode: Episode = this.episodes.get(symptom) ?? {
      startedAt: from,
      lastAt: now,
      seconds: new Map(),
      isSustained: false,
    };
    this.episodes.set(symptom, episode);
    const { seconds } = episode;
    const last = Math.floor(now / 1000);
    for (let second = Math.floor(from / 1000); second <= last; second++)
      seconds.set(second, Math.max(seconds.get(second) ?? 0, delayMs));
    for (const second of seconds.keys()) if (second <= last - LOOKBACK_SECONDS) seconds.delete(second);
    episode.lastAt = now;
    // Half as many seconds keep it sustained, so that a finding does not flap at the threshold.
    episode.isSustained = seconds.size >= (episode.isSustained ? MIN_AFFECTED_SECONDS / 2 : MIN_AFFECTED_SECONDS);
  }

  sustained(now: number): Partial<Record<Name, SustainedSymptom>> {
    if (this.episodes.size === 0) return {};
    this.expire(now);
    const sustained: Partial<Record<Name, SustainedSymptom>> = {};
    for (const [symptom, { isSustained, startedAt, seconds }] of this.episodes) {
      if (!isSustained) continue;
      const latest = [...seconds.values()].slice(-MIN_AFFECTED_SECONDS / 2);
      sustained[symptom] = { forMs: Math.round(now - startedAt), delayMs: Math.round(Math.max(...latest)) };
    }
    return sustained;
  }

  private expire(now: number): void {
    for (const [symptom, { lastAt }] of this.episodes) if (now - lastAt > CLEAR_AFTER_MS) this.episodes.delete(symptom);
  }
}

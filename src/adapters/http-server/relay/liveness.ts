// Detects a hung or unreachable process while relayed requests wait for it. A follower learns of that from the lane's
// lease, which a relay does not watch. All requests to one process share one probe.
import { AdaptiveTimeout } from '../../../core/net/adaptive-timeout.js';

/** `misses`: how many probes in a row have failed. */
export type OnSilence = (misses: number) => void;

interface Watched {
  waiters: Set<OnSilence>;
  timeout: AdaptiveTimeout;
  /** The later of its last response and the start of the wait. */
  quietSince: number;
  usedAt: number;
  misses: number;
  isProbing: boolean;
}

const PROBE_INTERVAL_MS = 500;
const MIN_PROBE_TIMEOUT_MS = 1000;
const FORGET_AFTER_MS = 60_000;

export class Liveness {
  readonly #byUrl = new Map<string, Watched>();
  readonly #timer = setInterval(() => this.#probeQuiet(), PROBE_INTERVAL_MS / 2).unref();

  /** `probe` resolves with whether the process has responded. */
  constructor(private readonly probe: (url: string, timeoutMs: number) => Promise<boolean>) {}

  isSilent(url: string): boolean {
    const watched = this.#byUrl.get(url);
    if (watched === undefined || watched.misses === 0) return false;
    watched.usedAt = performance.now();
    return true;
  }

  /** Returns the function that ends the watch. */
  watch(url: string, onSilence: OnSilence): (hasResponded: boolean) => void {
    const watched = this.#byUrl.get(url) ?? this.#add(url);
    watched.usedAt = performance.now();
    if (watched.waiters.size === 0) watched.quietSince = watched.usedAt;
    watched.waiters.add(onSilence);
    return (hasResponded) => {
      watched.waiters.delete(onSilence);
      if (!hasResponded) return;
      watched.quietSince = performance.now();
      watched.misses = 0;
    };
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #add(url: string): Watched {
    const timeout = new AdaptiveTimeout(MIN_PROBE_TIMEOUT_MS);
    const watched = { waiters: new Set<OnSilence>(), timeout, quietSince: 0, usedAt: 0, misses: 0, isProbing: false };
    this.#byUrl.set(url, watched);
    return watched;
  }

  #probeQuiet(): void {
    const now = performance.now();
    for (const [url, watched] of this.#byUrl) {
      const { waiters, misses, usedAt, quietSince, isProbing } = watched;
      if (waiters.size === 0 && now - usedAt > FORGET_AFTER_MS) this.#byUrl.delete(url);
      else if (waiters.size + misses > 0 && !isProbing && now - quietSince >= PROBE_INTERVAL_MS)
        void this.#probeOne(url, watched);
    }
  }

  async #probeOne(url: string, watched: Watched): Promise<void> {
    const startedAt = performance.now();
    const timeoutMs = watched.timeout.ms;
    watched.isProbing = true;
    const hasResponded = await this.probe(url, timeoutMs);
    watched.isProbing = false;
    watched.quietSince = performance.now();
    watched.misses = hasResponded ? 0 : watched.misses + 1;
    if (hasResponded) return watched.timeout.answeredAfter(watched.quietSince - startedAt);
    watched.timeout.missed(timeoutMs);
    for (const onSilence of [...watched.waiters]) onSilence(watched.misses);
  }
}

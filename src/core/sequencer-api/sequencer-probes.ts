// Asks sequencers for their status, and tells a slow address from a dead one. A probe that misses its limit is reported
// as missed, but goes on. If its answer comes after all, it serves those who ask that address then, and the address's
// limit grows. A dead sequencer never answers, so its limit stays short.
import type { CallStep } from '../net/http-call.js';
import { endpointOf } from '../net/http-request.js';
import { askStatus, type SequencerAccess, type StatusAnswer } from './sequencer-client.js';

/** `askedAt`: when the request left that this answers, by `performance.now()`. */
export type SequencerProbeResult = StatusAnswer & { askedAt: number };

interface Address {
  /** The probes that have missed their limit and go on. */
  overdue: Set<AbortController>;
  waiting: Set<(late: SequencerProbeResult) => void>;
  /** Ends the overdue probes. */
  linger?: NodeJS.Timeout;
  answeredAt: number;
  /** Where a process of many lanes has sent the last probe. Behind a balancer, every second request may be lost. */
  laneUrl?: string | undefined;
}

const LONGEST_PROBE_MS = 30_000;
const MOST_OVERDUE = 3;
/** Overdue probes outlive the last question by this much, which is more than any caller pauses between two. */
const LINGER_MS = 1200;
/** A step may take this many times as long as the slowest step of the last answer. */
const MARGIN = 2;

export class SequencerProbes {
  readonly #addresses = new Map<string, Address>();
  /** By host: the lanes of one process are behind the same line. */
  readonly #stepMs = new Map<string, number>();

  /** The limit on each step of a call to this address: the lookup, the connection, TLS, the answer. */
  timeoutMsFor(url: string, leastMs: number): number {
    return Math.max(leastMs, Math.ceil(MARGIN * (this.#stepMs.get(hostOf(url)) ?? 0)));
  }

  /** When a status last came from this address, in time or not. */
  answeredAt(url: string): number {
    return this.#addresses.get(url)?.answeredAt ?? -Infinity;
  }

  /** Another request was answered after this time, so the line is no slower than that now. */
  noteRoundTrip(url: string, ms: number): void {
    const host = hostOf(url);
    if (ms < (this.#stepMs.get(host) ?? 0)) this.#stepMs.set(host, ms);
  }

  /** As `askStatus`, but the limit is on each step, and is at least `leastMs`. */
  ask(url: string, access: SequencerAccess, leastMs: number, signal?: AbortSignal): Promise<SequencerProbeResult> {
    const address = this.#addressOf(url);
    const limitMs = this.timeoutMsFor(url, leastMs);
    const stop = new AbortController();
    const steps = new Steps();
    clearTimeout(address.linger);
    return new Promise((resolve) => {
      let timer: NodeJS.Timeout | undefined;
      const finish = (answer: SequencerProbeResult): void => {
        if (!address.waiting.delete(finish)) return;
        clearTimeout(timer);
        signal?.removeEventListener('abort', giveUp);
        if (!address.overdue.has(stop)) stop.abort();
        if (address.waiting.size === 0 && address.overdue.size > 0)
          address.linger = setTimeout(() => abandon(address), signal?.aborted ? 0 : LINGER_MS).unref();
        resolve(answer);
      };
      const miss = (): void => {
        if (!address.waiting.has(finish)) return;
        if (address.overdue.size < MOST_OVERDUE) address.overdue.add(stop);
        if (steps.isReused) access.agents?.dropIdle();
        const why = steps.isConnected
          ? `${hostOf(url)} did not respond within ${limitMs} ms`
          : `connecting to ${hostOf(url)} took longer than ${limitMs} ms`;
        finish({ url, answered: false, why, timedOut: true, askedAt: steps.firstAt });
      };
      // Timers run before sockets are read. After this process was busy, what has arrived meanwhile is read first.
      const onLimit = (): void => {
        const due = timer;
        setImmediate(() => timer === due && miss());
      };
      const onStep = (step: CallStep): void => {
        steps.note(step);
        // An answer that trickles gets no new limit for each piece.
        if (step === 'received' || !address.waiting.has(finish)) return;
        clearTimeout(timer);
        timer = setTimeout(onLimit, limitMs);
      };
      const giveUp = (): void => stop.abort(signal!.reason);
      address.waiting.add(finish);
      if (signal?.aborted) giveUp();
      else signal?.addEventListener('abort', giveUp, { once: true });
      const onLaneAddress = (laneUrl: string): void => void (address.laneUrl = laneUrl);
      const hooked = { ...access, onStep, onLaneAddress };
      void askStatus(address.laneUrl ?? url, hooked, LONGEST_PROBE_MS, stop.signal).then((given) => {
        const isFromSequencer = given.answered || given.code !== undefined;
        const answer = { ...given, url: isFromSequencer ? given.url : url, askedAt: steps.firstAt };
        const wasOverdue = address.overdue.delete(stop);
        if (given.answered) address.answeredAt = performance.now();
        else if (isFromSequencer) address.laneUrl = undefined;
        if (isFromSequencer) this.#stepMs.set(hostOf(url), steps.slowestMs);
        if (wasOverdue && isFromSequencer) for (const take of [...address.waiting]) take(answer);
        finish(answer);
      });
    });
  }

  #addressOf(url: string): Address {
    return this.#addresses.getOrInsert(url, { overdue: new Set(), waiting: new Set(), answeredAt: -Infinity });
  }
}

/** How far one probe has got. Its time begins when it has a socket. */
class Steps {
  firstAt = Infinity;
  slowestMs = 0;
  isReused = false;
  isConnected = false;
  #lastAt = Infinity;

  note(step: CallStep): void {
    const now = performance.now();
    this.firstAt = Math.min(this.firstAt, now);
    this.slowestMs = Math.max(this.slowestMs, now - this.#lastAt);
    this.#lastAt = now;
    this.isReused ||= step === 'reused';
    this.isConnected = step !== 'connecting';
  }
}

function abandon({ overdue }: Address): void {
  for (const probe of overdue) probe.abort();
}

export function hostOf(url: string): string {
  const endpoint = endpointOf(url);
  return typeof endpoint === 'string' ? url : endpoint.host;
}

// The summary of recent load and latency that a sequencer publishes for one lane (docs/MONITORING.md). lane/load/
// measures it, and format/heartbeat/load-summary.ts encodes it for the heartbeat. No decision of the protocol depends
// on it.
import type { ErrorCode } from '../errors/error-codes.js';

/** The parts of an item's time from its arrival at the leader to its receipt. */
export const RECEIPT_STAGES = ['queue', 'child', 'nodes', 'disk'] as const;

/**
 * `receipt` and its stages are weighted by items, and only a leader has them. `sync` is one sync of the local store,
 * `forward` is a follower's wait for the leader's answer, and `result` is the wait for a result after the receipt.
 */
export const LATENCY_NAMES = ['receipt', ...RECEIPT_STAGES, 'sync', 'forward', 'result'] as const;
export type LatencyName = (typeof LATENCY_NAMES)[number];

interface Percentiles {
  p50Ms: number;
  p99Ms: number;
}

/** `busy` and `unknown` are the answers BUSY and OUTCOME_UNKNOWN. The other symptoms are delays. */
export const SYMPTOMS = ['cpu', 'disk', 'nodes', 'child', 'queue', 'forward', 'busy', 'unknown'] as const;
export type Symptom = (typeof SYMPTOMS)[number];

export interface SustainedSymptom {
  /** How long the symptom has lasted. */
  forMs: number;
  /** The longest of the latest delays. 0 for `busy` and `unknown`. */
  delayMs: number;
}

export const BOTTLENECKS = ['block-size', 'child', 'nodes', 'disk'] as const;
export type Bottleneck = (typeof BOTTLENECKS)[number];

export interface LoadSummary {
  /** The period that the rate, the percentiles and the counts cover. 0 for an idle lane of a fleet. */
  windowMs: number;
  /** Committed items. */
  itemsPerSecond: number;
  /** A latency without a sample in the window is absent. */
  latency: Partial<Record<LatencyName, Percentiles>>;
  /** Accepted items that have no receipt yet, in any stage. */
  waitingItems: number;
  oldestWaitingMs: number;
  /** Items that this sequencer got as a follower and has not answered yet, and the age of the oldest. */
  forwardingItems: number;
  oldestForwardingMs: number;
  /** The share of the window that the child process has spent on this lane's blocks. */
  childPercent: number;
  /** Items that this sequencer refused for any reason, and those among them that got BUSY. */
  refused: number;
  busy: number;
  /** The code of the latest refusal in the window. */
  refusedWith: string | null;
  /** Items that got OUTCOME_UNKNOWN. */
  unknown: number;
  /** The longest recent delay of the process's event loop. Null when it was not measured. */
  eventLoopDelayMs: number | null;
  sustained: Partial<Record<Symptom, SustainedSymptom>>;
  /** The nodes that are persistently slow to accept this sequencer's blocks. */
  slowNodes: readonly string[];
  /** What limits the throughput during a backlog. Null without a backlog, or when no single limit stands out. */
  bottleneck: Bottleneck | null;
  /** During a backlog or sustained BUSY, the caller that sent more than half of the unanswered items. */
  floodingCaller?: { name: string; percent: number } | undefined;
  /** Present while submissions fail or hang through a fault of the service, and no items are committed. */
  failingForMs?: number | undefined;
}

export const IDLE_LOAD: LoadSummary = {
  windowMs: 0,
  itemsPerSecond: 0,
  latency: {},
  waitingItems: 0,
  oldestWaitingMs: 0,
  forwardingItems: 0,
  oldestForwardingMs: 0,
  childPercent: 0,
  refused: 0,
  refusedWith: null,
  busy: 0,
  unknown: 0,
  eventLoopDelayMs: null,
  sustained: {},
  slowNodes: [],
  bottleneck: null,
};

/** A lane's load, as the HTTP server reads it and adds what only the server can see. */
export interface LoadApi {
  summary(): LoadSummary;
  /** Items wait long or fail, or a symptom is sustained. Far cheaper than a summary. */
  readonly hasProblem?: boolean;
  recordFailure(code: ErrorCode, items: number): void;
  /** A submission has failed after its caller had disconnected. */
  recordAbandoned?(code: ErrorCode, waitedMs: number): void;
  /** Returns the function that ends the submission. `caller` is '' when it is unknown. */
  beginSubmission(items: number, caller: string): () => void;
  recordWait(name: 'forward' | 'result', tookMs: number): void;
}

/** The delays of the event loop that all lanes of a process share. */
export interface EventLoopDelays {
  maxDelayMs(lastMs: number): number;
  /** For how much of the last `lastMs` the event loop did not run. */
  blockedMs(lastMs: number): number;
}

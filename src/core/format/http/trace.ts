// The question and the answer of `GET /v1/trace` (docs/HTTP.md), for the route and for `seq trace`.
import type { Received } from './bodies.js';

export type WantedItem = { key: string } | { height: number; index: number };

export type TraceAnswer = Received<'Trace'>;

/** One item of a submission. */
export type SubmittedItem = TraceAnswer['submissions'][number];

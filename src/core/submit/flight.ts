// One batch on its way to one sequencer. Its request may be given up at any time: a former leader may keep a request
// for long, and the keys make it safe to send the items again.
import type { RouteQuery } from '../format/http/routes.js';
import type { Batch } from './batch.js';
import type { Sequencers } from './sequencers.js';
import { MonitoredRequest, type RequestTiming } from './monitored-request.js';
import type { LaneStream } from './submission-streams.js';

export interface FlightOptions {
  url: string;
  query: RouteQuery<'submitAfter'>;
  /** The name by which a later batch refers to this one. */
  id: string;
  /** It is taken only behind the batch before it. */
  isConditional: boolean;
  timing: RequestTiming;
  stream: LaneStream | undefined;
}

export class Flight extends MonitoredRequest {
  /** The calls of the parts before this index have ended. */
  #firstLive = 0;

  constructor(
    sequencers: Sequencers,
    readonly batch: Batch,
    readonly options: FlightOptions,
  ) {
    const { url, query, isConditional, timing, stream } = options;
    const route = isConditional ? 'submitAfter' : 'submit';
    const contentType = 'application/x-ndjson';
    const { body, firstAttempt } = batch;
    super(sequencers, { url, route, query, body, contentType, timing, firstAttempt, stream });
  }

  /** True when every call with items in it has ended. */
  get isDeserted(): boolean {
    const { parts } = this.batch;
    while (parts[this.#firstLive]?.call.isOver) this.#firstLive += 1;
    return this.#firstLive === parts.length;
  }
}

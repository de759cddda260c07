// One batch on its way to one sequencer. Its request may be given up at any time: a former leader may keep a request
// for long, and the keys make it safe to send the items again.
import type { Batch } from './batch.js';
import type { Sequencers } from './sequencers.js';
import { WatchedPost, type PostTiming } from './watched-post.js';

export interface FlightOptions {
  url: string;
  path: string;
  /** The name by which a later batch refers to this one. */
  id: string;
  /** It is taken only behind the batch before it. */
  isConditional: boolean;
  timing: PostTiming;
}

const MAX_REPLY_BYTES = 32 * 1024 * 1024;

export class Flight extends WatchedPost {
  /** The calls of the parts before this index have ended. */
  #firstLive = 0;

  constructor(
    sequencers: Sequencers,
    readonly batch: Batch,
    readonly options: FlightOptions,
  ) {
    const { url, path, timing } = options;
    const contentType = 'application/x-ndjson';
    super(sequencers, { url, path, body: batch.body, contentType, maxReplyBytes: MAX_REPLY_BYTES, timing });
  }

  /** True when every call with items in it has ended. */
  get isDeserted(): boolean {
    const { parts } = this.batch;
    while (parts[this.#firstLive]?.call.isOver) this.#firstLive += 1;
    return this.#firstLive === parts.length;
  }
}

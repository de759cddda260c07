// One batch on its way to one sequencer. The attempt ends early when that sequencer stops answering or no longer
// leads: a former leader may keep a request for long, and the keys make it safe to send the items again.
import { httpCall, type HttpAnswer } from '../base/http-call.js';
import { askStatus, type SequencerAccess } from '../nodes/sequencer-client.js';
import type { Batch } from './batch.js';

export interface FlightTiming {
  statusMs: number;
  connectMs: number;
  /** One attempt at one batch. */
  attemptMs: number;
  /** How often the sequencer's status is read while an answer is awaited. */
  watchMs: number;
}

export interface FlightOptions {
  url: string;
  path: string;
  /** The name by which a later batch refers to this one. */
  id: string;
  /** It is taken only behind the batch before it. */
  isConditional: boolean;
  access: SequencerAccess;
  timing: FlightTiming;
}

const MAX_REPLY_BYTES = 32 * 1024 * 1024;
const HEADERS = { 'content-type': 'application/x-ndjson' };

export class Flight {
  readonly sentAt = performance.now();
  readonly #stop = new AbortController();
  readonly #answer: Promise<HttpAnswer>;
  /** The calls of the parts before this index have ended. */
  #firstLive = 0;

  constructor(
    readonly batch: Batch,
    readonly options: FlightOptions,
  ) {
    const { url, path, access, timing } = options;
    this.#answer = httpCall({
      url,
      path,
      method: 'POST',
      body: batch.body,
      headers: HEADERS,
      token: access.token,
      tls: access.tls,
      agents: access.agents,
      limitMs: timing.attemptMs,
      connectMs: timing.connectMs,
      maxReplyBytes: MAX_REPLY_BYTES,
      signal: this.#stop.signal,
    });
  }

  /** True when every call with items in it has ended. */
  get isDeserted(): boolean {
    const { parts } = this.batch;
    while (parts[this.#firstLive]?.call.isOver) this.#firstLive += 1;
    return this.#firstLive === parts.length;
  }

  cancel(why: string): void {
    this.#stop.abort(why);
  }

  /**
   * `leads`: the sequencer was the leader. A follower is not abandoned for not leading, because it forwards again by
   * itself.
   */
  async answer(leads: boolean): Promise<HttpAnswer> {
    const { url, access, timing } = this.options;
    let asking: AbortController | undefined;
    let silent = 0;
    const watch = async (): Promise<void> => {
      const { signal } = (asking = new AbortController());
      const said = await askStatus(url, access, timing.statusMs, signal);
      if (signal.aborted) return;
      silent = said.answered ? 0 : silent + 1;
      if (!said.answered && silent >= 2) this.cancel(`${url} does not answer any more: ${said.why}`);
      else if (said.answered && leads && said.status.role !== 'leader')
        this.cancel(`${said.status.id} no longer leads`);
      else timer.refresh();
    };
    const timer = setTimeout(() => void watch(), timing.watchMs);
    const answer = await this.#answer;
    clearTimeout(timer);
    asking?.abort();
    return answer;
  }
}

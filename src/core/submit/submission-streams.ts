// Keeps one submission stream to each sequencer, for all lanes of a caller. Whenever a stream cannot carry a batch, the
// caller sends it by POST. Where streams fail without an answer, as behind a proxy that refuses or swallows the
// upgrade, the next one is opened after a growing pause, and no batch waits for it.
import { MAX_STREAMED_BODY_BYTES } from '../format/http/frames.js';
import { endpointOf, type Endpoint } from '../net/http-request.js';
import { backoffMs } from '../protocol/backoff.js';
import { ClientStream, type StreamAccess, type StreamedExchange, type StreamRequest } from './client-stream.js';

const REOPEN_BACKOFF = { firstMs: 500, mostMs: 60_000 };
const LANE_IN_PATH = /\/lanes\/([^/%]+)$/;

/** The way from a lane's address to the stream of its process. */
export class LaneStream {
  constructor(
    private readonly slot: StreamSlot,
    private readonly lane: string | undefined,
    private readonly access: () => StreamAccess,
  ) {}

  /** Undefined: send the batch by POST. */
  send(request: StreamRequest): StreamedExchange | undefined {
    return request.body.length > MAX_STREAMED_BODY_BYTES
      ? undefined
      : this.slot.open(this.access())?.send(this.lane, request);
  }

  /**
   * This sequencer has answered a POST to the address after a failure. A balancer has then bound the stream to another
   * one, which may be the cause of that failure.
   */
  leaveUnlessAt(sequencerId: string): void {
    this.slot.leaveUnlessAt(sequencerId);
  }
}

export class SubmissionStreams {
  /** By the address of the process. */
  readonly #slots = new Map<string, StreamSlot>();

  /**
   * `url`: the address of a sequencer, or of one of its lanes. Undefined if it is invalid. `access` is called for each
   * batch, so that a rotated token is used at once.
   */
  forAddress(url: string, access: () => StreamAccess): LaneStream | undefined {
    const endpoint = endpointOf(url);
    if (typeof endpoint === 'string') return undefined;
    const basePath = endpoint.basePath.replace(LANE_IN_PATH, '');
    const slot = this.#slots.getOrInsertComputed(
      `${endpoint.userInfo ?? ''} ${endpoint.origin}${basePath}`,
      () => new StreamSlot({ ...endpoint, basePath }),
    );
    return new LaneStream(slot, LANE_IN_PATH.exec(endpoint.basePath)?.[1], access);
  }

  /** A later batch opens a new stream. */
  close(): void {
    for (const slot of this.#slots.values()) slot.close();
  }
}

class StreamSlot {
  #current: ClientStream | undefined;
  /** Also those that are retired, and still wait for answers. */
  readonly #streams = new Set<ClientStream>();
  /** Streams in a row that were of no use. */
  #failures = 0;
  #reopenAt = 0;

  constructor(private readonly endpoint: Endpoint) {}

  open(access: StreamAccess): ClientStream | undefined {
    // After a 429, only a POST can tell when the gateway lets requests through again.
    if (access.gateway?.isThrottling(this.endpoint.host)) return undefined;
    if (this.#current && this.#current.access.token !== access.token) this.#detach()?.retire();
    if (this.#current || performance.now() < this.#reopenAt) return this.#current;
    const onEnded = (stream: ClientStream): void => void this.#streams.delete(stream);
    this.#current = new ClientStream(this.endpoint, access, this.#failures === 0, this.#onRetired, onEnded);
    this.#streams.add(this.#current);
    return this.#current;
  }

  leaveUnlessAt(sequencerId: string): void {
    if ((this.#current?.peerId ?? sequencerId) === sequencerId) return;
    this.#detach()?.retire();
    this.#backOff();
  }

  close(): void {
    this.#detach();
    for (const stream of this.#streams) stream.end(`the connection to ${this.endpoint.host} was closed`);
  }

  readonly #onRetired = (stream: ClientStream): void => {
    if (stream !== this.#current) return;
    this.#detach();
    if (stream.hasAnswered) this.#failures = 0;
    else this.#backOff();
  };

  #detach(): ClientStream | undefined {
    const stream = this.#current;
    this.#current = undefined;
    return stream;
  }

  #backOff(): void {
    this.#reopenAt = performance.now() + backoffMs(REOPEN_BACKOFF, (this.#failures += 1));
  }
}

// The readings of one lane.
import { decodeBlockData, type BlockContent } from '../../core/format/items.js';
import type { Redact } from '../../core/inspect/report/history.js';
import { bounded } from '../../core/nodes/ask-all.js';
import { withTimeline } from '../model/event-log.js';
import { initialState, reduce } from '../model/lane.js';
import type { Judging, LaneState } from '../model/lane-state.js';
import { nextLaneReading, type Reading } from '../model/reading.js';
import { Poller, type Demand, type PollOptions } from './poller.js';
import { DEFAULT_INTERVAL_MS, type BlockAddress, type ReadRequest, type Source } from './source.js';

interface LaneOptions extends Omit<PollOptions, 'state' | 'dispatch' | 'demand' | 'onError'> {
  name: string;
  summarize: Judging;
  /** With this, the recorded timeline is read too. */
  redact?: Redact;
  disconnect?(): Promise<void>;
}

/** A payload can be megabytes, for which the timeout of a probe is too short. */
const BLOCK_TIMEOUT_MS = 5000;

export class LaneSource implements Source {
  readonly scope: string;
  private readonly poller: Poller;
  private state: LaneState;
  private reading: Reading | undefined;
  private demand: Demand = { newestEntries: true };
  /** A bug in the poller's background work, which the next reading throws. */
  private failure: unknown;

  constructor(private readonly options: LaneOptions) {
    const { name, nodes, summarize, clock } = options;
    this.scope = name;
    this.state = initialState({ nodes, summarize, at: clock.now(), wall: clock.wall() });
    this.poller = new Poller({
      ...options,
      state: () => this.state,
      dispatch: (input) => (this.state = reduce(this.state, input)),
      demand: () => this.demand,
      onError: (error) => (this.failure = error),
    });
  }

  async read({ intervalMs = DEFAULT_INTERVAL_MS, demand = this.demand }: ReadRequest): Promise<Reading | undefined> {
    const { poller, reading: before } = this;
    const { redact } = this.options;
    this.demand = demand;
    await (before ? poller.poll() : poller.first());
    if (this.failure) throw this.failure;
    const reading = nextLaneReading(before, this.state, intervalMs);
    if (reading && !before && redact) reading.log = withTimeline(reading.log, await poller.readTimeline(redact));
    this.reading = reading;
    return reading;
  }

  async readBlock({ node, height, hash }: BlockAddress): Promise<BlockContent | null> {
    const port = this.poller.nodes.find(({ id }) => id === node);
    if (port === undefined) return null;
    const timeoutMs = Math.max(BLOCK_TIMEOUT_MS, this.options.limitMs);
    const call = port.read({ from: height, to: height, limit: 1, data: true }, timeoutMs);
    const reply = await bounded(call, timeoutMs, this.options.clock);
    const data = reply.outcome === 'accepted' && reply.value.entries.find((entry) => entry.hash === hash)?.data;
    return data ? decodeBlockData(data) : null;
  }

  async close(): Promise<void> {
    this.poller.stop();
    await this.options.disconnect?.();
  }
}

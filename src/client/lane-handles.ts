// A handle holds only a name. All handles of a name use one session, which keeps their calls in order. The state of
// idle lanes is dropped beyond a limit, because an application may use a new lane for every match or order.
import { laneAddress } from '../core/format/heartbeat/process-lane.js';
import { MemoryShares } from '../core/submit/memory-shares.js';
import { Sequencers } from '../core/submit/sequencers.js';
import type { Transport } from '../core/submit/transport.js';
import { LaneCalls, type ClientParts } from './lane-calls.js';
import { processUrlsOf } from './lanes.js';
import type { LaneHandle } from './types.js';

/** As many lanes as applications may have open. */
const MAX_REMEMBERED_LANES = 5000;

export class LaneHandles {
  /** The least recently used first. */
  readonly #lanes = new Map<string, LaneCalls>();
  readonly #client: ClientParts;

  constructor(
    private readonly target: { urls: readonly string[]; cluster: string | undefined },
    private readonly transport: Transport,
    client: ClientParts,
    private readonly maxLanes = MAX_REMEMBERED_LANES,
  ) {
    this.#client = { ...client, shares: new MemoryShares() };
  }

  handle(name: string): LaneHandle {
    return {
      name,
      submit: (items, options) => this.#use(name).submit(items, options),
      submitEach: (items, options) => this.#use(name).submitEach(items, options),
      query: (query, options) => this.#use(name).query(query, options),
      follow: (options) => this.#use(name).follow(options),
      followItems: (options) => this.#use(name).followItems(options),
      head: (options) => this.#use(name).head(options),
      status: (options) => this.#use(name).status(options),
    };
  }

  interruptAll(reason: Error): void {
    for (const { session } of [...this.#lanes.values()]) session.interruptAll(reason);
  }

  #use(name: string): LaneCalls {
    const calls = this.#lanes.get(name) ?? this.#open(name);
    this.#lanes.delete(name);
    this.#lanes.set(name, calls);
    return calls;
  }

  #open(lane: string): LaneCalls {
    for (const [name, { session }] of this.#lanes) {
      if (this.#lanes.size < this.maxLanes) break;
      if (session.isIdle) this.#lanes.delete(name);
    }
    const urls = processUrlsOf(this.target.urls).map((url) => laneAddress(url, lane));
    const sequencers = new Sequencers({
      urls: () => Promise.resolve(urls),
      onlyThese: true,
      wanted: { cluster: this.target.cluster, lane },
      transport: this.transport,
      isHandle: true,
    });
    return new LaneCalls(urls, sequencers, this.#client);
  }
}

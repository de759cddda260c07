// Finds a source for each lane of a feed: this process, or another one. When a source fails, the lane continues at the
// next one. When all have failed, the lane is reported, and tried again later.
import { runsLane } from '../../../core/fleet/groups.js';
import { hasEnded, type LaneEntry } from '../../../core/fleet/entries.js';
import type { FleetDirectory } from '../../../core/host/directory.js';
import type { FollowedLane, LaneFailure, LaneListener } from './followed-lane.js';
import { hasEveryBlock, hasEveryItem } from './lane-end.js';
import { findRunning, LocalLanes, type LocalOptions } from './local-lanes.js';
import { chooseProblem, findEntryProblem } from './problems.js';
import { RelayedLanes, type RelayedOptions } from './relayed-lanes.js';

export interface SourceOptions extends Omit<LocalOptions & RelayedOptions, 'listener'> {
  fleet: FleetDirectory;
  /** `onFailure` gets each problem once, and the lane is tried again. */
  listener: LaneListener;
  /** A transient failure is reported after this time. */
  graceMs: number;
}

const LOCAL = '';
/** Each of these costs a reading of the registry, so a consumer's backlog of removed lanes is read in portions. */
const MAX_OPEN_REMOVED = 128;
const RETRY = { minMs: 100, maxMs: 10_000 };

export class LaneSources implements LaneListener {
  readonly #local: LocalLanes;
  readonly #relayed: RelayedLanes;
  readonly #waiting = new Set<FollowedLane>();
  /** The removed lanes that a source has, and those that wait to be among them. */
  readonly #openRemoved = new Set<FollowedLane>();
  readonly #queuedRemoved = new Set<FollowedLane>();
  readonly #id: string;
  #isClosed = false;
  #isConnectDue = false;

  constructor(private readonly options: SourceOptions) {
    this.#local = new LocalLanes({ ...options, listener: this });
    this.#relayed = new RelayedLanes({ ...options, listener: this });
    this.#id = options.directory.status().id;
  }

  add(lane: FollowedLane): void {
    this.#route(lane);
  }

  retryDue(): void {
    const now = performance.now();
    for (const lane of [...this.#waiting]) if (lane.retryAt <= now && this.#waiting.delete(lane)) this.#route(lane);
    this.#relayed.connect();
  }

  failCutOff(): void {
    this.#local.failCutOff();
  }

  close(): void {
    this.#isClosed = true;
    this.#local.close();
    this.#relayed.close();
  }

  onCurrent(lane: FollowedLane): void {
    lane.markHealthy();
    this.options.listener.onCurrent(lane);
  }

  onComplete(lane: FollowedLane): void {
    this.#openRemoved.delete(lane);
    this.options.listener.onComplete(lane);
    this.#openQueued();
  }

  onFailure(lane: FollowedLane, failure: LaneFailure): void {
    this.#openRemoved.delete(lane);
    // These are facts of the chain, which no other source would contradict.
    if (failure.code === 'CURSOR_LOST' || failure.code === 'BLOCK_UNREADABLE') this.#pause(lane, failure);
    else {
      lane.failures.set(lane.source, failure);
      this.#route(lane);
    }
    this.#openQueued();
  }

  #openQueued(): void {
    for (const next of this.#queuedRemoved) {
      if (this.#openRemoved.size >= MAX_OPEN_REMOVED) return;
      this.#queuedRemoved.delete(next);
      this.#route(next);
    }
  }

  #route(lane: FollowedLane): void {
    if (this.#isClosed) return;
    const { directory, fleet, listener, graceMs } = this.options;
    const entry = fleet.removals.get(lane.name) ?? directory.entries?.()?.get(lane.name);
    if (entry?.state === 'removed' && hasEveryBlock(lane, entry)) return listener.onComplete(lane);
    if (entry?.purge !== undefined && hasEveryItem(lane, entry)) return listener.onComplete(lane);
    const problem = findEntryProblem(lane, entry);
    if (problem || !entry) return this.#pause(lane, problem!);
    if (entry.state === 'removed' && this.#openRemoved.size >= MAX_OPEN_REMOVED)
      return void this.#queuedRemoved.add(lane);
    const waitedMs = performance.now() - (lane.waitingSince ??= performance.now());
    if (waitedMs < graceMs / 2 && this.#isAboutToChange(lane, entry)) return void this.#waiting.add(lane);
    const source = this.#findSource(lane, entry);
    if (source === undefined) {
      // A consumer of blocks also wants those without items, so it waits for a source.
      if (lane.position.kind === 'item' && hasEveryItem(lane, entry)) return listener.onComplete(lane);
      return this.#pause(lane, chooseProblem(entry, [...lane.failures.values()]));
    }
    lane.source = source;
    if (entry.state === 'removed') this.#openRemoved.add(lane);
    if (source === LOCAL) return this.#local.add(lane);
    this.#relayed.add(lane, source);
    this.#connectSoon();
  }

  /** A lane that is being removed, or is starting here, is cheaper to wait for than to look for elsewhere. */
  #isAboutToChange({ name, failures }: FollowedLane, entry: LaneEntry): boolean {
    const { directory, fleet } = this.options;
    if (entry.state !== 'open') return entry.state === 'closed';
    if (failures.size > 0 || entry.movingFrom !== undefined || directory.get(name) !== undefined) return false;
    return fleet.processes().some((one) => one.id === this.#id && runsLane(one, entry));
  }

  /** Lanes prefer the same processes, so that they share connections. Any store may have a removed lane. */
  #findSource({ name, failures }: FollowedLane, entry: LaneEntry): string | undefined {
    const { directory, fleet } = this.options;
    if (!failures.has(LOCAL) && (hasEnded(entry) || findRunning(directory, name))) return LOCAL;
    const urls = fleet
      .processes()
      .filter((one) => one.id !== this.#id && (hasEnded(entry) || runsLane(one, entry)))
      .map(({ record }) => record.url)
      .filter((url) => url !== '' && !failures.has(url));
    return urls.find((url) => !this.#relayed.isSuspect(url)) ?? urls[0];
  }

  #pause(lane: FollowedLane, problem: LaneFailure): void {
    const { listener, graceMs } = this.options;
    const now = performance.now();
    const waitedMs = now - (lane.waitingSince ??= now);
    lane.failures.clear();
    lane.retryAt = now + (problem.retryable ? Math.min(RETRY.maxMs, RETRY.minMs + waitedMs / 4) : RETRY.maxMs);
    this.#waiting.add(lane);
    if (lane.reported === problem.code || (problem.retryable && waitedMs < graceMs)) return;
    lane.reported = problem.code;
    listener.onFailure(lane, problem);
  }

  /** The lanes of one turn of the event loop share a request. */
  #connectSoon(): void {
    if (this.#isConnectDue) return;
    this.#isConnectDue = true;
    setImmediate(() => {
      this.#isConnectDue = false;
      if (!this.#isClosed) this.#relayed.connect();
    });
  }
}

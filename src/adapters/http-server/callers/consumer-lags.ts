// Samples the open feeds of consumers once per period, and finds the slowest. Pure.
import { byLag, type ConsumerRow } from '../../../core/format/heartbeat/host-reports.js';
import type { FeedProgress } from '../feed/feed.js';
import { perSecond } from './caller-rates.js';

const MAX_SLOWEST = 5;

export interface Consumer extends Pick<ConsumerRow, 'name' | 'address' | 'lane'> {
  progress(): FeedProgress;
}

/** A consumer with its latest sample. It is updated in place, because there is one for each feed and lane. */
interface Sample extends Consumer, Pick<ConsumerRow, 'lagBlocks' | 'lagMs'> {
  nextHeight: number;
  blocksInPeriod: number;
}

export class ConsumerLags {
  /** The feeds of one caller and lane, which share a row. No set is empty. */
  readonly #groups = new Map<string, Set<Sample>>();

  /** Returns the function that removes the consumer. */
  add({ name, address, lane, progress }: Consumer): () => void {
    const key = `${lane} ${name}`;
    const { nextHeight } = progress();
    const sample = { name, address, lane, progress, nextHeight, blocksInPeriod: 0, lagBlocks: 0, lagMs: 0 };
    const group = this.#groups.get(key) ?? new Set();
    this.#groups.set(key, group.add(sample));
    return () => {
      if (group.delete(sample) && group.size === 0) this.#groups.delete(key);
    };
  }

  endPeriod(periodMs: number, wallMs: number): ConsumerRow[] {
    let rows: ConsumerRow[] = [];
    for (const group of this.#groups.values()) {
      const slowest = sampleGroup(group, wallMs);
      if (rows.length === MAX_SLOWEST && byLag(rows.at(-1)!, slowest) <= 0) continue;
      const { name, address, lane, blocksInPeriod, lagBlocks, lagMs } = slowest;
      const blocksPerSecond = perSecond(blocksInPeriod, periodMs);
      rows.push({ name, address, lane, feeds: group.size, blocksPerSecond, lagBlocks, lagMs });
      rows = rows.sort(byLag).slice(0, MAX_SLOWEST);
    }
    return rows;
  }
}

/** Returns the slowest. */
function sampleGroup(group: ReadonlySet<Sample>, wallMs: number): Sample {
  let slowest: Sample | undefined;
  for (const sample of group) {
    const { nextHeight, lagBlocks, nextTimestamp } = sample.progress();
    const ageMs = nextTimestamp === undefined ? sample.lagMs : Math.max(0, wallMs - nextTimestamp);
    sample.lagMs = lagBlocks === 0 ? 0 : ageMs;
    sample.lagBlocks = lagBlocks;
    sample.blocksInPeriod = nextHeight - sample.nextHeight;
    sample.nextHeight = nextHeight;
    if (slowest === undefined || byLag(slowest, sample) > 0) slowest = sample;
  }
  return slowest!;
}

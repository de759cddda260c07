// Samples the open feeds of consumers once per period, and finds the slowest. Pure.
import { byLag, type ConsumerRow } from '../../../format/host-reports.js';
import type { FeedProgress } from '../feed.js';
import { perSecond } from './caller-rates.js';

const MAX_SLOWEST = 5;

export interface Consumer extends Pick<ConsumerRow, 'name' | 'address' | 'lane'> {
  progress(): FeedProgress;
}

export class ConsumerLags {
  /** With the previous sample of each. */
  readonly #consumers = new Map<Consumer, { nextHeight: number; lagMs: number }>();

  /** Returns the function that removes the consumer. */
  add(consumer: Consumer): () => void {
    this.#consumers.set(consumer, { nextHeight: consumer.progress().nextHeight, lagMs: 0 });
    return () => void this.#consumers.delete(consumer);
  }

  endPeriod(periodMs: number, wallMs: number): ConsumerRow[] {
    const rows = new Map<string, ConsumerRow>();
    for (const [{ name, address, lane, progress }, previous] of this.#consumers) {
      const { nextHeight, lagBlocks, nextTimestamp } = progress();
      const ageMs = nextTimestamp === undefined ? previous.lagMs : Math.max(0, wallMs - nextTimestamp);
      const lagMs = lagBlocks === 0 ? 0 : ageMs;
      const blocksPerSecond = perSecond(nextHeight - previous.nextHeight, periodMs);
      Object.assign(previous, { nextHeight, lagMs });
      const key = `${lane} ${name}`;
      const other = rows.get(key);
      const row = { name, address, lane, feeds: 1 + (other?.feeds ?? 0), blocksPerSecond, lagBlocks, lagMs };
      if (other !== undefined && byLag(other, row) <= 0) other.feeds = row.feeds;
      else rows.set(key, row);
    }
    return [...rows.values()].sort(byLag).slice(0, MAX_SLOWEST);
  }
}

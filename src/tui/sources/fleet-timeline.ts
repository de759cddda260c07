// The recent timeline of a fleet. Reading the logs of every lane would cost more than the rest of the screen, so it
// covers the servers' events, which are in the default lane, and the lanes that are worst at each reading.
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';
import { readRecentTimeline, RECENT_TIMELINE, type Redact } from '../../core/inspect/history/history.js';
import type { TimelineEntry } from '../../core/inspect/history/timeline.js';
import type { Overview } from '../../core/inspect/survey/overview.js';
import { openEntry, type LaneReader } from '../../core/inspect/survey/reader.js';
import { worstFirst } from '../../core/inspect/survey/whole.js';

const TIMELINE_LANES = 16;
const REFRESH_MS = 10_000;

export class FleetTimeline {
  private entries: TimelineEntry[] = [];
  private readAt = -Infinity;

  constructor(
    private readonly reader: LaneReader,
    private readonly clean: Redact,
  ) {}

  /** Newest first. The entries of a lane stay when it is no longer among the worst. */
  async read({ lanes }: Overview): Promise<TimelineEntry[]> {
    const { reader, clean } = this;
    const { clock, limitMs } = reader.options;
    if (clock.now() - this.readAt < REFRESH_MS) return this.entries;
    this.readAt = clock.now();
    const worst = lanes.toSorted(worstFirst).slice(0, TIMELINE_LANES);
    const wanted = [DEFAULT_LANE, ...worst.map(({ name }) => name).filter((name) => name !== DEFAULT_LANE_NAME)].map(
      openEntry,
    );
    const timelines = await reader.each(wanted, async (lane) => {
      const entries = await readRecentTimeline(lane, { clock, limitMs, clean, isOneOfMany: true });
      return entries.map((entry) => ({ lane: lane.name, ...entry }));
    });
    const fresh = timelines.flat();
    const refreshed = new Set<string | undefined>(fresh.map(({ lane }) => lane));
    const kept = this.entries.filter(({ lane }) => !refreshed.has(lane));
    this.entries = [...fresh, ...kept].sort((a, b) => b.at - a.at).slice(0, TIMELINE_LANES * RECENT_TIMELINE.entries);
    return this.entries;
  }
}

// The lanes in which this store lacks blocks that a store that is gone may have acknowledged. While every store lacks
// them, a power cut needs a person, and `seq status` says so.
import type { Clock } from '../../base/ports.js';
import { HOST_TIMES } from '../../base/times.js';
import { headsOf } from '../../change/recovery/unattended.js';
import { entriesOf } from '../../fleet/entries.js';
import { lacksBlocks, type Roster } from '../../protocol/roster.js';
import type { RosterStore } from '../ports.js';

export class LackingLanes {
  private least: Roster['least'] | undefined;
  private lacking: readonly string[] = [];
  private nextAt = 0;

  constructor(
    private readonly store: RosterStore,
    private readonly clock: Clock,
  ) {}

  /** Heads only grow, so a lane is read until the store has its blocks. */
  lanes({ least }: Roster): readonly string[] {
    const isDue = least !== this.least || (this.lacking.length > 0 && this.clock.now() >= this.nextAt);
    const names = least === this.least ? this.lacking : [...least.keys()];
    if (!isDue || names.length === 0) return this.lacking;
    const folder = this.store.folder();
    const listed = entriesOf(folder.registry?.entries ?? []);
    const heads = headsOf(folder, names);
    this.least = least;
    this.lacking = names.filter((lane) => {
      const { height = 0, provenance } = heads.get(lane) ?? {};
      return (listed.get(lane)?.state ?? 'open') === 'open' && lacksBlocks(least.get(lane), height, [provenance]);
    });
    this.nextAt = this.clock.now() + this.lacking.length * HOST_TIMES.recovery.surveyLaneMs;
    return this.lacking;
  }
}

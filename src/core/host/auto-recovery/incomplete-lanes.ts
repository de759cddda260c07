// The lanes in which this store lacks blocks that a store that is gone may have acknowledged. While every store lacks
// them, a power cut needs a person, and `seq status` says so.
import type { Clock } from '../../ports/ports.js';
import { HOST_TIMES } from '../../timings/times.js';
import { headsOf } from '../../change/recovery/automatic-recovery.js';
import { entriesOf } from '../../fleet/entries.js';
import { lacksBlocks, leastOf, type Roster } from '../../protocol/roster.js';
import type { RosterStore } from '../ports.js';

export class IncompleteLanes {
  private checked: Pick<Roster, 'least' | 'bounds' | 'gone'> | undefined;
  private lacking: readonly string[] = [];
  private nextAt = 0;

  constructor(
    private readonly store: RosterStore,
    private readonly clock: Clock,
  ) {}

  /** Heads only grow, so a lane is read until the store has its blocks. */
  lanes(roster: Roster): readonly string[] {
    const { least, bounds } = roster;
    const isSame = least === this.checked?.least && bounds === this.checked.bounds && roster.gone === this.checked.gone;
    const isDue = !isSame || (this.lacking.length > 0 && this.clock.now() >= this.nextAt);
    const names = isSame ? this.lacking : [...least.keys()];
    if (!isDue || names.length === 0) return this.lacking;
    const folder = this.store.folder();
    const listed = entriesOf(folder.registry?.entries ?? []);
    const heads = headsOf(folder, names);
    this.checked = roster;
    this.lacking = names.filter((lane) => {
      const { height = 0, provenance } = heads.get(lane) ?? {};
      const state = listed.get(lane)?.state ?? (folder.tombstones?.get(lane) ? 'removed' : 'open');
      return state === 'open' && lacksBlocks(leastOf(roster, lane), height, [provenance]);
    });
    this.nextAt = this.clock.now() + this.lacking.length * HOST_TIMES.recovery.surveyLaneMs;
    return this.lacking;
  }
}

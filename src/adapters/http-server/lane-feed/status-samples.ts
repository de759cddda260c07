// Shares the status of each lane among the periodic checks of all feeds, which would build one per feed and lane.
import type { SequencerApi, SequencerStatus } from '../../../core/ports/ports.js';

export class StatusSamples {
  readonly #samples = new Map<SequencerApi, SequencerStatus>();

  constructor(private readonly maxAgeMs: number) {}

  get(api: SequencerApi): SequencerStatus {
    const known = this.#samples.get(api);
    if (known) return known;
    // A timer cannot fire in the middle of a check, however long that takes on a starved machine.
    if (this.#samples.size === 0) setTimeout(() => this.#samples.clear(), this.maxAgeMs).unref();
    const status = api.status();
    this.#samples.set(api, status);
    return status;
  }
}

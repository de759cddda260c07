// Remembers the items that the producer has lately refused. A client that lost the answer sends its items again. Judged
// anew, a refused one could be taken behind the items that followed it. A refusal may rest on a state that passes, such
// as a gap between nonces, so it is forgotten after a while. Refusals are in no block: only their leader knows them.
import type { Clock, Item } from '../../ports/ports.js';
import { itemDigest } from '../../format/chain/items.js';
import { TIMES } from '../../timings/times.js';

const MOST_BYTES = 4 * 1024 * 1024;
/** What an entry costs beside its key and its reason. */
const ENTRY_BYTES = 200;

export class RefusalCache {
  /** The oldest first. */
  private readonly byKey = new Map<string, { digest: string; why: string; until: number }>();
  private bytes = 0;

  constructor(private readonly clock: Clock) {}

  keep({ key, data }: Item, why: string): void {
    if (key === undefined) return;
    this.forget(key);
    this.byKey.set(key, { digest: itemDigest(data), why, until: this.clock.now() + TIMES.refusalKeptMs });
    this.bytes += ENTRY_BYTES + key.length + why.length;
  }

  /** The producer's reason, if it has refused these bytes under this key. */
  reasonFor({ key, data }: Item): string | undefined {
    const known = key === undefined ? undefined : this.byKey.get(key);
    return known && known.until > this.clock.now() && known.digest === itemDigest(data) ? known.why : undefined;
  }

  /** Forgets those that are too old, and the oldest of too many. */
  trim(): void {
    for (const [key, { until }] of this.byKey) {
      if (this.bytes <= MOST_BYTES && until > this.clock.now()) return;
      this.forget(key);
    }
  }

  private forget(key: string): void {
    const known = this.byKey.get(key);
    if (known === undefined) return;
    this.byKey.delete(key);
    this.bytes -= ENTRY_BYTES + key.length + known.why.length;
  }
}

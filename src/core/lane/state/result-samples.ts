// Which blocks' results does a leader show to the others (docs/EXEC.md, "History")? Replicas compare digests, so a new
// build on an empty store that changes only results would meet no record. A few recent blocks tell on most such builds.
import type { Height } from '../../protocol/types.js';

const MOST_SHOWN = 8;

export class ResultSamples {
  private readonly heights: Height[] = [];

  /** Under load the newest blocks are never agreed yet. So none is added while enough wait for that. */
  add(height: Height, agreed: Height): void {
    if ((this.heights.at(-MOST_SHOWN) ?? 0) > agreed) return;
    if (this.heights.push(height) > 2 * MOST_SHOWN) this.heights.shift();
  }

  upTo(agreed: Height): Height[] {
    return this.heights.filter((height) => height <= agreed).slice(-MOST_SHOWN);
  }
}

// The lanes of a fleet beside the first one, which has all clients and readers of a run. A few visitors go from lane to
// lane, submit a batch and ask for the confirmed head. So faults meet lanes that rest, lanes that wake, and busy ones.
import type { Client } from './clients.js';
import type { Lane } from './lane.js';
import type { Prng } from './prng.js';
import { askHead, rest } from './readers.js';

const VISITORS = 4;

export class OtherLanes {
  /** Lanes that have not shown yet that they work since the last healing. `height`: what they committed since. */
  private readonly unproven = new Map<Lane, { height: number | null }>();

  constructor(
    private readonly lanes: readonly Lane[],
    private readonly clientOf: (lane: Lane) => Client,
  ) {}

  /** One promise for each visitor. A lane has one visitor, so that its items have an order. */
  visit(prng: Prng, pauseMs: number, finish: AbortSignal): Promise<void>[] {
    return Array.from({ length: Math.min(VISITORS, this.lanes.length) }, async (_, visitor) => {
      const mine = this.lanes
        .filter((__, at) => at % VISITORS === visitor)
        .map((lane) => ({ lane, client: this.clientOf(lane) }));
      while (!finish.aborted) {
        const due = mine.find(({ lane }) => this.unproven.get(lane)?.height === null);
        const { lane, client } = due ?? prng.pick(mine);
        const proof = this.unproven.get(lane);
        const height = await client.sendBatch();
        if (proof !== undefined) proof.height ??= height;
        await askHead(prng.pick(lane.sequencers), lane.record, finish);
        if (due === undefined) await rest(pauseMs, finish);
      }
    });
  }

  /** Everything was healed: each lane must commit a new block, which every store and every node must get. */
  healed(): void {
    for (const lane of this.lanes) this.unproven.set(lane, { height: null });
  }

  /** What the first lane lacks that has not done so. Empty when all have. */
  async lacking(signal: AbortSignal): Promise<string[]> {
    for (const [lane, { height }] of this.unproven) {
      if (height === null) return [`${lane.name}: no block was committed`];
      const lacks = (await Promise.all([lane.storesBelow(height, signal), lane.nodesBelow(height)])).flat();
      if (lacks.length > 0) return lacks.map((what) => `${lane.name}: ${what}`);
      this.unproven.delete(lane);
    }
    return [];
  }
}

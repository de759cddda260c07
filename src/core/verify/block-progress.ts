// Counts the blocks that `seq verify` has read on the nodes and in the stores. The size of a lane is known only when it
// is reached, so the lanes ahead are assumed to be as large as those behind.
export class BlockProgress {
  private expected = 0;
  private done = 0;
  private lanes = { begun: 1, total: 1 };

  constructor(private readonly show: (done: number, total: number) => void) {}

  /** `total`: the number of lanes besides the command's own. */
  beginLane(total: number): void {
    this.lanes = { begun: this.lanes.begun + 1, total: total + 1 };
  }

  expect(blocks: number): void {
    this.expected += blocks;
  }

  advance(blocks: number): void {
    this.done += blocks;
    const estimate = Math.round((this.expected * this.lanes.total) / this.lanes.begun);
    this.show(this.done, Math.max(this.done, estimate));
  }
}

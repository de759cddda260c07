// Computes the lowest height from which the newest blocks fit within a block limit and a payload byte limit. Both
// limits are exact. It keeps one running range. The range moves up with the head, and in both directions with the
// limits. So the question after each block costs about one header read, even when the limits differ a little each time
// (docs/PROTOCOL.md section 6, retention).
import type { Height } from '../../core/protocol/types.js';

export class RetainedFloor {
  private floorHeight: Height = 0;
  private head: Height = 0;
  /** Payload bytes of blocks floorHeight+1…head. */
  private bytes = 0;
  private started = false;

  /** `sizeOf`: payload bytes of the block at a height that exists. */
  constructor(private readonly sizeOf: (height: Height) => number) {}

  /**
   * The lowest floor f for which blocks f+1…head are within both limits. The head when the head's block alone is too
   * large. It is never below `first` − 1, because the store has no lower blocks.
   */
  floor(head: Height, limits: { blocks: number; bytes: number }, first: Height = 1): Height {
    // The first answer counts from the top, so that a long chain is not read from its beginning.
    if (!this.started || this.floorHeight < first - 1) {
      this.floorHeight = head;
      this.head = head;
      this.bytes = 0;
    }
    this.started = true;
    while (this.head < head) this.bytes += this.sizeOf(++this.head);
    while (this.floorHeight < head && (head - this.floorHeight > limits.blocks || this.bytes > limits.bytes))
      this.bytes -= this.sizeOf(++this.floorHeight);
    while (this.floorHeight >= first && head - this.floorHeight < limits.blocks) {
      const size = this.sizeOf(this.floorHeight);
      if (this.bytes + size > limits.bytes) break;
      this.bytes += size;
      this.floorHeight--;
    }
    return this.floorHeight;
  }
}

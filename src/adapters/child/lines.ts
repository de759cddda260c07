// Cuts a child's output into lines. It never holds more than one line, and that line's length is bounded.

/** Of a line that is too long, this much is looked at. */
const START_BYTES = 1000;

export class LineReader {
  private parts: Buffer[] = [];
  private length = 0;

  /**
   * `line` gets each line without its end. `tooLong` is called once a line exceeds `maxBytes`; the rest of that line is
   * skipped.
   */
  constructor(
    public maxBytes: number,
    private readonly line: (text: string) => void,
    private readonly tooLong: (start: string) => void,
  ) {}

  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      const end = chunk.indexOf(0x0a, at);
      const part = chunk.subarray(at, end < 0 ? chunk.length : end);
      const within = this.length <= this.maxBytes;
      this.length += part.length;
      if (this.length <= this.maxBytes) this.parts.push(part);
      else if (within) this.cut(part);
      if (end < 0) return;
      if (this.length <= this.maxBytes) this.line(Buffer.concat(this.parts).toString('utf8').replace(/\r$/, ''));
      this.parts = [];
      this.length = 0;
      at = end + 1;
    }
  }

  /** The output has ended. A last line without its end counts, too. */
  end(): void {
    if (this.length > 0) this.push(Buffer.from('\n'));
  }

  private cut(last: Buffer): void {
    const start = Buffer.concat([...this.parts, last], Math.min(this.maxBytes, START_BYTES)).toString('utf8');
    this.parts = [];
    this.tooLong(start);
  }
}

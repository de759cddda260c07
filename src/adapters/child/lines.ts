// Cuts a child's output into lines. It never holds more than one line, and that line's length is bounded.
import { LineSplitter } from '../../core/text/line-splitter.js';

/** Of a line that is too long, this much is looked at. */
const START_BYTES = 1000;

export class LineReader {
  private readonly splitter = new LineSplitter();
  private isSkipping = false;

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
    const { splitter } = this;
    for (const line of splitter.split(chunk)) {
      if (this.isSkipping) this.isSkipping = false;
      else if (line.length > this.maxBytes) this.cut(line);
      else this.line(line.toString('utf8').replace(/\r$/, ''));
    }
    if (!this.isSkipping && splitter.pendingBytes <= this.maxBytes) return;
    const excess = splitter.takePending();
    if (!this.isSkipping) this.cut(excess);
    this.isSkipping = true;
  }

  /** The output has ended. A last line without its end counts, too. */
  end(): void {
    if (this.splitter.pendingBytes > 0) this.push(Buffer.from('\n'));
  }

  private cut(line: Buffer): void {
    this.tooLong(line.toString('utf8', 0, Math.min(this.maxBytes, START_BYTES)));
  }
}

// The end of what a child wrote to stderr, for the report of its failure. Runtimes print the error above or below its
// stack, so the indented lines of the stack are left out.
const KEPT_LINES = 3;
const MOST_LINE_LENGTH = 200;
/** A frame of a stack, a lone bracket or mark, or the line with which Node ends every crash. */
const SAYS_NOTHING = /^(?:\s|\W*$|Node\.js v\d)/;

export class StderrTail {
  private lines: string[] = [];
  private last: string | undefined;

  add(line: string): void {
    const short = line.length > MOST_LINE_LENGTH ? `${line.slice(0, MOST_LINE_LENGTH)}…` : line;
    if (!SAYS_NOTHING.test(line)) this.lines = [...this.lines.slice(1 - KEPT_LINES), short];
    else if (short.trim() !== '') this.last = short.trim();
  }

  /** Undefined: it has written nothing. */
  get text(): string | undefined {
    return this.lines.length > 0 ? this.lines.join(' | ') : this.last;
  }
}

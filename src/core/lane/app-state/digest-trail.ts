// The digests that a child has given since it was opened, as far back as they are remembered. A child may give none
// for a block, so the heights can have gaps.
import { PRINT_LENGTH, printOf, type PrintRun } from '../../format/heartbeat/state-record.js';
import type { Height } from '../../protocol/types.js';
import { TIMES } from '../../timings/times.js';

const MOST_KEPT = 65_536;
/** A record has at most this many prints of new blocks, and as many from below a difference. */
const MOST_SHOWN = 1024;
const LEAST_SHOWN = 8;

export interface Mark {
  height: Height;
  digest: string;
  print: string;
  at: number;
}

export class DigestTrail {
  private marks: Mark[] = [];
  /** The last block that the child has applied, with or without a digest. */
  height: Height;

  /** `leastKept` digests are remembered however old they are. */
  constructor(
    readonly life: string,
    readonly openedAt: Height,
    private readonly leastKept: number,
  ) {
    this.height = openedAt;
  }

  get newest(): Mark | undefined {
    return this.marks.at(-1);
  }

  add(height: Height, digest: string | undefined, now: number): void {
    this.height = height;
    if (digest === undefined) return;
    const { marks, leastKept } = this;
    marks.push({ height, digest, print: printOf(digest), at: now });
    // A sixteenth goes at once, so that the list is seldom moved and its memory hardly varies.
    const surplus = marks.length >> 4;
    if (
      marks.length - surplus > leastKept &&
      (marks.length > MOST_KEPT || marks[surplus]!.at < now - TIMES.digestKeptMs)
    )
      this.marks = marks.slice(surplus);
  }

  at(height: Height): Mark | undefined {
    const mark = this.marks[this.firstFrom(height)];
    return mark?.height === height ? mark : undefined;
  }

  /** The prints of the blocks that were applied in the last `withinMs` before the newest one. */
  newestPrints(withinMs: number): PrintRun[] {
    const since = (this.newest?.at ?? 0) - withinMs;
    const shown = this.marks.slice(-MOST_SHOWN);
    return runsOf(shown.filter(({ at }, index) => at >= since || index >= shown.length - LEAST_SHOWN));
  }

  printsUpTo(height: Height): PrintRun[] {
    const end = this.firstFrom(height + 1);
    return runsOf(this.marks.slice(Math.max(0, end - MOST_SHOWN), end));
  }

  /** The lowest block at which another replica's prints differ from these, and the highest at which they are equal. */
  compare(runs: readonly PrintRun[]): { differsAt: Height; agreesAt: Height } {
    let differsAt = Infinity;
    let agreesAt = 0;
    for (const run of runs)
      for (let index = this.firstFrom(run[0]); index < this.marks.length; index++) {
        const { height, print } = this.marks[index]!;
        const theirs = printIn(run, height);
        if (theirs === undefined) break;
        if (theirs === print) agreesAt = Math.max(agreesAt, height);
        else differsAt = Math.min(differsAt, height);
      }
    return { differsAt, agreesAt };
  }

  /** The index of the first mark at this height or above. */
  private firstFrom(height: Height): number {
    let low = 0;
    let high = this.marks.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.marks[middle]!.height < height) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export function printIn([from, prints]: PrintRun, height: Height): string | undefined {
  const end = (height - from + 1) * PRINT_LENGTH;
  return height < from || end > prints.length ? undefined : prints.slice(end - PRINT_LENGTH, end);
}

function runsOf(marks: readonly Mark[]): PrintRun[] {
  const runs: PrintRun[] = [];
  marks.forEach(({ height, print }, index) => {
    if (marks[index - 1]?.height === height - 1) runs.at(-1)![1] += print;
    else runs.push([height, print]);
  });
  return runs;
}

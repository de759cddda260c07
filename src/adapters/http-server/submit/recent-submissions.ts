// Remembers the outcomes of this server's recent submissions, for `seq trace`. It is a ring with one slot for each
// item, held in columns: an object for each request would cost several times as much when items come one at a time.
import type { Item, SubmitOutcome } from '../../../core/ports/ports.js';
import { failureFrom, failureOf } from '../../../core/routing/envelope.js';
import type { SubmittedItem } from '../../../core/format/http/trace.js';

const MAX_ITEMS = 16_384;
/** One item that was sent again and again does not make the answer longer than this. */
const MAX_FOUND = 20;

/** The serial numbers of a request's items. `end` is the first one after them. */
interface Submission {
  start: number;
  end: number;
}

export class RecentSubmissions {
  /** The serial number of the next item. An item's slot is its number modulo MAX_ITEMS. */
  private next = 0;
  private readonly lanes = new Array<string>(MAX_ITEMS);
  private readonly keys = new Array<string | undefined>(MAX_ITEMS);
  private readonly forwardedTo = new Array<string | null>(MAX_ITEMS);
  /** null: not answered yet. */
  private readonly answers = new Array<string | null>(MAX_ITEMS);
  private readonly isFromSequencer = new Uint8Array(MAX_ITEMS);
  /** Times are ms since 1970 by the clock of this process. */
  private readonly receivedMs = new Float64Array(MAX_ITEMS);
  private readonly answeredMs = new Float64Array(MAX_ITEMS);
  /** NaN: this sequencer has no receipt for the item. */
  private readonly heights = new Float64Array(MAX_ITEMS);
  private readonly indexes = new Uint32Array(MAX_ITEMS);

  constructor(private readonly wall: () => number = Date.now) {}

  /** `forwarded`: by another sequencer. The outcome is added later. */
  begin(lane: string, items: readonly Item[], forwarded: boolean): Submission {
    const start = this.next;
    const now = this.wall();
    for (const { key } of items) {
      const slot = this.next++ % MAX_ITEMS;
      this.lanes[slot] = lane;
      this.keys[slot] = key;
      this.forwardedTo[slot] = this.answers[slot] = null;
      this.isFromSequencer[slot] = Number(forwarded);
      this.receivedMs[slot] = now;
      this.heights[slot] = NaN;
    }
    return { start, end: this.next };
  }

  answered(submission: Submission, by: { to: string } | { outcomes: readonly SubmitOutcome[] }): void {
    this.answerEach(submission, (slot, position) => {
      if ('to' in by) {
        this.forwardedTo[slot] = by.to;
        return 'forwarded';
      }
      const outcome = by.outcomes[position]!;
      if (outcome.outcome !== 'committed') return failureOf(outcome, this.keys[slot] !== undefined).code;
      this.heights[slot] = outcome.receipt.height;
      this.indexes[slot] = outcome.receipt.index;
      return outcome.duplicate ? 'duplicate' : 'committed';
    });
  }

  failed(submission: Submission, error: unknown): void {
    const { code } = failureFrom(error);
    this.answerEach(submission, () => code);
  }

  /** Since when every submission is remembered: ms since 1970. null: nothing was submitted. */
  get sinceMs(): number | null {
    return this.next === 0 ? null : this.receivedMs[this.oldest % MAX_ITEMS]!;
  }

  /** The same for a caller who must not learn when other lanes were busy. */
  sinceMsOf(lane: string): number | null {
    for (let serial = this.oldest; serial < this.next; serial++)
      if (this.lanes[serial % MAX_ITEMS] === lane) return this.receivedMs[serial % MAX_ITEMS]!;
    return null;
  }

  /** The submissions of an item, the newest last. Its position finds an item without a key, too. */
  find(lane: string, { key, height, index }: { key?: string; height?: number; index?: number }): SubmittedItem[] {
    const found: SubmittedItem[] = [];
    for (let serial = this.next - 1; serial >= this.oldest && found.length < MAX_FOUND; serial--) {
      const slot = serial % MAX_ITEMS;
      const matches =
        key === undefined ? this.heights[slot] === height && this.indexes[slot] === index : this.keys[slot] === key;
      if (matches && this.lanes[slot] === lane) found.push(this.itemAt(slot));
    }
    return found.reverse();
  }

  private get oldest(): number {
    return Math.max(0, this.next - MAX_ITEMS);
  }

  /** Skips the items whose slots have been reused while the request was waiting. */
  private answerEach({ start, end }: Submission, answerOf: (slot: number, position: number) => string): void {
    const now = this.wall();
    for (let serial = Math.max(start, this.oldest); serial < end; serial++) {
      const slot = serial % MAX_ITEMS;
      this.answers[slot] = answerOf(slot, serial - start);
      this.answeredMs[slot] = now;
    }
  }

  private itemAt(slot: number): SubmittedItem {
    const answer = this.answers[slot] ?? null;
    return {
      receivedMs: this.receivedMs[slot]!,
      from: this.isFromSequencer[slot] ? 'sequencer' : 'client',
      forwardedTo: this.forwardedTo[slot] ?? null,
      answeredMs: answer === null ? null : this.answeredMs[slot]!,
      answer,
    };
  }
}

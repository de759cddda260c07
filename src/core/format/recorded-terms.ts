// Turns the records of a term log into terms with height ranges (docs/PROTOCOL.md section 9). A range contains only
// blocks that the term provably produced, because a release before 0.4.0 may have led in between without a record.
// The proof: epochs never decrease along the chain, and a block is never stored under a lower epoch than that of the
// term that produced it. So if a block above a term's first block is stored under that term's epoch, the term produced
// both and every block between them. Pure.
import type { Epoch, Height } from '../protocol/types.js';
import type { TermEndRecord, TermRecord, TermStartRecord } from './term-record.js';

export interface RecordedTerm {
  cluster: string;
  epoch: Epoch;
  leader: string;
  heightFrom: Height;
  heightTo: Height;
  firstAt: number;
  lastAt: number;
  /** The time between the previous block and its first block. Null at the start of the chain. */
  gapBeforeMs: number | null;
  /** Undefined while the term runs, and if its leader crashed. */
  end: TermEndRecord | undefined;
}

/** `records` and the result are in chronological order. */
export function recordedTerms(records: readonly TermRecord[]): RecordedTerm[] {
  const terms: RecordedTerm[] = [];
  for (const record of records) {
    const last = terms.at(-1);
    if (record.kind === 'start') {
      // A recovery may have discarded blocks, and with them whole terms.
      while (terms.length > 0 && terms.at(-1)!.heightFrom >= record.height) terms.pop();
      if (terms.length > 0) closeBefore(terms.at(-1)!, record);
      terms.push(termOf(record));
    } else if (last?.cluster === record.cluster && last.epoch === record.epoch) {
      last.end = record;
      extendTerm(last, record.height, record.timestamp);
    }
  }
  return terms;
}

/** Adds a block that the term is known to have produced. */
export function extendTerm(term: Pick<RecordedTerm, 'heightTo' | 'lastAt'>, height: Height, timestamp: number): void {
  if (height < term.heightTo) return;
  term.heightTo = height;
  term.lastAt = timestamp;
}

function termOf({ cluster, epoch, leader, height, timestamp, parentTimestamp }: TermStartRecord): RecordedTerm {
  return {
    cluster,
    epoch,
    leader,
    heightFrom: height,
    heightTo: height,
    firstAt: timestamp,
    lastAt: timestamp,
    gapBeforeMs: parentTimestamp === null ? null : Math.max(0, timestamp - parentTimestamp),
    end: undefined,
  };
}

function closeBefore(term: RecordedTerm, next: TermStartRecord): void {
  for (const [epoch, height, timestamp] of next.stamps) if (epoch === term.epoch) extendTerm(term, height, timestamp);
  const isConsecutive = next.cluster === term.cluster && next.epoch === term.epoch + 1;
  if (!isConsecutive && term.heightTo < next.height) return;
  term.heightTo = next.height - 1;
  term.lastAt = next.parentTimestamp ?? term.lastAt;
}

/** Why a term ended. `lost`: its leader crashed or was cut off, and so recorded no end. */
export type TermEndCause = 'handover' | 'shutdown' | 'renewal' | 'failure' | 'lost';

const PLANNED_ENDS: ReadonlyMap<string, TermEndCause> = new Map([
  ['REQUESTED', 'handover'],
  ['RENEW', 'renewal'],
  ...['STOPPED', 'SIGTERM', 'SIGINT', 'SIGHUP', 'INTERRUPTED'].map((code) => [code, 'shutdown'] as const),
]);

/** For a term that is known to be over. The text is short enough for a table cell. */
export function describeTermEnd(end: TermEndRecord | undefined): { cause: TermEndCause; text: string } {
  if (end === undefined) return { cause: 'lost', text: 'crashed or lost contact' };
  const { code, reason } = end;
  const cause = PLANNED_ENDS.get(code) ?? 'failure';
  switch (cause) {
    case 'handover':
      return { cause, text: reason };
    case 'renewal':
      return { cause, text: 'renewed its epoch' };
    case 'shutdown':
      return { cause, text: code === 'STOPPED' ? `stopped: ${reason}` : `shutdown (${code})` };
    default:
      // BUG also stands for every error that has no code of its own as the end of a term.
      return { cause, text: code === 'BUG' ? `failure: ${reason}` : `failure ${code}` };
  }
}

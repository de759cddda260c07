// Turns the records of a term log into terms with height ranges (docs/PROTOCOL.md section 9). A range contains only
// blocks that the term provably produced, because a term without a record may lie in between.
// The proof: epochs never decrease along the chain, and a block is never stored under a lower epoch than that of the
// term that produced it. So if a block above a term's first block is stored under that term's epoch, the term produced
// both and every block between them. Pure.
import type { Epoch, Height } from '../../protocol/types.js';
import { generationOf } from '../chain/generation.js';
import type { Stamp, TermEndRecord, TermRecord, TermStartRecord } from './term-record.js';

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
  /** The `stamps` of its start record, without the epochs of repairs. */
  stampsBelow: Stamp[];
  /** Undefined while the term runs, and if its leader crashed. */
  end: TermEndRecord | undefined;
}

/** `records` and the result are in chronological order. */
export function recordedTerms(records: readonly TermRecord[]): RecordedTerm[] {
  const terms: RecordedTerm[] = [];
  const maxProducerEpoch = producerEpochBound(records);
  for (const record of records) {
    const last = terms.at(-1);
    if (record.kind === 'start') {
      // A recovery may have discarded blocks, and with them whole terms.
      while (terms.length > 0 && terms.at(-1)!.heightFrom >= record.height) terms.pop();
      const term = termOf(record, maxProducerEpoch);
      const previous = terms.at(-1);
      if (previous) closeBefore(previous, record, term.stampsBelow, maxProducerEpoch(record.cluster, record.epoch - 1));
      terms.push(term);
    } else if (last?.cluster === record.cluster && last.epoch === record.epoch) {
      last.end = record;
      extendTerm(last, record.height, record.timestamp);
    }
  }
  return terms;
}

/** The highest epoch whose term can have produced a block that is stored under `epoch`. */
export type EpochBound = (cluster: string, epoch: Epoch) => Epoch;

/** A repair produces no block, but it writes blocks again under its own epoch. */
export function producerEpochBound(records: readonly TermRecord[]): EpochBound {
  const repairs = new Set(
    records.flatMap((record) => (record.kind === 'end' && record.isRepair ? `${record.cluster} ${record.epoch}` : [])),
  );
  return (cluster, epoch) => {
    while (repairs.has(`${cluster} ${epoch}`)) epoch--;
    return epoch;
  };
}

/** Adds a block that the term is known to have produced. */
export function extendTerm(term: Pick<RecordedTerm, 'heightTo' | 'lastAt'>, height: Height, timestamp: number): void {
  if (height < term.heightTo) return;
  term.heightTo = height;
  term.lastAt = timestamp;
}

function termOf(start: TermStartRecord, maxProducerEpoch: EpochBound): RecordedTerm {
  const { cluster, epoch, leader, height, timestamp, parentTimestamp, stamps } = start;
  return {
    cluster,
    epoch,
    leader,
    heightFrom: height,
    heightTo: height,
    firstAt: timestamp,
    lastAt: timestamp,
    gapBeforeMs: parentTimestamp === null ? null : Math.max(0, timestamp - parentTimestamp),
    stampsBelow: stamps.map(([stamped, ...block]) => [maxProducerEpoch(cluster, stamped), ...block]),
    end: undefined,
  };
}

/** `epochBefore`: the highest epoch below that of `next` whose term can have produced a block. */
function closeBefore(term: RecordedTerm, next: TermStartRecord, stamps: readonly Stamp[], epochBefore: Epoch): void {
  for (const [epoch, height, timestamp] of stamps) if (epoch === term.epoch) extendTerm(term, height, timestamp);
  const isConsecutive = next.cluster === term.cluster && epochBefore === term.epoch;
  if (!isConsecutive && term.heightTo < next.height) return;
  term.heightTo = next.height - 1;
  term.lastAt = next.parentTimestamp ?? term.lastAt;
}

/**
 * Why a term ended. `lost`: its leader crashed or was cut off, and so recorded no end. `recovery`: a recovery followed,
 * and the leader recorded no other cause.
 */
export type TermEndCause = 'handover' | 'shutdown' | 'renewal' | 'failure' | 'lost' | 'recovery';

const PLANNED_ENDS: ReadonlyMap<string, TermEndCause> = new Map([
  ['REQUESTED', 'handover'],
  ['RENEW', 'renewal'],
  ...['STOPPED', 'SIGTERM', 'SIGINT', 'SIGHUP', 'INTERRUPTED', 'REPAIRED'].map((code) => [code, 'shutdown'] as const),
]);

interface TermEndDescription {
  cause: TermEndCause;
  /** Short enough for a table cell. */
  text: string;
}

/** For a term that is known to be over. `recoveredTo`: the cluster name after the recovery that followed the term. */
export function describeTermEnd(end: TermEndRecord | undefined, recoveredTo?: string): TermEndDescription {
  const own = describeEndRecord(end);
  if (recoveredTo === undefined) return own;
  const recovery = `recovery to generation ${generationOf(recoveredTo)}`;
  // Without an end record, the leader may have crashed long before the recovery.
  if (end === undefined) return { cause: 'recovery', text: `unknown, then ${recovery}` };
  // A recovery stops the lane of a running leader, which records STOPPED.
  if (end.code === 'STOPPED') return { cause: 'recovery', text: recovery };
  return { cause: own.cause, text: `${own.text}, then ${recovery}` };
}

function describeEndRecord(end: TermEndRecord | undefined): TermEndDescription {
  if (end === undefined) return { cause: 'lost', text: 'crashed or lost contact' };
  const { code, reason } = end;
  const cause = PLANNED_ENDS.get(code) ?? 'failure';
  switch (cause) {
    case 'handover':
      return { cause, text: reason };
    case 'renewal':
      return { cause, text: 'renewed its epoch' };
    case 'shutdown':
      if (code === 'REPAIRED') return { cause, text: 'the repair finished' };
      return { cause, text: code === 'STOPPED' ? `stopped: ${reason}` : `shutdown (${code})` };
    default:
      // BUG also stands for every error that has no code of its own as the end of a term.
      return { cause, text: code === 'BUG' ? `failure: ${reason}` : `failure ${code}` };
  }
}

// The answers of one command for many lanes → one Result. Pure. The names in `data` are a contract
// (schemas/lanes.json).
import { EXIT, type ExitCode, type SeqError } from '../../../core/errors/errors.js';
import {
  judgeWhole,
  whichLanes,
  worstFirst,
  type LaneVerdict,
  type Whole,
} from '../../../core/inspect/survey/whole.js';
import type { Result, ResultOf, Table } from '../result.js';

export interface LaneAnswer extends LaneVerdict {
  /** What the command exits with for this lane alone. */
  exit: ExitCode;
}

/** A table for a person has this many lanes. Every other format has all of them. */
const BRIEF_ROWS = 10;
const MIN_ROWS = 2;

export function eachLaneResult(
  answers: readonly LaneAnswer[],
  doubt: SeqError | null,
  brief: boolean,
): ResultOf<'lanes'> {
  const lanes = [...answers].sort(worstFirst);
  const whole = judgeWhole(lanes, doubt);
  const exits = [...lanes.map(({ exit }) => exit), doubt?.exit ?? EXIT.ok];
  return {
    ...wholeResult(whole, { folder: undefined, lanes }),
    items: lanes,
    tables: [verdictTable(lanes, brief)],
    // A "no" is certain, whatever could not be read besides.
    exit: exits.includes(EXIT.no) ? EXIT.no : (exits.find((exit) => exit !== EXIT.ok) ?? EXIT.ok),
  };
}

export function wholeResult<Details>(
  { verdict, reason, reasonCode, next, counts, troubles }: Whole,
  data: Details,
): Result<Pick<Whole, 'counts' | 'troubles'> & Details> {
  return { data: { counts, troubles, ...data }, verdict: { verdict, reason, reasonCode }, next };
}

export function verdictTable(lanes: readonly LaneVerdict[], brief: boolean): Table {
  const table = {
    columns: [{ key: 'lane' }, { key: 'verdict' }, { key: 'code', spare: 1 }, { key: 'reason' }],
    rows: lanes.map(({ name, verdict, reasonCode, reason }) => ({ lane: name, verdict, code: reasonCode, reason })),
  };
  return brief ? firstRows(table) : table;
}

export function troubleTable({ troubles }: Whole, lanes: readonly LaneVerdict[]): Table {
  const differs = ({ verdict, reasonCode, reason }: LaneVerdict): boolean =>
    lanes.some((lane) => lane.verdict === verdict && lane.reasonCode === reasonCode && lane.reason !== reason);
  return {
    columns: [{ key: 'verdict' }, { key: 'code' }, { key: 'lanes' }, { key: 'reason' }],
    rows: troubles.map((one) => ({
      verdict: one.verdict,
      code: one.reasonCode,
      lanes: whichLanes(one),
      reason: differs(one) ? `in ${one.name}, ${one.reason}` : one.reason,
    })),
  };
}

export function firstRows(table: Table, maxRows = BRIEF_ROWS): Table {
  const rows = table.rows.slice(0, maxRows);
  const title = `${rows.length} of ${table.rows.length} lanes, worst first (-o plain shows all)`;
  return {
    ...table,
    rows,
    ...(rows.length < table.rows.length && { title }),
    ...(rows.length > MIN_ROWS && { shorter: () => firstRows(table, rows.length - 1) }),
  };
}

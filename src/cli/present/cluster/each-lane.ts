// The answers of one command for many lanes → one Result. Pure. The names in `data` are a contract
// (schemas/lanes.json).
import { EXIT, type ExitCode, type SeqError } from '../../../core/errors/errors.js';
import { isSeq, seq } from '../../../core/errors/steps.js';
import {
  judgeWhole,
  whichLanes,
  worstFirst,
  type LaneVerdict,
  type Whole,
} from '../../../core/inspect/survey/whole.js';
import type { Data } from '../../output/outputs.js';
import type { Result, ResultOf, Table } from '../result.js';

/** The steps that a change would take in one lane. */
export interface LanePlanSummary {
  /** In words that lanes with the same steps share. */
  text: string;
  /** Why this lane needs them. */
  reasons?: readonly string[];
  /** What the words in `text` mean. */
  legend?: readonly string[];
  /** Absent: the leader takes these steps by itself, so they come and go under load. */
  digest: string | undefined;
  /** The digest that `--lane` shows, if it is another one. */
  ownDigest?: string;
  /** --yes does not confirm it. */
  needsDigest: boolean;
}

export interface LaneDetails extends Pick<LaneVerdict, 'isRoutine'> {
  /** Absent: the lane has no step that could be taken now. */
  plan?: LanePlanSummary | undefined;
  /** Absent: the command has not changed the lane. */
  changed?: 'some' | 'unknown' | undefined;
  comparisons?: Data<'lanes'>['lanes'][number]['comparisons'];
}

export interface LaneListStyle {
  /** A person reads the table, so it may be cut. */
  brief: boolean;
  /** Routine lanes with the same verdict share one row. */
  mergesRoutine: boolean;
  /** The format has no place for a verdict or a second table. */
  hasOnlyRows?: boolean;
}

export interface LaneAnswer extends LaneVerdict, LaneDetails {
  /** What the command exits with for this lane alone. */
  exit: ExitCode;
}

/** A table for a person has this many lanes. Every other format has all of them. */
const BRIEF_ROWS = 10;
const MIN_ROWS = 2;

export function eachLaneResult(
  answers: readonly LaneAnswer[],
  doubt: SeqError | null,
  { brief, mergesRoutine, routineReason }: LaneListStyle & { routineReason: string },
): ResultOf<'lanes'> {
  const lanes = [...answers]
    .sort(worstFirst)
    .map((lane) => ({ ...lane, changed: lane.changed, comparisons: lane.comparisons }));
  const whole = judgeWhole(lanes, doubt);
  const special = lanes.filter(({ isRoutine }) => !(isRoutine && mergesRoutine));
  const routine = lanes.filter(({ isRoutine }) => isRoutine && mergesRoutine);
  const table = verdictTable(special, brief);
  table.rows.push(...verdictTable(mergeLanes(routine, routineReason), false).rows);
  // The steps are those of the worst lane, so they would leave the other damaged lanes out.
  const damaged = lanes.filter(({ next }) => next.some((step) => isSeq(step, 'repair')));
  if (damaged.some(({ name }) => name !== whole.troubles[0]?.name)) whole.next = [seq('repair plan'), ...whole.next];
  const exits = [...lanes.map(({ exit }) => exit), doubt?.exit ?? EXIT.ok];
  return {
    ...wholeResult(whole, { folder: undefined, digest: undefined, lanes }),
    items: lanes,
    tables: [table],
    // A "no" is certain, whatever could not be read besides.
    exit: exits.includes(EXIT.no) ? EXIT.no : (exits.find((exit) => exit !== EXIT.ok) ?? EXIT.ok),
  };
}

/** One entry for each verdict and code. */
function mergeLanes(lanes: readonly LaneVerdict[], okReason: string): LaneVerdict[] {
  return [...Map.groupBy(lanes, ({ verdict, reasonCode }) => `${verdict} ${reasonCode}`).values()].map((alike) => {
    const first = alike[0]!;
    if (alike.length === 1) return first;
    const reason = first.verdict === 'OK' ? okReason : `in ${first.name}, ${first.reason}`;
    return { ...first, name: whichLanes({ name: first.name, lanes: alike.length }), reason };
  });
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

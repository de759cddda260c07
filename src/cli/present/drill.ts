// What `seq backup drill` has proved, or the step at which it stopped. The exit codes are those of `seq verify`. Pure.
import { EXIT, type SeqError } from '../../core/errors/errors.js';
import { advice, blank, isSeq, seq, type NextStep } from '../../core/errors/steps.js';
import type { Assessment } from '../../core/errors/verdicts.js';
import type { FleetReplay } from '../../core/ports/replayed.js';
import type { Height } from '../../core/protocol/types.js';
import { duration } from '../../core/text/duration.js';
import type { Data } from '../output/outputs.js';
import { count, FIRST, sum } from './backup.js';
import { presentFleetReplay } from './replay-fleet.js';
import { comparedBlocks } from './replay.js';
import type { Display, ResultOf, Table } from './result.js';

export type DrillStep = 'prepare' | 'verify' | 'restore' | 'replay' | 'recover' | 'commit';

export interface DrilledLane {
  lane: string;
  first: Height;
  height: Height;
  /** The time of block `height`. */
  headAtMs: number | undefined;
  snapshotHeight: Height | undefined;
  hasChild: boolean;
  /** Only its child makes its blocks, so the drill commits none. */
  needsProducer: boolean;
  /** It is in the list of a fleet's lanes. */
  isListed: boolean;
  /** It is restored, and neither replayed nor recovered. */
  isRemoved: boolean;
  hasCommitted: boolean;
}

export interface DrillReport {
  /** The last step that was begun. */
  step: DrillStep;
  verified?: ResultOf<'backup.verify'>;
  restoreMs?: number;
  lanes: DrilledLane[];
  /** The newest block of the backup is older than `--to-time`. */
  endsBeforeTime?: boolean;
  /** One for each pass. */
  replays: FleetReplay[];
  error?: SeqError;
}

interface Asked {
  target: string;
  /** The child's command line. Empty without one. */
  child: readonly string[];
  nowMs: number;
}

type Conclusion = Assessment & Pick<Display, 'facts' | 'tables'>;

const EXIT_OF_VERDICT = { OK: EXIT.ok, WARN: EXIT.no, CRIT: EXIT.no, UNKNOWN: EXIT.unknown };
/** Errors with these exit codes are about the backup. Any other kept the drill from finding out. */
const EXITS_OF_FAULTS: readonly number[] = [EXIT.data, EXIT.notFound, EXIT.precondition, EXIT.safety, EXIT.partial];

const COLUMNS: Table['columns'] = [
  { key: 'lane' },
  FIRST,
  { key: 'height', align: 'right' },
  { key: 'reachesTo', label: 'TIME' },
  { key: 'compared', align: 'right' },
  { key: 'result' },
];

export function presentDrill(report: DrillReport, asked: Asked): ResultOf<'backup.drill'> {
  const { step, verified, restoreMs = null } = report;
  const lanes = laneRows(report);
  const failure = findFailure(report, asked);
  const { next, facts = [], tables, ...verdict } = failure ?? concludePassed(report, lanes, asked);
  const reachesToMs = report.lanes.reduce((newest, { headAtMs = 0 }) => Math.max(newest, headAtMs), 0);
  const reachesTo = reachesToMs > 0 ? new Date(reachesToMs) : null;
  const rows = lanes.map((row) => ({ ...row, lane: row.lane || 'default', reachesTo: row.reachesTo?.toISOString() }));
  const proved = lanes.some(({ compared }) => compared) ? 'application' : 'chain';
  if (reachesTo)
    facts.unshift([
      'reaches to',
      `${reachesTo.toISOString()} (${duration(Math.max(0, asked.nowMs - reachesToMs))} ago)`,
    ]);
  if (restoreMs !== null) facts.unshift(['restore took', restoreMs < 1000 ? `${restoreMs} ms` : duration(restoreMs)]);
  return {
    data: {
      target: asked.target,
      proved: failure ? null : proved,
      stoppedAt: failure ? step : null,
      restoreMs,
      reachesTo,
      lanes,
      damages: verified?.data?.damages ?? [],
    },
    verdict,
    facts,
    tables: tables ?? (rows.length > 0 ? [{ columns: COLUMNS, rows }] : []),
    warnings: verified?.warnings ?? [],
    next,
    exit: EXIT_OF_VERDICT[verdict.verdict],
  };
}

type LaneRow = NonNullable<Data<'backup.drill'>>['lanes'][number] & { reachesTo: Date | null };

function laneRows({ lanes, replays }: DrillReport): LaneRow[] {
  const compared = new Map<string, number>();
  for (const one of replays.flat())
    if ('outcome' in one) compared.set(one.lane, Math.max(compared.get(one.lane) ?? 0, comparedBlocks(one.outcome)));
  const failed = new Set(
    replays.flat().flatMap(({ lane, result }) => (['different', 'failed'].includes(result) ? lane : [])),
  );
  const resultOf = ({ lane, isRemoved, needsProducer, hasCommitted }: DrilledLane): LaneRow['result'] => {
    if (isRemoved) return 'removed';
    if (failed.has(lane)) return 'replay-failed';
    return hasCommitted ? 'committed' : needsProducer ? 'needs-producer' : 'restored';
  };
  return lanes.map((one) => ({
    lane: one.lane,
    heightFrom: one.first,
    height: one.height,
    reachesTo: one.headAtMs === undefined ? null : new Date(one.headAtMs),
    compared: compared.get(one.lane) ?? null,
    result: resultOf(one),
  }));
}

function findFailure({ step, error, verified, replays, lanes }: DrillReport, asked: Asked): Conclusion | undefined {
  if (error) {
    const isFault = step !== 'prepare' && EXITS_OF_FAULTS.includes(error.exit) && !error.code.startsWith('STORE_');
    return {
      verdict: isFault ? 'CRIT' : 'UNKNOWN',
      reasonCode: error.code,
      reason: `the drill stopped at its ${step} step: ${error.message} (${error.why})`,
      next: stepsAfter(step, error, asked),
    };
  }
  if (verified!.exit !== EXIT.ok)
    return { ...verified!.verdict!, next: verified!.next ?? [], tables: verified!.tables };
  const lastReplays = [...new Map(replays.flat().map((one) => [one.lane, one])).values()];
  if (lastReplays.some(({ result }) => result !== 'passed')) {
    const { verdict, facts, next = [] } = presentFleetReplay(lastReplays, false);
    return { ...verdict!, facts, next };
  }
  if (lanes.some(({ height, isRemoved }) => height > 0 && !isRemoved)) return undefined;
  const reason = 'nothing was proved, because the restore has no block of an open lane';
  return { verdict: 'UNKNOWN', reasonCode: 'NOT_COMPARED', reason, next: [seq('backup ls', asked.target)] };
}

/** The store and the servers of the drill are gone, so no step may name them, or be taken for one about production. */
function stepsAfter(step: DrillStep, { steps }: SeqError, { target, child }: Asked): NextStep[] {
  if (step === 'replay' || step === 'recover' || step === 'commit')
    return [advice('to look into it, restore the backup', seq('backup restore', target, { store: blank('DIR') }))];
  return steps.flatMap((one) => {
    if (one.kind !== 'seq') return one;
    if (one.command.startsWith('lab ')) return [];
    if (!isSeq(one, 'backup restore')) return one;
    const flags = { ...one.flags, store: undefined };
    return { ...one, command: 'backup drill', flags, ...(child.length > 0 && { child }) };
  });
}

function concludePassed(report: DrillReport, rows: readonly LaneRow[], { target, child }: Asked): Conclusion {
  const open = report.lanes.filter(({ isRemoved }) => !isRemoved);
  const committed = open.filter(({ hasCommitted }) => hasCommitted).length;
  const where = committed < open.length ? ` in ${committed} of them` : committed > 1 ? ' in each' : '';
  const commits = committed === 0 ? '' : `, and committed a block${where}`;
  const done = `restored and recovered ${count(open.length, 'lane')}${commits}`;
  if (report.endsBeforeTime) {
    const reason = `${done}, but the backup ends before --to-time, so later blocks may be missing`;
    return { verdict: 'UNKNOWN', reasonCode: 'NOT_CHECKED', reason, next: [seq('verify', { backup: target })] };
  }
  const passed = { verdict: 'OK', reasonCode: 'OK' } as const;
  if (child.length === 0) {
    const withChild = { ...seq('backup drill', target), child: [blank('COMMAND')] };
    const next = open.some(({ hasChild }) => hasChild) ? [advice('to prove the application too', withChild)] : [];
    return { ...passed, reason: `${done}; this proves only the chain, because no child process was given`, next };
  }
  const blocks = sum(rows.map(({ compared }) => compared ?? 0));
  if (blocks > 0) {
    const replayed = new Set(rows.flatMap(({ lane, compared }) => (compared === null ? [] : lane)));
    const total = Math.max(blocks, sum(open.map(({ lane, height }) => (replayed.has(lane) ? height : 0))));
    const rest = blocks < total ? '; the others have no recorded digest or result, or were not replayed' : '';
    const matched = `the child matched the history in ${blocks} of ${count(total, 'block')}`;
    return { ...passed, reason: `${done}; ${matched}${rest}`, next: [] };
  }
  return {
    verdict: 'UNKNOWN',
    reasonCode: 'NOT_COMPARED',
    reason: `${done}; this proves only the chain, because no replayed item has a recorded state digest or result`,
    next: [
      advice('if no item follows the only snapshot, drill again after the next item'),
      advice('if the cluster runs no child process, leave out the command after --'),
    ],
  };
}

// `seq verify` → Result. Pure. The names in `data` are a contract (schemas/verify.json).
import { sizeOf } from '../../core/backup/ranges.js';
import { distinct, inLane, seq, type NextStep } from '../../core/errors/steps.js';
import type { Assessment } from '../../core/errors/verdicts.js';
import { formatCount } from '../../core/inspect/view/text/words.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { describeLocation, isDamaged, isUnchecked, type LaneCopy, type Problem } from '../../core/verify/lane-copy.js';
import type { VerifyReport } from '../../core/verify/verification.js';
import type { Cell, Column, ResultOf, Table } from './result.js';
import { assessOutcome, conclude, EXIT_OF_OUTCOME, type Outcome } from '../../core/verify/outcome.js';

/** With more lanes, a terminal shows one row for all lanes of a location. */
const MAX_LISTED_LANES = 4;
const MAX_LISTED_PROBLEMS = 10;

const COPY_COLUMNS: Column[] = [
  { key: 'location' },
  { key: 'lane' },
  { key: 'heightFrom', label: 'FIRST', align: 'right' },
  { key: 'heightTo', label: 'HEIGHT', align: 'right' },
  { key: 'blocks', align: 'right' },
  { key: 'result' },
];
const PROBLEM_COLUMNS: Column[] = [
  { key: 'location' },
  { key: 'lane' },
  { key: 'height', align: 'right' },
  { key: 'code' },
  { key: 'why', prose: true },
];

interface Found extends Problem {
  copy: LaneCopy;
}

/** `isBrief`: a person reads it, so long lists are merged or cut. */
export function presentVerification({ copies, warnings }: VerifyReport, isBrief: boolean): ResultOf<'verify'> {
  const all = copies.flatMap((copy) => copy.problems.map((problem): Found => ({ ...problem, copy })));
  const problems = [
    ...all.filter(({ result }) => result === 'damaged'),
    ...all.filter(({ result }) => result !== 'damaged'),
  ];
  const lanes = new Set(copies.flatMap(({ lane }) => lane ?? [])).size;
  const outcome = outcomeOf(copies, problems);
  const { next, ...verdict } = assess(outcome, copies, lanes);
  const byLocation = Map.groupBy(copies, ({ location }) => describeLocation(location));
  const groups = isBrief && lanes > MAX_LISTED_LANES ? [...byLocation.values()] : copies.map((copy) => [copy]);
  const rows = copies.map((copy) => ({ ...identify(copy), ...summarize([copy]) }));
  return {
    data: {
      locations: rows,
      problems: problems.map(({ copy, result, code, height, why }) => ({
        ...identify(copy),
        result,
        code,
        height,
        why,
      })),
      next,
    },
    items: rows,
    verdict,
    next,
    warnings,
    tables: [
      { columns: COPY_COLUMNS, rows: groups.map((group) => ({ ...cellsOf(group), ...summarize(group) })) },
      problemTable(problems, isBrief),
    ],
    exit: EXIT_OF_OUTCOME[outcome.result],
  };
}

function outcomeOf(copies: readonly LaneCopy[], problems: readonly Found[]): Outcome {
  // Nodes that have no problem and no block have shown that their lane is empty.
  const coverage = {
    blocks: summarize(copies).blocks,
    isEmpty: copies.some(({ location }) => location.kind === 'nodes'),
  };
  const headline = problems.slice(0, 1).map((first) => summarizeProblems(first, problems));
  return conclude(headline, coverage, {
    why: 'nothing was compared, because no lane was read',
    next: [seq('lane ls')],
  });
}

function assess(outcome: Outcome, copies: readonly LaneCopy[], lanes: number): Assessment {
  const count = (kind: string): number =>
    new Set(copies.flatMap(({ location }) => (location.kind === kind ? location.name : []))).size;
  const backups = count('backup') > 0 ? formatCount(count('backup'), 'backup') : 'no backup';
  const places = `the nodes, ${formatCount(count('store'), 'store')} and ${backups}`;
  return assessOutcome(outcome, () => `${formatCount(lanes, 'lane')} intact; checked ${places}`);
}

function summarizeProblems({ copy, result, code, height, why }: Found, problems: readonly Found[]): Problem {
  const where = `${describeLocation(copy.location)}${copy.lane ? `, lane ${copy.lane}` : ''}`;
  const what =
    result === 'damaged'
      ? `damage in ${where}${height === null ? '' : `, at height ${height}`}`
      : `could not check ${where}`;
  const more = problems.length > 1 ? `; and ${formatCount(problems.length - 1, 'more problem')}` : '';
  return { result, code, height, why: `${what}: ${why}${more}`, next: stepsOf(problems) };
}

/** A sequencer that is down fails in the same way for each of its lanes. */
function groupAlike(problems: readonly Found[]): Found[][] {
  const keyOf = ({ copy, result, code, height, why }: Found): string =>
    [describeLocation(copy.location), result, code, height, why].join('\n');
  return [...Map.groupBy(problems, keyOf).values()];
}

/** Only the steps for the nodes depend on the lane. */
function stepsOf(problems: readonly Found[]): NextStep[] {
  const listed = groupAlike(problems).slice(0, MAX_LISTED_PROBLEMS);
  return distinct(
    listed.flatMap((alike) => {
      const { copy, next } = alike[0]!;
      return copy.location.kind === 'nodes' && copy.lane && alike.length === 1 ? inLane(copy.lane, next) : next;
    }),
  );
}

function problemTable(problems: readonly Found[], isBrief: boolean): Table {
  const groups = isBrief ? groupAlike(problems) : problems.map((problem) => [problem]);
  const shown = isBrief ? groups.slice(0, MAX_LISTED_PROBLEMS) : groups;
  const rows = shown.map((alike) => {
    const { height, code, why } = alike[0]!;
    return { ...cellsOf(alike.map(({ copy }) => copy)), height, code, why };
  });
  const legend = shown.length < groups.length ? [`and ${groups.length - shown.length} more; -o wide lists them`] : [];
  return { columns: PROBLEM_COLUMNS, rows, legend };
}

function identify({ location, lane }: LaneCopy): LaneCopy['location'] & Pick<LaneCopy, 'lane'> {
  return { ...location, lane };
}

/** For copies in one location. */
function cellsOf(copies: readonly LaneCopy[]): Record<'location' | 'lane', Cell> {
  const { kind, name } = copies[0]!.location;
  const lanes = copies.flatMap(({ lane }) => lane ?? []);
  const only = lanes[0] === DEFAULT_LANE ? 'default' : lanes[0];
  return { location: `${kind} ${name}`.trim(), lane: lanes.length > 1 ? formatCount(lanes.length, 'lane') : only };
}

function summarize(copies: readonly LaneCopy[]): {
  heightFrom: number | null;
  heightTo: number | null;
  blocks: number;
  result: 'intact' | Problem['result'];
} {
  const ranges = copies.flatMap((copy) => copy.ranges).filter(({ from, to }) => from <= to);
  const worst = copies.some(isDamaged) ? 'damaged' : copies.some(isUnchecked) ? 'unchecked' : 'intact';
  return {
    heightFrom: ranges.length > 0 ? ranges.reduce((min, { from }) => Math.min(min, from), Infinity) : null,
    heightTo: ranges.length > 0 ? ranges.reduce((max, { to }) => Math.max(max, to), 0) : null,
    blocks: sizeOf(ranges),
    result: worst,
  };
}

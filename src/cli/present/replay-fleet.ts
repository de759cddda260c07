// What `seq replay --lanes` found: one row for each lane, and the details of the first lane that did not pass.
import type { FleetReplay, LaneReplay, ReplayOutcome } from '../../core/ports/replayed.js';
import {
  agreementText,
  blocksOf,
  comparedBlocks,
  comparedText,
  concludeReplay,
  count,
  NO_ITEM_AFTER_SNAPSHOT,
  presentReplay,
} from './replay.js';
import type { Data } from '../output/outputs.js';
import type { ResultOf, Table } from './result.js';
import { DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';

const COLUMNS: Table['columns'] = [
  { key: 'lane' },
  { key: 'result' },
  { key: 'snapshotHeight', label: 'SNAPSHOT', align: 'right', spare: 1 },
  { key: 'retained', align: 'right' },
  { key: 'replayed', align: 'right', spare: 2 },
  { key: 'compared', align: 'right' },
  { key: 'reason', prose: true },
];
const WHY_SKIPPED = {
  removed: 'skipped, because the lane was removed',
  missing: 'the lane is open, but this store or backup does not have it',
  'not-run': 'skipped, because the child process does not start',
};

export function presentFleetReplay(lanes: FleetReplay, fromSnapshot: boolean): ResultOf<'replay'> {
  const outcomes = lanes.flatMap((one) => ('outcome' in one ? one.outcome : []));
  const passed = outcomes.filter(({ end }) => end === 'through');
  const sum = (part: (outcome: ReplayOutcome) => number): number =>
    outcomes.reduce((total, outcome) => total + part(outcome), 0);
  const blocks = { retained: sum((one) => one.retained), replayed: sum((one) => blocksOf(one).replayed) };
  const rows = lanes.map((one) => rowOf(one, fromSnapshot));
  const shared = { lanesPassed: passed.length, lanes: rows };
  const tables = [{ columns: COLUMNS, rows: rows.map((row) => ({ ...row, lane: row.lane || DEFAULT_LANE_NAME })) }];
  const warnings = warningsOf(lanes, passed, fromSnapshot);
  const bad = outcomes.find(({ end }) => end !== 'through');
  if (bad !== undefined) {
    const first = presentReplay(bad, fromSnapshot);
    const tried = lanes.filter(({ result }) => result !== 'removed').length;
    return {
      ...first,
      data: { ...first.data, ...shared },
      verdict: { ...first.verdict!, reason: `lane ${bad.lane || DEFAULT_LANE_NAME}: ${first.verdict!.reason}` },
      facts: [...first.facts!, ['lanes', `${passed.length} of ${tried} passed`]],
      tables,
      warnings: [...first.warnings!, ...warnings],
    };
  }
  const compared = {
    blocks: sum((one) => one.compared.blocks),
    digests: sum((one) => one.compared.digests),
    results: sum((one) => one.compared.results),
  };
  const { version } = outcomes.at(-1) ?? {};
  const ofOneLane = { lane: null, snapshotHeight: null, heightFrom: null, heightTo: null };
  return {
    data: {
      ...ofOneLane,
      version: version ?? null,
      compared,
      blocks,
      firstDifferent: undefined,
      failedAt: undefined,
      ...shared,
    },
    facts: [
      ['version', version ?? 'not named'],
      ['compared', comparedText(compared)],
    ],
    tables,
    warnings,
    ...concludeReplay(
      sum(comparedBlocks),
      `the build passed in ` +
        `${count(passed.filter(comparedBlocks).length, 'lane')}: ${agreementText(compared, blocks.retained)}`,
      { why: 'no lane that was replayed has an item with a recorded state digest or result', next: [] },
    ),
  };
}

function rowOf(one: LaneReplay, fromSnapshot: boolean): NonNullable<Data<'replay'>['lanes']>[number] {
  const { lane, result } = one;
  if (!('outcome' in one)) {
    const reason = 'error' in one ? one.error.message : WHY_SKIPPED[one.result];
    return { lane, result, snapshotHeight: null, retained: null, replayed: null, compared: null, reason };
  }
  const { outcome } = one;
  const reason =
    result === 'passed' && comparedBlocks(outcome) > 0 ? null : presentReplay(outcome, fromSnapshot).verdict!.reason;
  const snapshotHeight = outcome.snapshot ?? null;
  return { lane, result, snapshotHeight, ...blocksOf(outcome), compared: outcome.compared.blocks, reason };
}

function warningsOf(lanes: FleetReplay, passed: readonly ReplayOutcome[], fromSnapshot: boolean): string[] {
  const counted = (found: readonly unknown[], text: (lanes: string) => string): string[] =>
    found.length === 0 ? [] : [text(count(found.length, 'lane'))];
  const missing = lanes.filter(({ result }) => result === 'missing');
  const uncompared = passed.filter(({ compared }) => compared.blocks === 0);
  const onlyLoaded = passed.filter((one) => one.compared.blocks > 0 && one.onlyLoaded);
  const withoutSnapshot = passed.filter(({ snapshot }) => fromSnapshot && snapshot === undefined);
  const isAllRemoved = lanes.every(({ result }) => result === 'removed');
  return [
    ...(isAllRemoved ? ['every matching lane was removed, so the application build was not checked'] : []),
    ...counted(
      missing,
      (n) => `this store or backup lacks ${n} that the pattern matches; the application build was not checked there`,
    ),
    ...counted(uncompared, (n) => `there were no recorded state digests or results to compare in ${n}`),
    ...counted(onlyLoaded, (n) => `in ${n}, ${NO_ITEM_AFTER_SNAPSHOT}`),
    ...counted(withoutSnapshot, (n) => `the child process started without loading a snapshot in ${n}`),
  ];
}

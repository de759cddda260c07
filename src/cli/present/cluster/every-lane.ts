// A change of many lanes → lines before the question, and Result. Lanes that fare alike are one row. Pure. The names in
// `data` are a contract (schemas/lanes.change.json).
import {
  laneNamesText,
  partialWarnings,
  type EveryLaneDone,
  type LaneOutcome,
} from '../../../core/change/every-lane.js';
import type { NextStep } from '../../../core/errors/steps.js';
import type { Data, Kind } from '../../output/outputs.js';
import type { Result, ResultOf, Table } from '../result.js';

const WORST_FIRST: readonly LaneOutcome['state'][] = ['refused', 'left', 'planned', 'changed', 'not-needed'];

function rowsOf(lanes: readonly LaneOutcome[]): { state: string; count: number; lanes: string; what: string }[] {
  return WORST_FIRST.flatMap((state) => {
    const alike = new Map<string, LaneOutcome[]>();
    for (const one of lanes.filter((lane) => lane.state === state)) {
      const what = [one.text, ...(one.doubts ?? [])].join('; ');
      alike.getOrInsert(what, []).push(one);
    }
    return [...alike].map(([what, some]) => ({ state, count: some.length, lanes: laneNamesText(some), what }));
  });
}

export function everyLaneLines(plan: readonly LaneOutcome[]): string[] {
  const rows = rowsOf(plan).map(({ state, lanes, what }) => `${state}: ${lanes}${what === '' ? '' : `: ${what}`}`);
  return [...rows, ...partialWarnings(plan)].map((line) => `  ${line}`);
}

/** The answer of `--lanes`. `digest`: null where --yes confirms. */
export function everyLaneResult(
  { lanes, warnings }: EveryLaneDone,
  { change, digest, dryRun, next }: { change: string; digest: string | null; dryRun: boolean; next: NextStep[] },
): ResultOf<'lanes.change'> {
  return {
    data: { dataLoss: undefined, change, digest, dryRun, lanes: itemsOf(lanes), next },
    facts: [['change', change], ...(dryRun && digest !== null ? [['digest', digest] as [string, string]] : [])],
    tables: [tableOf(lanes)],
    warnings,
    next,
  };
}

type LaneItems = Data<'lanes.change'>['lanes'];

export type WithLanes<HomeData> = HomeData & { lanes: LaneItems | undefined };

/** The result of a change for the home lane alone, to which `withLanes` adds the other lanes. */
export type HomeResult<K extends Kind> = Result<Omit<Data<K>, 'lanes'>>;

/** The answer without `--lanes`: that of the home lane, and the other lanes where there are any. */
export function withLanes<HomeData>(
  home: Result<HomeData>,
  { lanes, warnings }: EveryLaneDone,
): Result<WithLanes<HomeData>> {
  if (lanes.length === 1) return { ...home, data: { ...home.data, lanes: undefined }, warnings };
  return {
    ...home,
    data: { ...home.data, lanes: itemsOf(lanes) },
    tables: [...(home.tables ?? []), { title: 'lanes', ...tableOf(lanes) }],
    warnings,
  };
}

export function itemsOf(lanes: readonly LaneOutcome[]): LaneItems {
  return lanes.map(({ lane, state, text, doubts = [], error }) => {
    return { lane, state, text, doubts, code: state === 'refused' ? error!.code : null };
  });
}

export function tableOf(lanes: readonly LaneOutcome[]): Table {
  return {
    columns: [
      { key: 'state' },
      { key: 'count', align: 'right' },
      { key: 'lanes', prose: true },
      { key: 'what', prose: true },
    ],
    rows: rowsOf(lanes),
  };
}

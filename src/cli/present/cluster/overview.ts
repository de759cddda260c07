// A fleet → the Result of `seq lane ls` and `seq status --lanes`. Pure. The names in `data` are a contract
// (schemas/lane.ls.json).
import { blank, seq } from '../../../core/errors/steps.js';
import type { GroupSummary } from '../../../core/fleet/groups.js';
import { LANE_ORDERS, type Overview, type LaneOrder, type LaneRow } from '../../../core/inspect/survey/overview.js';
import { worstFirst } from '../../../core/inspect/survey/whole.js';
import type { FindingSummary } from '../../../core/inspect/view/planner/consequences.js';
import type { AutoRecoveryOutlook } from '../../../core/inspect/view/sequencers/auto-recovery-outlook.js';
import type { Data, Line } from '../../output/outputs.js';
import { allKeys } from '../all-keys.js';
import type { Result, ResultOf, Table } from '../result.js';
import { windowFact } from './dedup-window.js';
import { fleetSettingsFacts } from './lane-settings.js';
import type { ClusterData } from './cluster-view.js';
import { firstRows, troubleTable, wholeResult } from './each-lane.js';
import { listUnfinished } from './report.js';

/** `leader` shows the rows of one sequencer. The verdict is that of all lanes. */
export function listResult(
  survey: Overview,
  order: LaneOrder,
  leader: string | undefined,
  isBrief = false,
): ResultOf<'lane.ls'> {
  const lanes = survey.lanes.filter((row) => leader === undefined || row.leader === leader).sort(LANE_ORDERS[order]);
  const findings = listUnfinished(survey.report.unfinished, isBrief);
  const result = { ...surveyResult(survey, lanes), findings, tables: [laneTable(lanes, isBrief)] };
  // No row shows what belongs to no lane, such as a sequencer that cannot start.
  for (const { lane, reason } of [...survey.report.findings.slice(1), ...survey.report.notices])
    if (lane === null) result.warnings?.push(reason);
  if (survey.lanes.length === 0 && survey.whole.reasonCode !== 'STORE_FOREIGN')
    return { ...result, next: [seq('lane add', blank('NAME'))] };
  if (leader === undefined) return result;
  const known = survey.sequencers.some(({ id }) => id === leader);
  return {
    ...result,
    facts: [['led', `${lanes.length} by ${leader}${known ? '' : ', which is unknown in every lane'}`]],
  };
}

/** The details of `seq status --lanes`. A terminal shows only the worst lanes. */
export function fleetDetails(
  survey: Overview,
  powerCut: AutoRecoveryOutlook,
  summary: FindingSummary | undefined,
): Result<Omit<Data<'lane.ls'>, keyof ClusterData>, Line<'lane.ls'>> {
  const { whole, report, sequencers } = survey;
  const brief = summary !== undefined;
  const lanes = [...survey.lanes].sort(worstFirst);
  const { columns, rows } = laneTable(lanes, brief);
  const table = { columns: columns.filter(({ key }) => key !== 'rate'), rows };
  const stateOf = (id: string, isAlive: boolean): string => {
    const isCordoned = brief && report.unfinished.some(({ kind, subject }) => kind === 'cordon' && subject.id === id);
    if (isCordoned) return isAlive ? 'cordoned' : 'gone, cordoned';
    return isAlive ? 'running' : 'gone';
  };
  const shares: Table = {
    columns: [
      { key: 'sequencer' },
      { key: 'state' },
      { key: 'led', align: 'right' },
      { key: 'standby', align: 'right' },
      ...(brief ? [{ key: 'url', spare: 1 }] : []),
    ],
    rows: sequencers.map(({ id, alive, ...lanes }) => ({
      sequencer: id,
      state: stateOf(id, alive),
      url: survey.processes.find((one) => one.id === id)?.record.url,
      ...lanes,
    })),
  };
  const silent = survey.silent.filter(({ node }) => !summary?.describes(`node ${node}`));
  const result = surveyResult({ ...survey, silent }, lanes);
  return {
    ...result,
    data: {
      ...result.data,
      findings: withLaneCounts(allKeys(report.findings)).map((one) => ({ ...one, reasonCode: one.code })),
      notices: withLaneCounts(allKeys(report.notices)),
      powerCut,
      verified: verifiedData(survey),
    },
    wideFacts: [...fleetSettingsFacts(survey.lanes), windowFact(survey.lanes)],
    tables: [
      brief ? firstRows(table) : table,
      shares,
      ...(!brief && whole.troubles.length > 1 ? [troubleTable(whole, lanes)] : []),
    ],
  };
}

function verifiedData({ copies = [] }: Overview): Data<'lane.ls'>['verified'] {
  const lanes = copies.flatMap(({ verified }) => verified ?? []);
  const oldest = (ages: (number | null)[]): number | null =>
    ages.length === 0 ? null : ages.reduce((a, b) => (a === null || b === null ? null : Math.max(a, b)));
  return {
    nodesAgeMs: oldest(lanes.map(({ nodesMs }) => nodesMs)),
    storesAgeMs: oldest(lanes.flatMap(({ stores }) => stores.map(({ ageMs }) => ageMs))),
    backupAgeMs: oldest(lanes.map(({ backupMs }) => backupMs).filter((ageMs) => ageMs !== undefined)),
  };
}

/** The form of the JSON output, in which `lanes` is a number. */
function withLaneCounts<Found extends { lane: string | null; lanes: readonly string[] }>(
  all: readonly Found[],
): (Omit<Found, 'lane' | 'lanes'> & { name: string; lanes: number })[] {
  return all.flatMap(({ lane, lanes, ...found }) =>
    lane === null ? [] : { ...found, name: lane, lanes: lanes.length },
  );
}

export function groupTable(groups: readonly GroupSummary[], isBrief: boolean): Table {
  return {
    columns: [{ key: 'group' }, { key: 'lanes' }, { key: 'sequencers' }],
    rows: groups.map(({ name, lanes, movingIn, processes }) => ({
      group: name,
      lanes: movingIn === 0 ? lanes : `${lanes} (${movingIn} moving in)`,
      sequencers: processes.join(', ') || (isBrief ? 'no heartbeats' : 'none running'),
    })),
  };
}

/** `seq status --lanes` has the same kind as `seq lane ls`, and adds these fields. */
const ONLY_IN_STATUS = {
  findings: undefined,
  notices: undefined,
  powerCut: undefined,
  verified: undefined,
  callers: undefined,
  consumers: undefined,
  groups: undefined,
  report: undefined,
  recent: undefined,
  locks: undefined,
  locksPausedMs: undefined,
};

function surveyResult(survey: Overview, lanes: LaneRow[]): ResultOf<'lane.ls'> {
  const { whole, sequencers, nodes, margin, silent } = survey;
  const [worst] = whole.troubles;
  return {
    ...wholeResult(whole, { ...allKeys({ margin, sequencers, nodes, lanes }), ...ONLY_IN_STATUS }),
    items: allKeys(lanes),
    warnings: silent.map(({ node, why }) => `${node} did not return the list of lanes (${why})`),
    next: [...whole.next, ...(worst === undefined ? [] : [seq('status', { lane: worst.name })])],
  };
}

/** Programs get the state of the registry, in which a frozen lane is open. */
function laneTable(lanes: readonly LaneRow[], isBrief: boolean): Table {
  return {
    columns: [
      { key: 'lane' },
      { key: 'state', spare: 3 },
      { key: 'leader' },
      { key: 'epoch', align: 'right', spare: 2 },
      { key: 'height', align: 'right' },
      { key: 'rate', align: 'right' },
      { key: 'lag', align: 'right', spare: 1 },
      { key: 'sequencers', align: 'right', wide: true },
      { key: 'verdict' },
      { key: 'code' },
      { key: 'by', wide: true },
      { key: 'place', wide: lanes.every(({ place }) => place === undefined) },
      ...(lanes.some(({ group }) => group !== undefined) ? [{ key: 'group', wide: true }] : []),
    ],
    rows: lanes.map(
      ({
        name,
        leader,
        rate,
        reasonCode,
        place,
        movingFrom,
        next: _,
        load: _load,
        renewal: _renewal,
        settings: _settings,
        dedupWindow: _dedupWindow,
        freeze,
        isMinHeight,
        ...row
      }) => ({
        lane: name,
        ...row,
        ...(isBrief && freeze && row.state === 'open' && { state: 'frozen' }),
        ...(isBrief && isMinHeight && { height: `≥ ${row.height}` }),
        leader: leader ?? '-',
        rate: rate?.toFixed(1),
        code: reasonCode,
        place: place && `${place.pinned ? 'pinned' : 'moved'} to ${place.on}`,
        group: movingFrom ? `${row.group} (moving from ${movingFrom.join(', ')})` : (row.group ?? '-'),
      }),
    ),
  };
}

// A fleet → the Result of `seq lane ls` and `seq status --lanes`. Pure. The names in `data` are a contract
// (schemas/lane.ls.json).
import { blank, seq } from '../../../core/base/steps.js';
import { isWorse, type Judgement } from '../../../core/base/verdicts.js';
import {
  LANE_ORDERS,
  statesText,
  type Overview,
  type LaneOrder,
  type LaneRow,
} from '../../../core/inspect/survey/overview.js';
import { countsText, whichLanes, worstFirst } from '../../../core/inspect/survey/whole.js';
import type { ClusterView } from '../../../core/inspect/view/cluster-view.js';
import type { LoadSummary } from '../../../core/base/load.js';
import { findDelays } from '../../../core/inspect/view/delays.js';
import { fleetLoadText } from '../../../core/inspect/view/lane-load.js';
import { powerCutOfAll, powerCutText, type PowerCut } from '../../../core/inspect/view/power-cut.js';
import { unsafeRestart } from '../../../core/inspect/view/restart-safety.js';
import { count } from '../../../core/inspect/view/words.js';
import type { Result, Table } from '../result.js';
import { fleetSettingsFacts } from './lane-settings.js';
import { delayFacts, recoveryFact } from './cluster-view.js';
import { firstRows, troubleTable, wholeResult } from './each-lane.js';

/** `leader` shows the rows of one sequencer. The verdict is that of all lanes. */
export function listResult(survey: Overview, order: LaneOrder, leader: string | undefined): Result {
  const lanes = survey.lanes.filter((row) => leader === undefined || row.leader === leader).sort(LANE_ORDERS[order]);
  const result = { ...surveyResult(survey, lanes), tables: [laneTable(lanes)] };
  if (survey.lanes.length === 0 && survey.whole.reasonCode !== 'STORE_FOREIGN')
    return { ...result, next: [seq('lane add', blank('NAME'))] };
  if (leader === undefined) return result;
  const known = survey.sequencers.some(({ id }) => id === leader);
  return {
    ...result,
    facts: [['led', `${lanes.length} by ${leader}${known ? '' : ', which is unknown in every lane'}`]],
  };
}

/** `brief`: for a person, who gets the worst lanes only. */
export function fleetStatusResult(survey: Overview, brief: boolean, home: ClusterView): Result {
  const powerCut = powerCutOfAll(home.powerCut, survey.manual);
  const powerCutFact: [string, string] = ['power cut', powerCutText(powerCut)];
  const { whole, findings, margin, nodes, sequencers } = survey;
  const lanes = [...survey.lanes].sort(worstFirst);
  const { columns, rows } = laneTable(lanes);
  const table = { columns: columns.filter(({ key }) => key !== 'rate'), rows };
  const shares: Table = {
    columns: [
      { key: 'sequencer' },
      { key: 'state' },
      { key: 'led', align: 'right' },
      { key: 'standby', align: 'right' },
    ],
    rows: sequencers.map(({ id, alive, ...lanes }) => ({ sequencer: id, state: alive ? 'running' : 'gone', ...lanes })),
  };
  const result = surveyResult(survey, lanes);
  const untold = findings.filter((one) => !whole.troubles.some(({ reasonCode }) => reasonCode === one.reasonCode));
  return {
    ...result,
    data: { ...(result.data as object), findings, notices: survey.notices, powerCut },
    warnings: [...(result.warnings ?? []), ...untold.map(troubleText)],
    facts: [
      [
        'nodes',
        nodes.map((node) => `${node.id} ${brief && node.atClientLimit ? 'REFUSED' : statesText(node)}`).join('; '),
      ],
      ['margin', margin === null ? null : margin < 0 && whole.verdict === 'UNKNOWN' ? 'unknown' : marginText(margin)],
      ['load', fleetLoadText(openLanes(survey))],
      ...delayFacts([...findDelays(home), ...(survey.delays ?? [])]),
      ...(brief && (powerCut.recovers === true || !home.autoRecover) ? [] : [powerCutFact]),
      ...noticeFacts(survey),
      // The processes report on their nodes and callers only in the default lane.
      ...home.notices
        .filter(({ code }) => code !== 'LEADER_FLAPPING' && code !== 'START_BLOCKED')
        .map(({ reason }): [string, string] => ['notice', reason]),
    ],
    wideFacts: fleetSettingsFacts(survey.lanes),
    terminalFacts: recoveryFact(powerCut),
    tables: [brief ? firstRows(table) : table, shares, ...(whole.troubles.length > 1 ? [troubleTable(whole)] : [])],
  };
}

/** The status of the default lane, which commits, with the other lanes. `finding` takes the place of its verdict. */
export function besideLanes(
  status: Result,
  { survey, finding }: { survey: Overview | null; finding: Judgement | null },
  home: ClusterView,
): Result {
  const { verdict, reason, counts } = survey?.whole ?? {
    verdict: 'UNKNOWN',
    reason: 'reading the lane timed out',
    counts: null,
  };
  const unsafe = survey === null ? 'the other lanes were not read' : survey.restartUnsafe;
  const restart = unsafeRestart(unsafe);
  const powerCut = powerCutOfAll((status.data as { powerCut: PowerCut }).powerCut, survey?.manual);
  const data = {
    ...(status.data as object),
    powerCut,
    lanes: { verdict, reason, counts },
    ...(unsafe === '' ? {} : { restart }),
  };
  const { load } = status.data as { load: LoadSummary | null };
  const loadOfAll = survey === null ? 'unknown' : fleetLoadText([{ name: '', load }, ...openLanes(survey)]);
  const facts: Result['facts'] = (status.facts ?? [])
    .filter(([name]) => name !== 'delays')
    .map(([name, value]) => [
      name,
      (name === 'restart' && unsafe && restart.why) ||
        (name === 'power cut' && powerCutText(powerCut)) ||
        (name === 'load' && loadOfAll) ||
        value,
    ]);
  facts.push(
    ...delayFacts([...findDelays(home), ...(survey?.delays ?? [])]),
    ['lanes', reason],
    ...(survey === null ? [] : noticeFacts(survey)),
  );
  const namedCodes = [finding?.reasonCode, ...home.findings.map(({ code }) => code)];
  const unnamed = (survey?.findings ?? []).filter(
    ({ reasonCode }) => !namedCodes.includes(reasonCode) && reasonCode !== survey?.whole.reasonCode,
  );
  const warnings = [...(status.warnings ?? []), ...unnamed.map(troubleText)];
  const terminalFacts = { ...status.terminalFacts, ...recoveryFact(powerCut) };
  if (survey && namedCodes.includes(survey.whole.reasonCode))
    terminalFacts['lanes'] = ['lanes', countsText(survey.whole.counts)];
  const shown = { ...status, data, facts, warnings, terminalFacts };
  if (verdict === 'OK') return shown;
  if (finding !== null && !isWorse(status.verdict!, finding)) {
    const { next, ...judged } = finding;
    const worst = { verdict: judged.verdict, code: judged.reasonCode, reason: judged.reason, nodes: [], next };
    const findings = [worst, ...(status.data as { findings: unknown[] }).findings];
    return {
      ...shown,
      data: { ...data, ...finding, findings },
      warnings: [...home.findings.slice(0, 1).map((own) => own.reason), ...warnings],
      next,
      verdict: { ...status.verdict!, ...judged },
    };
  }
  // A warning keeps its reason and its steps.
  if (status.verdict?.verdict !== 'OK') return shown;
  const how = counts === null || survey?.whole.troubles.length === 0 ? reason : countsText(counts);
  const but = `this verdict covers only the default lane; the other lanes are ${verdict} (${how})`;
  const next = [seq('status', { lanes: '*' })];
  return { ...shown, data: { ...data, reason: but, next }, next, verdict: { ...status.verdict!, reason: but } };
}

function troubleText(trouble: Overview['findings'][number]): string {
  return `${trouble.reasonCode} in ${whichLanes(trouble)}: ${trouble.reason}`;
}

function noticeFacts({ notices }: Overview): [string, string][] {
  return notices.map((one) => ['notice', `${whichLanes(one)}: ${one.reason}`]);
}

function openLanes({ lanes }: Overview): LaneRow[] {
  return lanes.filter(({ state }) => state === 'open');
}

function surveyResult(survey: Overview, lanes: LaneRow[]): Result {
  const { whole, sequencers, nodes, margin, silent, startNotices = [] } = survey;
  const [worst] = whole.troubles;
  return {
    ...wholeResult(whole, { margin, sequencers, nodes, lanes }),
    items: lanes,
    warnings: [
      ...silent.map(({ node, why }) => `${node} did not return the list of lanes (${why})`),
      ...startNotices.flatMap(({ code, reason }) => (code === whole.reasonCode ? [] : reason)),
    ],
    next: [...whole.next, ...(worst === undefined ? [] : [seq('status', { lane: worst.name })])],
  };
}

function marginText(margin: number): string {
  if (margin > 0) return `${count(margin, 'more node')} can fail in every lane`;
  return margin === 0
    ? 'no more nodes can fail in the lane with the fewest healthy nodes'
    : `the lane with the fewest healthy nodes is ${count(-margin, 'node')} short of a quorum`;
}

function laneTable(lanes: readonly LaneRow[]): Table {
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
    ],
    rows: lanes.map(({ name, leader, rate, reasonCode, place, next: _, load: _load, settings: _settings, ...row }) => ({
      lane: name,
      ...row,
      leader: leader ?? '-',
      rate: rate?.toFixed(1),
      code: reasonCode,
      place: place && `${place.pinned ? 'pinned' : 'moved'} to ${place.on}`,
    })),
  };
}

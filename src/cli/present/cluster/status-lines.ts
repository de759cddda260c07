// The `name: value` lines of `seq status`. Each line decides whether it needs attention, because a terminal shows only
// those that do. `-o wide` and `-o plain` have them all. Pure.
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { FORMAT_LEVEL } from '../../../core/format/versions/level.js';
import { formatText } from '../../../core/format/versions/skew.js';
import type { Status } from '../../../core/inspect/report/status.js';
import { statesText, type Overview } from '../../../core/inspect/survey/overview.js';
import { countsText } from '../../../core/inspect/survey/whole.js';
import type { ClusterView } from '../../../core/inspect/view/cluster-view.js';
import { copiesText, laneCopies } from '../../../core/inspect/view/sequencers/copies.js';
import { delaysText, findDelays } from '../../../core/inspect/view/sequencers/delays.js';
import { fleetLoadText, laneLoad, loadText } from '../../../core/inspect/view/sequencers/lane-load.js';
import { isUsedByLeaderOnly } from '../../../core/inspect/view/nodes/leader-view.js';
import type { FindingSummary } from '../../../core/inspect/view/planner/consequences.js';
import {
  predictAutoRecoveryForAll,
  autoRecoveryOutlookText,
  type AutoRecoveryOutlook,
} from '../../../core/inspect/view/sequencers/auto-recovery-outlook.js';
import {
  marginText,
  restartSafety,
  unsafeRestart,
  type RestartSafety,
} from '../../../core/inspect/view/nodes/restart-safety.js';
import { formatCount } from '../../../core/inspect/view/text/words.js';
import { isMinCommitted } from '../../../core/inspect/view/nodes/write-refusal.js';
import type { Fact } from '../result.js';
import { seconds } from './cluster-view.js';
import { recentLines } from './recent.js';

export const UNREAD_LANES = { verdict: 'UNKNOWN', reason: 'reading the lanes timed out', counts: null } as const;

/** `summary`: the findings above these lines, if the reader is at a terminal. */
export function statusLines(status: Status, summary: FindingSummary | undefined): Fact[] {
  const isBrief = summary !== undefined;
  const { own, others, isPattern, fleet, report } = status;
  const { view } = own;
  const survey = others?.survey;
  const cluster: Fact = ['cluster', view.cluster];
  // During an outage the outage comes first.
  const background = isBrief && ['OK', 'WARN'].includes(report.headline.verdict) ? backgroundLines(status) : [];
  if (survey && isPattern)
    return [
      ...fleetLines(survey, isBrief),
      ...background,
      ...loadLines(status, true),
      ...powerCutLines(status, summary),
    ];
  if (survey && fleet && isBrief) {
    const hasLeader = survey.lanes.some(({ leader }) => leader !== null);
    const lanes = report.findings.length > 0 ? otherLaneLines(status) : [];
    return [
      cluster,
      ...lanes,
      ...fleetLines(survey, true),
      ...background,
      ...loadLines(status, hasLeader),
      ...riskLines(status, summary),
    ];
  }
  const { pending, hold, configured } = view;
  const lines: Fact[] = [
    cluster,
    ['leader', leaderText(view)],
    committedLine(view, isBrief),
    ['margin', laneMarginText(view)],
  ];
  lines.push(...background, ...riskLines(status, summary));
  // A terminal has both as a finding or as unfinished work.
  if (pending && !isBrief) lines.push(['pending', `${pending.height} on ${pending.nodes.length}/${configured}`]);
  if (hold && !isBrief) lines.push(['hold', `by ${hold.by} for ${seconds(hold.ttlMs)} (${hold.reason})`]);
  return [...lines, ...loadLines(status, !isBrief || view.leader !== null), ...otherLaneLines(status)];
}

/** The lines that say less than the tables of an incident. A finding repeats the load or a delay that does harm. */
export function routineLineNames({ own, others }: Status): string[] {
  const areNodesHealthy = others?.survey
    ? others.survey.nodes.every(({ states }) => Object.keys(states).join() === 'OK')
    : own.view.nodes.every(({ state }) => state === 'OK');
  return ['load', 'delays', ...(areNodesHealthy ? ['nodes', 'margin'] : [])];
}

/** Only a terminal and `-o wide` have these lines. */
export function backgroundLines(status: Status): Fact[] {
  return [...recentLines(status.recent ?? [], status.own.name), ...copiesLines(status)];
}

function copiesLines({ own: { view }, others, isPattern, fleet, processes }: Status): Fact[] {
  const lanes = [
    ...(isPattern || fleet || view.locksOnly ? [] : [laneCopies(view)]),
    ...(others?.survey?.copies ?? []),
  ];
  const backups = (processes ?? view.sequencers).flatMap(({ id, alive, backupProgress }): Fact[] =>
    alive && backupProgress ? [['backup', `${id} ${backupProgress}`]] : [],
  );
  return lanes.length === 0 ? backups : [['copies', copiesText(lanes)], ...backups];
}

/** Covers all the lanes that were read. */
export function restartSafetyOf({ own, others }: Status): RestartSafety {
  const risk = others && (others.survey?.restartUnsafe ?? 'the other lanes were not read');
  return risk ? unsafeRestart(risk) : restartSafety(own.view);
}

export function autoRecoveryOutlookOf({ own: { name, view }, others }: Status): AutoRecoveryOutlook {
  // Without a quorum, nothing shows whether the cluster has other lanes.
  const mayHaveOthers = name === DEFAULT_LANE && view.verdict !== 'OK' && view.verdict !== 'WARN';
  return others || mayHaveOthers ? predictAutoRecoveryForAll(view.powerCut, others?.survey?.manual) : view.powerCut;
}

function leaderText(view: ClusterView): string {
  if (view.leader === null) return view.leaderKnown ? 'none' : 'unknown';
  const { id, epoch, nodes, ttlMs } = view.leader;
  const bound = view.nodes.some((node) => isUsedByLeaderOnly(view, node)) ? 'at least ' : '';
  return `${id}, epoch ${epoch}, lease on ${bound}${nodes.length}/${view.configured} nodes, ${seconds(ttlMs)} left`;
}

function committedLine(view: ClusterView, isBrief: boolean): Fact {
  const { committed, pending } = view;
  if (committed === null) return ['committed', 'unknown'];
  const exact = `${committed.height}${committed.hash === null ? '' : ` ${committed.hash.slice(0, 16)}`}`;
  const doubt = pending?.mayBeCommitted ? ` (block ${pending.height} may be committed too)` : '';
  const shown = doubt || isMinCommitted(view) ? `at least ${committed.height}${isBrief ? '' : doubt}` : exact;
  return ['committed', exact, ['committed', shown]];
}

/** The number counts only what this command has verified, because restarts are decided by it. */
function laneMarginText(view: ClusterView): string {
  const { reasonCode, margin, answered, quorum } = view;
  if (answered === 0 || reasonCode === 'NODE_DENIED' || reasonCode === 'NODES_UNREACHED') return 'unknown';
  // During a recovery, admitted nodes may belong to a generation that can no longer commit.
  if (reasonCode === 'NO_QUORUM' && margin >= 0) return 'unknown';
  const unseen = view.nodes.filter((node) => isUsedByLeaderOnly(view, node)).map(({ id }) => id);
  if (unseen.length === 0) return marginText(margin, quorum);
  return `unknown from here (the leader reports no problem with ${unseen.join(', ')})`;
}

function fleetLines(survey: Overview, isBrief: boolean): Fact[] {
  const nodes = survey.nodes.map((node) => {
    if (isBrief && node.atClientLimit) return `${node.id} REFUSED`;
    const perState = Object.values(node.states);
    const unit = isBrief && perState.length > 1 ? ` of ${perState.reduce((a, b) => a + b)} lanes` : '';
    return `${node.id} ${statesText(node)}${unit}`;
  });
  return [
    ['nodes', nodes.join('; ')],
    ['margin', fleetMarginText(survey)],
  ];
}

function fleetMarginText({ margin, whole }: Overview): string | null {
  if (margin === null) return null;
  if (margin > 0) return `${formatCount(margin, 'more node')} can fail in every lane`;
  const weakest = 'the lane with the fewest healthy nodes';
  if (margin === 0) return `no more nodes can fail in ${weakest}`;
  return whole.verdict === 'UNKNOWN' ? 'unknown' : `${weakest} is ${formatCount(-margin, 'node')} short of a quorum`;
}

function riskLines(status: Status, summary: FindingSummary | undefined): Fact[] {
  const isBrief = summary !== undefined;
  const { format } = status.own.view;
  const lines = [...restartLines(status, isBrief), ...powerCutLines(status, summary)];
  const isCurrent =
    format?.level === FORMAT_LEVEL &&
    format.sequencers.every(({ level, version }, _, [first]) => level === FORMAT_LEVEL && version === first!.version);
  if (format && !(isBrief && isCurrent)) lines.push(['format', formatText(format.level, format.sequencers)]);
  return lines;
}

function restartLines(status: Status, isBrief: boolean): Fact[] {
  const { own, others, report } = status;
  const { safe, why } = restartSafetyOf(status);
  if (!isBrief) return [['restart', why]];
  const margin = Math.min(own.view.margin, others?.survey?.margin ?? Infinity);
  // A critical verdict and a margin of zero already say that no node may be stopped.
  if (safe || report.headline.verdict === 'CRIT' || margin < 1) return [];
  return [['restart', report.findings.length > 0 ? 'do not restart a Redis server now' : why]];
}

function powerCutLines(status: Status, summary: FindingSummary | undefined): Fact[] {
  const { headline, findings } = status.report;
  const powerCut = autoRecoveryOutlookOf(status);
  const { recovers, why, faults } = powerCut;
  // During an outage the outage comes first. The finding about an absent store says the same.
  const isCovered = headline.verdict === 'CRIT' || findings.some(({ code }) => code === 'STORE_ABSENT');
  if (summary && (!status.own.view.autoRecover || recovers || isCovered)) return [];
  const state = recovers === null ? 'unknown' : recovers ? 'ready' : 'unavailable';
  const isResult = faults?.every((fault) => summary?.describes(fault));
  // On a terminal, a line named `power cut` would read as if one had happened.
  return [
    [
      'power cut',
      autoRecoveryOutlookText(powerCut),
      ['automatic recovery', `${state} (${isResult ? 'because of the fault above' : why})`],
    ],
  ];
}

function loadLines({ own: { name, view }, others, isPattern }: Status, showsLoad: boolean): Fact[] {
  const load = laneLoad(view);
  const open = others?.survey?.lanes.filter(({ state }) => state === 'open');
  const ofFleet = open ? fleetLoadText(isPattern ? open : [{ name, load }, ...open]) : 'unknown';
  const lines: Fact[] = showsLoad ? [['load', others ? ofFleet : loadText(load)]] : [];
  const delays = [...findDelays(view), ...(others?.survey?.delays ?? [])];
  return delays.length === 0 ? lines : [...lines, ['delays', delaysText(delays)]];
}

function otherLaneLines({ others }: Status): Fact[] {
  const { reason, counts } = others?.survey?.whole ?? UNREAD_LANES;
  return others ? [['lanes', reason, ['lanes', counts ? countsText(counts) : reason]]] : [];
}

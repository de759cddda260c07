// One lane's details in `seq status`: its data, nodes and sequencers. Pure.
import { duration } from '../../../core/text/duration.js';
import { remarksOn } from '../../../core/format/heartbeat/child-report.js';
import { groupBy } from '../../../core/base/group-by.js';
import { namesText } from '../../../core/text/names-text.js';
import { serverName } from '../../../core/text/server-name.js';
import type { ClusterView, NodeRow } from '../../../core/inspect/view/cluster-view.js';
import { laneLoad } from '../../../core/inspect/view/sequencers/lane-load.js';
import type { FindingSummary } from '../../../core/inspect/view/planner/consequences.js';
import { type AutoRecoveryOutlook } from '../../../core/inspect/view/sequencers/auto-recovery-outlook.js';
import { type RestartSafety } from '../../../core/inspect/view/nodes/restart-safety.js';
import type { SequencerRow } from '../../../core/inspect/view/sequencers/presence.js';
import type { Data, Line } from '../../output/outputs.js';
import { allKeys } from '../all-keys.js';
import type { Column, Result, ResultOf, Table } from '../result.js';
import { settingsText } from './lane-settings.js';
import { lastSeen } from '../../../core/inspect/view/sequencers/why-unable.js';
import { statementText } from '../../../core/inspect/view/text/statements.js';

/** The fields of `seq status` that need only the view of its lane. */
type LaneData = Omit<Data<'status'>, keyof ClusterData | 'findings' | 'lanes'>;

/** The fields that `seq status` has with and without `--lanes`. */
export type ClusterData = Pick<
  Data<'status'>,
  'callers' | 'consumers' | 'groups' | 'report' | 'recent' | 'locks' | 'locksPausedMs'
>;

/** `only`: the nodes that are shown (`--on`). `summary`: the findings, if the reader is at a terminal. */
export function laneDetails(
  view: ClusterView,
  { restart, powerCut }: { restart: RestartSafety; powerCut: AutoRecoveryOutlook },
  only: readonly string[] | null,
  summary: FindingSummary | undefined,
): Result<LaneData> {
  const isBrief = summary !== undefined;
  const nodes = view.nodes.filter((n) => only === null || only.includes(n.id));
  const { leader, committed, pending, hold, format } = view;
  const load = laneLoad(view);
  const backupRead = view.checks?.find(({ kind }) => kind === 'backup-read');
  return {
    data: {
      notices: allKeys(view.notices),
      cluster: view.cluster,
      quorum: view.quorum,
      margin: view.margin,
      leader,
      leaderKnown: view.leaderKnown,
      committed,
      pending,
      conflicts: view.conflicts,
      hold,
      format: format ?? null,
      handover: view.handover,
      nodes: nodes.map(nodeData),
      sequencers: allKeys(view.sequencers),
      absent: allKeys(view.absent),
      settings: view.settings,
      freeze: view.freeze,
      dedupWindow: view.dedupWindow,
      backupVerified: backupRead && { target: backupRead.name, ageMs: backupRead.ageMs },
      powerCut,
      restart,
      load: allKeys(load),
    },
    wideFacts: [['settings', settingsText(view.settings, view.findings)]],
    tables: [isBrief ? briefNodeTable(nodes, view) : nodeTable(nodes), sequencerTable(view, isBrief)],
    warnings: [
      // While another sequencer stands by, one that failed is no finding. Somebody should still hear of it.
      ...view.untoldFailures.map((one) => statementText(lastSeen(one))),
      ...aboutChildren(view, summary),
    ],
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}

function briefNodeTable(nodes: readonly NodeRow[], view: ClusterView): Table {
  const floor = Math.max(0, ...view.nodes.map((node) => node.floor ?? 0));
  const isBelowFloor =
    view.nodes.some(({ admitted, head }) => admitted && (head ?? 0) < floor) ||
    view.sequencers.some(({ margin }) => margin !== 'inside');
  const { columns, rows } = nodeTable(nodes, false, isBelowFloor);
  return {
    isRoutine: nodes.every(({ state }) => state === 'OK'),
    columns,
    rows: nodes.map(({ state, admission, error }, at) => ({
      ...rows[at],
      // The state EMPTY explains itself. The word `restarted` also covers replication, so the finding gives the cause.
      ...((state === 'EMPTY' || admission === 'restarted') && { admitted: 'no' }),
      // Such a server runs. Programs get the state DOWN.
      ...(state === 'DOWN' && error?.atClientLimit && { state: 'REFUSED' }),
    })),
  };
}

/** A terminal gets the same remarks of several replicas once, and no failure that a finding describes. */
function aboutChildren({ sequencers }: ClusterView, summary: FindingSummary | undefined): string[] {
  if (summary === undefined) return sequencers.flatMap(({ id, child }) => remarksOn(id, child));
  const rows = sequencers.map(({ id, child }) => ({
    id,
    child: summary.describes(`child ${id}`) ? { warnings: child?.warnings } : child,
  }));
  // Replicas meet one error at different heights.
  const groups = groupBy(rows, ({ child }) =>
    JSON.stringify([child?.warnings, child?.failure?.isOver, child?.failure?.lastWords ?? child?.failure?.why]),
  );
  return [...groups.values()].flatMap(([first, ...others]) => {
    const also = others.length === 0 ? '' : `; the same error is also on ${namesText(others.map(({ id }) => id))}`;
    return remarksOn(first!.id, first!.child).map((text) => text + also);
  });
}

/** The same view, nodes only (`seq node list`). */
export function nodeListResult(view: ClusterView, only: ReadonlySet<string>): ResultOf<'node.list'> {
  const rows = view.nodes.filter((n) => only.has(n.id));
  return {
    data: { cluster: view.cluster, quorum: view.quorum, margin: view.margin, nodes: rows.map(nodeData) },
    tables: [nodeTable(rows, true)],
    items: rows.map(nodeData),
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}

function nodeData(row: NodeRow): Line<'node.list'> {
  const { info } = row;
  return {
    ...allKeys(row),
    redisVersion: info['redis_version'] ?? '',
    uptimeSeconds: info['uptime_in_seconds'] === undefined ? null : Number(info['uptime_in_seconds']),
  };
}

function nodeTable(nodes: readonly NodeRow[], alone = false, showsFloor = !alone): Table {
  const columns: Column[] = [
    { key: 'node', jsonKey: 'id' },
    { key: 'state' },
    { key: 'admitted' },
    { key: 'holder' },
    { key: 'ttl', align: 'right', wide: alone },
    { key: 'epoch', align: 'right' },
    { key: 'floor', align: 'right', wide: !showsFloor },
    { key: 'head', align: 'right' },
    { key: 'lag', align: 'right' },
    { key: 'rtt', align: 'right', wide: alone },
    { key: 'url', wide: !alone },
    { key: 'version', wide: true },
    { key: 'headHash', label: 'HEAD HASH', wide: true },
    { key: 'note', wide: true },
  ];
  const answered = (n: NodeRow) => n.admission !== null;
  return {
    columns,
    rows: nodes.map((n) => ({
      node: n.id,
      state: n.state,
      admitted: answered(n) ? (n.admitted ? 'yes' : `no (${n.admission})`) : '?',
      holder: answered(n) ? n.holder : '?',
      ttl: n.ttlMs === null ? null : n.ttlMs < 0 ? 'never' : seconds(n.ttlMs),
      epoch: answered(n) ? n.epoch : '?',
      floor: answered(n) ? n.floor : '?',
      head: answered(n) ? n.head : '?',
      lag: answered(n) ? n.lag : '?',
      rtt: n.rttMs === null ? '?' : `${n.rttMs}ms`,
      url: n.url,
      version: answered(n) ? serverName(n.info) : '?',
      headHash: n.headHash,
      note: n.note,
    })),
  };
}

/**
 * A role is the sequencer's last report. A leader that was killed still shows as leader although it leads no more (the
 * live screen does the same).
 */
function sequencerTable({ sequencers, absent, leader }: ClusterView, isBrief: boolean): Table {
  return {
    columns: [
      { key: 'sequencer' },
      { key: 'role' },
      { key: 'height', align: 'right' },
      { key: 'lag', align: 'right' },
      { key: 'seen', align: 'right' },
      { key: 'version' },
      ...(sequencers.some(({ child }) => child?.version !== undefined) ? [{ key: 'child' }] : []),
      { key: 'url' },
      { key: 'pid', wide: true },
      { key: 'host', wide: true },
      { key: 'config', wide: true },
      { key: 'why', wide: true },
    ],
    rows: [...sequencers.map((s) => sequencerRow(s, leader?.id, isBrief)), ...absent.map(absentRow)],
  };
}

/** Without a failure in its final presence record, the reason for its absence is unknown. */
function absentRow({ id, seenMs, lastWord, waiting, cutOffBy }: ClusterView['absent'][number]) {
  const role = waiting || cutOffBy !== undefined ? 'waiting' : 'gone';
  return { sequencer: id, role, seen: seconds(seenMs), why: lastWord ?? cutOffBy };
}

function sequencerRow(s: SequencerRow, leader: string | undefined, isBrief: boolean) {
  const role = s.role === 'leader' && s.id !== leader ? 'leader?' : s.role;
  return {
    sequencer: s.id,
    role: isBrief && s.cordoned ? `${role}, cordoned` : role,
    height: s.height,
    lag: s.lag,
    seen: s.seenMs === null ? null : seconds(s.seenMs),
    version: s.version,
    ...(s.child?.version !== undefined && { child: s.child.version }),
    url: s.url,
    pid: s.pid,
    host: s.host,
    config: s.configDigest.slice(0, 8),
    why: s.ready ? '' : s.why,
  };
}

export function seconds(ms: number): string {
  return duration(Math.max(0, ms), { tenthsBelowMs: Infinity, isCompact: true });
}

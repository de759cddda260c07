// One lane's details in `seq status`: facts, nodes, sequencers. Pure.
import { remarksOn } from '../../../core/format/child-report.js';
import { FORMAT_LEVEL } from '../../../core/format/level.js';
import { formatText } from '../../../core/format/skew.js';
import { serverName } from '../../../core/base/server-name.js';
import type { Finding } from '../../../core/base/verdicts.js';
import type { ClusterView, NodeRow } from '../../../core/inspect/view/cluster-view.js';
import { delaysText, type Delay } from '../../../core/inspect/view/delays.js';
import { isUsedByLeaderOnly } from '../../../core/inspect/view/leader-view.js';
import { isMinCommitted } from '../../../core/inspect/view/write-refusal.js';
import { laneLoad } from '../../../core/inspect/view/lane-load.js';
import { powerCutText, type PowerCut } from '../../../core/inspect/view/power-cut.js';
import { marginText, type RestartSafety } from '../../../core/inspect/view/restart-safety.js';
import type { SequencerRow } from '../../../core/inspect/view/presence.js';
import type { Data, Line } from '../../output/outputs.js';
import { allKeys } from '../all-keys.js';
import type { Column, Display, Result, ResultOf, Table } from '../result.js';
import { settingsText } from './lane-settings.js';
import { lastSeen } from '../../../core/inspect/view/why-unable.js';

/** What `seq status` says of all the lanes that it has read. */
export interface ClusterFacts {
  restart: RestartSafety;
  powerCut: PowerCut;
  load: string;
  delays: Delay[];
}

/** The fields of `seq status` that need only the view of its lane. */
type LaneData = Omit<Data<'status'>, keyof ClusterData | 'findings' | 'lanes'>;

/** The fields that `seq status` has with and without `--lanes`. */
export type ClusterData = Pick<
  Data<'status'>,
  'callers' | 'consumers' | 'groups' | 'report' | 'locks' | 'locksPausedMs'
>;

/** `only`: the nodes that are shown (`--on`). */
export function laneDetails(
  view: ClusterView,
  cluster: ClusterFacts,
  only: readonly string[] | null,
): Result<LaneData> {
  const { restart, powerCut } = cluster;
  const nodes = view.nodes.filter((n) => only === null || only.includes(n.id));
  const { leader, committed, pending, hold, format } = view;
  const load = laneLoad(view);
  const bound = view.nodes.some((node) => isUsedByLeaderOnly(view, node)) ? 'at least ' : '';
  return {
    data: {
      serviceFindings: allKeys(view.serviceFindings),
      notices: allKeys(view.notices),
      untoldFailures: allKeys(view.untoldFailures),
      cluster: view.cluster,
      configured: view.configured,
      answered: view.answered,
      quorum: view.quorum,
      margin: view.margin,
      leader,
      leaderKnown: view.leaderKnown,
      locksOnly: view.locksOnly,
      committed,
      pending,
      conflicts: view.conflicts,
      hold,
      format: format ?? null,
      heldOn: view.heldOn,
      handover: view.handover,
      nodes: nodes.map(nodeData),
      sequencers: allKeys(view.sequencers),
      absent: allKeys(view.absent),
      settings: view.settings,
      freeze: view.freeze,
      autoRecover: view.autoRecover,
      powerCut,
      restart,
      load: allKeys(load),
    },
    facts: [
      ['cluster', view.cluster],
      [
        'leader',
        leader === null
          ? view.leaderKnown
            ? 'none'
            : 'unknown'
          : `${leader.id}, epoch ${leader.epoch}, lease on ${bound}${leader.nodes.length}/${view.configured} nodes, ` +
            `${seconds(leader.ttlMs)} left`,
      ],
      [
        'committed',
        committed === null
          ? 'unknown'
          : `${committed.height}${committed.hash === null ? '' : ` ${committed.hash.slice(0, 16)}`}`,
      ],
      ['margin', isMarginUnknown(view) ? 'unknown' : describeMargin(view)],
      ['restart', restart.why],
      ['power cut', powerCutText(powerCut)],
      ...(format ? [['format', formatText(format.level, format.sequencers)] as [string, string]] : []),
      ...(pending === null
        ? []
        : [['pending', `${pending.height} on ${pending.nodes.length}/${view.configured}`] as [string, string]]),
      ...(hold === null
        ? []
        : [['hold', `by ${hold.by} for ${seconds(hold.ttlMs)} (${hold.reason})`] as [string, string]]),
      ['load', cluster.load],
      ...delayFacts(cluster.delays),
    ],
    wideFacts: [['settings', settingsText(view.settings, view.findings)]],
    terminalFacts: {
      ...recoveryFact(powerCut),
      ...(isMinCommitted(view) && { committed: ['committed', `at least ${committed!.height}`] }),
      ...(committed &&
        pending?.mayBeCommitted && {
          committed: ['committed', `at least ${committed.height} (block ${pending.height} may be committed too)`],
        }),
    },
    tables: [nodeTable(nodes), sequencerTable(view, view.leader?.id)],
    warnings: [
      // While another sequencer stands by, one that failed is no finding. Somebody should still hear of it.
      ...view.untoldFailures.map(lastSeen),
      ...aboutChildren(view),
    ],
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}

export function delayFacts(delays: readonly Delay[]): [string, string][] {
  return delays.length === 0 ? [] : [['delays', delaysText(delays)]];
}

/** The number counts only what this command has verified, because restarts are decided by it. */
function describeMargin(view: ClusterView): string {
  const unseen = view.nodes.filter((node) => isUsedByLeaderOnly(view, node)).map(({ id }) => id);
  if (unseen.length === 0) return marginText(view.margin, view.quorum);
  return `unknown from here (the leader reports no problem with ${unseen.join(', ')})`;
}

/** On a terminal, a line named `power cut` would read as if one had happened. */
export function recoveryFact({ recovers, why }: PowerCut): NonNullable<Display['terminalFacts']> {
  const state = recovers === null ? 'unknown' : recovers ? 'ready' : 'unavailable';
  return { 'power cut': ['automatic recovery', `${state} (${why})`] };
}

/**
 * For a terminal: leaves out the facts and the column that need no attention. `-o wide` and `-o plain` have them all.
 */
export function briefDetails<Shown extends Display>(
  result: Shown,
  view: ClusterView,
  { restart, powerCut }: ClusterFacts,
): Shown {
  const releases = view.format?.sequencers ?? [];
  const isQuiet: Record<string, boolean> = {
    // A critical verdict and a margin of zero already say that no node may be stopped.
    restart: restart.safe || view.verdict === 'CRIT' || view.margin < 1,
    'power cut': !showsRecovery(view, powerCut),
    format:
      view.format?.level === FORMAT_LEVEL &&
      releases.every(({ level, version }) => level === FORMAT_LEVEL && version === releases[0]!.version),
    // The finding about the block says the same.
    pending: true,
    load: view.leader === null,
  };
  const floor = Math.max(0, ...view.nodes.map((node) => node.floor ?? 0));
  const isBelowFloor =
    view.nodes.some(({ admitted, head }) => admitted && (head ?? 0) < floor) ||
    view.sequencers.some(({ margin }) => margin !== 'inside');
  // Such a server runs. Programs still get the released state DOWN.
  const limited = view.nodes.filter(({ state, error }) => state === 'DOWN' && error?.atClientLimit);
  // The state EMPTY explains itself. The word `restarted` also covers replication, so the finding gives the cause.
  const explained = view.nodes.filter(({ state, admission }) => state === 'EMPTY' || admission === 'restarted');
  const cordoned = view.sequencers.filter((one) => one.cordoned);
  const shorten = ({ columns, rows }: Table): Table => ({
    isRoutine: rows.every((row) => row['state'] === 'OK'),
    columns: columns.map((column) => (column.key === 'floor' ? { ...column, wide: !isBelowFloor } : column)),
    rows: rows
      .map((row) =>
        cordoned.some(({ id }) => id === row['sequencer']) ? { ...row, role: `${row['role']}, cordoned` } : row,
      )
      .map((row) => (explained.some(({ id }) => id === row['node']) ? { ...row, admitted: 'no' } : row))
      .map((row) => (limited.some(({ id }) => id === row['node']) ? { ...row, state: 'REFUSED' } : row)),
  });
  return { ...result, facts: result.facts?.filter(([name]) => !isQuiet[name]), tables: result.tables?.map(shorten) };
}

/** During an outage the outage comes first. The finding about an absent store says the same. */
function showsRecovery({ autoRecover, verdict, findings }: ClusterView, { recovers }: PowerCut): boolean {
  const codes = findings.map(({ code }) => code);
  const isListed = codes.includes('STORE_ABSENT') && !codes.includes('NO_STANDBY');
  return autoRecover && recovers !== true && verdict !== 'CRIT' && !isListed;
}

/** Whether another line of the terminal says the same as this finding. */
export function isShownInDetails({ code, nodes }: Finding, view: ClusterView): boolean {
  if (code === 'STORE_ABSENT')
    return view.findings.some((one) => one.code === 'NO_LEADER' || one.code === 'NO_STANDBY');
  if (view.reasonCode !== 'NO_QUORUM') return false;
  // Nobody can settle a block without a quorum, and the line `committed` names it.
  if (code === 'PENDING_BLOCK') return view.committed !== null && view.pending?.mayBeCommitted === true;
  return code === 'NODE_NOT_ADMITTED' && view.nodes.some(({ id, state }) => id === nodes[0] && state === 'EMPTY');
}

function aboutChildren({ sequencers }: ClusterView): string[] {
  return sequencers.flatMap(({ id, child }) => remarksOn(id, child));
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

function nodeTable(nodes: readonly NodeRow[], alone = false): Table {
  const columns: Column[] = [
    { key: 'node' },
    { key: 'state' },
    { key: 'admitted' },
    { key: 'holder' },
    { key: 'ttl', align: 'right', wide: alone },
    { key: 'epoch', align: 'right' },
    { key: 'floor', align: 'right', wide: alone },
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
function sequencerTable({ sequencers, absent }: ClusterView, leader: string | undefined): Table {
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
    rows: [...sequencers.map((s) => sequencerRow(s, leader)), ...absent.map(absentRow)],
  };
}

/** Without a failure in its final presence record, the reason for its absence is unknown. */
function absentRow({ id, seenMs, lastWord, waiting }: ClusterView['absent'][number]) {
  return { sequencer: id, role: waiting ? 'waiting' : 'gone', seen: seconds(seenMs), why: lastWord };
}

function sequencerRow(s: SequencerRow, leader: string | undefined) {
  return {
    sequencer: s.id,
    role: s.role === 'leader' && s.id !== leader ? 'leader?' : s.role,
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
  return `${(Math.max(0, ms) / 1000).toFixed(1)}s`;
}

/** During a recovery, admitted nodes may belong to a generation that can no longer commit. */
function isMarginUnknown({ reasonCode, margin, answered }: ClusterView): boolean {
  if (answered === 0) return true;
  return (
    reasonCode === 'NODE_DENIED' || reasonCode === 'NODES_UNREACHED' || (reasonCode === 'NO_QUORUM' && margin >= 0)
  );
}

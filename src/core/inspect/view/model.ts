// Computes the cluster view from the answers of all nodes: who leads, what is committed, how many more nodes may fail,
// and what to do next. Pure: the same answers give the same view for `seq status`, `watch`, `check` and `wait`. All
// counts are over the members of the cluster's configuration (membership.ts). A node without an answer has a row and
// counts as lost. It never counts as a "no", or as empty. docs/PROTOCOL.md sections 1, 7, 8 and 9.
import { groupBy } from '../../base/group-by.js';
import { isForgotten } from '../../format/heartbeat/final-record.js';
import { agreedLevelOf } from '../../format/versions/level.js';
import { summariesIn } from '../../format/node-records/settings-summary.js';
import { releasesOf } from '../../format/versions/skew.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { quorumOf } from '../../timings/config.js';
import { isOfRemovedLane } from '../../format/chain/generation.js';
import { shownBy } from '../../protocol/copies.js';
import { sequencerOf, type EntriesRead, type NodeReply, type NodeView } from '../../protocol/types.js';
import type { ClusterView, LeaderRow, SummarizeOptions } from './cluster-view.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { copiedNodes } from './nodes/copied-node.js';
import { membershipOf } from '../../nodes/discovery/membership.js';
import { reportChecks } from './sequencers/checks.js';
import { marksIn, reportCordons } from './sequencers/cordons.js';
import { reportWindow } from './dedup-window.js';
import { reportFreeze } from './freeze.js';
import { reportSettings } from './lane-settings.js';
import { offClocks } from './nodes/off-clocks.js';
import { otherLeaderOf } from './sequencers/other-leader.js';
import { withRealLag } from './sequencers/lag.js';
import { leaseTiming, whyStuck } from './sequencers/lease.js';
import { absentSequencers, mergePresence, withWaiting, type SequencerRow } from './sequencers/presence.js';
import { connectionProblem } from './nodes/leader-view.js';
import { isForeign, nodeRow, committedBlockIfDiverged, nonMemberRow } from './nodes/node-row.js';
import { proveCommitted, withForks, type Pending } from './nodes/proof.js';
import { withSummaries } from './sequencers/summaries.js';
import { judge } from './verdict.js';
import { canVote } from './nodes/write-refusal.js';
import { predictAutoRecovery, nodesWithReplacedChain } from './sequencers/auto-recovery-outlook.js';
import { startFactsIn, withForeignStores } from './sequencers/start-facts.js';

export function summarize(probed: readonly NodeProbe[], options: SummarizeOptions = {}): ClusterView {
  const { configuration, members: probes, strangers } = membershipOf(probed, options.expectedCluster);
  const configured = probes.length;
  const quorum = quorumOf(configured);
  const answers = probes.flatMap((o) =>
    o.reply.outcome === 'accepted' ? [{ id: o.id, view: o.reply.value, probe: o }] : [],
  );
  const own = answers.filter((a) => !isForeign(a.view, options.expectedCluster));
  const admitted = own.filter((a) => a.view.admission === 'admitted');

  const proof = proveCommitted(
    own
      .filter((a) => a.view.admission === 'admitted' || a.view.admission === 'restarted')
      .map((a) => ({
        id: a.id,
        admitted: a.view.admission === 'admitted',
        facts: a.view,
        shown: configuration && shownBy(a.view),
        headEntry: headEntryOf(a.probe.headEntry, a.view),
        chainEntry: committedBlockIfDiverged(a.probe, a.view),
      })),
    configured,
  );
  const ownSummaries = summariesIn(own.map((a) => a.view));
  const summaries =
    ownSummaries.length === 0 ? (options.summaries ?? []) : [...ownSummaries, ...(options.summaries ?? [])];
  const reported = mergePresence(
    own.map((a) => a.view),
    proof.committed?.height ?? null,
    summaries,
  );
  // Nobody renews a stuck lock, so its holder does not lead.
  const running = admitted.filter((a) => whyStuck(a.view.lock, reported) === '');
  const { leader, known: leaderKnown } = findLeader(running, reported, {
    configured,
    quorum,
    unanswered: configured - answers.length,
  });
  const views = admitted.map((a) => a.view);
  const sequencers = proof.committed
    ? withRealLag(reported, { views, committed: proof.committed.height, quorum, leader: leader?.id })
    : reported;
  const lagAgainst = options.earlier?.committed ?? proof.committed;
  const { expectedCluster, forks = [] } = options;
  const conflicts = withForks(proof.conflicts, forks);
  const context = { expectedCluster, lagAgainst, committed: proof.committed, conflicts, forks, leader, sequencers };
  const rows = probes.map((probe) => nodeRow(probe, context));
  const healthy = rows.filter(
    (r) =>
      canVote(r) && (r.lag ?? 0) === 0 && r.lockStuck === '' && (r.state === 'OK' || !connectionProblem(context, r)),
  ).length;
  const pending = proof.pending !== null && isSettledPending(proof.pending, options.earlier) ? proof.pending : null;

  const start =
    options.start ??
    startFactsIn(
      options.lane ?? DEFAULT_LANE,
      answers.map((a) => a.view),
    );
  const remembered = withSummaries(absentSequencers(own.map((a) => a.view)), summaries, options);
  const absent = withWaiting(withForeignStores(remembered, start, sequencers), options).map((one) => ({
    ...one,
    ...options.signsOfLife?.get(one.id),
  }));
  const producer = configuration?.settings.producer ?? '';
  // Every sequencer's term begins with a block, so one that has ever led is never forgotten.
  const hadSequencer = producer !== '' || sequencers.length + absent.length > 0 || own.some((a) => a.view.head > 0);
  const cluster = mostNamed(own.map((a) => a.view.cluster));
  const facts = {
    cluster,
    configured,
    answered: answers.length,
    quorum,
    margin: healthy - quorum,
    leader,
    leaderKnown,
    locksOnly: !hadSequencer && views.some((view) => view.knowsLocks),
    committed: proof.committed,
    pending,
    conflicts,
    hold: onQuorum(
      admitted.map((a) => a.view.hold),
      quorum,
      (h) => h.by,
    ),
    ...(admitted.length > 0 && { format: { level: agreedLevelOf(views), sequencers: releasesOf(views) } }),
    heldOn: admitted.filter((a) => a.view.hold !== null).map((a) => a.id),
    handover: onQuorum(
      admitted.map((a) => a.view.handover),
      quorum,
      (h) => h.to,
    ),
    nodes: [
      ...rows,
      ...strangers.map((o) =>
        nonMemberRow(o, options.expectedCluster, configuration?.members.map(({ id }) => id) ?? []),
      ),
    ],
    sequencers,
    absent,
    settings: configuration && reportSettings(configuration.settings),
    dedupWindow: reportWindow(
      own.map((a) => a.view),
      leader,
    ),
    freeze: reportFreeze(
      configuration?.settings.freeze,
      own.map((a) => a.view),
      leader,
    ),
    replacements: answers.flatMap(({ id, view: { movedTo: to = '' } }) =>
      to.includes('://') && configuration?.members.some((one) => one.id === id && one.url !== to) ? { id, to } : [],
    ),
    cordons: reportCordons({ sequencers, absent }, marksIn(own.map((a) => a.view)), options.fleetCordons),
    checks: reportChecks(new Map(probes.map(({ id }) => [id, own.find((a) => a.id === id)?.view])), {
      sequencers,
      absent,
    }),
    incarnations: Object.fromEntries(admitted.map(({ id, view }) => [id, view.incarnation])),
    autoRecover: configuration?.settings.autoRecover === true,
    powerCut: predictAutoRecovery({
      lane: options.lane ?? DEFAULT_LANE,
      isAgreed: configuration?.settings.autoRecover,
      isAnswered: answers.length >= quorum,
      isKnown: own.some(({ view }) => view.cluster !== ''),
      wasRemoved: options.wasRemoved,
      foreign: nodesWithReplacedChain({ cluster, nodes: rows }),
      seen: options.roster,
      nowMs: Math.max(0, ...answers.map(({ view }) => view.timeMs)),
    }),
  };
  const allFacts = {
    lane: options.lane ?? DEFAULT_LANE,
    producer,
    newer: answers.filter(({ view }) => view.newer).map(({ id }) => id),
    retired: answers.filter(({ view }) => isOfRemovedLane(view)).map(({ id }) => id),
    forgotten: absent
      .map(({ id }) => id)
      .filter((id) =>
        isForgotten(
          own.map((a) => a.view),
          id,
        ),
      ),
    start,
    copied: copiedNodes(probes, facts.cluster),
    otherLeader: otherLeaderOf({ strangers, members: probes }, facts.cluster, leader?.id ?? ''),
    clusters: answers.map((a) => ({ id: a.id, cluster: a.view.cluster, node: a.view.node })),
    clocks: offClocks(
      probes.filter((o) => own.some(({ id }) => id === o.id)),
      quorum,
    ),
    ...facts,
  };
  const { verdict, reason, reasonCode, next, findings, serviceFindings, notices, untoldFailures } = judge(
    allFacts,
    options,
  );
  return { verdict, reason, reasonCode, next, findings, serviceFindings, notices, untoldFailures, ...facts };
}

function headEntryOf(read: NodeReply<EntriesRead> | undefined, view: NodeView) {
  if (read === undefined || read.outcome !== 'accepted') return null;
  // The node may have written more between the two reads. Only the entry that its head facts name proves anything about
  // them.
  return read.value.entries.find((e) => e.height === view.head && e.hash === view.headHash) ?? null;
}

/**
 * The owner whose lock stands on q admitted nodes, under its own claim, at one epoch. A sequencer whose promotion still
 * runs is not a leader yet.
 */
function findLeader(
  admitted: { id: string; view: NodeView }[],
  sequencers: readonly SequencerRow[],
  { configured, quorum, unanswered }: { configured: number; quorum: number; unanswered: number },
): { leader: LeaderRow | null; known: boolean } {
  const byOwner = groupBy(admitted, ({ view }) => (view.claimant === view.lock?.owner ? view.claimant : undefined));
  for (const [owner, held] of byOwner) {
    // One node's epoch may have been raised under the lock. The leader goes on with the others.
    const epoch = held.map((h) => h.view.epoch).sort((a, b) => b - a)[quorum - 1] ?? 0;
    const holding = held.filter((h) => h.view.epoch === epoch);
    if (holding.length < quorum) continue;
    const ttls = holding.map((h) => h.view.lock!.pttlMs).sort((a, b) => b - a);
    const id = sequencerOf(owner);
    const left = ttls[quorum - 1] ?? 0;
    const { ttlMs } = leaseTiming(id, sequencers);
    return {
      leader: {
        id,
        epoch,
        owner,
        ttlMs: left,
        renewedMs: ttlMs === null ? null : Math.max(0, ttlMs - left),
        nodes: holding.map((h) => h.id),
      },
      known: true,
    };
  }
  // No owner holds q nodes. The nodes without an answer could still make one of the holders a leader.
  const most = Math.max(0, ...[...byOwner.values()].map((held) => held.length));
  const couldBe = most + unanswered >= quorum && unanswered > 0 && configured > 0;
  return { leader: null, known: !couldBe };
}

/** An uncommitted head is normal between two writes. It is reported when it stays the same in two probes. */
function isSettledPending(pending: Pending, earlier: SummarizeOptions['earlier']): boolean {
  return (
    earlier === undefined ||
    (earlier.pending !== null && earlier.pending.height === pending.height && earlier.pending.hash === pending.hash)
  );
}

function mostNamed(names: string[]): string {
  const counts = new Map<string, number>();
  for (const name of names) if (name !== '') counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1])[0]?.[0] ?? '';
}

/** hold and handover count when they stand on q nodes (section 2). The longest remaining time among them is shown. */
function onQuorum<T extends { pttlMs: number }>(
  marks: (T | null)[],
  quorum: number,
  key: (mark: T) => string,
): (Omit<T, 'pttlMs'> & { ttlMs: number; nodes: number }) | null {
  const present = marks.filter((mark) => mark !== null);
  for (const group of groupBy(present, key).values()) {
    if (group.length < quorum) continue;
    const { pttlMs, ...rest } = group.reduce((a, b) => (b.pttlMs > a.pttlMs ? b : a));
    return { ...rest, ttlMs: pttlMs, nodes: group.length };
  }
  return null;
}

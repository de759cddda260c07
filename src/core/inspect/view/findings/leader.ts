// Findings about leadership: who leads, whether the leader makes progress, and who could take over. Pure.
import { DEFAULT_LANE } from '../../../base/default-lane.js';
import { isRestart } from '../../../base/launch.js';
import { advice, blank, manual, seq, type NextStep } from '../../../base/steps.js';
import { generationOf } from '../../../format/generation.js';
import { inWords, isLate, leaseTiming } from '../lease.js';
import type { LeaderRow, SummarizeOptions } from '../cluster-view.js';
import type { AbsentSequencer, SequencerRow } from '../presence.js';
import {
  beforeStart,
  canLead,
  helpUnready,
  holdsOtherChain,
  IF_IT_RUNS,
  isLockedOut,
  lastSeen,
  whyUnable,
} from '../why-unable.js';
import { isHeld } from '../standstill.js';
import { firstHttpAddress, idsOf, isSilent, known, list, members, restoreNodes, runStep, type Facts } from './facts.js';
import { restartWith } from './host-settings.js';
import { additionSteps, restartSteps } from './restart.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';
import { describeUnmatched } from './unmatched-lane.js';
import { describeRetired, retiredIds, withoutRetired } from './known-stores.js';

const FINDINGS = {
  LEADER_UNKNOWN: {
    kind: 'availability',
    severity: 'UNKNOWN',
    check: 'leader',
    alert: { runbook: 'No quorum' },
    explanation: {
      meaning: 'Too few nodes responded to tell whether there is a leader.',
      causes: ['the nodes that did not respond may hold the lock of a leader'],
      todo: ['restore the connection to those nodes', 'raise --node-timeout'],
    },
  },
  NO_LEADER: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'leader',
    alert: { runbook: 'No leader' },
    explanation: {
      meaning: 'There is no leader, so nothing is committed.',
      causes: [
        'no sequencer is running, or the nodes deny access to all of them',
        'leader elections are paused (`seq hold`)',
        "the previous leader's lease has not expired yet",
        'no sequencer is ready to lead',
      ],
      todo: [
        'run `seq status` to see which cause applies',
        'start the sequencers again, each with the store and the flags that it had',
        'if leader elections are paused, run `seq resume`',
      ],
    },
  },
  LEADER_STALLED: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'leader',
    alert: { runbook: 'No leader', next: seq('stepdown') },
    explanation: {
      meaning: 'The leader holds the lease, but cannot produce blocks.',
      causes: ["the leader's block producer is not ready", "the leader's store cannot be written"],
      todo: ['run `seq stepdown`, so that another sequencer leads', "read the leader's log"],
    },
  },
  LEADER_SILENT: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'leader',
    alert: { runbook: 'No leader', perSeverity: true },
    explanation: {
      meaning: 'The leader holds the lease, but sends no heartbeats.',
      causes: [
        'it was killed',
        'the leader is paused (SIGSTOP), or its host hangs',
        'the leader is partitioned from the nodes, or the nodes reject its heartbeats',
      ],
      todo: [
        'wait until the lease expires; a standby sequencer then takes over',
        'if there is no standby, start the sequencer again',
      ],
    },
  },
  LEASE_CLOSING: {
    impact: 'callers',
    kind: 'availability',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'Flapping' },
    explanation: {
      meaning: 'The leader is late in renewing its lease, and will lose the lease unless a renewal succeeds soon.',
      causes: [
        'the leader is paused or overloaded',
        'the leader cannot reach a quorum in time',
        "the leader's block producer is slow",
      ],
      todo: ['run `seq status --watch` to see whether the leader recovers', 'do not restart a node now'],
    },
  },
  LOCK_STUCK: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'leader',
    alert: { runbook: 'No leader', next: seq('stepdown', { revoke: true }), perSeverity: true },
    explanation: {
      meaning:
        "A node's leader lock lasts longer than any lease, or never expires. No leader is renewing it, and no " +
        'sequencer can take it until it expires.',
      causes: ["the server's clock was set back while the lock was held", 'the lock was written by hand'],
      todo: ['run `seq stepdown --revoke`, which checks that the holder is not writing and then frees the lock'],
    },
  },
  NO_STANDBY: {
    kind: 'availability',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'No standby', next: seq('status', { o: 'wide' }) },
    explanation: {
      meaning: 'There is a leader, but no other sequencer could take over.',
      causes: [
        'the other sequencers crashed or were stopped',
        'the other sequencers are not ready, because their stores are behind',
        'only sequencers started with --lanes are running, and they accept no items for the default lane',
      ],
      todo: [
        'start another sequencer with `seq run`',
        'run `seq status -o wide` to see why a sequencer is not ready',
        'if the standby was retired on purpose, the finding clears after a day, or, with automatic recovery, after ' +
          '`seq store forget ID`',
      ],
    },
  },
} satisfies Declarations;

/** The other findings need a quorum, so `clusterFindings` calls their rule. */
export const LEADER: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options }) => standbyFindings(facts, options),
};

export function leaderFindings(facts: Facts, options: SummarizeOptions): Observation[] {
  const { leader } = facts;
  // The short term of a repair is no leadership either.
  if (facts.locksOnly) return [stuckLocks(facts) ?? []].flat();
  if (leader !== null) return [...stalledLeader(facts, leader, options), ...leaseFindings(facts, leader, options)];
  if (!facts.leaderKnown) return [leaderUnknown(facts, options)];
  return [stuckLocks(facts) ?? nobodyLeads(facts, options)];
}

function stalledLeader(facts: Facts, leader: LeaderRow, options: SummarizeOptions): Observation[] {
  const { sequencers } = facts;
  const own = sequencers.find((s) => s.id === leader.id);
  if (own === undefined || own.ready) return [];
  return [
    observed(
      'LEADER_STALLED',
      `the leader ${own.id} cannot produce blocks; ${own.why || 'it reports that it is not ready'}`,
      [],
      sequencers.some(canLead)
        ? [seq('stepdown')]
        : [...makeAble(facts, own.id, options), helpUnready([own], facts.lane)],
    ),
  ];
}

function leaderUnknown(facts: Facts, options: SummarizeOptions): Observation {
  const silent = members(facts).filter(isSilent);
  return {
    code: 'LEADER_UNKNOWN',
    nodes: idsOf(silent),
    next: restoreNodes(silent, facts, options),
    reason: `the leader is unknown, because too few nodes responded; ${list(idsOf(silent))} may hold its lock`,
  };
}

/** Locks that never expire, when the remaining nodes are fewer than a quorum. */
function stuckLocks(facts: Facts): Observation | null {
  const admitted = members(facts).filter((n) => n.admitted);
  const stuck = admitted.filter((n) => n.lockStuck !== '');
  if (admitted.length - stuck.length >= facts.quorum) return null;
  return observed(
    'LOCK_STUCK',
    `no sequencer can lead, because the lock is stuck on ${list(idsOf(stuck))}; ` +
      list([...new Set(stuck.map((n) => n.lockStuck))]),
    idsOf(stuck),
    [seq('stepdown', { revoke: true }), ...(facts.heldOn.length > 0 ? [seq('resume')] : [])],
  );
}

function nobodyLeads(facts: Facts, options: SummarizeOptions): Observation {
  const { hold, quorum, sequencers } = facts;
  const noLeader = (why: string, next: readonly NextStep[]): Observation =>
    observed('NO_LEADER', `there is no leader; ${why}`, [], next);
  const unable = [...sequencers.filter((one) => !canLead(one)).map(whyUnable), ...facts.absent.map(lastSeen)];
  const told = unable.length === 0 ? '' : ` (${unable.join('; ')})`;
  const withAbsent = (why: string, next: readonly NextStep[]): Observation => ({
    ...noLeader(why, next),
    toldAbsent: facts.absent,
  });
  if (hold !== null)
    return withAbsent([`elections are paused (seq hold by ${hold.by}: ${hold.reason})`, ...unable].join('; '), [
      seq('resume'),
    ]);
  if (isHeld(facts))
    return noLeader(
      `a failover pause (seq hold) is still set on ${list(facts.heldOn)}, and the other nodes are too ` +
        'few for a quorum',
      [seq('resume')],
    );
  const holders = [...new Set(members(facts).flatMap((n) => (!n.admitted || n.holder === null ? [] : [n.holder])))];
  if (holders.length > 0)
    return noLeader(
      `${list(holders)} ${holders.length === 1 ? 'holds' : 'hold'} fewer than ${quorum} ` +
        `locks ` +
        `(${holders.some((id) => isAlive(facts, id)) ? 'an election is in progress, or ' : ''}a lease is expiring)`,
      othersAlive(facts, '')
        ? [seq('status', { watch: true })]
        : known(options.startSequencers?.(), ...restartSteps(facts, options, holders[0]!)),
    );
  const able = sequencers.filter(canLead).map(({ id }) => id);
  if (able.length > 0)
    return withAbsent(`${list(able)} ${able.length === 1 ? 'is' : 'are'} ready and should take over soon${told}`, [
      seq('status', { watch: true }),
    ]);
  const trimmed = othersAlive(facts, '') ? fetchTrimmed(facts) : [];
  // An empty store in the place of an abandoned one would lack the same blocks.
  const absent = facts.absent.filter((one) => trimmed.length === 0 || !holdsOtherChain(one));
  const steps = makeAble({ ...facts, absent }, '', options);
  if (othersAlive(facts, ''))
    return withAbsent(`no sequencer is ready to lead; ${unable.join('; ')}`, [
      ...trimmed,
      ...steps,
      // It is short, because the obstacle may be the last word of a sequencer that a recovery has ended.
      seq('wait', { for: 'leader', timeout: '10s' }),
    ]);
  const start = steps.length > 0 ? steps : known(options.startSequencers?.(), ...startUnknown(facts, options));
  const unmatched = describeUnmatched(facts, options, start);
  if (unmatched !== undefined) return withAbsent(unmatched.why, unmatched.next);
  // One that has failed in this lane has said why.
  const opening = (options.fitting ?? []).filter((id) => !facts.absent.some((one) => one.id === id && one.lastWord));
  if (opening.length === 0) return withAbsent(whyNoSequencer(facts, told), start);
  const have = opening.length === 1 ? 'runs with --lanes, and has' : 'run with --lanes, and have';
  if (options.isHomeLost)
    return withAbsent(`${list(opening)} ${have} no list of lanes while the default lane has no quorum`, [
      advice('recover the default lane too; seq status (without --lane or --lanes) shows the steps'),
    ]);
  return withAbsent(`${list(opening)} ${have} not opened this lane${told}`, [
    seq('wait', { for: 'leader', timeout: '15s' }),
    advice(`if there is still no leader, the log of ${opening[0]} says why`),
    ...start,
  ]);
}

/** `details`: what is known about each sequencer. It is left out if all of them simply went silent. */
function whyNoSequencer({ sequencers, absent }: Facts, details: string): string {
  if (absent.length === 0 || sequencers.length > 0 || absent.some((one) => one.lastWord ?? one.runsWith))
    return `no sequencer is sending heartbeats${details}`;
  const ids = absent.map(({ id }) => id).sort();
  return `no heartbeat from ${ids.join(' or ')} for ${inWords(Math.min(...absent.map(({ seenMs }) => seenMs)))}`;
}

/** The last block that the nodes have trimmed, if no running sequencer has it. */
function findMissingBlock(facts: Facts): number | undefined {
  const floor = Math.min(...members(facts).flatMap((node) => (node.admitted ? (node.floor ?? 0) : [])));
  return floor === Infinity || facts.sequencers.some(({ alive, height }) => alive && height >= floor)
    ? undefined
    : floor;
}

/** The nodes may not know the sequencer that has the blocks, as after a recovery from its store. */
function fetchTrimmed(facts: Facts): NextStep[] {
  const floor = findMissingBlock(facts);
  if (floor === undefined) return [];
  return [
    manual(
      { type: 'start-sequencers' },
      `start a sequencer whose store has block ${floor}; the nodes have trimmed that block, and no ` +
        'running sequencer has it',
    ),
    manual(
      { type: 'use-backup' },
      'if every store that has the trimmed blocks is lost, only a backup has them: start a sequencer ' +
        'with --backup TARGET',
    ),
    ...fromAbandonedStore(facts, floor),
  ];
}

/** Its chain is the cluster's up to the block at which they part. If that is lower, the new store is refused too. */
function fromAbandonedStore({ absent, lane }: Facts, floor: number): NextStep[] {
  const abandoned = absent.find(holdsOtherChain);
  if (abandoned === undefined) return [];
  const which = lane === DEFAULT_LANE ? ' --lanes default' : ` --lane ${lane}`;
  return [
    manual(
      { type: 'use-backup', from: abandoned.id },
      `the store DIR of ${abandoned.id} may still have these blocks: seq backup create TARGET --store ` +
        `DIR, then seq backup restore TARGET${which} --to-height ${floor} --store NEW, and start another ` +
        'sequencer on NEW',
    ),
  ];
}

/** The nodes know of no sequencer. If the lane has blocks, there was one, and its store has the chain. */
function startUnknown(facts: Facts, options: SummarizeOptions): NextStep[] {
  const { newId: id = 'seq-a' } = options;
  if (facts.committed?.height !== 0) return restartSteps(facts, options, blank('ID'));
  // Where nobody ever ran the default lane, the lanes of the cluster may be what is used.
  const otherLanes = facts.lane === DEFAULT_LANE ? [seq('lane ls')] : [];
  const http = firstHttpAddress(facts.lane);
  if (!wasRecovered(facts)) return [runStep(facts, { id, http }), ...otherLanes];
  // The nodes may have lost every trace of a sequencer. The first block of a new one would end the chain in its store.
  return [
    ...restartSteps(facts, options, blank('ID')),
    advice(
      'the lane was recovered with an empty chain; start a sequencer with a new store only if no ' +
        'existing store has blocks of this lane',
    ),
    runStep(facts, { id: blank('NEW'), http }),
    ...otherLanes,
  ];
}

/** Of a lane without blocks. One that was added after a recovery has its generation, too, but no epoch yet. */
function wasRecovered(facts: Facts): boolean {
  return generationOf(facts.cluster) > 1 && members(facts).some(({ epoch }) => (epoch ?? 0) > 0);
}

/** The steps after which the sequencers that are known, but `except`, could lead. None of them can now. */
function makeAble(facts: Facts, except: string, options: SummarizeOptions): NextStep[] {
  const others = facts.sequencers.filter(({ id }) => id !== except);
  const missing = facts.absent.filter(({ id }) => id !== except);
  const absent = missing.filter(({ runsWith }) => runsWith === undefined);
  const excluded = missing.filter((one) => !absent.includes(one));
  // The record of one that was stopped, or that died, is there for a while.
  const unready = others.filter((one) => one.alive && one.role !== 'stopping');
  const gone = [...others.filter((one) => !unready.includes(one)), ...absent.filter((one) => !holdsOtherChain(one))];
  const starts = restartSteps(facts, options, ...gone.map(({ id }) => id));
  const unexplained = others.some(({ alive }) => !alive) || absent.some(({ lastWord }) => lastWord === undefined);
  return [
    ...beforeStart(absent),
    ...starts,
    // The lab sees for itself whether a process runs.
    ...(unexplained && (starts.length === 0 || starts.some(isRestart)) ? [IF_IT_RUNS] : []),
    ...(unready.length > 0 ? [waitOrHelp(unready, facts.lane, findMissingBlock(facts))] : []),
    ...replaceExcluded(excluded, facts, options),
  ];
}

/** For processes that run with a flag that keeps them out of the lane. GROUP_MEMBER_LOST corrects a `--group`. */
function replaceExcluded(excluded: readonly AbsentSequencer[], facts: Facts, { group }: SummarizeOptions): NextStep[] {
  if (excluded.length === 0) return [];
  const corrections = excluded.flatMap(({ summary }) => {
    const before = summary?.lost.find(({ name }) => name === 'lanes');
    return summary && before ? restartWith(summary, 'lanes', before.value).slice(0, 1) : [];
  });
  const lanes = group?.pattern ?? blank('PATTERN');
  return [...corrections, ...additionSteps(facts, { lanes })];
}

/** A sequencer whose child is still loading needs no help, unless the child waits for a block that nobody has. */
export function waitOrHelp(unready: readonly SequencerRow[], lane: string, missingBlock?: number): NextStep {
  if (missingBlock !== undefined) return helpUnready(unready, lane);
  const stuck = unready.filter((one) => {
    const { loading, snapshots, rewrite } = one.child ?? {};
    return loading !== true || (snapshots ?? rewrite) !== undefined || isLockedOut(one);
  });
  if (stuck.length > 0) return helpUnready(stuck, lane);
  const ids = unready.map(({ id }) => id).join(', ');
  return advice(
    `wait, because ${ids} ${unready.length === 1 ? 'is' : 'are'} still loading the application's state ` +
      'or applying earlier blocks',
  );
}

/** Does the leader do what a leader does: renew its lease with every block, and announce itself? */
function leaseFindings(facts: Facts, leader: LeaderRow, options: SummarizeOptions): Observation[] {
  const { sequencers, absent } = facts;
  const own = sequencers.find((one) => one.id === leader.id);
  const timing = leaseTiming(leader.id, sequencers);
  const late = leader.renewedMs !== null && isLate(leader.renewedMs, timing);
  const left = `the lease expires in ${inWords(leader.ttlMs)}`;
  const canFollow = sequencers.some((one) => one.id !== leader.id && canLead(one));
  const next =
    canFollow || options.fitting?.includes(leader.id)
      ? [seq('status', { watch: true })]
      : known(options.startSequencers?.(), ...restartSteps(facts, options, leader.id), IF_IT_RUNS);
  if (own?.alive !== true) {
    const gone = absent.find((one) => one.id === leader.id);
    const since = gone === undefined ? '' : ` for ${inWords(gone.seenMs)}`;
    const silent = `the leader ${leader.id} has sent no heartbeat${since}`;
    if (leader.renewedMs !== null && !late)
      return [
        {
          verdict: 'WARN',
          code: 'LEADER_SILENT',
          reason: `${silent}, but it renewed its lease ${inWords(leader.renewedMs)} ago`,
          nodes: [],
          next: [seq('doctor')],
        },
      ];
    return [
      {
        code: 'LEADER_SILENT',
        reason:
          silent +
          (leader.renewedMs === null ? '' : `; it last renewed its lease ${inWords(leader.renewedMs)} ago`) +
          `; nothing is committed until ${left}`,
        nodes: [],
        next,
      },
    ];
  }
  if (!late) return [];
  return [
    {
      code: 'LEASE_CLOSING',
      reason:
        `${leader.id} has not renewed its lease for ${inWords(leader.renewedMs ?? 0)}; a renewal is due every ` +
        `${inWords(timing.renewMs)}, and ${left}`,
      nodes: [],
      next,
    },
  ];
}

function isAlive({ sequencers }: Facts, id: string): boolean {
  return sequencers.some((one) => one.id === id && one.alive);
}

function othersAlive({ sequencers }: Facts, id: string): boolean {
  return sequencers.some((one) => one.id !== id && one.alive && one.role !== 'stopping');
}

/** Who would take over? Only asked where the cluster has, or had within a day, more than one sequencer. */
function standbyFindings(all: Facts, options: SummarizeOptions): Observation[] {
  const unserved = unservedLane(all, options);
  if (unserved !== undefined) return [unserved];
  const facts = withoutHolders(withoutRetired(all, options));
  const { leader, sequencers, absent } = facts;
  if (leader === null || sequencers.length === 0) return [];
  const others = sequencers.filter((one) => one.id !== leader.id);
  const gone = absent.filter((one) => one.id !== leader.id);
  if (others.length + gone.length === 0) return [];
  if (others.some(canLead)) return [];
  const reasons = [...others.map(whyUnable), ...describeRetired(retiredIds(all, options)), ...gone.map(lastSeen)];
  return [
    {
      code: 'NO_STANDBY',
      reason: `no sequencer can take over if ${leader.id} fails; ${reasons.join('; ')}`,
      nodes: [],
      next: makeAble(facts, leader.id, options),
      toldAbsent: gone,
    },
  ];
}

/** A fleet holds the default lane, and the sequencers that have served it within a day cannot take it back. */
function unservedLane(all: Facts, options: SummarizeOptions): Observation | undefined {
  const { lane, leader, sequencers } = all;
  if (lane !== DEFAULT_LANE || !sequencers.some((one) => one.id === leader?.id && !serves(one))) return undefined;
  const facts = onlyServing(all);
  const reasons = [...facts.sequencers.map(whyUnable), ...facts.absent.map(lastSeen)];
  if (reasons.length === 0 || facts.sequencers.some(canLead)) return undefined;
  const reason =
    `the default lane accepts no items, because only sequencers with --lanes are ` + `running; ${reasons.join('; ')}`;
  const next = makeAble(facts, '', options);
  return { code: 'NO_STANDBY', impact: 'callers', reason, nodes: [], next, toldAbsent: facts.absent };
}

/** A fleet holds the default lane only while no sequencer serves it, and takes no items there. So it is no standby. */
function withoutHolders(facts: Facts): Facts {
  const { lane, leader, sequencers } = facts;
  return lane === DEFAULT_LANE && sequencers.some((one) => one.id === leader?.id && serves(one))
    ? onlyServing(facts)
    : facts;
}

function onlyServing(facts: Facts): Facts {
  return { ...facts, sequencers: facts.sequencers.filter(serves), absent: facts.absent.filter(serves) };
}

function serves({ lanes }: { lanes?: 'many' }): boolean {
  return lanes === undefined;
}

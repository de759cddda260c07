// Findings about leadership: who leads, whether the leader makes progress, and who could take over. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { advice, blank, seq, type NextStep } from '../../../errors/steps.js';
import { generationOf } from '../../../format/chain/generation.js';
import { isLate, leaseTiming } from '../sequencers/lease.js';
import type { LeaderRow, Statement, SummarizeOptions } from '../cluster-view.js';
import { isRunning, type AbsentSequencer, type SequencerRow } from '../sequencers/presence.js';
import {
  beforeStart,
  canLead,
  findObstacles,
  helpUnready,
  holdsOtherChain,
  isLockedOut,
  describeAbsent,
  whyUnable,
} from '../sequencers/why-unable.js';
import { isHeld } from '../standstill.js';
import { firstHttpAddress, idsOf, isSilent, list, members, restoreNodes, type Facts } from './facts.js';
import { closeGap, findMissingBlock } from './gap.js';
import { restartWith } from './host-settings.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';
import { describeUnmatched } from './unmatched-lane.js';
import { describeRetired, retiredIds, unregisteredIds, withoutRetired } from './known-stores.js';
import { addSequencer, NEW_SEQUENCER, restart, type Intent, type Restart } from './intents.js';
import { forgetLostStores, joinRoster } from './roster.js';
import { fact, mention, mentionedFaults, time } from '../text/statements.js';
import { verb } from '../text/words.js';
import { growIntoFleet, restartWithDefaultLane } from './grow-into-fleet.js';

const NONE_READY = 'no sequencer is ready to lead';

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
        'only sequencers whose --lanes lacks _default are running, and they accept no items for the default lane',
      ],
      todo: [
        'start another sequencer with `seq run`',
        'run `seq status -o wide` to see why a sequencer is not ready',
        'if the standby was retired on purpose, the finding clears after a day, or after `seq store forget ID`',
      ],
    },
  },
} satisfies Declarations;

/** The other findings need a quorum, so `clusterFindings` calls their rule. */
export const LEADER: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options }) => standbyFindings(facts, options),
};

const WATCH = seq('status', { watch: true });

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
  if (own === undefined || own.ready || predatesTerm(own, leader)) return [];
  const reason = [
    `the leader ${own.id} cannot produce blocks`,
    mention(findObstacles(own), own.why || 'it reports that it is not ready'),
  ];
  const next = sequencers.some(canLead)
    ? [seq('stepdown')]
    : [...makeAble(facts, own.id, options), helpUnready([own], facts.lane)];
  return [observed('LEADER_STALLED', reason, [], next)];
}

/** The heartbeat is from before its sender led, and the lease was taken or renewed after it. */
function predatesTerm({ role, seenMs }: SequencerRow, { renewedMs }: LeaderRow): boolean {
  return (role === 'follower' || role === 'promoting') && seenMs !== null && renewedMs !== null && renewedMs <= seenMs;
}

function leaderUnknown(facts: Facts, options: SummarizeOptions): Observation {
  const silent = members(facts).filter(isSilent);
  const reason = ['the leader is unknown, because too few nodes responded', `${list(idsOf(silent))} may hold its lock`];
  return observed('LEADER_UNKNOWN', reason, idsOf(silent), restoreNodes(silent, facts, options));
}

/** Locks that never expire, when the remaining nodes are fewer than a quorum. */
function stuckLocks(facts: Facts): Observation | null {
  const admitted = members(facts).filter((n) => n.admitted);
  const stuck = admitted.filter((n) => n.lockStuck !== '');
  if (admitted.length - stuck.length >= facts.quorum) return null;
  return observed(
    'LOCK_STUCK',
    [
      `no sequencer can lead, because the lock is stuck on ${list(idsOf(stuck))}`,
      list([...new Set(stuck.map((n) => n.lockStuck))]),
    ],
    idsOf(stuck),
    [seq('stepdown', { revoke: true }), ...(facts.heldOn.length > 0 ? [seq('resume')] : [])],
  );
}

function nobodyLeads(facts: Facts, options: SummarizeOptions): Observation {
  const { hold, quorum, sequencers } = facts;
  const found = (why: Statement[], next: readonly Intent[], toldAbsent = facts.absent): Observation => ({
    ...observed('NO_LEADER', ['there is no leader', ...why], [], [...joinRoster(facts, options), ...next]),
    toldAbsent,
  });
  const unable = [...sequencers.filter((one) => !canLead(one)).map(whyUnable), ...describeAbsent(facts.absent)];
  if (hold !== null) {
    const paused = mention(['hold'], `elections are paused (seq hold by ${hold.by}: ${hold.reason})`);
    return found([paused, ...unable], [seq('resume')]);
  }
  if (isHeld(facts)) {
    const paused = `a failover pause (seq hold) is still set on ${list(facts.heldOn)}`;
    return found([mention(['hold'], `${paused}, and the other nodes are too few for a quorum`)], [seq('resume')], []);
  }
  const isAnyRunning = sequencers.some(isRunning);
  const holders = [...new Set(members(facts).flatMap((n) => (!n.admitted || n.holder === null ? [] : [n.holder])))];
  if (holders.length > 0) {
    const mayBeElecting = sequencers.some(({ id, alive }) => alive && holders.includes(id));
    const why = `${mayBeElecting ? 'an election is in progress, or ' : ''}a lease is expiring`;
    const next = [isAnyRunning ? WATCH : restart([holders[0]!], { orAny: true })];
    return found([`${list(holders)} ${verb(holders, 'holds', 'hold')} fewer than ${quorum} locks (${why})`], next, []);
  }
  const able = idsOf(sequencers.filter(canLead));
  if (able.length > 0)
    return found([`${list(able)} ${verb(able, 'is', 'are')} ready and should take over soon`, ...unable], [WATCH]);
  // The wait is short, because the obstacle may be the last word of a sequencer that a recovery has ended.
  const briefWait = seq('wait', { for: 'leader', timeout: '10s' });
  const missingBlock = isAnyRunning ? findMissingBlock(facts) : undefined;
  if (missingBlock !== undefined) {
    const expected = withoutRetired(facts, options);
    // An empty store in the place of an abandoned one would lack the same blocks.
    const absent = expected.absent.filter((one) => !holdsOtherChain(one));
    const steps = closeGap(facts, missingBlock, makeAble({ ...expected, absent }, '', options));
    return found([NONE_READY, ...unable, ...describeRetired(retiredIds(facts, options))], [...steps, briefWait]);
  }
  const stopped = stoppedIds(facts);
  const retired = retiredIds(facts, options).filter((id) => stopped.includes(id));
  const lastResorts = retired.length < stopped.length ? retired : [];
  const remarks = describeRetired(lastResorts);
  const steps = makeAble(facts, '', options, { lastResorts });
  if (isAnyRunning) return found([NONE_READY, ...unable, ...remarks], [...steps, briefWait]);
  const start = steps.length > 0 ? steps : startUnknown(facts, options);
  const unmatched = describeUnmatched(facts, options, start);
  if (unmatched !== undefined) return found([unmatched.why], unmatched.next);
  // One that has failed in this lane has said why.
  const opening = (options.fitting ?? []).filter((id) => !facts.absent.some((one) => one.id === id && one.lastWord));
  if (opening.length === 0) return found([...whyNoSequencer(facts, unable), ...remarks], start);
  const have = `${list(opening)} ${verb(opening, 'runs with --lanes, and has', 'run with --lanes, and have')}`;
  if (options.isHomeLost) {
    const recover = advice('recover the default lane too; seq status (without --lane or --lanes) shows the steps');
    return found([`${have} no list of lanes while the default lane has no quorum`], [recover]);
  }
  const wait = seq('wait', { for: 'leader', timeout: '15s' });
  const readLog = advice(`if there is still no leader, the log of ${opening[0]} says why`);
  return found([`${have} not opened this lane`, ...unable, ...remarks], [wait, readLog, ...start]);
}

/** `unable`: what is known about each sequencer. It is shortened if all of them simply went silent. */
function whyNoSequencer({ sequencers, absent }: Facts, unable: Statement[]): Statement[] {
  if (unable.length === 0) return ['no sequencer is sending heartbeats'];
  const isExplained = absent.some(
    (one) => one.lastWord ?? one.runsWith ?? one.cutOffBy ?? one.hangs ?? one.summary?.hasStopped,
  );
  if (sequencers.length > 0 || isExplained) return unable;
  const silentMs = Math.min(...absent.map(({ seenMs }) => seenMs));
  const silence = fact`no heartbeat from ${idsOf(absent).sort().join(' or ')} for ${time(silentMs)}`;
  return [mention(unable.flatMap(mentionedFaults), silence)];
}

/** The nodes know of no sequencer. If the lane has blocks, there was one, and its store has the chain. */
function startUnknown(facts: Facts, options: SummarizeOptions): Intent[] {
  const { newId: id = 'seq-a' } = options;
  if (facts.committed?.height !== 0 || options.startSequencers?.().length) return [restart([])];
  // Where nobody ever ran the default lane, the lanes of the cluster may be what is used.
  const otherLanes = facts.lane === DEFAULT_LANE ? [seq('lane ls')] : [];
  const http = firstHttpAddress(facts.lane);
  if (!wasRecovered(facts)) {
    const growth = facts.lane === DEFAULT_LANE ? [] : growIntoFleet(facts.lane, options);
    return growth.length > 0 ? growth : [addSequencer({ id, http }), ...otherLanes];
  }
  // The nodes may have lost every trace of a sequencer. The first block of a new one would end the chain in its store.
  return [
    restart([]),
    advice(
      'the lane was recovered with an empty chain; start a sequencer with a new store only if no ' +
        'existing store has blocks of this lane',
    ),
    addSequencer({ id: blank('NEW'), http }),
    ...otherLanes,
  ];
}

/** Of a lane without blocks. One that was added after a recovery has its generation, too, but no epoch yet. */
function wasRecovered(facts: Facts): boolean {
  return generationOf(facts.cluster) > 1 && members(facts).some(({ epoch }) => (epoch ?? 0) > 0);
}

/** The sequencers that a start would bring back. The record of one that was stopped, or died, is there for a while. */
function stoppedIds({ sequencers, absent }: Facts): string[] {
  const stopped = sequencers.filter((one) => !isRunning(one));
  return idsOf([...stopped, ...absent.filter((one) => one.runsWith === undefined && !holdsOtherChain(one))]);
}

/** What lets the sequencers that are known, but `except`, lead. None of them can now. */
function makeAble(facts: Facts, except: string, options: SummarizeOptions, details?: Partial<Restart>): Intent[] {
  const others = facts.sequencers.filter(({ id }) => id !== except);
  const missing = facts.absent.filter(({ id }) => id !== except);
  const absent = missing.filter(({ runsWith }) => runsWith === undefined);
  const excluded = missing.filter((one) => !absent.includes(one));
  const unready = others.filter(isRunning);
  const stopped = stoppedIds(facts).filter((id) => id !== except);
  const mayStillRun = others.some(({ alive }) => !alive) || absent.some(({ lastWord }) => lastWord === undefined);
  return [
    ...beforeStart(absent),
    ...(stopped.length > 0 ? [restart(stopped, { mayStillRun, ...details })] : []),
    ...(unready.length > 0 ? [waitOrHelp(unready, facts.lane, findMissingBlock(facts))] : []),
    ...replaceExcluded(excluded, facts.lane, options),
  ];
}

/** For processes that run with a flag that keeps them out of the lane. GROUP_MEMBER_LOST corrects a `--group`. */
function replaceExcluded(excluded: readonly AbsentSequencer[], lane: string, { group }: SummarizeOptions): Intent[] {
  if (excluded.length === 0) return [];
  if (lane === DEFAULT_LANE) {
    const fleet = excluded.flatMap(({ summary }) => summary ?? []);
    return [...fleet.map((one) => restartWithDefaultLane(one, one.settings['lanes'] ?? '')), addSequencer()];
  }
  const corrections = excluded.flatMap(({ summary }) => {
    const before = summary?.lost.find(({ name }) => name === 'lanes');
    return summary && before ? restartWith(summary, 'lanes').slice(0, 1) : [];
  });
  const lanes = group?.pattern ?? blank('PATTERN');
  return [...corrections, addSequencer({ lanes, ...NEW_SEQUENCER })];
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
  if (own?.alive && !late) return [];
  const left = fact`the lease expires in ${time(leader.ttlMs)}`;
  const renewed = time(leader.renewedMs ?? 0);
  const needsNoStart = sequencers.some((one) => one !== own && canLead(one)) || options.fitting?.includes(leader.id);
  const next = [needsNoStart ? WATCH : restart([leader.id], { orAny: true, mayStillRun: true })];
  if (own?.alive) {
    const due = fact`a renewal is due every ${time(timing.renewMs)}, and ${left}`;
    return [observed('LEASE_CLOSING', [fact`${leader.id} has not renewed its lease for ${renewed}`, due], [], next)];
  }
  const gone = absent.find((one) => one.id === leader.id);
  const silent = fact`the leader ${leader.id} has sent no heartbeat${gone ? fact` for ${time(gone.seenMs)}` : ''}`;
  if (leader.renewedMs !== null && !late) {
    const reason = [fact`${silent}, but it renewed its lease ${renewed} ago`];
    return [{ ...observed('LEADER_SILENT', reason, [], [seq('doctor')]), verdict: 'WARN' }];
  }
  const lastRenewal = late && fact`it last renewed its lease ${renewed} ago`;
  return [observed('LEADER_SILENT', [silent, lastRenewal, fact`nothing is committed until ${left}`], [], next)];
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
  const filling = others.find((one) => isRunning(one) && one.canTakeOver);
  if (filling !== undefined) {
    const reason = `${filling.id} can take over if ${leader.id} fails, but does not have the older blocks yet`;
    return [observed('NO_STANDBY', reason, [], [WATCH])];
  }
  const reasons = [...others.map(whyUnable), ...describeRetired(retiredIds(all, options)), ...describeAbsent(gone)];
  const reason = [`no sequencer can take over if ${leader.id} fails`, ...reasons];
  return [{ ...observed('NO_STANDBY', reason, [], restoreStandby(facts, leader.id, options)), toldAbsent: gone }];
}

function restoreStandby(facts: Facts, except: string, options: SummarizeOptions): Intent[] {
  const unregistered = unregisteredIds(stoppedIds(facts), options);
  return [...makeAble(facts, except, options, { unregistered }), ...forgetLostStores(facts, options)];
}

/** A fleet holds the default lane, and the sequencers that have served it within a day cannot take it back. */
function unservedLane(all: Facts, options: SummarizeOptions): Observation | undefined {
  const { lane, leader, sequencers } = all;
  if (lane !== DEFAULT_LANE || !sequencers.some((one) => one.id === leader?.id && !serves(one))) return undefined;
  const facts = onlyServing(all);
  const reasons = [...facts.sequencers.map(whyUnable), ...describeAbsent(facts.absent)];
  if (reasons.length === 0 || facts.sequencers.some(canLead)) return undefined;
  const reason = ['the default lane accepts no items, because only sequencers with --lanes are running', ...reasons];
  const next = restoreStandby(facts, '', options);
  return { ...observed('NO_STANDBY', reason, [], next), impact: 'callers', toldAbsent: facts.absent };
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

// The times that the parts of a lane and its host share (docs/PROTOCOL.md section 10). All are in ms. They say who
// tries what and when. The safety of the chain depends on none of them (I9).
import type { Backoff } from '../protocol/backoff.js';
import { usableLeaseMs, type Timing } from './config.js';

/**
 * A round trip on a local network, with the work at both ends. Loops that pause for a multiple of it also wait for
 * their answers, so a slower link slows them down by itself.
 */
const ROUND_TRIP_MS = 5;
/** From the release of a lock to the first block of the successor: probe, promotion, claim, write and two syncs. */
const TAKEOVER_MS = 6 * ROUND_TRIP_MS;
const SECOND = 1000;
const MINUTE = 60 * SECOND;

/** The time for opening a connection to a node, with TLS and the login. */
export const CONNECT_TIMEOUT_MS: number = 2 * SECOND;

/** The times that no setting changes. */
export const TIMES = {
  /** The pause between two attempts or probes while somebody waits for the result. */
  retryMs: ROUND_TRIP_MS,
  /** Candidates try this far apart, so that they do not split the votes. Also the pause while a follower catches up. */
  turnMs: 3 * ROUND_TRIP_MS,
  /** Calls that would compete with a successor's first block wait this long. */
  takeoverMs: TAKEOVER_MS,
  /** When one node reports that the lock is gone, the others have this long to report it, too. */
  hintsMs: 2,
  /** After a sync, a leader waits at least this long for the submitters that it has just answered. */
  batchingMs: 2,
  /** While blocks come in quick succession, a follower lets them gather at most this long between two reads. */
  gatherMs: 10 * ROUND_TRIP_MS,
  /** After the hint `leaving`, a leader goes on for this long, while its followers read and sync what has gathered. */
  noticeMs: 3 * ROUND_TRIP_MS,
  /** After a hint that a hand-over may be near, no blocks gather for this long. */
  attentiveMs: 50 * ROUND_TRIP_MS,
  /** A leader is not called stalled sooner, however short its block time is. */
  stalledMs: 250,
  /** A release is not awaited longer: the lock expires anyway. */
  releaseLimitMs: 100,
  /** The reading of a lease is planned this much earlier than needed, because timers may be late. */
  leaseSlackMs: 50,
  /** An idle lane checks this often for news that belong in its presence record. */
  newsCheckMs: 5 * SECOND,
  /** Damage is reported to the leader again after this time, which is longer than a report stays on the nodes. */
  damageReportMs: 12 * SECOND,
  /** A leader gives up an operator's repair order after this time. */
  repairLimitMs: 10 * MINUTE,
  /** The pause between two renewals of a term for the same node. Twice the longest without one resets it. */
  termRenewal: { firstMs: SECOND, mostMs: MINUTE },
  /** A refusal is kept as long as a client goes on without progress, and twice as long as it waits for one answer. */
  refusalKeptMs: MINUTE,
  /** A state's digest is kept longer than any living sequencer takes to read a record and to answer it. */
  digestKeptMs: 30 * SECOND,
  /** The limit for asking a peer which blocks it has. */
  peerStatusMs: 5 * SECOND,
  /** A leader gives a node's new address at least this long to answer. */
  tryAddressMs: SECOND,
  /** A block's timestamp gains at most this much on the time that has passed since its parent. */
  timestampGainMs: SECOND,
  /** A leap of the nodes' clocks that lasts this long is believed. */
  clockLeapMs: MINUTE,
  /** The limit for reading the copy of a damaged block, and the pause before the next attempt. */
  storeRepairMs: 2 * SECOND,
  /** The scrub begins this long after the start of its process. */
  firstScrubMs: MINUTE,
  /** Its pause after a pass that has found a copy intact, and after any other. */
  scrubPassMs: 90 * SECOND,
  scrubRetryMs: 30 * SECOND,
  /** The end of a pass is saved in the store at most this often. */
  scrubSaveMs: 60 * MINUTE,
} as const;

/** The times of a host, for what it does besides running each lane. */
export const HOST_TIMES = {
  /** The host notes this often that its event loop runs. */
  loopMs: 500,
  /** The pause before a lane that has failed is started again. A lane that ran for the longest pause starts afresh. */
  laneRestart: { firstMs: SECOND, mostMs: MINUTE },
  recovery: {
    /** A store renews its post this often, and at the shorter pace while a recovery is near or under way. */
    turnMs: 500,
    urgentMs: 50,
    /** While a turn waits for silent nodes, the post is renewed this often. */
    renewMs: SECOND,
    /** The pause between two surveys of all lanes while some are lost, and while none is. */
    surveyMs: 200,
    surveyLaneMs: 10,
    calmMs: 5 * SECOND,
    /** A node that is still starting is waited for this long. Later it has to be filled from nothing. */
    lastNodeMs: SECOND,
    /** A silent node that may complete a quorum is waited for this long, because a recovery stops older clients. */
    silentNodeMs: 30 * SECOND,
    calls: { firstMs: 200, mostMs: MINUTE },
    /** A plan that had doubts is made again after this time. */
    doubtMs: 2 * SECOND,
    /** What a recovery waits for is logged after this time. */
    tellMs: 3 * SECOND,
    /** A store that is away for less than this is being restarted. */
    restartMs: 30 * SECOND,
    /** The stores note a lock's fence this often. The minute without locks after a recovery covers that. */
    fenceMs: 20 * SECOND,
    /** A drained store waits this long for another one to note that it has left. */
    leaveMs: 2 * SECOND,
  },
  /** A host without a child asks this often whether another sequencer of its lanes has one. */
  censusMs: 2 * SECOND,
  /** The registry is read this often. A large one is read less often, because a change asks for a reading anyway. */
  registry: { everyMs: 2 * SECOND, perLaneMs: 10, mostMs: 20 * SECOND },
  /** The least limit of a call about the registry, which is about 1 MB for 10,000 lanes. */
  registryLimitMs: SECOND,
  /** A host reads its cordon mark this often. While cordoned, it looks as often for lanes to hand over. */
  cordonPollMs: 500,
  /** A host renews the summary of its settings at the longest of these pauses, and sooner if a node has missed it. */
  summaryRenewal: { firstMs: 250, mostMs: 5 * SECOND },
  /** The nodes keep an operator's order to a process this long. */
  orderKeptMs: MINUTE,
  /** After a node has changed, the registry is read this often until all nodes remember it. */
  registryRetryMs: 100,
  /** A lone leader of the default lane checks this often that the nodes remember the registry. */
  registryKeepMs: 5 * SECOND,
  /** Resting lanes are renewed in groups this far apart. The leases of a group end together when the host dies. */
  restTickMs: 150,
  /** Only a few probes or promotions begin within this time, because the commits of other lanes wait behind them. */
  burstMs: 4 * ROUND_TRIP_MS,
  /** Background work keeps its slot at least this long, and while the host is busy, at least `busySlotMs`. */
  slotMs: 8 * ROUND_TRIP_MS,
  busySlotMs: 600,
  /** The host is busy when enough lanes have changed their leader or re-admitted a node within this time. */
  busyWithinMs: SECOND,
  /** A re-admission keeps its slot at least this long. A longer hold is computed anew after `regainCheckMs`. */
  regainSlotMs: 12 * ROUND_TRIP_MS,
  regainCheckMs: 500,
  /** Hand-overs are this far apart. Those of a drain begin at its multiples, so that they share calls and syncs. */
  handOverStepMs: 5 * ROUND_TRIP_MS,
  /** A drain checks this often what remains, and reports it this often. */
  drainPollMs: 10 * ROUND_TRIP_MS,
  drainProgressMs: 250,
  /** When no lane has left for this long, the log and `seq lane drain` name those that hold the drain up. */
  drainStuckMs: 2 * SECOND,
  /** A drained host waits this long for a busy client's next request, whose reply says that the lane has moved. */
  nextRequestMs: 500,
  /** The last record of a process stays long enough for `seq lane drain --wait` to read it. */
  lastRecordMs: 30 * SECOND,
  /** `--keep` looks for blocks to remove this often, and reports a bound that is exceeded for this long. */
  keepMs: 250,
  overBoundMs: 5 * SECOND,
  /** The store is measured this often. Its growth is that of the last hour, and is known after `leastMs`. */
  growth: { everyMs: 5 * SECOND, overMs: 60 * MINUTE, leastMs: MINUTE },
  /** A server that no lane has used for this long is let go. A lane writes its record at least twice in that time. */
  unusedNodeMs: 400 * SECOND,
} as const;

/** The times that follow from the settings, and from how much of the process a lane may use. */
export interface LaneTimes {
  /** A resting lane extends its lease this often. */
  restMs: number;
  /** The last probe of a lease is made this long before its end, when its holder has given up by its own clock. */
  beforeExpiryMs: number;
  /** A hand-over keeps the lane for the successor this long. If that has just died, the others wait as long. */
  handOverMs: number;
  /** A leader that stops looks for its successor this long, to pass waiting submissions on. */
  successorLimitMs: number;
  /** A disk whose sync takes longer counts as hung. */
  syncLimitMs: number;
  /** The pause after attempts to lead that keep failing for the same reason. */
  attempts: Backoff;
  /** A leader probes a node that it has lost this often. */
  regainMs: number;
  /** A node that is not where the list has it is sought at its other address this often. */
  addressCheckMs: number;
  /** Readers take a presence record for stale after this time. */
  recordTtlMs: number;

  /** A node that answers this much later than a quorum still takes part. */
  graceMs: number;
  /** The limit of a leader's call to one node. */
  termCallMs: number;
  /** One read of a node's stream waits this long for a block. */
  tailMs: number;
  /** A settled follower only reads the lease, and probes after one to two times this long. 0: it probes every poll. */
  settledProbeMs: number;
  /** A follower that is not next probes this long after a lock went, and sees the successor too. 0: at once. */
  standbyMs: number;
  /** The first presence record is written after this time. */
  firstRecordMs: number;
  /** A change of role is announced this much later, so that it does not delay the first block of a term. */
  announceMs: number;
  /** A presence record without news is written again after one to two times this long, and at most once a poll. */
  rewriteMs: number;
  /** The nodes keep a presence record this long. */
  recordKeptMs: number;
  /** A leader reads the heights of the other stores this often, and sooner under load. */
  copyProbeMs: number;
}

/** For a lane that has the process and its connections to itself. */
export function laneTimes({ ttlMs, blockTimeMs, nodeTimeoutMs, pollMs, retryMs }: Timing): LaneTimes {
  const recordTtlMs = Math.max(3 * SECOND, 4 * pollMs);
  return {
    // Every 1.5 s, if as much of the lease is left then. Short block times must not make quiet lanes expensive.
    restMs: Math.max(blockTimeMs, Math.min(1500, ttlMs - 1500)),
    beforeExpiryMs: Math.min(ROUND_TRIP_MS, ttlMs - usableLeaseMs(ttlMs)),
    handOverMs: Math.ceil(ttlMs / 3),
    successorLimitMs: Math.min(ttlMs, 400),
    syncLimitMs: Math.max(ttlMs, SECOND),
    attempts: { firstMs: 2 * retryMs, mostMs: Math.max(5 * SECOND, 2 * ttlMs) },
    regainMs: Math.min(pollMs, ttlMs / 3),
    addressCheckMs: 4 * pollMs,
    recordTtlMs,

    graceMs: 3,
    termCallMs: nodeTimeoutMs,
    tailMs: Math.min(pollMs, ttlMs),
    settledProbeMs: 0,
    standbyMs: 0,
    firstRecordMs: 0,
    announceMs: TAKEOVER_MS,
    rewriteMs: 0,
    recordKeptMs: recordTtlMs,
    // The last heartbeat of a standby that stops must not expire unread.
    copyProbeMs: recordTtlMs / 2,
  };
}

/** For one of many lanes. Its calls queue behind those of others, and whatever it does when idle is multiplied. */
export function sharedLaneTimes(timing: Timing): LaneTimes {
  return {
    ...laneTimes(timing),
    graceMs: 4 * ROUND_TRIP_MS,
    termCallMs: Math.max(timing.nodeTimeoutMs, Math.min(250, timing.ttlMs / 12)),
    tailMs: 10 * MINUTE,
    settledProbeMs: MINUTE,
    standbyMs: TAKEOVER_MS + 2 * ROUND_TRIP_MS,
    // By then the first probe has been answered. Others pass over a process that says it is not ready.
    firstRecordMs: timing.pollMs,
    // By then the first block is stored, which would be news again.
    announceMs: 5 * TAKEOVER_MS,
    // The record of the process proves that the lane's record is alive.
    rewriteMs: 90 * SECOND,
    recordKeptMs: 10 * MINUTE,
    copyProbeMs: 5 * SECOND,
  };
}

// Findings about present or imminent harm to callers, from the load summaries in the heartbeats. Each sequencer decides
// for itself which symptoms are sustained (lane/load/symptoms.ts). This file adds the cause and the remedy. Pure.
import type { Bottleneck, LoadSummary } from '../../../ports/load.js';
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { advice, isSeq, seq, type NextStep } from '../../../errors/steps.js';
import { formatSize } from '../../../text/units.js';
import { answerWaitMs, latencyText, rateText } from '../sequencers/lane-load.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import { formatCount } from '../text/words.js';
import { idsOf, list, members, type Facts } from './facts.js';
import { deniedForwarding } from './credentials.js';
import { handOverSteps, withHostReports } from './hand-over.js';
import { blameLink, locateSlowness } from './links.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';
import { fact, time } from '../text/statements.js';

const SLOW = {
  kind: 'service',
  severity: 'WARN',
  impact: 'callers',
  alert: { runbook: 'Submissions are slow' },
} as const;
const HAND_OVER = 'if the sequencer leads and a standby is healthy, run `seq stepdown` (in a fleet, `seq cordon ID`)';

const FINDINGS = {
  CPU_STARVED: {
    ...SLOW,
    check: 'leader',
    explanation: {
      meaning:
        "A sequencer's event loop is repeatedly blocked, which delays everything that the process does. " +
        'The threshold is 250 ms.',
      causes: [
        "other processes use the host's CPUs, or the container has reached its CPU limit",
        'the host is swapping, or the process is repeatedly paused',
        'the process has more work than one core can do',
      ],
      todo: [HAND_OVER, 'check the CPU and memory of the host with `top` and `vmstat 1`'],
    },
  },
  DISK_SLOW: {
    ...SLOW,
    check: 'leader',
    explanation: {
      meaning:
        "Syncs of a sequencer's store are persistently slow. Every receipt waits for a sync on the leader, so a " +
        'standby with a slow disk would be a slow leader. The threshold is 250 ms, or a quarter of a fixed ' +
        '--block-time if that is longer.',
      causes: ['another process saturates the disk', 'the volume has reached its IOPS limit', 'the disk is failing'],
      todo: [HAND_OVER, 'examine the disk with `iostat -x 1` and `dmesg`'],
    },
  },
  NODES_SLOW: {
    ...SLOW,
    check: 'nodes',
    explanation: {
      meaning:
        "One or more nodes are persistently slow to accept the leader's blocks. Receipts are late as soon as the " +
        'other nodes are not a quorum. The threshold is a third of --node-timeout, and at least 250 ms.',
      causes: [
        'the network between the leader and the nodes is slow or congested',
        'the Redis servers are overloaded, or wait for their disks (appendfsync always)',
      ],
      todo: [
        'run `seq doctor` on the host of the leader, to measure its round trips',
        'if the latency is expected, set --node-timeout to at least four round trips',
      ],
    },
  },
  PRODUCER_SLOW: {
    ...SLOW,
    check: 'lag',
    explanation: {
      meaning:
        "The leader's child process is persistently slow to produce or apply blocks, and callers wait for it. " +
        'The threshold is 250 ms, or three quarters of a fixed --block-time if that is longer.',
      causes: ['some items are expensive', 'a service that the child process calls is slow', 'its host is overloaded'],
      todo: ['profile the child process', "if only the leader's host is affected, run `seq stepdown`"],
    },
  },
  BACKLOG: {
    ...SLOW,
    check: 'lag',
    explanation: {
      meaning:
        "Items wait in the leader's queue, because more were submitted than the blocks can take. Callers get late " +
        'receipts, and eventually BUSY or OUTCOME_UNKNOWN. The threshold is a wait of 1 s, plus a fixed --block-time.',
      causes: [
        'a burst or a bulk import',
        'the blocks are full, and a fixed pace (--block-time or --producer exec) allows only one per block time',
        'the child process, the nodes or the disk are at their limit',
      ],
      todo: [
        'after a burst, wait until the queue has drained',
        'if the blocks are full, add --eager to a fixed pace, or run ' + '`seq cluster set --max-block-bytes SIZE`',
        'otherwise submit fewer items, or speed up the stage that the message names',
      ],
    },
  },
  SUBMISSIONS_FAILING: {
    ...SLOW,
    check: 'lag',
    explanation: {
      meaning: 'A sequencer keeps answering submissions with BUSY or OUTCOME_UNKNOWN.',
      causes: [
        'the queue is full, or too long to be served in time',
        'pending submissions use all connections or memory that the process allows for the lane',
        'a follower loses its connections to the leader',
      ],
      todo: ['fix any other finding of `seq status` first', 'read the field `why` of the error that the callers get'],
    },
  },
  FORWARDING_DEGRADED: {
    ...SLOW,
    check: 'leader',
    explanation: {
      meaning:
        'A follower can no longer forward submissions to the leader, or takes much longer for them ' +
        "than the leader does. Either two probes in a row have failed, or its median exceeds the leader's p99 by " +
        'half and by 500 ms.',
      causes: [
        'the network or a proxy between the sequencers is slow or broken',
        'a token or certificate was changed on only one of the sequencers',
      ],
      todo: ["read the follower's log for the cause", 'until it is fixed, send submissions to the leader'],
    },
  },
  OUT_OF_DESCRIPTORS: {
    ...SLOW,
    check: 'leader',
    explanation: {
      meaning: 'A sequencer is out of file descriptors. Its open connections work, but every new one is closed.',
      causes: ['the limit of open files (ulimit -n, LimitNOFILE) is too low', 'the host has reached fs.file-max'],
      todo: [HAND_OVER, 'raise the limit with `prlimit`, and in the definition of the service'],
    },
  },
  DISK_LOW: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'The disk fills up' },
    explanation: {
      meaning:
        "The disk of a sequencer's store has less than 256 MiB and less than a fifth of its size free. The sequencer " +
        'exits with STORE_WRITE_FAILED when the disk is full.',
      causes: ['the store grows without --keep', 'other files fill the disk'],
      todo: ['free up space on that disk, or enlarge it', 'limit the store with --keep'],
    },
  },
} satisfies Declarations;

export const SLOWNESS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options }) =>
    facts.sequencers.some(hasProblem) ? slownessFindings(withHostReports(facts, options)) : [],
};

const MIN_FORWARDING_OVERHEAD_MS = 500;

const BOTTLENECKS: Record<Bottleneck, { reason: string; remedy: string }> = {
  'block-size': {
    reason: 'the blocks are full',
    remedy: 'make blocks more often (--eager) or larger (seq cluster set)',
  },
  child: { reason: 'the child process is the bottleneck', remedy: 'speed up the child process' },
  nodes: { reason: 'writing to the nodes is the bottleneck', remedy: 'speed up the nodes and their links' },
  disk: { reason: 'the disk is the bottleneck', remedy: 'move the store to a faster disk' },
};

/** Causes come before their effects, and the leader before the standbys. */
function slownessFindings(facts: Facts): Observation[] {
  const running = facts.sequencers.filter(isRunning);
  const leader = running.find(({ id }) => id === facts.leader?.id);
  if (leader === undefined) return running.flatMap((one) => hostFindings(one, one.id, []).map(asMargin));
  const standbys = running.filter((one) => one !== leader);
  const handOver = handOverSteps(leader, standbys, facts);
  // A fleet takes no items in the default lane.
  const hasCallers = leader.lanes === undefined || facts.lane !== DEFAULT_LANE;
  const ofLeader = [
    ...hostFindings(leader, hasCallers ? `the leader ${leader.id}` : leader.id, handOver),
    ...slowNodes(leader, facts),
    ...slowChild(leader, standbys, facts),
  ].map((one) => (hasCallers || one.code === 'OUT_OF_DESCRIPTORS' ? one : asMargin(one)));
  return [
    // A leader renews its lease with each block, so a leader that rarely runs renews it late.
    ...ofLeader.map((one): Observation => (one.code === 'CPU_STARVED' ? { ...one, explains: ['LEASE_CLOSING'] } : one)),
    ...backlog(leader),
    ...standbys.flatMap((one) => [
      ...standbyFindings(one, running, facts),
      ...forwarding(one, leader, handOver).map((found) => aboutSequencer(one.id, found)),
    ]),
    ...running.flatMap(failingSubmissions),
  ];
}

function asMargin(found: Observation): Observation {
  return { ...found, impact: 'margin' };
}

/** A child gets only synced blocks, so a slow disk makes a healthy child look slow. */
function standbyFindings(standby: SequencerRow, running: readonly SequencerRow[], facts: Facts): Observation[] {
  const isOnlyOneBehind = running.every((one) => (one.child?.behind !== undefined) === (one === standby));
  // A fleet's process leads other lanes, which show no symptom while they are idle.
  const findings =
    standby.lanes === 'many'
      ? hostFindings(standby, standby.id, handOverSteps(standby, running, facts))
      : hostFindings(standby, `the standby ${standby.id}`, []);
  return findings
    .map(asMargin)
    .map((found) =>
      found.code === 'DISK_SLOW' && isOnlyOneBehind ? { ...found, explains: ['PRODUCER_BEHIND'] } : found,
    );
}

function hasProblem({ load, diskLow, outOfDescriptors, lostLeaders }: SequencerRow): boolean {
  if (diskLow || outOfDescriptors || lostLeaders !== undefined) return true;
  return load !== undefined && load.slowNodes.length + Object.keys(load.sustained).length > 0;
}

function hostFindings(sequencer: SequencerRow, name: string, handOver: readonly NextStep[]): Observation[] {
  const { id, load, diskLow, storeFreeBytes = 0 } = sequencer;
  const { cpu, disk } = load?.sustained ?? {};
  const found: Observation[] = [];
  if (sequencer.outOfDescriptors) {
    const reason = [`${name} is out of file descriptors`, 'it cannot accept or open connections'];
    const raise = advice(`raise the limit of open files of ${id} (prlimit --pid ${sequencer.pid} --nofile=65536)`);
    found.push({ ...observed('OUT_OF_DESCRIPTORS', reason, [], [raise, ...handOver]), explains: ['LEADER_UNREACHED'] });
  }
  if (cpu) {
    const reason = [
      `${name} is short of CPU time`,
      fact`its event loop is blocked for up to ${time(cpu.delayMs, 'peak')}`,
    ];
    const check = advice(`check the CPU load, CPU limit and swap use on the host of ${id}`);
    found.push({ ...observed('CPU_STARVED', reason, [], [...handOver, check]), ageMs: cpu.forMs });
  }
  if (disk) {
    const reason = [`the disk of ${name} is slow`, fact`blocks wait up to ${time(disk.delayMs, 'peak')} for a sync`];
    const check = advice(`examine the disk of ${id} with iostat -x and dmesg`);
    found.push({ ...observed('DISK_SLOW', reason, [], [...handOver, check]), ageMs: disk.forMs });
  }
  if (diskLow) {
    const reason = [`the disk of ${name} is almost full`, `${formatSize(storeFreeBytes)} is free`];
    // A standby writes the same blocks, so a hand-over saves no space.
    found.push(
      observed('DISK_LOW', reason, [], [advice(`free up space on the disk of the store of ${id}`), ...handOver]),
    );
  }
  return found.map((one) => aboutSequencer(id, one));
}

function slowNodes(leader: SequencerRow, facts: Facts): Observation[] {
  const { id, load } = leader;
  const commitMs = load?.sustained.nodes?.delayMs;
  const slow = members(facts).filter((node) => load?.slowNodes.includes(node.id));
  if (commitMs === undefined && slow.length === 0) return [];
  const names = list(idsOf(slow)) || 'the nodes';
  const located = locateSlowness(facts, leader, slow.length > 0 ? slow : members(facts));
  const reason = [
    `${names} ${slow.length === 1 ? 'responds' : 'respond'} slowly to the leader ${id}`,
    commitMs === undefined
      ? 'commits are slow whenever their quorum needs a slow node'
      : fact`a commit on the nodes takes up to ${time(commitMs, 'peak')}`,
    located && located.evidence,
  ];
  const check = advice(`check the load and the disks of ${names}, and the network links from ${id}`);
  const found = {
    ...observed('NODES_SLOW', reason, idsOf(slow), [check, seq('doctor')]),
    ...(located?.isNetwork && blameLink(leader, names, located.quickFor, facts)),
  };
  return [commitMs === undefined ? asMargin(found) : found];
}

function slowChild(leader: SequencerRow, standbys: readonly SequencerRow[], facts: Facts): Observation[] {
  const { id, load, lanes } = leader;
  const delayMs = load?.sustained.child?.delayMs;
  if (delayMs === undefined) return [];
  const share = lanes === 'many' ? `, and spends ${load!.childPercent} % of its time on this lane` : '';
  const waits = fact`it delays a block or its results by up to ${time(delayMs, 'peak')}${share}`;
  const reason = [`the child process of the leader ${id} is slow`, waits];
  const faster = standbys.filter(
    (one) => one.child && !one.child.behind && one.load && one.load.childPercent < load!.childPercent / 2,
  );
  const [handOver] = handOverSteps(leader, faster, facts);
  const check = `check the child process of ${id} and the services that it calls`;
  // Only the leader's child produces blocks, so the others prove nothing by being idle.
  const next =
    isSeq(handOver) && facts.producer.startsWith('exec:')
      ? [advice(`${check}; if only its host is affected`, handOver)]
      : [...(handOver ? [handOver] : []), advice(check)];
  return [aboutSequencer(id, observed('PRODUCER_SLOW', reason, [], next))];
}

/** Names the caller that has sent most of the load, if there is one. */
function withFloodingCaller(found: Observation, { floodingCaller }: LoadSummary): Observation {
  if (floodingCaller === undefined) return found;
  const { name, percent } = floodingCaller;
  const [headline = '', ...details] = found.statements;
  return {
    ...found,
    subject: { kind: 'caller', id: name },
    statements: [fact`the caller ${name} sends ${`${percent} %`} of the items, and ${headline}`, ...details],
    next: [advice(`slow down or stop the caller ${name}`), ...found.next],
  };
}

function backlog({ id, load }: SequencerRow): Observation[] {
  if (load?.sustained.queue === undefined || load.waitingItems === 0) return [];
  const limit = load.bottleneck && BOTTLENECKS[load.bottleneck];
  const cause = limit ? `, and ${limit.reason} at ${rateText(load.itemsPerSecond)}` : '';
  const reason = [
    `the queue of the leader ${id} has a backlog of ${formatCount(load.waitingItems, 'item')}`,
    fact`the oldest has waited ${time(load.oldestWaitingMs, 'peak')}${cause}`,
  ];
  return [withFloodingCaller(observed('BACKLOG', reason, [], [reduceLoad(load)]), load)];
}

function reduceLoad({ bottleneck }: LoadSummary): NextStep {
  return advice(`submit fewer items${bottleneck ? `, or ${BOTTLENECKS[bottleneck].remedy}` : ' at a time'}`);
}

function failingSubmissions({ id, load }: SequencerRow): Observation[] {
  if (load === undefined) return [];
  const { sustained, busy, unknown, windowMs, bottleneck } = load;
  const period = `in the last ${Math.round(windowMs / 1000)}s`;
  const found: Observation[] = [];
  if (sustained.busy && busy > 0) {
    const reason = [
      `${id} is overloaded and refuses submissions`,
      `${formatCount(busy, 'item')} got BUSY ${period}${bottleneck ? `, and ${BOTTLENECKS[bottleneck].reason}` : ''}`,
    ];
    found.push(withFloodingCaller(observed('SUBMISSIONS_FAILING', reason, [], [reduceLoad(load)]), load));
  }
  if (sustained.unknown && unknown > 0) {
    const reason = [
      `${id} cannot confirm submissions`,
      `${formatCount(unknown, 'item')} got OUTCOME_UNKNOWN (504) ${period}`,
    ];
    found.push(observed('SUBMISSIONS_FAILING', reason, [], [seq('explain', 'OUTCOME_UNKNOWN')]));
  }
  return found.map((one) => aboutSequencer(id, one));
}

function forwarding(follower: SequencerRow, leader: SequencerRow, handOver: readonly NextStep[]): Observation[] {
  const { id, load, lostLeaders, outOfDescriptors } = follower;
  // The link is not at fault then.
  if (outOfDescriptors || leader.outOfDescriptors) return [];
  const checkLink = `check the connection from ${id} to ${leader.url || leader.id}`;
  if (lostLeaders?.includes(leader.id)) {
    const denied = deniedForwarding('FORWARDING_DEGRADED', follower, leader.id);
    if (denied) return [denied];
    const reason = `${id} can no longer forward submissions to the leader ${leader.id}`;
    const check = advice(`${checkLink}; the log of ${id} has the error`);
    const own = leader.load;
    if (own === undefined || own.itemsPerSecond + own.waitingItems + own.refused > 0)
      return [observed('FORWARDING_DEGRADED', reason, [], [check])];
    const isolated = [reason, `${leader.id} gets no items from anyone, so its HTTP address may be unreachable`];
    return [observed('FORWARDING_DEGRADED', isolated, [], [...handOver, check])];
  }
  if (load?.sustained.unknown && load.unknown > 0 && leader.load?.unknown === 0 && !hasProblem(leader)) {
    const reason = `${id} gets no answer to submissions that it forwards to the leader ${leader.id}`;
    return [observed('FORWARDING_DEGRADED', reason, [], [advice(checkLink)])];
  }
  const forwardMs = load?.sustained.forward && load.latency.forward?.p50Ms;
  // Requests wait unmeasured in the sockets of a leader that does not run.
  if (forwardMs === undefined || leader.load?.latency.receipt === undefined || leader.load.sustained.cpu) return [];
  const leaderMs = answerWaitMs(leader.load);
  if (forwardMs < leaderMs + Math.max(leaderMs / 2, MIN_FORWARDING_OVERHEAD_MS)) return [];
  const reason = [
    `forwarding from ${id} to the leader ${leader.id} is slow`,
    `an answer takes ${latencyText(forwardMs)} through ${id}, but at most ${latencyText(leaderMs)} on the leader`,
  ];
  return [observed('FORWARDING_DEGRADED', reason, [], [advice(checkLink)])];
}

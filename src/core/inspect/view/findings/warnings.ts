// Findings that do not stop the cluster but still need an operator. Pure.
import { configStep, EVICTION_CAVEAT } from '../../../errors/config-step.js';
import { systemctl } from '../../../errors/launch.js';
import { groupBy } from '../../../base/group-by.js';
import { advice, blank, essential, restartRunning, seq, type NextStep } from '../../../errors/steps.js';
import { producerText } from '../../../protocol/producers.js';
import { wrongClockText } from '../../../nodes/node-clocks.js';
import { flagValue } from '../../../nodes/records/reconstructed-start.js';
import type { LeaderRow } from '../cluster-view.js';
import { pendingStatements } from '../nodes/pending-text.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import { formatCount, describeDifference } from '../text/words.js';
import { AGREED_PRODUCERS } from '../../../protocol/producers.js';
import { idsOf, list, members, type Facts } from './facts.js';
import { deniedForwarding } from './credentials.js';
import { withHostReports } from './hand-over.js';
import { lossOf, restartWith, serves } from './host-settings.js';
import { needsManualRepair } from './remedies.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';
import { fact, time } from '../text/statements.js';
import { replaceStore } from '../../../errors/store-cures.js';

const FINDINGS = {
  PENDING_BLOCK: {
    kind: 'availability',
    severity: 'WARN',
    check: 'stream',
    alert: { runbook: 'A pending block', next: seq('stream inspect', { limit: 3 }) },
    explanation: {
      meaning:
        'The newest block was found on fewer than a quorum of admitted nodes. If nodes that are unreachable or have ' +
        'lost data could have completed a quorum, the block may already be committed and acknowledged. Otherwise it ' +
        'is uncommitted, and may still be committed or replaced. A block that is on a quorum is also pending if it ' +
        "is older than the cluster's configuration. The next leader then confirms it by writing it again.",
      causes: [
        'the leader failed in the middle of a write',
        'a write is in progress',
        'nodes are unreachable or have lost data',
        'no block was committed since the configuration changed, as in an upgrade, recovery, re-admission or resize',
      ],
      todo: [
        'if there is no quorum, follow the steps of `seq status` first',
        'run `seq repair`, which commits the block',
        'or start a sequencer; the next leader commits or replaces the block',
      ],
    },
  },
  HELD: {
    kind: 'availability',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'No leader', next: seq('resume') },
    explanation: 'shared',
  },
  CONFIG_DRIFT: {
    kind: 'availability',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A misconfigured sequencer', next: seq('status', { o: 'wide' }) },
    doctor: { check: 'sequencers', replaces: true },
    explanation: {
      meaning: 'Sequencers of one cluster run with different lists of nodes, or with different producers (--producer).',
      causes: ['the configuration was changed on only some of the sequencers'],
      todo: [
        "run `seq doctor`, which also compares the sequencers' timing and limits",
        'restart the sequencers one at a time with the same settings',
      ],
    },
  },
  SAME_ADDRESS: {
    impact: 'callers',
    kind: 'availability',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A misconfigured sequencer', next: seq('status', { o: 'wide' }) },
    explanation: {
      meaning: 'Several sequencers advertise the same address, so forwarded requests may reach the wrong one.',
      causes: ['--advertise was copied from another host', '--advertise is the address of a load balancer'],
      todo: [
        'run `seq status -o wide` to see the addresses',
        'start each sequencer with its own --advertise http://HOST:PORT',
      ],
    },
  },
  LEADER_UNREACHED: {
    impact: 'callers',
    kind: 'availability',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'Callers have an outage', next: seq('status', { o: 'wide' }) },
    explanation: {
      meaning: 'A follower has never reached the leader at its advertised address, so it cannot forward submissions.',
      causes: [
        'the leader runs without --http',
        '--advertise is wrong',
        'a firewall blocks the connection',
        'the sequencers use different tokens',
        "--http-ca does not cover the leader's certificate",
      ],
      todo: ['run `seq status -o wide` to see the addresses', "read the follower's log for the cause"],
    },
  },
  EVICTION: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'The wrong servers', next: seq('doctor') },
    doctor: { check: 'eviction', replaces: true },
    explanation: 'shared',
  },
  CLOCK_OFF: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'A clock was wrong', next: seq('doctor') },
    doctor: { check: 'clock', replaces: true },
    explanation: {
      meaning:
        "The clock of a node or sequencer is more than 2 s off the median of the nodes' clocks. Block timestamps " +
        'follow the median, so nothing is lost and no idempotency key expires early.',
      causes: ['no time synchronisation on that host', 'a clock that was set by hand', 'a paused virtual machine'],
      todo: ['run `chronyc tracking` on that host', 'run `seq doctor` to see all clocks'],
    },
  },
  RETENTION_NARROWED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'A node is out of memory', next: seq('doctor') },
    doctor: { check: 'memory', replaces: true },
    explanation: {
      meaning:
        'The leader keeps fewer blocks on the nodes than configured, because the nodes are low on ' +
        "memory. Nothing is lost, because the sequencers' stores have every block.",
      causes: ['maxmemory is below the size of the retained blocks', 'other applications use the same servers'],
      todo: [
        'run `seq doctor` to see the memory of each node',
        'raise maxmemory on every node, or lower --retain-blocks or --retain-bytes',
      ],
    },
  },
  RETENTION_CLOSING: {
    kind: 'availability',
    severity: 'WARN',
    check: 'lag',
    alert: { runbook: 'No standby', next: seq('status', { o: 'wide' }) },
    explanation: {
      meaning: 'A follower is so far behind that the nodes will soon have trimmed the blocks it needs next.',
      causes: [
        "the follower's disk or network is too slow for the load",
        'it was paused',
        'the nodes retain too few blocks',
      ],
      todo: [
        'seq status -o wide',
        "check the follower's disk and log",
        'raise --retain-blocks and --retain-bytes of every sequencer',
      ],
    },
  },
  RETENTION_LOST: {
    kind: 'availability',
    severity: 'WARN',
    check: 'lag',
    alert: { runbook: 'No standby', next: seq('status', { o: 'wide' }) },
    explanation: {
      meaning:
        "The nodes have trimmed blocks that a follower's store lacks. The follower fetches them from another " +
        'sequencer, and cannot lead until it has caught up. A new sequencer can lead once it has the newest blocks, ' +
        'and the finding then stays while it backfills the older ones.',
      causes: [
        'the follower fell behind because it was down for a long time',
        'it is new',
        'the follower fell behind because it was too slow for the load',
      ],
      todo: [
        'if another sequencer runs with --http and has the missing blocks, wait; the follower fetches ' +
          'them automatically',
        'if the sequencer that has the blocks sends no heartbeats to these nodes, give the follower that ' +
          "sequencer's address with --peer URL",
        'if the other sequencers have trimmed the blocks too, restart the follower with a --backup that holds them',
        "if no backup has the missing blocks, save the follower's blocks with `seq backup create TARGET " +
          '--store DIR`, and restart the follower with an empty store',
        'if no sequencer can lead because the only store with those blocks ' +
          'is lost, run `seq cluster recover --dry-run`',
        'if you give the follower an empty store and automatic recovery is on, run `seq store forget`, ' +
          "so that automatic recovery no longer waits for the follower's old store",
      ],
    },
  },
  BACKUP_BEHIND: {
    kind: 'availability',
    severity: 'WARN',
    check: 'lag',
    alert: { runbook: 'The backup is behind' },
    explanation: 'shared',
  },
  STORE_OVER_BOUND: {
    kind: 'availability',
    severity: 'WARN',
    check: 'lag',
    alert: { runbook: 'The disk fills up' },
    explanation: 'shared',
  },
  STORE_DAMAGED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'stream',
    alert: { runbook: 'A failing disk', next: seq('doctor') },
    explanation: 'shared',
  },
} satisfies Declarations;

export const WARNINGS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options, blocker }) => softFindings(withHostReports(facts, options), blocker),
};

function softFindings(facts: Facts, blocker: Observation | undefined): Observation[] {
  return [
    ...pendingFindings(facts, blocker),
    ...holdFindings(facts, blocker).map((one): Observation => ({ ...one, describes: ['hold'] })),
    ...facts.sequencers.flatMap((one) => (one.alive ? sequencerFindings(one, facts.leader) : [])),
    ...evictionFindings(facts),
    ...clockFindings(facts),
    ...driftFindings(facts),
    ...addressFindings(facts),
    ...reachFindings(facts),
  ];
}

function pendingFindings(facts: Facts, blocker: Observation | undefined): Observation[] {
  const { pending, quorum } = facts;
  // Seen through a minority of the nodes, the newest block of a working leader always looks pending.
  if (pending === null || blocker?.code === 'NODES_UNREACHED') return [];
  const { height, nodes } = pending;
  const needsRepair = nodes.length < quorum && needsManualRepair(facts, blocker);
  const next = needsRepair ? seq('repair') : seq('stream inspect', { from: height, to: height });
  const statements = pendingStatements(pending, facts);
  // A fleet's table does not list that lane.
  const isHeldByFleet = [...facts.sequencers, ...facts.absent].some((one) => !serves(one, facts));
  return [
    {
      ...observed('PENDING_BLOCK', statements, nodes, [next]),
      // Nobody can settle the block without a quorum.
      resultOf: { fault: 'quorum', text: `${statements[0]}${isHeldByFleet ? ' in the default lane' : ''}` },
      subject: { kind: 'lane', id: facts.lane },
    },
  ];
}

function holdFindings({ hold, heldOn, leader }: Facts, blocker: Observation | undefined): Observation[] {
  if (heldOn.length === 0) return [];
  if (leader === null) {
    // With a quorum, NO_LEADER names the pause.
    if (blocker?.code !== 'NO_QUORUM') return [];
    const paused = `a failover pause (seq hold) is set on ${list(heldOn)}, and may prevent the next election`;
    return [observed('HELD', paused, [], [advice('when the quorum is back', seq('resume'))])];
  }
  if (hold === null) {
    const left =
      `a failover pause (seq hold) is still set on ${list(heldOn)}, which will not vote for a new ` +
      `leader if ${leader.id} fails`;
    return [observed('HELD', left, [], [seq('resume')])];
  }
  const reason = [
    fact`failover is paused for another ${time(hold.ttlMs, 'seconds')} (seq hold by ${hold.by}: ${hold.reason})`,
    `no sequencer takes over if ${leader.id} fails`,
  ];
  return [observed('HELD', reason, [], [seq('resume')])];
}

/** What a sequencer says of its retained range and of its store. */
function sequencerFindings(s: SequencerRow, leader: LeaderRow | null): Observation[] {
  const found: Observation[] = [];
  const behind = `${s.id} is ${s.lag === null ? '? blocks' : formatCount(s.lag, 'block')} behind`;
  const doctor = seq('doctor');
  const watch = seq('status', { watch: true });
  if (s.retentionWhy !== '' && s.id === leader?.id)
    found.push({
      ...observed('RETENTION_NARROWED', `${s.id}: ${s.retentionWhy}`, [], [doctor]),
      sharedError: s.retentionWhy,
    });
  if (s.storeDamaged !== '') {
    const damaged = [
      `the store of ${s.id} is damaged at height ${s.storeDamaged}`,
      s.storeUnrepairable
        ? 'its database file cannot take the repair, so the store must be replaced'
        : 'no node or other sequencer has supplied the block yet',
    ];
    found.push(observed('STORE_DAMAGED', damaged, [], s.storeUnrepairable ? replaceStore(s.id) : [doctor]));
  }
  // A backup that fails keeps the store from being trimmed, so the cause comes first.
  if (s.backupBehind !== undefined) found.push(lateBackup(s));
  if (s.overBound !== undefined) found.push(overBound(s));
  if (s.margin === 'falling') {
    found.push(
      observed('RETENTION_CLOSING', [behind, 'the nodes will soon trim the blocks that it needs'], [], [watch]),
    );
  } else if (s.catchUp !== undefined && s.backfillHeight !== undefined && s.margin === 'inside') {
    const keep = advice(`keep the other stores and the backup until ${s.id} has their older blocks`);
    found.push(observed('RETENTION_LOST', `${s.id} is ${s.catchUp}`, [], [keep, watch]));
  } else if (s.catchUp !== undefined) {
    found.push(observed('RETENTION_LOST', [behind, `it is ${s.catchUp}`], [], [watch]));
  } else if (s.stranded !== undefined) {
    const stranded = [behind, 'the nodes and the other sequencers have trimmed the blocks that it needs', s.stranded];
    found.push(observed('RETENTION_LOST', stranded, [], [seq('explain', 'RETENTION_LOST')]));
  } else if (s.margin === 'outside') {
    const lost = 'the nodes have trimmed the blocks that it needs, so it must fetch them from another sequencer';
    const resultOf = { fault: `forwarding ${s.id}`, text: `${s.id} cannot catch up` } as const;
    found.push({
      ...observed('RETENTION_LOST', [behind, lost], [], [watch]),
      ...(s.tokenDeniedBy?.length && { resultOf }),
    });
  }
  return found.map((one) =>
    aboutSequencer(s.id, one.code === 'RETENTION_LOST' ? { ...one, describes: [`lag ${s.id}`] } : one),
  );
}

function lateBackup(row: SequencerRow): Observation {
  const { id, backupBehind, backupFailure } = row;
  const next = [...resumeBackup(row), seq('explain', 'BACKUP_BEHIND')];
  return {
    ...observed('BACKUP_BEHIND', `${id} has written no backup ${backupBehind}`, [], next),
    subject: { kind: 'backup', id },
    sharedError: backupFailure,
    describes: [`backup ${id}`],
  };
}

export function resumeBackup({
  id,
  backupVanished,
  backupFailure,
  backfillHeight,
  launch,
  summary,
}: SequencerRow): NextStep[] {
  if (backupVanished) {
    // A relative path would name another directory, and a long one is published in part.
    const published = flagValue('backup', summary?.settings['backup'] ?? '');
    const target = typeof published === 'string' && /^(\/|s3:)/.test(published) ? published : blank('TARGET');
    const create = seq('backup create', target, { store: launch?.by === 'command' ? launch.store : blank('DIR') });
    const isBucket = typeof target === 'string' && target.startsWith('s3:');
    // Only a start gives a new directory to a unit's user, and makes it writable in the sandbox.
    const unit = launch?.by === 'systemd' && !isBucket ? launch : undefined;
    const user = isBucket ? '' : unit ? ', as root' : ', as its user';
    const steps = [
      advice(`if the --backup target of ${id} is unmounted, mount it; the backup then continues`),
      essential(advice(`if its files are lost, start a new backup on the host of ${id}${user}`, create)),
    ];
    if (unit === undefined) return steps;
    const text = `then let ${id} write to that new backup; on ${unit.host} run`;
    return [...steps, essential({ kind: 'advice', text, command: systemctl('restart', unit) })];
  }
  if (backfillHeight !== undefined)
    return [advice(`if the backup of ${id} waits for older blocks, let the backfill end; otherwise check its target`)];
  // Without an error, the process that writes the backup may be the one that hangs.
  const writer = backupFailure === undefined ? 'the backup process and ' : '';
  return [advice(`check ${writer}the --backup target of ${id}; the sequencer retries by itself`)];
}

function overBound({ id, overBound: why, overBoundBy: by, summary }: SequencerRow): Observation {
  const raise = restartRunning(id, `restart ${id} with a larger --keep that covers the de-duplication window`);
  const wait = advice(
    `check that the disk of ${id} has space for that hour; the blocks are then deleted automatically`,
  );
  const restore =
    summary && lossOf(summary, 'backup')
      ? restartWith(summary, 'backup')
      : [restartRunning(id, `restart ${id} with its earlier --backup, or once with --intended backup`)];
  const resume = advice(
    `start the sequencer that has --backup, or give ${id} the same --backup; if that sequencer is gone for good, ` +
      'run seq store forget with its id',
  );
  const remedies: Partial<Record<string, NextStep[]>> = {
    keys: [raise],
    rollback: [wait],
    'dropped-backup': restore,
    'peer-backup': [resume],
  };
  const next = [...(remedies[by ?? ''] ?? []), seq('explain', 'STORE_OVER_BOUND')];
  const isResult = by === 'backup' || by === 'child';
  return {
    ...observed('STORE_OVER_BOUND', `the store of ${id} holds ${why}`, [], next),
    sharedError: why,
    resultOf: isResult ? { fault: `${by} ${id}`, text: `the store of ${id} exceeds --keep` } : undefined,
  };
}

/** `cluster init` refuses such a server, but its policy can be changed while it runs. */
function evictionFindings(facts: Facts): Observation[] {
  return members(facts).flatMap((node) => {
    const policy = node.info['maxmemory_policy'] ?? 'noeviction';
    if (policy === 'noeviction') return [];
    const reason = [
      `${node.id} has maxmemory-policy ${policy}`,
      'when its memory is full, it may evict locks or blocks',
      EVICTION_CAVEAT,
    ];
    const fix = configStep(node, 'maxmemory-policy', 'noeviction');
    return { ...observed('EVICTION', reason, [node.id], [fix]), sharedError: policy };
  });
}

function clockFindings({ clocks }: Facts): Observation[] {
  return clocks.map(({ node, sequencer, aheadMs }) => {
    const found = observed(
      'CLOCK_OFF',
      wrongClockText(`the clock of ${node ?? `sequencer ${sequencer}`}`, aheadMs),
      node === undefined ? [] : [node],
      [seq('doctor')],
    );
    return sequencer === undefined ? found : aboutSequencer(sequencer, found);
  });
}

function driftFindings({ sequencers }: Facts): Observation[] {
  const settings = {
    'lists of nodes': describeDifference(sequencers, ({ configDigest }) => configDigest.slice(0, 8)),
    producers: describeDifference(sequencers, ({ producer }) => producer && producerText(producer)),
  };
  return Object.entries(settings).flatMap(([what, sides]) => {
    const reason = `the sequencers run with different ${what}: ${list(sides)}`;
    return sides.length === 0 ? [] : observed('CONFIG_DRIFT', reason, [], [seq('doctor')]);
  });
}

/** An address stands for one sequencer. One that has ended may have left its address to another. */
function addressFindings({ sequencers }: Facts): Observation[] {
  const at = groupBy(sequencers.filter(isRunning), ({ url }) => url || undefined);
  const fix = advice(
    'start each sequencer with --advertise http://HOST:PORT, an address that every sequencer can reach',
  );
  return [...at]
    .filter(([, rows]) => rows.length > 1)
    .map(([url, rows]) =>
      observed('SAME_ADDRESS', `${list(idsOf(rows))} advertise the same address, ${url}`, [], [fix]),
    );
}

function reachFindings({ sequencers, leader }: Facts): Observation[] {
  const leads = sequencers.find(({ id }) => id === leader?.id);
  if (leads === undefined) return [];
  if (leads.url === '') return addresslessLeader(leads, sequencers);
  const failing = sequencers.filter(({ alive, unreached }) => alive && unreached?.includes(leads.id));
  const denied = failing.flatMap((one) => deniedForwarding('LEADER_UNREACHED', one, leads.id) ?? []);
  const ids = failing.map(({ id }) => id).filter((id) => !denied.some(({ subject }) => subject?.id === id));
  if (ids.length === 0) return denied;
  const reason = `${list(ids)} cannot forward to the leader ${leads.id} at ${leads.url}`;
  return [
    ...denied,
    observed(
      'LEADER_UNREACHED',
      reason,
      [],
      [advice(`check --advertise of ${leads.id}; the log of ${ids[0]} says why`)],
    ),
  ];
}

/** Items come only over HTTP, and other sequencers take them for a leader that they cannot forward to. */
function addresslessLeader({ id, producer }: SequencerRow, sequencers: readonly SequencerRow[]): Observation[] {
  const takers = sequencers.filter((one) => isRunning(one) && one.url !== '');
  if (producer !== AGREED_PRODUCERS.batch || takers.length === 0) return [];
  const reason =
    `${list(takers.map((one) => one.id))} cannot forward to the leader ${id}, because ` + `it runs without --http`;
  return [observed('LEADER_UNREACHED', reason, [], [restartRunning(id, `restart ${id} with --http`)])];
}

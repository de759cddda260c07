// Finds present and foreseeable problems of one server. Pure: its readings in, findings out. Each function answers one
// question. The findings are in the order of the questions.
import { correctAddressStep } from '../../errors/wrong-server.js';
import { advice, redisAdmin, seq, type NextStep } from '../../errors/steps.js';
import { CONFIG_BLOCK_FIELD, configStep, EVICTION_CAVEAT } from '../../errors/config-step.js';
import { formatSize } from '../../text/units.js';
import { INIT_IF_NEW } from '../../nodes/discovery/unknown-lane.js';
import type { NodeCheckup } from '../../ports/ports.js';
import { factOf } from '../../format/heartbeat/presence.js';
import { describeReply } from '../../protocol/describe.js';
import { deniedText, grantedRights, grantOn, PASSWORD_ADVICE } from '../view/nodes/no-answer.js';
import { reachCommand } from '../view/nodes/reach-command.js';
import { mib, partOf } from './doctor-memory.js';
import type { CheckedNode, DoctorObservation, DoctorOptions, DoctorTopic, Severity } from './doctor-finding.js';
import { isHanging } from '../../protocol/no-answer.js';
import { admissionText } from '../../protocol/refusals.js';
import type { Declarations } from '../view/findings/topic.js';
import { reportsIn } from '../../format/node-records/start-report.js';
import { recoverySteps } from '../../nodes/records/start-reports.js';

const FINDINGS = {
  NODE_NOT_EXAMINED: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'reach',
    explanation: {
      meaning: "`seq doctor` could not read a server's settings, so it is unknown whether they are safe.",
      causes: ['the server is down, hangs or is unreachable'],
      todo: ['restore the connection, and run `seq doctor` again'],
    },
  },
  REDIS_TOO_OLD: { kind: 'checkup', severity: 'CRIT', check: 'version', explanation: 'shared' },
  REDIS_CLUSTER: { kind: 'checkup', severity: 'CRIT', check: 'version', explanation: 'shared' },
  REPLICA: { kind: 'checkup', severity: 'CRIT', check: 'version', explanation: 'shared' },
  REPLICA_ATTACHED: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'replica',
    explanation: {
      meaning: 'A node has Redis replicas. They do not count towards the quorum.',
      causes: [],
      todo: ['attach and detach replicas only while a sequencer is running'],
    },
  },
  MAXMEMORY_LOW: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'memory',
    explanation: {
      meaning: "A node's maxmemory is below what --retain-bytes may need.",
      causes: [],
      todo: ['raise maxmemory, or lower --retain-bytes of every sequencer'],
    },
  },
  PERSISTENCE_UNKNOWN: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'persistence',
    explanation: {
      meaning: "A node's fsync policy cannot be read.",
      causes: ['CONFIG is disabled or not permitted; seq does not need it'],
      todo: ['check redis.conf on that host'],
    },
  },
  APPENDONLY_OFF: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'persistence',
    explanation: {
      meaning:
        "A node has no append-only file. If a quorum restarts at once, only the sequencers' stores keep all " +
        'acknowledged blocks.',
      causes: [],
      todo: ['set appendonly to yes (docs/PERSISTENCE.md)'],
    },
  },
  FSYNC_RELAXED: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'fsync',
    explanation: {
      meaning: 'A node does not sync every write, so it may lose its newest blocks in a power cut.',
      causes: ['appendfsync is no or everysec'],
      todo: ['set appendfsync to always (docs/PERSISTENCE.md)'],
    },
  },
  FSYNC_DELAYED: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'fsync',
    explanation: {
      meaning: 'Writes on a node have waited for an earlier fsync.',
      causes: ["the server's disk is too slow for the load"],
      todo: ['give the server a faster disk'],
    },
  },
  NODE_SAVE_FAILED: {
    kind: 'checkup',
    severity: 'CRIT',
    check: 'disk',
    explanation: {
      meaning: 'A node could not write its append-only file or its RDB snapshot.',
      causes: ["the server's disk is full or failing"],
      todo: ["check the server's disk with df and dmesg"],
    },
  },
  NODE_DISK_LOW: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'disk',
    explanation: {
      meaning: "A node's disk may have too little space for an AOF rewrite or an RDB snapshot.",
      causes: [],
      todo: ['free up space on that disk'],
    },
  },
  MIN_REPLICAS_SET: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'persistence',
    explanation: {
      meaning: 'A node will reject all writes whenever too few of its replicas are connected.',
      causes: [],
      todo: ['set min-replicas-to-write to 0, unless another application relies on it'],
    },
  },
  OUTPUT_BUFFER_LOW: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'reach',
    explanation: {
      meaning: 'A node would disconnect a client that reads a block of the maximum size.',
      causes: [],
      todo: ['raise the limits of the class normal in client-output-buffer-limit above the maximum block size'],
    },
  },
  NOTIFICATIONS_OFF: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'notify',
    explanation: {
      meaning: 'A node sends no keyspace notifications, so sequencers may notice an expired lease later.',
      causes: [],
      todo: ['add the flags Exg to notify-keyspace-events, and keep those that it has'],
    },
  },
  PERMISSIONS_UNTESTED: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'rights',
    explanation: {
      meaning: 'The permissions of the Redis user could not be tested.',
      causes: ['ACL DRYRUN is missing or not permitted'],
      todo: ["look for denials in ACL LOG, or compare the user's rule with that of `seq doctor --acl`"],
    },
  },
  NOPERM: { kind: 'checkup', severity: 'CRIT', check: 'rights', explanation: 'shared' },
  ROUND_TRIPS_SLOW: {
    kind: 'checkup',
    severity: 'WARN',
    check: 'latency',
    explanation: {
      meaning: 'Round trips from this command to a node take a large part of the node timeout.',
      causes: ['the node is far away', 'the server or this host is overloaded'],
      todo: ['set --node-timeout to at least four times the median round-trip time'],
    },
  },
  UPTIME_SHORT: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'uptime',
    explanation: {
      meaning: "A node's server was started less than five minutes ago.",
      causes: [],
      todo: ["if the restart was not planned, read the server's log"],
    },
  },
} satisfies Declarations;

type Found = DoctorObservation<keyof typeof FINDINGS>;

export const SERVERS: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: examineServers };

const MIB = 1024 * 1024;

type Facts = Pick<NodeCheckup, 'info' | 'config'>;
type SetCommand = (setting: string, value: string) => NextStep;

function examineServers(nodes: readonly CheckedNode[], options: DoctorOptions): Found[] {
  const noCluster = nodes.every(({ view }) => view.outcome !== 'accepted' || view.value.admission === 'pristine');
  return nodes.flatMap((node) =>
    [...ofView(node, options, noCluster), ...ofServer(node, options)].map((one) => ({ ...one, node: node.id })),
  );
}

function remark(code: Found['code'], what: string, fix: NextStep | null, severity?: Severity): Found {
  return { code, what, fix, severity };
}

/** May its copies count? */
function ofView({ id, url, view, checkup }: CheckedNode, options: DoctorOptions, noCluster: boolean): Found[] {
  const judged = judgedOf(id, options);
  if (view.outcome === 'accepted' && view.value.admission !== 'admitted' && judged === undefined) {
    const { admission, admissionWhy } = view.value;
    // No leader takes over another cluster's data. Before there is a cluster, no leader admits any node.
    const [create = INIT_IF_NEW] = recoverySteps(reportsIn([view.value]));
    const fix = admission === 'foreign' ? seq('config show') : noCluster ? create : seq('node admit', { on: id });
    return [remark('NODE_NOT_ADMITTED', `not admitted: ${admissionText(admission, admissionWhy)}`, fix)];
  }
  if (view.outcome === 'refused') {
    const { reason, detail } = view;
    // The same is said with the rights, where the server has named them.
    if (reason === 'NOPERM' && checkup.outcome === 'accepted' && checkup.value.grant !== '') return [];
    const fix =
      reason === 'NOAUTH'
        ? PASSWORD_ADVICE
        : reason === 'NOPERM'
          ? grantOn(url, detail.grant)
          : (correctAddressStep(url, detail.message ?? '') ?? seq('explain', reason));
    return [remark('NODE_REFUSED', `seq cannot run its scripts: ${describeReply(view)}`, fix, judged ?? 'CRIT')];
  }
  return [];
}

/** A finding of `seq status` about a node has the same severity in the doctor. */
function judgedOf(id: string, { judged = [] }: DoctorOptions): Severity | undefined {
  return judged.find(({ nodes }) => nodes.includes(id))?.verdict;
}

function ofServer({ id, url, view, checkup, diskFreeBytes }: CheckedNode, options: DoctorOptions): Found[] {
  if (view.outcome === 'refused' && view.detail.why === 'sentinel') return [];
  if (checkup.outcome !== 'accepted') {
    const why = describeReply(checkup);
    if (view.outcome === 'refused') return [];
    const longer = seq('node list', { on: id, 'node-timeout': '5s', timeout: '30s' });
    const own = isHanging(checkup) ? longer : reachCommand(url, why);
    // `seq status` also found the node silent, and its finding names the fix.
    const told = view.outcome === 'unknown' && judgedOf(id, options) !== undefined;
    return [remark('NODE_NOT_EXAMINED', `could not be examined: ${why}`, told ? null : own)];
  }
  const facts = checkup.value;
  const set: SetCommand = (setting, value) => configStep({ url, info: facts.info }, setting, value);
  return [
    ...ofKind(facts, judgedOf(id, options)),
    ...ofMemory(facts, options, set),
    ...ofPersistence(facts, set),
    ...ofWriting(facts, set),
    ...ofDisk(facts, diskFreeBytes),
    ...ofReading(facts, largestBlock(view, options), set),
    ...ofNotifications(facts, set),
    ...ofRights(url, facts),
    ...ofLatency(facts, options),
    ...ofUptime(facts),
  ];
}

/** Is it a plain master of a version that we can use? */
function ofKind({ info }: Facts, judged: Severity | undefined): Found[] {
  const found: Found[] = [];
  const version = info['redis_version'];
  const [major = 0, minor = 0] = (version ?? '').split('.').map(Number);
  // Without +info nothing is known of the server, not even that it is too old.
  if (version !== undefined && (major < 6 || (major === 6 && minor < 2))) {
    const what = `Redis ${version} is too old; seq needs 6.2 or newer`;
    found.push(remark('REDIS_TOO_OLD', what, advice('install a newer redis-server there')));
  }
  if (info['cluster_enabled'] === '1') {
    const what = 'runs in Redis Cluster mode, which seq does not support';
    found.push(remark('REDIS_CLUSTER', what, advice('use standalone Redis servers')));
  }
  const replica = info['role'] === 'slave';
  // The finding of `seq status` has the fix, because it is made from all nodes.
  const fix = judged === undefined ? advice('use the address of its primary') : null;
  if (replica) found.push(remark('REPLICA', 'is a replica, so it rejects writes', fix, judged ?? 'CRIT'));
  const attached = Number(info['connected_slaves'] ?? 0);
  if (!replica && attached > 0) {
    const what =
      `${attached} ${attached === 1 ? 'replica is' : 'replicas are'} attached; replicas do not count ` +
      'towards the quorum. If the first replica is attached or the last is detached while no sequencer ' +
      'runs, this node is treated as restarted';
    found.push(
      remark('REPLICA_ATTACHED', what, advice('attach and detach replicas only while a sequencer is running')),
    );
  }
  return found;
}

/** Can it hold what a node must hold, and does it never drop it? */
function ofMemory({ info }: Facts, options: DoctorOptions, set: SetCommand): Found[] {
  const found: Found[] = [];
  const policy = info['maxmemory_policy'] ?? 'noeviction';
  if (policy !== 'noeviction') {
    const what = `maxmemory-policy ${policy} lets Redis evict locks and blocks; ${EVICTION_CAVEAT}`;
    found.push(remark('EVICTION', what, set('maxmemory-policy', 'noeviction'), 'CRIT'));
  }
  const limit = Number(info['maxmemory'] ?? 0);
  const need = Math.ceil((options.retainBytes * 1.25 + 2 * options.maxBlockBytes) / MIB) + 64;
  if (limit > 0 && limit < need * MIB) {
    // To Redis, 0 means no limit.
    const size = limit < MIB ? formatSize(limit) : `${Math.floor(limit / MIB)} MiB`;
    const what =
      `maxmemory ${size} is too low; with the current --retain-bytes, ` + `the node may need about ${need} MiB`;
    found.push(remark('MAXMEMORY_LOW', what, set('maxmemory', `${need}mb`)));
  }
  return found;
}

/** What is left of its data after a restart or a power cut? */
function ofPersistence({ info, config }: Facts, set: SetCommand): Found[] {
  const found: Found[] = [];
  const appends = info['aof_enabled'] === '1';
  if (config === null) {
    const what =
      `${appends ? 'append-only file on' : 'no append-only file'}; fsync policy ` +
      'and notifications cannot be read (CONFIG is not allowed, and not needed)';
    found.push(remark('PERSISTENCE_UNKNOWN', what, advice('check redis.conf on that host')));
  }
  if (info['aof_enabled'] === '0') {
    const snapshots = config !== null && (config['save'] ?? '') !== '';
    const what =
      `${snapshots ? 'snapshots only' : 'memory only'} (no append-only file); if a quorum restarts at once, ` +
      `only the sequencers' stores keep all acknowledged blocks`;
    // Managed services may offer no append-only file. A warning that nobody can end would hide the real ones.
    const severity = info[CONFIG_BLOCK_FIELD] === 'missing' ? 'INFO' : 'WARN';
    found.push(remark('APPENDONLY_OFF', what, set('appendonly', 'yes'), severity));
  }
  if (appends && config?.['appendfsync'] === 'no') {
    const what = 'with appendfsync no, this node may lose 30 s of blocks in a power cut';
    found.push(remark('FSYNC_RELAXED', what, set('appendfsync', 'always')));
  }
  if (appends && config?.['appendfsync'] === 'everysec') {
    const what = 'with appendfsync everysec, this node may lose 1 s of blocks in a power cut (the stores keep them)';
    found.push(remark('FSYNC_RELAXED', what, set('appendfsync', 'always'), 'INFO'));
  }
  return found;
}

/** Did its last writes succeed, and will it go on writing? */
function ofWriting({ info, config }: Facts, set: SetCommand): Found[] {
  const found: Found[] = [];
  const fix = advice("check the server's disk with df and dmesg");
  if (info['aof_last_write_status'] === 'err')
    found.push(remark('NODE_SAVE_FAILED', 'the last write to its append-only file failed', fix));
  if (info['rdb_last_bgsave_status'] === 'err')
    found.push(remark('NODE_SAVE_FAILED', 'its last RDB snapshot failed, so it may reject writes (MISCONF)', fix));
  if (info['aof_last_bgrewrite_status'] === 'err') {
    const what = 'its last rewrite of the append-only file failed, so the file grows without bound';
    found.push(remark('NODE_SAVE_FAILED', what, fix, 'WARN'));
  }
  const delayed = info['aof_delayed_fsync'] ?? 0;
  if (Number(delayed) > 0) {
    const what = `${delayed} writes waited for an fsync since the server started; its disk is too slow for the load`;
    found.push(remark('FSYNC_DELAYED', what, advice('use a faster disk, or set appendfsync everysec')));
  }
  const wanted = Number(config?.['min-replicas-to-write'] ?? 0);
  if (wanted > 0) {
    const what =
      `with min-replicas-to-write ${wanted}, it rejects all writes while fewer replicas are connected; ` +
      'keep the setting if another application relies on it';
    found.push(remark('MIN_REPLICAS_SET', what, set('min-replicas-to-write', '0')));
  }
  return found;
}

/** Is there room for a rewrite or a snapshot? Each writes all data once more, next to the existing files. */
function ofDisk({ info, config }: Facts, free: number | null | undefined): Found[] {
  const writes = info['aof_enabled'] === '1' || (config?.['save'] ?? '') !== '';
  const room = Math.max(64 * MIB, 2 * Number(info['used_memory'] ?? 0));
  if (!writes || typeof free !== 'number' || free >= room) return [];
  const what = `${mib(free)} are free on its data disk; an AOF rewrite or RDB snapshot may need ${mib(room)}`;
  return [
    remark('NODE_DISK_LOW', what, advice(`df -h ${config?.['dir'] ?? ''}`.trim()), free < room / 4 ? 'CRIT' : 'WARN'),
  ];
}

/** As the sequencers announce it: they know what the cluster has agreed on. */
function largestBlock(view: CheckedNode['view'], { maxBlockBytes }: DoctorOptions): number {
  const told = view.outcome === 'accepted' ? view.value.sequencers : [];
  return Math.max(maxBlockBytes, ...told.map((record) => factOf(record, 'maxBlockBytes') ?? 0));
}

/** Can the largest block be read from it? */
function ofReading({ config }: Facts, largest: number, set: SetCommand): Found[] {
  if (config === null) return []; // that CONFIG cannot be read is said once
  const words = (config['client-output-buffer-limit'] ?? '').split(/\s+/);
  const [, hard = '0', soft = '0', seconds = '0'] = words.slice(words.indexOf('normal'));
  const need = largest + MIB;
  const isLow = (limit: string): boolean => Number(limit) > 0 && Number(limit) < need;
  if (!isLow(hard) && !(Number(seconds) > 0 && isLow(soft))) return [];
  const what =
    `client-output-buffer-limit normal ${hard} ${soft} ${seconds} is too low; Redis would disconnect a client that ` +
    `reads a block of the maximum size, ${mib(largest)}`;
  // The limits also protect the server from its other clients, so they are raised and not removed.
  const raised = [hard, soft].map((limit) => (isLow(limit) ? need : limit)).join(' ');
  return [remark('OUTPUT_BUFFER_LOW', what, set('client-output-buffer-limit', `normal ${raised} ${seconds}`))];
}

/** Does it tell at once that a lease ended? */
function ofNotifications({ config }: Facts, set: SetCommand): Found[] {
  const notify = config?.['notify-keyspace-events'];
  if (notify === undefined) return [];
  // Other applications may listen to the present flags. `A` includes `x` and `g`.
  const missing = (notify.includes('A') ? ['E'] : ['E', 'x', 'g']).filter((flag) => !notify.includes(flag));
  if (missing.length === 0) return [];
  const what = `with notify-keyspace-events '${notify}', sequencers notice an expired lease up to 700 ms late`;
  return [remark('NOTIFICATIONS_OFF', what, set('notify-keyspace-events', notify + missing.join('')))];
}

/** May our user run every command that we need? */
function ofRights(url: string, { denied, user, grant, scriptsOnly = [] }: NodeCheckup): Found[] {
  const found: Found[] = [];
  if (denied === null && grant !== '') {
    found.push(remark('NOPERM', `user ${user} lacks ${grantedRights(grant).join(' ')}`, grantOn(url, grant)));
  } else if (denied === null) {
    const what = 'not all permissions could be tested (ACL DRYRUN is missing or not allowed)';
    found.push(remark('PERMISSIONS_UNTESTED', what, grantOn(url, '')));
  }
  // One line for everything that one command gives, and one for each command that the server hides.
  const hidden = (denied ?? []).filter((one) => one.includes('rename-command'));
  const lacking = (denied ?? []).filter((one) => !hidden.includes(one));
  if (lacking.length > 0) found.push(remark('NOPERM', deniedText(user, lacking), grantOn(url, grant)));
  for (const one of hidden) {
    const fix = advice('remove that rename-command from redis.conf on that host');
    found.push(remark('NOPERM', `user ${user} may not run ${one}`, fix));
  }
  const [spared] = scriptsOnly;
  if (spared !== undefined) {
    const what =
      `user ${user} may not run ${spared}, so the node must be admitted again whenever its ` +
      'replication id changes, for example when a first replica attaches';
    const rights = scriptsOnly.map((one) => `+${one.split(':', 1)[0]}`);
    found.push(remark('NOPERM', what, redisAdmin(url, 'ACL', 'SETUSER', user, ...rights), 'INFO'));
  }
  return found;
}

/** Does it answer well within the node timeout? */
function ofLatency({ roundTripsMs }: NodeCheckup, { nodeTimeoutMs }: DoctorOptions): Found[] {
  const trips = [...roundTripsMs].sort((a, b) => a - b);
  const middle = trips[Math.floor(trips.length / 2)] ?? 0;
  const worst = trips.at(-1) ?? 0;
  if (worst <= nodeTimeoutMs && middle <= nodeTimeoutMs / 4) return [];
  const what =
    `round trips are slow for a node timeout of ${nodeTimeoutMs} ms (median ${middle.toFixed(1)} ms, ` +
    `p95 ${partOf(trips, 0.95).toFixed(1)} ms, max ${worst.toFixed(1)} ms)`;
  const severity = middle > nodeTimeoutMs / 2 ? 'CRIT' : 'WARN';
  return [
    remark(
      'ROUND_TRIPS_SLOW',
      what,
      advice('set --node-timeout to at least four times the median round-trip time'),
      severity,
    ),
  ];
}

/** Did it restart a moment ago? */
function ofUptime({ info }: Facts): Found[] {
  const uptime = Number(info['uptime_in_seconds'] ?? 300);
  return uptime < 300 ? [remark('UPTIME_SHORT', `its server was started ${uptime} s ago`, null)] : [];
}

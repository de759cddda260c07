// Which alert does each code raise: how bad it is, which page of docs/RUNBOOKS.md is about it, and which command comes
// first. The alerts of findings come from their declarations.
import { blank, seq, type SeqStep } from '../../core/errors/steps.js';
import { FINDINGS } from '../../core/inspect/view/findings/registry.js';
import { isFault } from '../../core/inspect/view/findings/topic.js';
import { CLUSTER, cutOffSequencers, LANE, unlessCutOff, withOwnCluster } from './promql.js';

export type Severity = 'critical' | 'warning';

/** The label `page`. `later` means if the alert lasts longer than a planned restart. */
export type Paging = 'now' | 'later' | 'never';

/** The warnings that page even while callers are served. Every other warning pages only while it harms them. */
export const PAGING: Partial<Record<string, Paging>> = {
  // An outage follows without any further fault.
  SeqDiskLow: 'now',
  SeqOutOfMemory: 'now',
  SeqCertificateExpired: 'now',
  SeqCertificateUntrusted: 'now',
  SeqFlapping: 'now',
  // One more failure may stop commits.
  SeqNoStandby: 'later',
  SeqGroupNoStandby: 'later',
  SeqHeld: 'later',
  SeqNodeDown: 'later',
  SeqNodeRefused: 'later',
  SeqNodeNotAdmitted: 'later',
};

interface FindingAlert {
  /** 'either': a finding of this code is CRIT in one situation and WARN in another. */
  severity: Severity | 'either';
  /** A heading of docs/RUNBOOKS.md. */
  runbook: string;
  /** The flags of the cluster are added. */
  next: SeqStep;
}

/** Prometheus fills in the code. */
const EXPLAIN = seq('explain', blank('{{ $labels.code }}'));

/** The findings that change a verdict. The metric `seq_finding` has their codes. */
export const FINDING_ALERTS: Record<string, FindingAlert> = Object.fromEntries(
  Object.entries(FINDINGS).flatMap(([code, declared]): [string, FindingAlert][] => {
    if (!isFault(declared)) return [];
    const { runbook, next = seq('status'), perSeverity } = declared.alert;
    const severity = perSeverity ? 'either' : declared.severity === 'WARN' ? 'warning' : 'critical';
    return [[code, { severity, runbook, next }]];
  }),
);

/** What has no finding, because one process tells it, or because no process is left to tell anything. */
export interface OtherAlert {
  /** The alert has this name behind `Seq`. */
  name: string;
  /** The code that `seq explain` knows. '': there is none, or the series has it as its label `code`. */
  code: string;
  severity: Severity;
  runbook: string;
  next: SeqStep;
  /** One sentence. Absent: the meaning of the code. */
  summary?: string;
  /** `JOB` stands for the label that selects the sequencers. */
  expr: string;
  for: string;
}

/** It happened within the last five minutes. A counter would not do: its first step comes with the series itself. */
const happened = (timestamp: string, labels: string) =>
  `time() - max by (${LANE}, code) (${timestamp}{JOB${labels}}) < 300`;

/** A term that ends for one of these reasons ends as it should. */
const GOOD_ENDS = ['STOPPED', 'SIGTERM', 'SIGINT', 'SIGHUP', 'INTERRUPTED', 'REQUESTED', 'REPAIRED', 'RECONFIGURED'];

/** A target that is down has no label of its cluster, so that label comes from its earlier samples. */
const MEMBERS = 'max_over_time(seq_reading_failed{JOB}[1d])';
const OWN_MEMBERS = withOwnCluster(MEMBERS);
const REPORTERS = `${OWN_MEMBERS} and on (instance) seq_reading_failed{JOB} == 0`;
const REPORTED_MEMBERS = `${OWN_MEMBERS} and on (cluster, lane) (${REPORTERS})`;
/** Several clusters may share the job, and a healthy one must not hide one whose sequencers are all down. */
const SILENT_CLUSTERS =
  `count by (${LANE}) (${MEMBERS} and on (instance) (up{JOB} or seq_reading_failed{JOB}) ` +
  `unless on (instance) (${REPORTED_MEMBERS}))`;

/** A process also sees no leader in a lane that it is opening or handing over, so the nodes must confirm it. */
const NO_LANE_IS_CRITICAL = '(seq_verdict{JOB,verdict="CRIT"} == 0 and on (instance) seq_lanes_evaluated{JOB})';

export const OTHER_ALERTS: readonly OtherAlert[] = [
  {
    name: 'Unknown',
    code: 'UNKNOWN',
    severity: 'critical',
    runbook: 'No leader',
    next: seq('status'),
    summary: 'No sequencer reports the state of the nodes, so it is unknown whether the cluster is committing blocks.',
    expr: `${SILENT_CLUSTERS} or on () absent(seq_reading_failed{JOB})`,
    for: '15s',
  },
  {
    name: 'SequencerDown',
    code: '',
    severity: 'warning',
    runbook: 'No standby',
    next: seq('status', { o: 'wide' }),
    summary: 'The sequencer {{ $labels.instance }} is not responding.',
    expr: 'up{JOB} == 0',
    for: '30s',
  },
  {
    name: 'SequencerCutOff',
    code: '',
    severity: 'warning',
    runbook: 'No standby',
    next: seq('status', { o: 'wide' }),
    summary: 'The sequencer {{ $labels.instance }} cannot use nodes that another sequencer can use.',
    expr: `seq_reading_failed{JOB} and on (instance) ${cutOffSequencers('JOB')}`,
    for: '30s',
  },
  {
    name: 'Flapping',
    code: '',
    severity: 'warning',
    runbook: 'Flapping',
    next: seq('history', { limit: 10 }),
    summary: 'A lane had three or more unplanned failovers within ten minutes.',
    expr: `max by (${LANE}) (seq_recent_failovers{JOB}) > 2`,
    for: '0s',
  },
  {
    name: 'LanesLeaderless',
    code: 'NO_LEADER',
    severity: 'critical',
    runbook: 'No leader',
    next: seq('status'),
    summary: '{{ $labels.instance }} sees no leader in {{ $value }} of its lanes.',
    expr: unlessCutOff(`seq_lanes_leaderless{JOB} > 0 unless on (instance) ${NO_LANE_IS_CRITICAL}`, 'JOB'),
    for: '15s',
  },
  {
    name: 'LanesNotReady',
    code: '',
    severity: 'warning',
    runbook: 'No standby',
    next: seq('status'),
    summary: '{{ $labels.instance }} is not ready to lead {{ $value }} of its lanes.',
    expr: 'seq_lanes_wanted{JOB} - seq_lanes_ready{JOB} > 0',
    for: '30s',
  },
  {
    name: 'TermEnded',
    code: '',
    severity: 'warning',
    runbook: 'Flapping',
    next: EXPLAIN,
    summary: "A leader's term ended unexpectedly with {{ $labels.code }}.",
    expr: happened('seq_stepdown_timestamp_seconds', `,code!~"${GOOD_ENDS.join('|')}"`),
    for: '0s',
  },
  {
    name: 'OutOfMemory',
    code: 'OOM',
    severity: 'warning',
    runbook: 'A node is out of memory',
    next: seq('doctor'),
    expr: happened('seq_alarm_timestamp_seconds', ',code="OOM"'),
    for: '0s',
  },
  {
    name: 'MemoryFull',
    code: 'OOM',
    severity: 'warning',
    runbook: 'A node is out of memory',
    next: seq('doctor'),
    summary: '{{ $labels.node }} is using more than 90% of its maxmemory.',
    expr: `max by (${LANE}, node) (seq_node_memory_used_bytes{JOB} / seq_node_memory_limit_bytes{JOB}) > 0.9`,
    for: '30s',
  },
  {
    name: 'DamagedEntry',
    code: 'DAMAGED_ENTRY',
    severity: 'warning',
    runbook: 'A divergent node',
    next: seq('stream verify'),
    expr: happened('seq_alarm_timestamp_seconds', ',code="DAMAGED_ENTRY"'),
    for: '0s',
  },
  {
    name: 'StreamDamaged',
    code: '',
    severity: 'warning',
    runbook: 'A divergent node',
    next: seq('stream verify'),
    summary: 'The stream check found a consistency violation in the blocks on a node.',
    expr: `max by (${CLUSTER}) (seq_check_status{check="stream"}) > 0 < 3`,
    for: '0s',
  },
  {
    name: 'Alarm',
    code: '',
    severity: 'warning',
    runbook: 'Other alarms',
    next: EXPLAIN,
    summary: 'A sequencer raised the alarm {{ $labels.code }}.',
    expr: happened('seq_alarm_timestamp_seconds', ',code!~"OOM|DAMAGED_ENTRY"'),
    for: '0s',
  },
  {
    name: 'LanesSlow',
    code: '',
    severity: 'warning',
    runbook: 'Submissions are slow',
    next: seq('status'),
    summary: 'Lanes of {{ $labels.instance }} have the sustained symptom {{ $labels.symptom }}.',
    expr: 'seq_load_sustained_lanes{JOB} > 0 and on (instance) seq_lanes_wanted{JOB}',
    for: '30s',
  },
  {
    name: 'LanesUnhealthy',
    code: '',
    severity: 'warning',
    runbook: 'Other alarms',
    next: seq('status'),
    summary: 'Lanes of {{ $labels.instance }} are unhealthy ({{ $labels.reason }}).',
    expr: 'seq_lanes_unhealthy{JOB,reason!~"no_leader|not_ready"} > 0',
    for: '30s',
  },
  {
    name: 'InboxFull',
    code: 'BUSY',
    severity: 'warning',
    runbook: 'Submissions are slow',
    next: seq('status', { o: 'wide' }),
    summary: 'The inbox of pending items on {{ $labels.instance }} is more than 80% full.',
    expr: 'seq_inbox_bytes{JOB} / seq_inbox_limit_bytes{JOB} > 0.8',
    for: '30s',
  },
  {
    name: 'CertificateExpiring',
    code: 'CERTIFICATE_EXPIRING',
    severity: 'warning',
    runbook: 'Credentials and certificates',
    next: seq('doctor'),
    summary: 'The certificate {{ $labels.subject }} of {{ $labels.source }} is near its expiry, or past it.',
    expr: `min by (${CLUSTER}, use, source, subject) (seq_certificate_warning_timestamp_seconds{JOB}) <= time()`,
    for: '30s',
  },
  {
    name: 'StoreDiskFull',
    code: 'STORE_WRITE_FAILED',
    severity: 'warning',
    runbook: 'The disk fills up',
    next: seq('doctor'),
    summary: 'Less than 1 GiB is free for the store of {{ $labels.instance }}.',
    expr: 'seq_store_free_bytes{JOB} < 1073741824',
    for: '30s',
  },
];

// Evaluates one lane by the rules of `seq status`, and writes the changes to the lane's event log. The leader records
// new findings. While there is no leader, every sequencer does, and readers drop the duplicates.
import { serverOf } from '../../protocol/types.js';
import { quorumOf } from '../../timings/config.js';
import type { EventLoopDelays, LoadApi } from '../../ports/load.js';
import type { Clock, SequencerStatus } from '../../ports/ports.js';
import {
  concernsAllLanes,
  readEventRecords,
  subjectFields,
  writeEventRecord,
} from '../../format/node-records/event-record.js';
import type { NodeLink } from '../../format/heartbeat/host-reports.js';
import type { ClusterView } from '../../inspect/view/cluster-view.js';
import { inspectWithProbes, probeWithRetry } from '../../inspect/view/inspect.js';
import { mergePresence } from '../../inspect/view/sequencers/presence.js';
import { buildReport, laneFindings } from '../../inspect/view/planner/cluster-report.js';
import { ReplicatedLog, type ReplicatedLogOptions } from '../../lane/terms/replicated-log.js';
import { medianClock, readingOf } from '../../nodes/node-clocks.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { backoffMs } from '../../protocol/backoff.js';
import { EndEvidence } from './end-evidence.js';
import { FindingTracker, type Change, type SampledFinding } from './finding-tracker.js';
import { LinkWatch } from './link-watch.js';

const EXCHANGE_RETRY = { firstMs: 1000, mostMs: 60_000 };
/** Another sequencer may have a working route to the same nodes. */
const ROUTE_CODES = ['NODE_DOWN', 'NODE_DENIED', 'NODES_UNREACHED', 'NO_QUORUM'];

export interface EventRecorderOptions extends ReplicatedLogOptions {
  id: string;
  clock: Clock;
  status(): Pick<SequencerStatus, 'role' | 'leader'>;
  /** A named lane of a fleet leaves the servers' faults to the default lane. */
  isFleetLane: boolean;
  /** Gets this process's view of the nodes, for its heartbeat. */
  hostFacts?: { links?: readonly NodeLink[] | undefined } | undefined;
  load?: LoadApi | undefined;
  eventLoop?: EventLoopDelays | undefined;
}

export class EventRecorder {
  private readonly log: ReplicatedLog;
  private readonly tracker: FindingTracker;
  private readonly evidence: EndEvidence;
  /** Each node, as it was last seen with a vote. A re-admission changes the incarnation. */
  private readonly admitted = new Map<string, { incarnation: string; runId: string }>();
  /** The nodes' time minus the monotonic clock. It dates the events while no quorum responds. */
  private clockOffsetMs: number;
  private links: LinkWatch | undefined;
  /** Undefined before the first sample. */
  private wasResponsible: boolean | undefined;
  /** The time of the first sample, if this sequencer had to evaluate the lane from its start. */
  private firstSampleAt: number | undefined;
  private exchangeAt = 0;
  private failedExchanges = 0;

  constructor(private readonly options: EventRecorderOptions) {
    this.log = new ReplicatedLog('events', options);
    this.tracker = new FindingTracker(options.id);
    this.evidence = new EndEvidence(options.id);
    this.clockOffsetMs = options.clock.wall() - options.clock.now();
  }

  get hasUnconfirmed(): boolean {
    return this.tracker.hasUnconfirmed;
  }

  /** From what this process knows, without asking a node. */
  get looksUnhealthy(): boolean {
    const { role, leader } = this.options.status();
    if (role === 'leader') return this.options.load?.hasProblem === true;
    return role === 'follower' && leader === null;
  }

  /** False while a finding may still end, or a node lacks records. */
  get isSettled(): boolean {
    return !this.tracker.hasOpen && !this.hasUnconfirmed && this.exchangeAt === Infinity;
  }

  /** A node may have lost its copy of the log. Returns false when there is nothing to send. */
  planRefill(): boolean {
    if (!this.options.store.savedLog?.('events')) return false;
    this.exchangeAt = 0;
    return true;
  }

  async sample(): Promise<void> {
    const { clock, status, isFleetLane } = this.options;
    const { role, leader } = status();
    if (role === 'stopping') return;
    const isResponsible = role === 'leader' || leader === null;
    // After a recovery, the store of a follower may have open findings that the leader has never read.
    if (this.wasResponsible === undefined || (isResponsible && !this.wasResponsible)) await this.adoptOpenFindings();
    const isFirst = this.wasResponsible === undefined;
    this.wasResponsible = isResponsible;
    if (isResponsible || this.tracker.hasOpen || this.hasUnconfirmed) await this.recordChanges(isResponsible, isFirst);
    else if (!isFleetLane) await this.watchNodes();
    if (clock.now() >= this.exchangeAt && status().role !== 'stopping') await this.exchange();
  }

  private async adoptOpenFindings(): Promise<void> {
    this.tracker.adopt(readEventRecords(await this.exchange(), this.options.identity.cluster));
  }

  private async recordChanges(isResponsible: boolean, isFirst: boolean): Promise<void> {
    const { id, identity, nodes, clock, timeoutMs, status, isFleetLane } = this.options;
    const { cluster } = identity;
    const startedAt = clock.now();
    const asking = { nodes: nodes(), limitMs: timeoutMs, clock, expectedCluster: cluster, brief: isFleetLane };
    // A busy chain has a write in flight at every sample, so the one that confirms a change lets writes finish.
    const { view, probes } = await inspectWithProbes({
      ...asking,
      observer: id,
      maxWatchMs: 0,
      settle: this.hasUnconfirmed,
    });
    // The connections of a stopped lane are closed, which says nothing about the nodes.
    if (status().role === 'stopping') return;
    this.setClock(probes, view.quorum);
    if (!isFleetLane) this.publishLinks(probes);
    const at = Math.round(startedAt + this.clockOffsetMs);
    if (isFirst) this.firstSampleAt = at;
    const findings = findingsOf(view, id, at).filter(
      (one) => !isFleetLane || !concernsAllLanes({ phase: 'began', ...one }),
    );
    const changes = this.tracker.update({
      at,
      findings,
      canBegin: isResponsible,
      canEnd: this.evidence.update(view, probes, at),
    });
    const readmissions = this.takeReadmissions(probes, at);
    for (const change of isResponsible && !isFleetLane ? [...changes, ...readmissions] : changes) {
      const wasOngoing = change.phase === 'began' && change.at === this.firstSampleAt;
      this.log.add(writeEventRecord({ cluster, by: id, ...change, ...(wasOngoing && { wasOngoing }) }));
      this.exchangeAt = 0;
    }
  }

  /** A follower without open findings evaluates nothing. It reports its links, and notes what a takeover needs. */
  private async watchNodes(): Promise<void> {
    const { identity, nodes, clock, timeoutMs, status } = this.options;
    const startedAt = clock.now();
    const probes = await probeWithRetry({
      nodes: nodes(),
      limitMs: timeoutMs,
      clock,
      expectedCluster: identity.cluster,
    });
    if (status().role === 'stopping') return;
    this.setClock(probes, quorumOf(probes.length));
    this.publishLinks(probes);
    const at = Math.round(startedAt + this.clockOffsetMs);
    const views = probes.flatMap(({ reply }) => (reply.outcome === 'accepted' ? reply.value : []));
    this.evidence.trackProcesses(mergePresence(views, null), at);
    this.takeReadmissions(probes, at);
  }

  private publishLinks(probes: readonly NodeProbe[]): void {
    const { nodes, clock, hostFacts, eventLoop } = this.options;
    if (hostFacts === undefined) return;
    const now = clock.now();
    this.links ??= new LinkWatch();
    for (const probe of probes) {
      const generation = nodes().find(({ id }) => id === probe.id)?.connectionGeneration ?? 0;
      this.links.record(probe, now, generation, eventLoop?.blockedMs(now - (probe.askedAt ?? now)) ?? 0);
    }
    hostFacts.links = this.links.report(probes.map(({ id }) => id));
  }

  private setClock(probes: readonly NodeProbe[], quorum: number): void {
    const readings = probes.flatMap(({ reply, askedAt = 0, rttMs }) =>
      reply.outcome === 'accepted' ? readingOf(reply.value.timeMs, askedAt, askedAt + (rttMs ?? 0)) : [],
    );
    this.clockOffsetMs = medianClock(readings, quorum)?.ms ?? this.clockOffsetMs;
  }

  private takeReadmissions(probes: readonly NodeProbe[], at: number): Change[] {
    return probes.flatMap(({ id: node, reply }): Change[] => {
      if (reply.outcome !== 'accepted' || reply.value.admission !== 'admitted') return [];
      const { incarnation, runId } = reply.value;
      const before = this.admitted.get(node);
      this.admitted.set(node, { incarnation, runId });
      if (before === undefined || before.incarnation === incarnation) return [];
      const message = readmissionCause(serverOf(before.runId), serverOf(runId));
      return [{ at, phase: 'readmitted', code: '', node, severity: 'OK', message }];
    });
  }

  private async exchange(): Promise<string[]> {
    this.exchangeAt = Infinity;
    const { texts, reachedAll } = await this.log.exchange();
    this.failedExchanges = reachedAll || texts.length === 0 ? 0 : this.failedExchanges + 1;
    if (this.failedExchanges > 0) {
      const retryAt = this.options.clock.now() + backoffMs(EXCHANGE_RETRY, this.failedExchanges);
      this.exchangeAt = Math.min(this.exchangeAt, retryAt);
    }
    return texts;
  }
}

/** A sequencer that reaches no quorum may be the one that is cut off, so it only records what it cannot reach. */
function findingsOf(view: ClusterView, id: string, at: number): SampledFinding[] {
  const { answered, quorum, configured, nodes } = view;
  if (answered >= quorum) {
    const { findings, notices } = buildReport([laneFindings('', view)]);
    const rejections = notices.filter(({ code, subject }) => code === 'REQUESTS_REJECTED' || subject.kind === 'caller');
    return [...findings, ...rejections.map((one) => ({ ...one, verdict: 'WARN' as const }))].map(
      ({ code, subject, verdict, reason, texts, ageMs }) => ({
        code,
        ...subjectFields(subject),
        severity: verdict,
        message: ROUTE_CODES.includes(code) ? `${reason} (as seen by ${id})` : reason,
        headlineLength: texts[0]?.text.length,
        ...(ageMs !== null && { since: Math.round(at - ageMs) }),
      }),
    );
  }
  // On a slow link, these checks can time out while the writes, which wait longer, still commit.
  const reached = `${answered} of ${configured} nodes`;
  const message = `the health checks of ${id} succeed on only ${reached}, and a quorum is ${quorum}`;
  const isOutage = answered > 0 && view.reasonCode === 'NO_QUORUM';
  return [
    {
      code: isOutage ? 'NO_QUORUM' : 'NODES_UNREACHED',
      node: '',
      severity: isOutage ? 'CRIT' : 'UNKNOWN',
      message,
      headlineLength: message.length,
    },
    ...nodes
      .filter(({ state }) => state === 'DOWN' || state === 'REFUSED')
      .map(({ id: node, state, note }): SampledFinding => {
        const headline = `${id} cannot use ${node}`;
        const code = state === 'DOWN' ? 'NODE_DOWN' : 'NODE_REFUSED';
        return { code, node, severity: 'WARN', message: `${headline} (${note})`, headlineLength: headline.length };
      }),
  ];
}

/** Empty if the server does not report its run id. */
function readmissionCause(runIdBefore: string, runId: string): string {
  if (runIdBefore === '' || runId === '') return '';
  return runIdBefore === runId ? 'a repair or a loss of data, without a restart' : 'it had restarted or was replaced';
}

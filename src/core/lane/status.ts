// What a sequencer says of itself: its status, for callers in this process, and its presence record, for the nodes.
import { DEFAULT_LANE } from '../text/default-lane.js';
import type { NodeProblem } from '../format/heartbeat/node-problems.js';
import type { Announcement, SequencerFacts } from '../format/heartbeat/presence.js';
import type { DuplicateIdWatch } from '../nodes/records/duplicate-id.js';
import type { SequencerStatus } from '../ports/ports.js';
import { pendingFrom } from '../ports/store-backfill.js';
import { fenceOf } from '../protocol/fence.js';
import { provenanceOf } from '../protocol/provenance.js';
import type { AgreedWindow } from './agreed-window.js';
import type { Backfill } from './backfill/backfill.js';
import type { ClockWatch } from './clock-watch.js';
import type { Commits } from './commits.js';
import type { SecondCopy } from './copies/second-copy.js';
import type { DiskWatch } from './disk-watch.js';
import type { ClusterState } from './follow/cluster-state.js';
import type { Eligibility } from './follow/eligibility.js';
import type { BlockBuilder } from './lead/block-builder.js';
import type { LaneFreeze } from './lead/lane-freeze.js';
import type { Leadership } from './lead/leadership.js';
import type { Membership } from './lead/membership.js';
import type { Retention } from './lead/retention.js';
import type { LoadMeter } from './load/load-meter.js';
import type { SequencerOptions } from './options.js';
import { nodeListDigest } from '../format/heartbeat/node-list-digest.js';
import type { OwnPresence } from './own-presence.js';
import type { ProbeReview } from './probe-review.js';
import type { Role } from './role.js';
import type { ScrubState } from './scrub-state.js';
import type { LaneChild } from './app-state/lane-child.js';
import type { StoreRepairs } from './store-repairs.js';
import type { TermRecorder } from './terms/term-recorder.js';

export interface StatusParts {
  backfill: Backfill | undefined;
  blockBuilder: BlockBuilder;
  child: LaneChild;
  clocks: ClockWatch;
  clusterState: ClusterState;
  commits: Commits;
  copies: SecondCopy | undefined;
  disk: DiskWatch;
  eligibility: Eligibility;
  freeze: LaneFreeze;
  leadership: Leadership;
  load: LoadMeter;
  membership: Membership;
  own: OwnPresence;
  retention: Retention;
  review: ProbeReview;
  role: Role;
  scrub: ScrubState;
  startedAtMs: number;
  storeRepairs: StoreRepairs;
  terms: TermRecorder;
  duplicates: DuplicateIdWatch;
  window: AgreedWindow;
}

export function statusOf(options: SequencerOptions, parts: StatusParts): SequencerStatus {
  const { id, url, identity, store, inbox, schedule } = options;
  const { role, clusterState, eligibility } = parts;
  const seen = clusterState.leader;
  const { height, hash } = parts.commits.pipeline;
  const term = role.current === 'leader' ? parts.leadership.driver : null;
  const { keysWholeAt = 0, proof } = store;
  // A leader that makes no blocks is not ready, and says why.
  const stalled = term ? parts.disk.why || parts.blockBuilder.stalled : '';
  const status: SequencerStatus = {
    id,
    role: role.current,
    cluster: identity.cluster,
    lane: identity.lane,
    height,
    hash,
    firstHeight: store.first(),
    keysFrom: store.keysFrom(),
    epoch: term?.state.epoch ?? 0,
    leaseMs: term?.leaseMs() ?? 0,
    leader: term
      ? { id, epoch: term.state.epoch, url }
      : seen && { ...seen, url: seen.url || (schedule.urlOf?.(seen.id) ?? '') },
    seenHeight: Math.max(clusterState.height, store.head().height),
    ready: term ? stalled === '' : eligibility.ready,
    why: term ? stalled : eligibility.why,
    blocked: term ? '' : parts.review.blocked,
    nodes: clusterState.nodes,
    config: parts.window.text || (options.rememberedConfig ?? ''),
    inbox: inbox.status(),
    startedAtMs: parts.startedAtMs,
    loopAgeMs: schedule.loopAgeMs(),
  };
  // Every submission reads the status, and spreads would make the literal above many times slower.
  if (keysWholeAt > height) status.keysWholeAt = keysWholeAt;
  const backfillTo = pendingFrom(store.backfill?.state);
  if (backfillTo !== undefined) status.backfillTo = backfillTo;
  if (store.backfill?.state?.isSuspended) status.backfillSuspended = true;
  if (!term && eligibility.lacksOnlyHistory) status.canTakeOver = true;
  if (term) status.fence = fenceOf(term.state);
  if (parts.freeze.untilMs !== undefined) status.frozenUntilMs = parts.freeze.untilMs;
  if (options.lossless !== undefined) status.lossless = options.lossless;
  if (proof) status.provenance = provenanceOf({ generation: proof.recorded, height, proof });
  return status;
}

export function presenceOf(options: SequencerOptions, parts: StatusParts): Announcement<SequencerFacts> {
  const { id, version, url, pid, facts, hostFacts, priority, clock, schedule, rests } = options;
  const { role, height, firstHeight, backfillTo, canTakeOver, ready, why, blocked, epoch } = statusOf(options, parts);
  const backup = options.backup?.report?.();
  return {
    id,
    role,
    height,
    version,
    url,
    pid,
    // The nodes that count now: a change of the members reaches running sequencers, whatever list they were started
    // with.
    configDigest: nodeListDigest(parts.membership.nodes),
    facts: {
      ready,
      ...hostFacts,
      ...facts,
      ...processReports(options),
      // It does not name the holder of the lock: every follower would have to write its record at every hand-over.
      why: ready ? blocked : why,
      blockedByChild: (!ready && isBlockedByChild(parts)) || undefined,
      readmit: options.readmit,
      nodeProblems: nodeProblemsOf(parts),
      failovers: parts.terms.failovers?.times,
      failoverCode: parts.terms.failovers?.code,
      failoverCause: parts.terms.failovers?.cause,
      restMs: rests === true ? schedule.times.restMs : undefined,
      priority,
      epoch,
      seenAtMs: clock.wall(),
      states: parts.child.states?.record(),
      child: parts.child.report(),
      load: parts.load.published(),
      commitTimes: role === 'leader' ? parts.commits.commitTimes.entries : undefined,
      stranded: role === 'leader' ? undefined : parts.eligibility.stranded || undefined,
      catchUp: catchUpOf(parts) || undefined,
      backfillTo,
      canTakeOver,
      backfillSuspended: options.store.backfill?.state?.isSuspended || undefined,
      ...parts.backfill?.facts(),
      firstHeight,
      backupId: backup?.id,
      backupRange: backup?.range,
      backupLost: backup?.lost,
      frozenUntilMs: parts.freeze.untilMs,
      frozenHeight: parts.freeze.confirmedHeight,
      ...parts.clocks.facts(),
      ...(role === 'leader' && parts.window.facts()),
      ...parts.copies?.facts(),
      ...parts.duplicates.facts(),
      ...parts.storeRepairs.facts(),
      ...parts.scrub.facts(),
      ...parts.own.facts(role === 'leader', parts.retention.shortage, parts.eligibility.margin),
    },
  };
}

/** For a sequencer that is not ready. */
function isBlockedByChild({ role, disk, eligibility, child }: StatusParts): boolean {
  if (role.current === 'leader') return disk.why === '';
  return eligibility.lacksOnlyProducer || eligibility.why === child.obstacle;
}

/** These change often and concern the whole process, so a fleet publishes them only in its default lane. */
function processReports({ facts, hostFacts, identity }: SequencerOptions): SequencerFacts {
  const own = facts.lanes === 'many' && identity.lane !== DEFAULT_LANE ? undefined : hostFacts;
  const isRefused = hostFacts?.refusedLanes?.some(({ lane }) => lane === identity.lane);
  return {
    links: own?.links,
    httpErrors: own?.httpErrors,
    callers: own?.callers,
    consumers: own?.consumers,
    unreachedGroups: own?.unreachedGroups,
    failingLanes: own?.failingLanes,
    refusedLanes: (isRefused ? hostFacts : own)?.refusedLanes,
    // It shows that the late backups of several processes have one cause.
    backupFailure: (hostFacts?.backupBehind === undefined ? own : hostFacts)?.backupFailure,
    backupProgress: own?.backupProgress,
    degradedParts: own?.degradedParts,
  };
}

function catchUpOf({ eligibility, backfill }: StatusParts): string | undefined {
  return eligibility.margin === 'outside' ? eligibility.fetchProgress : backfill?.progress || eligibility.fetchProgress;
}

function nodeProblemsOf({ role, leadership }: StatusParts): NodeProblem[] | undefined {
  return role.current === 'leader' ? leadership.driver?.nodeProblems() : undefined;
}

/** Values that change when the presence record must be written again. */
export function newsOf(options: SequencerOptions, parts: StatusParts): unknown[] {
  const { role, eligibility } = parts;
  const asFollower = eligibility.ready ? parts.review.blocked : eligibility.why;
  return [
    role.current,
    parts.commits.pipeline.height,
    role.current === 'leader' ? parts.blockBuilder.stalled : asFollower,
    eligibility.margin,
    parts.child.states?.news,
    parts.child.news,
    parts.terms.failovers?.times.join(),
    parts.load.news,
    parts.window.text,
    // A node whose state has changed may have lost the record.
    parts.clusterState.changes,
    nodeProblemsOf(parts)
      ?.map(({ node, kind, code }) => `${node} ${kind} ${code}`)
      .join(),
    parts.retention.shortage?.blocks,
    role.current === 'leader' && parts.retention.pressure(options.schedule.nodeMemory?.() ?? []),
    parts.copies?.news,
    JSON.stringify(options.backup?.report?.()),
    options.store.first(),
    options.store.damaged?.size,
    parts.storeRepairs.isUnrepairable,
    parts.scrub.news,
    options.hostFacts?.backupOnStoreDevice,
    options.hostFacts?.unreached?.join(),
    options.hostFacts?.lostLeaders?.join(),
    options.hostFacts?.tokenDeniedBy?.join(),
    options.hostFacts?.certificateDeniedBy?.join(),
    options.hostFacts?.tokenFileProblem,
    options.hostFacts?.secretProblem,
    options.hostFacts?.unresponsiveParts,
    options.hostFacts?.backupBehind,
    options.hostFacts?.backupPurgeFailure,
    options.hostFacts?.overBound,
    options.hostFacts?.diskLow,
    options.hostFacts?.storeDeleted,
    options.hostFacts?.outOfDescriptors,
    Boolean(options.hostFacts?.taskShortage),
    options.hostFacts?.replacedProgram,
    ...Object.values(processReports(options)),
    options.hostFacts?.certificateExpired,
    options.hostFacts?.certificateExpiring,
    options.hostFacts?.certificateUntrusted,
  ];
}

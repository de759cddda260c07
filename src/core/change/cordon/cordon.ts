// `seq cordon` (docs/MAINTENANCE.md): writes a sequencer's cordon mark to the nodes, and waits for the effect. The
// sequencer hands its lanes over by itself, so an interrupted command leaves nothing half done.
import { quorumOf } from '../../timings/config.js';
import { SeqError } from '../../errors/errors.js';
import { namesText } from '../../text/names-text.js';
import { inLane, seq } from '../../errors/steps.js';
import { LANES_AT_ONCE } from '../../fleet/lanes-held.js';
import { newestCordonMark, writeCordonMark, type CordonMark } from '../../format/heartbeat/cordon.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import { askAll } from '../../nodes/ask-all.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { rejectIfDenied } from '../../nodes/denied-write.js';
import { findLane, openFound, type FoundLane } from '../../nodes/discovery/find-lane.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { sleep } from '../../base/pause.js';
import type { NodePort } from '../../ports/ports.js';
import { refused } from '../operator-change.js';
import {
  affectedLanes,
  cordonRefusal,
  isHandedOver,
  isUnleadable,
  laneNames,
  successorsIn,
  whyNotHandedOver,
} from './cordon-checks.js';
import { findSequencerLanes, readSequencerLanes, type SequencerLane, type SequencerQuery } from './sequencer-lanes.js';

export interface CordonOptions extends SequencerQuery {
  undo: boolean;
  /** The lanes that need no successor, because the caller has accepted that they have none. */
  exemptLanes?: readonly string[];
  /** Throws when the operator does not agree. */
  confirm(plan: CordonResult): Promise<void>;
}

export interface CordonResult {
  id: string;
  /** The requested state. */
  cordoned: boolean;
  /** False if the sequencer was in that state already. */
  changed: boolean;
  running: boolean;
  /** The sequencer is running, and could lead each of its lanes. */
  ready: boolean;
  /** The lanes that the sequencer led, each with its new leader. That is null in a dry run. */
  lanes: { lane: string; to: string | null }[];
  /** The sequencers that can take over those lanes. */
  successors: string[];
  dryRun: boolean;
  warnings: string[];
}

interface LaneMark extends CordonMark {
  found: FoundLane;
}

const POLL_MS = 200;
/** A successor that has just started, or is a few blocks behind, gets this long to become ready. */
const READY_GRACE_MS = 3000;

/** Resolves when the sequencer has confirmed the change, and each of its lanes has a successor that has committed. */
export async function setCordon(options: CordonOptions): Promise<CordonResult> {
  const { id, undo, dryRun } = options;
  options.step(`finding the lanes of ${id}`);
  const found = await findSequencerLanes(options);
  const lanes = found.lanes.filter(({ markLane, leader }) => markLane !== undefined || leader === id);
  const markLanes = new Set(lanes.flatMap(({ markLane }) => markLane ?? []));
  const marks = await Promise.all(
    [...(markLanes.size > 0 ? markLanes : [options.lane])].map((lane) => readMark(lane, options)),
  );
  if (lanes.length === 0 && marks.every(({ version }) => version === 0)) throw notFound(id, found.lanes);
  const checked = undo ? lanes : await requireSuccessors(lanes, options);
  const plan = planOf(checked, marks, options);
  plan.warnings.push(...found.warnings);
  if (dryRun) return plan;
  if (!undo) await options.confirm(plan);
  // Also without a change: a stopped sequencer's store may have another mark, and a new mark ends a handover's backoff.
  for (const mark of marks) await replaceMark(mark, options);
  const hasNewReason = !undo && options.reason !== '' && marks.some(({ cordon }) => cordon?.reason !== options.reason);
  if (plan.changed || hasNewReason) {
    const audited = new Map([...lanes, ...marks].map((one) => [one.found.lane, one.found]));
    audited.delete(PROCESS_LANE);
    plan.warnings.push(...(await audit([...audited.values()], plan.changed, options)));
  }
  const leaders = await awaitEffect(checked, options);
  return { ...plan, lanes: plan.lanes.map(({ lane }) => ({ lane, to: leaders.get(lane) ?? null })) };
}

function planOf(lanes: readonly SequencerLane[], marks: readonly CordonMark[], options: CordonOptions): CordonResult {
  const { id, undo, dryRun } = options;
  const led = undo ? [] : lanesToHandOver(lanes, options).filter(({ leader }) => leader === id);
  const affected = affectedLanes(id, lanes);
  const unleadable = undo ? [] : affected.filter(isUnleadable);
  const running = lanes.some(({ own }) => own !== undefined);
  return {
    id,
    cordoned: !undo,
    changed: marks.some(({ cordon }) => (cordon === undefined) !== undo) || lanes.some((lane) => isUnaware(lane, undo)),
    running,
    ready: affected.length > 0 && affected.every(({ own }) => own?.ready),
    lanes: led.map(({ lane }) => ({ lane, to: null })),
    successors: [...new Set(led.flatMap(successorsIn))].sort(),
    dryRun,
    warnings: [
      ...(running || undo ? [] : [`${id} sends no heartbeat; the cordon applies once it runs`]),
      ...(unleadable.length > 0 ? [`no sequencer can lead ${laneNames(unleadable)}, with or without the cordon`] : []),
    ],
  };
}

function lanesToHandOver(lanes: readonly SequencerLane[], { id, exemptLanes = [] }: CordonOptions): SequencerLane[] {
  return affectedLanes(id, lanes).filter((one) => !isUnleadable(one) && !exemptLanes.includes(one.lane));
}

/** The sequencer is running, and its heartbeat does not show the requested state. */
function isUnaware({ own }: SequencerLane, undo: boolean): boolean {
  return own !== undefined && (own.cordoned === undefined) !== undo;
}

/** Returns the reading that has passed. */
async function requireSuccessors(first: SequencerLane[], options: CordonOptions): Promise<SequencerLane[]> {
  const { id, clock, timeoutMs } = options;
  const endAt = clock.now() + Math.min(timeoutMs, READY_GRACE_MS);
  for (let lanes = first; ; lanes = await reread(lanes, options)) {
    const refusal = cordonRefusal(id, lanesToHandOver(lanes, options));
    if (refusal === undefined) return lanes;
    if (refusal.code !== 'NO_SUCCESSOR' || clock.now() >= endAt) throw refusal;
    options.step(`waiting for a sequencer that can replace ${id}`);
  }
}

/** Pauses first, and longer for more lanes, because each lane costs the nodes time. */
async function reread(lanes: readonly SequencerLane[], options: CordonOptions): Promise<SequencerLane[]> {
  await sleep(options, POLL_MS + lanes.length);
  return readSequencerLanes(
    options,
    lanes.map(({ lane }) => lane),
  );
}

/** Returns the leader of each lane. */
async function awaitEffect(lanes: SequencerLane[], options: CordonOptions): Promise<Map<string, string | null>> {
  const { id, undo, clock, timeoutMs } = options;
  const endAt = clock.now() + timeoutMs;
  const affected = new Set(undo ? [] : lanesToHandOver(lanes, options).map(({ lane }) => lane));
  const needsLeader = (one: SequencerLane): boolean => affected.has(one.lane) && !one.isRemoved && !isHandedOver(one);
  const leaders = new Map<string, string | null>();
  options.step(`waiting until ${id} confirms the change`);
  for (let pending = lanes; pending.length > 0;) {
    const read = await reread(pending, options);
    for (const { lane, leader } of read) leaders.set(lane, leader);
    pending = read.filter((one) => !one.hasQuorum || isUnaware(one, undo) || needsLeader(one));
    const unmoved = pending.filter(needsLeader);
    if (pending.length > 0 && clock.now() >= endAt) throw timedOut(unmoved, options);
    if (unmoved.length > 0) options.step(`waiting for a successor in ${laneNames(unmoved)}`);
  }
  return leaders;
}

async function withNodes<T>(
  lane: FoundLane,
  options: CordonOptions,
  use: (nodes: NodePort[]) => Promise<T>,
): Promise<T> {
  await using nodes = await openFound(options, lane);
  return await use(nodes);
}

function noteCordon(nodes: readonly NodePort[], mark: string, options: CordonOptions) {
  return askAll(nodes, (node) => node.call({ script: 'note_cordon', id: options.id, mark }, options.limitMs), options);
}

async function readMark(lane: string, options: CordonOptions): Promise<LaneMark> {
  const found = await findLane(options, lane);
  const replies = await withNodes(found, options, (nodes) => noteCordon(nodes, '', options));
  const texts = replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value.mark : []));
  return { found, ...newestCordonMark(texts) };
}

function replaceMark(before: LaneMark, options: CordonOptions): Promise<void> {
  const { id, undo, operator, clock } = options;
  const atMs = Math.floor(clock.wall());
  const cordon = (options.reason === '' && before.cordon) || { by: operator.by, reason: options.reason, atMs };
  // The time outranks a mark that the nodes have lost, and that only a stopped sequencer's store still has.
  const mark = writeCordonMark({ version: Math.max(before.version + 1, atMs), cordon: undo ? undefined : cordon });
  return withNodes(before.found, options, async (nodes) => {
    options.step('writing the change to the nodes');
    options.changing('unknown', []);
    const replies = await noteCordon(nodes, mark, options);
    rejectIfDenied(replies);
    const stored = nodes.filter((_, at) => replies[at]!.outcome === 'accepted').map((node) => node.id);
    if (stored.length < quorumOf(nodes.length))
      throw unconfirmed(`only ${stored.length} of ${nodes.length} nodes stored the change for ${id}`, options);
    options.changing('some', stored);
  });
}

/** Writes the audit record into every lane of the sequencer, so that each lane's timeline has it. Returns warnings. */
async function audit(lanes: readonly FoundLane[], changed: boolean, options: CordonOptions): Promise<string[]> {
  const { id, undo, skipHung } = options;
  const state = (isCordoned: boolean): string => `${id} is ${isCordoned ? '' : 'not '}cordoned`;
  const change = {
    what: undo ? 'cordon --undo' : 'cordon',
    before: state(undo || !changed),
    after: state(!undo),
    outcome: undo ? `${id} is no longer cordoned` : state(true),
  };
  const warnings = await mapConcurrently(lanes, LANES_AT_ONCE, (lane) =>
    withNodes(lane, options, (nodes) => auditChange({ ...options, nodes: nodes.map(skipHung) }, change)),
  );
  return [...new Set(warnings.flat())];
}

function notFound(id: string, lanes: readonly SequencerLane[]): SeqError {
  const running = [...new Set(lanes.flatMap(({ others }) => others.map((one) => one.id)))];
  const known = running.length > 0 ? `running: ${namesText(running)}` : 'none is running';
  return refused(
    'CANDIDATE_NOT_FOUND',
    `there is no sequencer ${id.slice(0, 80)} (${known})`,
    'no node has had a heartbeat from a sequencer with this id in the last day',
  );
}

function unconfirmed(message: string, { command }: CordonOptions): SeqError {
  return new SeqError({
    code: 'OUTCOME_UNKNOWN',
    message,
    why: 'the change takes effect as soon as the sequencer reads it from any node',
    changed: 'unknown',
    next: [seq('status'), command],
    retryable: true,
  });
}

function timedOut(unmoved: readonly SequencerLane[], options: CordonOptions): SeqError {
  const { id, timeoutMs, command } = options;
  const [first] = unmoved;
  if (first === undefined || isUnaware(first, false))
    return unconfirmed(`${id} did not confirm the change within ${timeoutMs} ms`, options);
  return new SeqError({
    code: 'LANES_NOT_MOVED',
    message: `no successor of ${id} leads ${laneNames(unmoved)} after ${timeoutMs} ms (${whyNotHandedOver(first)})`,
    why: `${id} stays cordoned, and hands each lane over as soon as another sequencer can take it`,
    changed: 'some',
    next: [...inLane(first.lane, [seq('status')]), command, { ...seq('cordon', id, { undo: true }), isOwnUndo: true }],
    retryable: true,
  });
}

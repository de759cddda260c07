// What the commands that steer a fleet read and write: its processes, orders to them, and who leads each lane.
import { seq, type GivenStep } from '../../errors/steps.js';
import { quorumOf } from '../../timings/config.js';
import { SeqError } from '../../errors/errors.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import { askAll } from '../../nodes/ask-all.js';
import type { Operator } from '../../nodes/records/audit-record.js';
import { rejectIfDenied } from '../../nodes/denied-write.js';
import { admittedViews } from '../../nodes/probe.js';
import type { Random } from '../../ports/ports.js';
import { sequencerOf, type CallResult, type NodeCall, type NodeView, type Presence } from '../../protocol/types.js';
import { mergePresence, type SequencerRow } from '../../inspect/view/sequencers/presence.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { findLane, type FoundLane, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { newestRecords, type FleetMember } from '../../fleet/processes.js';
import type { RegistryNodes } from '../../fleet/registry.js';

export type ProcessAccess = RegistryNodes & Pick<LaneAccess, 'openLaneNode'>;

export interface SteerOptions extends ProcessAccess {
  random: Random;
  operator: Operator;
  reason: string;
  dryRun: boolean;
  /** How long the effect is waited for. */
  timeoutMs: number;
  signal: AbortSignal;
  changing: (state: 'unknown' | 'some', nodes: string[]) => void;
  step: (doing: string) => void;
  progress?: (line: string) => void;
  /** The command as it was given, and the flags that name its cluster. */
  command: GivenStep;
}

export interface LaneLead {
  lane: string;
  /** Who holds a quorum of locks. Null: nobody does, or too few nodes answered. */
  leader: string | null;
  /** That term has a block on a quorum. */
  committed: boolean;
  held: boolean;
  sequencers: SequencerRow[];
  /** The records behind the rows that are alive. */
  heartbeats: Presence[];
}

const AT_ONCE = 64;

/** Makes one call in PROCESS_LANE on every node. Returns the answers of those that accepted, by node. */
export async function askProcessLane<C extends NodeCall>(
  options: ProcessAccess,
  call: C,
): Promise<Map<string, CallResult[C['script']]>> {
  const { nodes, limitMs } = options;
  const replies = await askAll(
    nodes,
    async (node) => {
      const port = await options.openLaneNode({ cluster: '', lane: PROCESS_LANE }, node);
      return port.call(call, limitMs).finally(() => port.close());
    },
    options,
  );
  if (call.script !== 'inspect') rejectIfDenied(replies);
  return new Map(replies.flatMap((reply, i) => (reply.outcome === 'accepted' ? [[nodes[i]!.id, reply.value]] : [])));
}

/** Null: fewer than a quorum answered. */
export async function processViews(options: ProcessAccess): Promise<NodeView[] | null> {
  const views = await askProcessLane(options, { script: 'inspect', brief: true });
  return views.size >= quorumOf(options.nodes.length) ? [...views.values()] : null;
}

/** As `processViews`, before anything is changed. Throws NO_QUORUM. */
export async function requireProcessViews(options: ProcessAccess): Promise<NodeView[]> {
  const views = await processViews(options);
  if (views !== null) return views;
  throw new SeqError({
    code: 'NO_QUORUM',
    message: 'could not read the running sequencers from a quorum of nodes',
    why: 'a sequencer may be known only to the nodes that could not be read',
    changed: 'nothing',
    next: [seq('status')],
    retryable: true,
  });
}

/** Throws CANDIDATE_NOT_FOUND. */
export function requireProcess(id: string, processes: readonly FleetMember[]): FleetMember {
  const found = processes.find((one) => one.id === id);
  if (found !== undefined) return found;
  const others = processes.map((one) => (one.group ? `${one.id} in group ${one.group}` : one.id)).join(', ');
  throw new SeqError({
    code: 'CANDIDATE_NOT_FOUND',
    message:
      `no sequencer ${id.slice(0, 80)} is running with --lanes ` +
      `(${others === '' ? 'none is running' : `running: ${others}`})`,
    why: 'this command works only on running seq run --lanes processes',
    changed: 'nothing',
    next: [seq('lane ls')],
  });
}

/** Each lane is counted by its own members. */
export function readLeads(options: ProcessAccess, lanes: readonly string[]): Promise<LaneLead[]> {
  return mapConcurrently(lanes, AT_ONCE, async (lane) => leadOf(await findLane(options, lane)));
}

export function leadOf({ lane, members }: FoundLane): LaneLead {
  const quorum = quorumOf(members.length);
  const views = admittedViews({ replies: members.map(({ reply }) => reply) });
  const heldBy = (owner: string | undefined): NodeView[] => views.filter(({ lock }) => lock && lock.owner === owner);
  const owner = views.map(({ lock }) => lock?.owner).find((one) => heldBy(one).length >= quorum);
  const sequencers = mergePresence(views, null);
  return {
    lane,
    leader: owner === undefined ? null : sequencerOf(owner),
    committed: heldBy(owner).filter(({ epoch, headEpoch }) => epoch === headEpoch).length >= quorum,
    held: views.some(({ hold }) => hold),
    sequencers,
    heartbeats: newestRecords(views).filter((one) => sequencers.some(({ id, alive }) => alive && id === one.id)),
  };
}

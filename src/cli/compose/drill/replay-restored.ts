// The replay of a drill, in up to three passes. A sequencer would start from the restored snapshot, so that is first.
// The second pass covers the blocks below the snapshot. A store that lacks those has only its newest snapshot, so if no
// item follows that, the third pass starts from the snapshot before it in the backup.
import { scratchFolder } from '../../../adapters/snapshot/scratch.js';
import { SeqError } from '../../../core/errors/errors.js';
import type { FleetReplay, LaneReplay } from '../../../core/ports/replayed.js';
import { replayLane, replayLanes, type ReplayRequest } from '../../../core/replay/replay-lanes.js';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import type { DrilledLane } from '../../present/drill.js';
import { comparedBlocks } from '../../present/replay.js';
import { replayPorts } from '../replay.js';

export interface DrilledChild extends Pick<ReplayRequest, 'maxAckMs'> {
  command: string;
  args: string[];
  /** Only the first pass is wanted, because this build cannot apply the older blocks. */
  fromSnapshot: boolean;
}

interface ReplayContext extends Pick<ReplayRequest, 'signal' | 'warn'> {
  store: string;
  backup: string;
  /** The directory for the child's snapshots. */
  scratch: string;
  log(line: string): void;
  beginPass(): ReplayRequest['progress'];
}

/** Returns one result for each pass. A lane that has failed takes part in no further pass. */
export async function replayRestored(
  restored: readonly DrilledLane[],
  child: DrilledChild,
  { store, backup, scratch, signal, warn, log, beginPass }: ReplayContext,
): Promise<FleetReplay[]> {
  await using closers = new AsyncDisposableStack();
  const requestFor = (source: Pick<ReplayRequest, 'store' | 'backup'>, held: readonly DrilledLane[]): ReplayRequest => {
    const place = { ...source, signal, onClose: (close: () => void) => closers.defer(close) };
    return {
      ...place,
      ...replayPorts(place, { ...child, log }),
      lane: DEFAULT_LANE,
      lanes: '*',
      fromSnapshot: true,
      to: undefined,
      maxAckMs: child.maxAckMs,
      progress: beginPass(),
      warn,
      scratch: () => scratchFolder(scratch),
      listLanes: async () => ({ held: held.map(({ lane }) => lane), registry: new Map() }),
    };
  };
  const ofStore = { store, backup: undefined };
  // A fleet holds the default lane without its child.
  const lanes = restored.filter((one) => one.lane !== DEFAULT_LANE || one.hasChild || restored.length === 1);
  const passes = [await replayLanes(requestFor(ofStore, lanes), '*')];
  if (child.fromSnapshot) return passes;
  const passed = new Set(passes[0]!.flatMap(({ lane, result }) => (result === 'passed' ? lane : [])));
  const withSnapshot = lanes.filter(({ lane, snapshotHeight }) => passed.has(lane) && snapshotHeight !== undefined);
  const complete = withSnapshot.filter(({ first }) => first === 1);
  if (complete.length > 0)
    passes.push(await replayLanes({ ...requestFor(ofStore, complete), fromSnapshot: false }, '*'));
  const compared = new Set(
    passes[0]!.flatMap((one) => ('outcome' in one && comparedBlocks(one.outcome) > 0 ? one.lane : [])),
  );
  const idle = withSnapshot.filter(({ lane, first }) => first > 1 && !compared.has(lane));
  if (idle.length > 0) passes.push(await replayUpToSnapshots(idle, requestFor({ store: undefined, backup }, idle)));
  return passes;
}

/** Leaves out the lanes that have no earlier snapshot. */
async function replayUpToSnapshots(lanes: readonly DrilledLane[], request: ReplayRequest): Promise<FleetReplay> {
  const replays: LaneReplay[] = [];
  for (const [done, { lane, snapshotHeight: to }] of lanes.toSorted((a, b) => (a.lane < b.lane ? -1 : 1)).entries()) {
    try {
      const outcome = await replayLane({ ...request, lane, to, progress() {} });
      replays.push({ lane, result: outcome.end === 'through' ? 'passed' : outcome.end, outcome });
    } catch (error) {
      if (!(error instanceof SeqError) || error.code !== 'BLOCK_TRIMMED') throw error;
    }
    request.progress(done + 1, lanes.length);
  }
  return replays;
}

// What plain `seq status` reads besides the default lane.
import { SeqError } from '../../core/errors/errors.js';
import { Scope, type OtherLanes } from '../../core/inspect/survey/scope.js';
import type { InspectedLane } from '../../core/inspect/survey/survey.js';
import type { StartCommands } from '../../core/inspect/view/cluster-view.js';
import type { OpenCluster } from '../../core/nodes/discovery/found-cluster.js';
import { LANES_AT_ONCE } from './source.js';

/** An error becomes a finding, because a watch must go on. */
export async function readOtherLanes(
  cluster: OpenCluster,
  { probes, view }: InspectedLane,
  { signal, starts }: { signal: AbortSignal; starts: StartCommands },
): Promise<OtherLanes | null> {
  const views = new Map(probes.map(({ id, reply }) => [id, reply]));
  const hooks = { starts, onPartialScan: () => undefined, lanesAtOnce: LANES_AT_ONCE };
  try {
    return await new Scope({ ...cluster, views }, null, signal, Infinity, hooks).readOtherLanes(view);
  } catch (error) {
    if (signal.aborted || !(error instanceof SeqError)) throw error;
    const reason = `the other lanes cannot be read; ${error.message}`;
    const finding = { verdict: 'UNKNOWN' as const, code: error.code, reason, nodes: [], next: error.steps };
    return { survey: null, sources: [{ lane: null, findings: [finding] }] };
  }
}

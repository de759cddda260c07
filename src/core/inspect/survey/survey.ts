// The survey behind `status`, `check`, `doctor`, `wait` and `history`: it reads each lane of a set and keeps what the
// command makes of it. One named lane is the small case; reader.ts has the lanes of a pattern. Every lane is judged by
// the same rules (view/verdict.ts), so no command can say better of a lane than another one does.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { SeqError } from '../../errors/errors.js';
import type { NodePort } from '../../ports/ports.js';
import type { Verdict } from '../../errors/verdicts.js';
import type { FleetMember } from '../../fleet/processes.js';
import type { NodeView } from '../../protocol/types.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import { inspectWithProbes, type InspectOptions } from '../view/inspect.js';
import type { LaneFindings } from '../view/planner/cluster-report.js';
import type { SequencerRow } from '../view/sequencers/presence.js';

export interface InspectedLane {
  /** '' for the default lane. */
  name: string;
  /** The members of this lane, and their answers. */
  nodes: readonly NodePort[];
  probes: NodeProbe[];
  view: ClusterView;
}

export interface Survey<Seen> {
  /** What the command made of each lane. */
  lanes: Seen[];
  /** The lane itself, where one lane was named. The answer then speaks of that lane, and does not count lanes. */
  only: InspectedLane | null;
  /** Nodes that did not show the list of lanes. */
  silent: readonly { node: string; why: string }[];
  /** Why lanes may be missing: fewer than a quorum showed the list. */
  doubt: SeqError | null;
}

/** What is known outside the lanes of a set: of the processes that run them, or of the other lanes of the cluster. */
export interface OutsideFindings {
  sources: LaneFindings[];
  /** Only for a set of the lanes that match a pattern. */
  processes?: FleetMember[];
  defaultLane?: { nodes: readonly NodePort[]; views: readonly NodeView[] };
}

/** Which findings count for a verdict. The default is `all`, which includes the service findings. */
export type Coverage = 'availability' | 'all';

export interface LaneSet<Lane extends InspectedLane = InspectedLane> {
  /** For a command that asks the nodes of a lane for more. */
  options: Pick<InspectOptions, 'limitMs' | 'clock' | 'expectedCluster'> & { signal?: AbortSignal };
  /** Reads what a fleet's processes report in the default lane, on which some service findings of a survey depend. */
  readHosts?(): Promise<void>;
  /** `judge` also gets the number of lanes. At most `atOnce` lanes are in memory. Throws when aborted. */
  survey<Seen>(judge: (lane: Lane, total: number) => Seen | Promise<Seen>, atOnce?: number): Promise<Survey<Seen>>;
  /** `own`: the verdict on the lanes of the set. `hosts`: the default lane's sequencers. Null without a report. */
  outside(own: Verdict, coverage?: Coverage, hosts?: readonly SequencerRow[]): Promise<OutsideFindings | null>;
}

export interface LaneOptions extends InspectOptions {
  /** Named nodes that are no members. They are judged, and nothing else is asked of them. */
  strangers: readonly NodePort[];
  signal?: AbortSignal;
}

export async function readLane(options: LaneOptions): Promise<InspectedLane> {
  const { nodes, strangers } = options;
  const { view, probes } = await inspectWithProbes({ ...options, nodes: [...nodes, ...strangers] });
  const isMember = ({ id }: NodeProbe): boolean => nodes.some((node) => node.id === id);
  return { name: nodes[0]?.lane ?? DEFAULT_LANE, nodes, probes: probes.filter(isMember), view };
}

export function oneLane(options: LaneOptions, outside: LaneSet['outside'] = async () => null): LaneSet {
  return {
    options,
    outside,
    survey: async (judge) => {
      const only = await readLane(options);
      return { lanes: [await judge(only, 1)], only, silent: [], doubt: null };
    },
  };
}

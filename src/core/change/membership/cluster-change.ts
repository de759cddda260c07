// Makes a change of members or settings in the lanes that it covers. Invariant: the default lane leaves a server last,
// because the other lanes are found through it (docs/decisions/0015).
import { createHash } from 'node:crypto';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { SeqError } from '../../errors/errors.js';
import { advice, inLane, seq, type NextStep } from '../../errors/steps.js';
import { fleetOf, giveLanes, laneAccess } from '../../fleet/lane-access.js';
import { lanesHeld } from '../../fleet/lanes-held.js';
import { selectionPattern, requireFit } from '../../fleet/run-pattern.js';
import { findLane, openFound, type NodeAt } from '../../nodes/discovery/find-lane.js';
import type { OpenCluster } from '../../nodes/discovery/found-cluster.js';
import { isOfOtherCluster } from '../roster/edit-roster.js';
import {
  changeEveryLane,
  laneNamesText,
  requireFinished,
  type EveryLaneDone,
  type LaneChange,
  type LaneOutcome,
  type LaneScope,
} from '../every-lane.js';
import { inEachLane, type LaneUseCase, type SharedOptions } from './lane-changes.js';
import { refuseLanesLeft, requireWithinReach } from './within-reach.js';

/** Which lanes the operator means. */
export interface LaneFlags {
  /** Of --lanes. Without it: every lane, unless the command names one or leaves the others. */
  pattern: string | undefined;
  leavesLanes: boolean;
}

export interface ClusterChange<Done> {
  /** As the operator would say it, e.g. `remove r3`. */
  what: string;
  useCase: LaneUseCase<Done>;
  /** The node that changes, and where it is afterwards; null: it is removed. Absent: no node changes. */
  node?: { id: string; url: string | null; isNew: boolean };
  /** It leaves out lanes that `cluster init --lane` has made clusters of their own. */
  isOfOneCluster?: boolean;
  /** See `LaneChange.isHomeFirst`. Only for a change that concerns no node. */
  isHomeFirst?: boolean;
  /** It is confirmed by a digest, not by --yes. */
  decidesData?: boolean;
}

interface ClusterRequest<Done> extends LaneFlags, Omit<SharedOptions, 'openLaneNode'> {
  /** The command that goes on after a break. */
  again: NextStep;
  /** The dry run of the same command for every lane. */
  inAllLanes: NextStep;
  /** Throws when the operator does not agree. */
  confirm(plan: readonly LaneOutcome<Done>[], digest: string | null): Promise<void>;
}

interface ClusterChanged<Done> {
  done: EveryLaneDone<Done>;
  /** Of a change that decides data in several lanes. */
  digest: string | null;
  /** The members of the home lane afterwards. */
  nodes: readonly NodeAt[];
  /** No other lane counts a server that the home lane leaves. */
  isLast: boolean;
}

/** A user without the right to scan still changes the lane that it was given. */
export async function scopeOf(cluster: OpenCluster, flags: LaneFlags): Promise<LaneScope & { warnings: string[] }> {
  const { pattern, leavesLanes } = flags;
  const scope = {
    home: cluster.identity.lane,
    names: [],
    wanted: selectionPattern(pattern ?? '*'),
    leavesLanes,
    warnings: [],
  };
  if (scope.home !== DEFAULT_LANE || (pattern === undefined && leavesLanes)) return scope;
  try {
    const names = await lanesHeld(await laneAccess(cluster));
    // Servers that hold nothing at all are no cluster in which everything is done.
    if (pattern !== undefined && names.length === 0) await fleetOf(cluster);
    requireFit(names, pattern ?? '*');
    return { ...scope, names };
  } catch (error) {
    if (pattern !== undefined || !(error instanceof SeqError)) throw error;
    return { ...scope, warnings: [`could not list the other lanes, so they are skipped: ${error.message}`] };
  }
}

export async function changeCluster<Done extends { warnings: string[] }>(
  cluster: OpenCluster,
  change: ClusterChange<Done>,
  request: ClusterRequest<Done>,
): Promise<ClusterChanged<Done>> {
  const { pattern, again, dryRun } = request;
  const { what, node } = change;
  const access = await laneAccess(cluster);
  const scope = await scopeOf(cluster, request);
  const isAlone = pattern === undefined && scope.names.length === 0;
  const inEach = inEachLane(
    change.useCase,
    { ...request, ...access },
    {
      lane: scope.home,
      isAlone,
      isAlwaysRun: pattern === undefined,
      open: (member) => cluster.openOwnNode(cluster.identity, member),
    },
  );
  // A change of settings concerns no server, so the default lane is changed only if the pattern means it.
  const skipsHome = node === undefined && pattern !== undefined && !scope.wanted('');
  const inScope: LaneChange<Done> = {
    ...inEach,
    isHomeFirst: change.isHomeFirst === true,
    ...(change.isOfOneCluster && { holdsHome: ({ state }: LaneOutcome<Done>) => state === 'refused' }),
    plan: async (found, before) =>
      skipsHome && found.lane === DEFAULT_LANE
        ? { state: 'left', text: 'not matched by --lanes' }
        : change.isOfOneCluster && isOfOtherCluster(found, cluster.identity.cluster)
          ? { state: 'left', text: 'not covered, because seq cluster init --lane made this lane a cluster of its own' }
          : inEach.plan(found, before),
  };
  const guarded =
    node === undefined || scope.leavesLanes
      ? inScope
      : await keepingLanesInReach(inEach, node, cluster, request, isAlone);
  // What is done already is no part of the digest, so the same command goes on after a break.
  const parts = JSON.stringify([what, cluster.identity.cluster, scope.names.filter(scope.wanted)]);
  const digest = change.decidesData && !isAlone ? createHash('sha256').update(parts).digest('hex') : null;
  const review = (plan: LaneOutcome[]) => [
    ...scope.warnings,
    ...(pattern === undefined ? leaveRefused(plan, again) : []),
  ];
  // The default lane may have left a server, or found a new one, so the lanes are sought where it is now.
  const relist = async (): Promise<readonly string[]> => {
    if (scope.home !== DEFAULT_LANE || scope.warnings.length > 0 || (pattern === undefined && scope.leavesLanes))
      return [];
    const now = await findLane(node === undefined ? access : await seekingAlso(cluster, node), DEFAULT_LANE);
    return lanesHeld({ ...access, nodes: await openFound(access, now) });
  };
  const done = await changeEveryLane<Done>({
    ...request,
    ...scope,
    access,
    change: guarded,
    review,
    confirm: async (plan) => {
      await request.confirm(plan, digest);
      // With --lanes, each lane stands alone.
      if (pattern === undefined) await inEach.checkLeaders(plan);
    },
    relist,
  });
  const home = dryRun || node === undefined ? null : await findLane(await seekingAlso(cluster, node), scope.home);
  if (home !== null) await giveLanes(await openFound(access, home), cluster);
  return {
    done,
    digest,
    nodes: home?.members ?? cluster.nodes,
    isLast: scope.home === DEFAULT_LANE && !scope.leavesLanes,
  };
}

/** A cluster of one node that was replaced is found at the new address only. */
async function seekingAlso(cluster: OpenCluster, { id, url }: NonNullable<ClusterChange<unknown>['node']>) {
  const others: NodeAt[] = cluster.nodes.filter((one) => one.id !== id);
  return { ...(await laneAccess(cluster)), nodes: url === null ? others : [...others, { id, url }] };
}

/** Adds the checks that every lane can still be found through the default lane afterwards. */
async function keepingLanesInReach<Done>(
  change: LaneChange<Done>,
  node: NonNullable<ClusterChange<Done>['node']>,
  cluster: OpenCluster,
  { inAllLanes, pattern }: ClusterRequest<Done>,
  isAlone: boolean,
): Promise<LaneChange<Done>> {
  const access = await laneAccess(cluster);
  const leaves = !node.isNew && cluster.nodes.some(({ id, url }) => id === node.id && url !== node.url);
  const requireLast = async (lane: string): Promise<void> => {
    if (lane === DEFAULT_LANE && leaves)
      await refuseLanesLeft(access, node.id, [inAllLanes, seq('explain', 'LANES_LEFT')]);
  };
  let defaultLane: ReturnType<typeof findLane> | undefined;
  return {
    plan: async (found, before) => {
      const plan = await change.plan(found, before);
      if (plan !== null && found.lane !== DEFAULT_LANE)
        requireWithinReach(found, await (defaultLane ??= findLane(access, DEFAULT_LANE)), node);
      if (isAlone) await requireLast(found.lane);
      return plan;
    },
    make: async (found, planned) => {
      // A lane may have been added since the plan was made.
      await requireLast(found.lane);
      return change.make(found, planned);
    },
    holdsHome: () => pattern !== undefined || leaves,
  };
}

/**
 * Without --lanes, a change is made in all lanes or in none. Only a node that is added can do without a lane: such
 * lanes become `left`. Returns warnings.
 */
function leaveRefused(plan: LaneOutcome[], again: NextStep): string[] {
  const refused = plan.filter(({ state }) => state === 'refused');
  const [first] = refused;
  if (first === undefined) return [];
  if (refused.includes(plan.at(-1)!)) requireFinished(plan, again);
  const message = `${laneNamesText(refused)} cannot be changed: ${first.text}`;
  if (plan.at(-1)!.state === 'left')
    throw new SeqError({
      code: 'LANES_LEFT',
      message,
      why: 'this change applies to the whole cluster, so no lane is changed until every lane can be',
      changed: 'nothing',
      next: [...inLane(first.lane, first.error!.steps), seq('explain', 'LANES_LEFT')],
    });
  for (const lane of refused) lane.state = 'left';
  return [message];
}

/** `context`: the one that named the cluster. */
export function nextAfter(
  context: string | null,
  node: ClusterChange<unknown>['node'],
  lanes: readonly LaneOutcome[],
  members: readonly NodeAt[],
): NextStep[] {
  if (node === undefined) return [seq('status')];
  if (lanes.some(({ state }) => state === 'left'))
    return [advice("keep every server running, and use --lanes '*' to change the remaining lanes")];
  const list = members.map(({ id, url }) => `${id}=${url}`);
  return [
    ...(context === null
      ? [seq('status', { node: list })]
      : [seq('context set', context, { node: list }), seq('status')]),
    ...(node.isNew ? [] : [advice(`stop the old server of ${node.id}, which no lane uses any more`)]),
    advice(`give every sequencer --node ${list.join(' --node ')} before its next start`),
  ];
}

// Joins a change of members or settings to the lanes that it covers, and to the operator: plan, confirm, apply, answer.
// Without --lanes the answer is that of the home lane, with the other lanes beside it. Invariant: the default lane
// leaves a server last, because the other lanes are found through it (docs/decisions/0015).
import { createHash } from 'node:crypto';
import { advice, inLane, seq, shellLine, type NextStep } from '../../core/base/steps.js';
import { SeqError } from '../../core/base/errors.js';
import {
  laneNamesText,
  requireFinished,
  type LaneChange,
  type LaneOutcome,
  type LaneScope,
  changeEveryLane,
} from '../../core/change/members/every-lane.js';
import { findLane, openFound, type NodeAt } from '../../core/nodes/find-lane.js';
import { inEachLane, type LaneUseCase, type SharedOptions } from '../../core/change/members/lane-changes.js';
import { lanesHeld } from '../../core/fleet/lanes-held.js';
import { lanesLeft, refuseLanesLeft, requireWithinReach } from '../../core/change/members/within-reach.js';
import { isOfOtherCluster } from '../../core/change/roster.js';
import { lanePattern, requireFit } from '../../core/fleet/pattern.js';
import { everyLaneLines, everyLaneResult, withLanes } from '../present/cluster/every-lane.js';
import type { Result } from '../present/result.js';
import { unconfirmed, type Change } from '../support/confirm.js';
import { fleetOf, giveLanes, laneAccess } from './lanes.js';
import { atAddress, openNode, type Cluster } from './open-cluster.js';

/** Which lanes the operator means. */
export interface LaneFlags {
  /** Of --lanes. Without it: every lane, unless the command names one or leaves the others. */
  pattern: string | undefined;
  leavesLanes: boolean;
}

export interface LanesRequest extends LaneFlags, Omit<SharedOptions, 'openLaneNode'> {
  command: string;
  confirm(change: Change): Promise<void>;
}

export interface ClusterChange<Done> {
  /** As the operator would say it, e.g. `remove r3`. */
  what: string;
  useCase: LaneUseCase<Done>;
  /** The node that changes, and where it is afterwards; null: it is removed. Absent: no node changes. */
  node?: { id: string; url: string | null; isNew: boolean };
  /** It leaves out lanes that `cluster init --lane` has made clusters of their own. */
  isOfOneCluster?: boolean;
  /** It is confirmed by a digest, not by --yes. */
  decidesData?: boolean;
  /** The question for the home lane alone. Null: nothing needs to be asked. */
  question(planned: Done): Change | null;
  /** The answer for the home lane. `isLast`: no other lane counts a server that it leaves. */
  answer(done: Done, around: { isLast: boolean; nodes: readonly NodeAt[]; digest: string | null }): Result;
}

/** A user without the right to scan still changes the lane that it was given. */
export async function scopeOf(cluster: Cluster, flags: LaneFlags): Promise<LaneScope & { warnings: string[] }> {
  const { pattern, leavesLanes } = flags;
  const scope = {
    home: cluster.identity.lane,
    names: [],
    wanted: lanePattern(pattern ?? '*'),
    leavesLanes,
    warnings: [],
  };
  if (scope.home !== '' || (pattern === undefined && leavesLanes)) return scope;
  try {
    const names = await lanesHeld(await laneAccess(cluster));
    // Servers that hold nothing at all are no cluster in which everything is done.
    if (pattern !== undefined && names.length === 0) await fleetOf(cluster);
    requireFit(names, pattern ?? '*');
    return { ...scope, names };
  } catch (error) {
    if (pattern !== undefined || !(error instanceof SeqError)) throw error;
    return { ...scope, warnings: [`other lanes, if there are any, are left out: ${error.message}`] };
  }
}

export async function changeInLanes<Done extends { warnings: string[] }>(
  cluster: Cluster,
  change: ClusterChange<Done>,
  request: LanesRequest,
): Promise<Result> {
  const { pattern, command, dryRun } = request;
  const { what, node } = change;
  const access = await laneAccess(cluster);
  const scope = await scopeOf(cluster, request);
  const isAlone = pattern === undefined && scope.names.length === 0;
  const addressOf = (id: string) => cluster.addresses.find((one) => one.id === id) ?? cluster.addresses[0]!;
  const inEach = inEachLane(
    change.useCase,
    { ...request, ...access },
    {
      lane: scope.home,
      isAlone,
      isAlwaysRun: pattern === undefined,
      open: ({ id, url }) => openNode(cluster.machine, { ...atAddress(addressOf(id), url), id }, cluster.identity),
    },
  );
  // A change of settings concerns no server, so the default lane is changed only if the pattern means it.
  const skipsHome = node === undefined && pattern !== undefined && !scope.wanted('');
  const inScope: LaneChange<Done> = {
    ...inEach,
    plan: async (found, before) =>
      skipsHome && found.lane === ''
        ? { state: 'left', text: 'the pattern leaves it out' }
        : change.isOfOneCluster && isOfOtherCluster(found, cluster.identity.cluster)
          ? null
          : inEach.plan(found, before),
  };
  const guarded =
    node === undefined || scope.leavesLanes
      ? inScope
      : await keepingLanesInReach(inEach, node, cluster, request, isAlone);
  // What is done already is no part of the digest, so the same command goes on after a break.
  const parts = JSON.stringify([what, cluster.identity.cluster, scope.names.filter(scope.wanted)]);
  const digest = change.decidesData && !isAlone ? createHash('sha256').update(parts).digest('hex') : null;
  const confirm = async (plan: readonly LaneOutcome<Done>[]): Promise<void> => {
    const planned = plan.filter(({ state }) => state === 'planned');
    const level = digest === null ? { level: 'disruptive' as const } : { level: 'decides-data' as const, digest };
    const ofAll = { ...level, what: `${what} in ${planned.length} lanes`, effect: everyLaneLines(plan) };
    const isHomeOnly = pattern === undefined && planned.length === 1 && digest === null;
    const question = isHomeOnly ? change.question(planned[0]!.result!) : ofAll;
    if (question !== null) await request.confirm(question);
  };
  const again = shellLine(command);
  const review = (plan: LaneOutcome[]) => [
    ...scope.warnings,
    ...(pattern === undefined ? leaveRefused(plan, again) : []),
  ];
  // The default lane may have left a server, or found a new one, so the lanes are sought where it is now.
  const relist = async (): Promise<readonly string[]> => {
    if (scope.home !== '' || scope.warnings.length > 0 || (pattern === undefined && scope.leavesLanes)) return [];
    const now = await findLane(node === undefined ? access : await seekingAlso(cluster, node), '');
    return lanesHeld({ ...access, nodes: await openFound(access, now) });
  };
  const done = await changeEveryLane<Done>({
    ...request,
    ...scope,
    access,
    change: guarded,
    again,
    review,
    confirm,
    relist,
  });
  const home = dryRun || node === undefined ? null : await findLane(await seekingAlso(cluster, node), scope.home);
  if (home !== null) await giveLanes(await openFound(access, home), cluster);
  const nodes = home?.members ?? cluster.nodes;
  if (pattern === undefined) {
    const answer = change.answer(done.lanes.at(-1)!.result!, {
      isLast: scope.home === '' && !scope.leavesLanes,
      nodes,
      digest,
    });
    return { ...withLanes(answer, done), meta: { nodesAnswered: cluster.nodes.length } };
  }
  const confirmed = `${unconfirmed(command)} ${digest === null ? '--yes' : `--confirm ${digest.slice(0, 8)}`}`;
  const isPlanned = dryRun && done.lanes.some(({ state }) => state === 'planned');
  const next = isPlanned ? [shellLine(confirmed)] : nextAfter(cluster, node, done.lanes, nodes);
  return everyLaneResult(done, { change: what, digest: digest?.slice(0, 16) ?? null, dryRun, next });
}

/** A cluster of one node that was replaced is found at the new address only. */
async function seekingAlso(cluster: Cluster, { id, url }: NonNullable<ClusterChange<unknown>['node']>) {
  const others: NodeAt[] = cluster.nodes.filter((one) => one.id !== id);
  return { ...(await laneAccess(cluster)), nodes: url === null ? others : [...others, { id, url }] };
}

/** Adds the checks that every lane can still be found through the default lane afterwards. */
async function keepingLanesInReach<Done>(
  change: LaneChange<Done>,
  node: NonNullable<ClusterChange<Done>['node']>,
  cluster: Cluster,
  { command, pattern }: LanesRequest,
  isAlone: boolean,
): Promise<LaneChange<Done>> {
  const access = await laneAccess(cluster);
  const leaves = !node.isNew && cluster.nodes.some(({ id, url }) => id === node.id && url !== node.url);
  const all = shellLine(`${unconfirmed(command)}${pattern === undefined ? " --lanes '*'" : ''} --dry-run`);
  const requireLast = async (lane: string): Promise<void> => {
    if (lane === '' && leaves) await refuseLanesLeft(access, node.id, [all, seq('explain', 'LANES_LEFT')]);
  };
  let defaultLane: ReturnType<typeof findLane> | undefined;
  return {
    plan: async (found, before) => {
      const plan = await change.plan(found, before);
      if (plan !== null && found.lane !== '')
        requireWithinReach(found, await (defaultLane ??= findLane(access, '')), node);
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
  const why = `${laneNamesText(refused)} cannot be changed: ${first.text}`;
  if (plan.at(-1)!.state === 'left')
    throw lanesLeft(why, [...inLane(first.lane, first.error!.steps), seq('explain', 'LANES_LEFT')]);
  for (const lane of refused) lane.state = 'left';
  return [why];
}

function nextAfter(
  { settings: { context } }: Cluster,
  node: ClusterChange<unknown>['node'],
  lanes: readonly LaneOutcome[],
  members: readonly NodeAt[],
): NextStep[] {
  if (node === undefined) return [seq('status')];
  if (lanes.some(({ state }) => state === 'left'))
    return [advice("keep every server running: --lanes '*' changes the other lanes")];
  const list = members.map(({ id, url }) => `${id}=${url}`);
  return [
    ...(context === null
      ? [seq('status', { node: list })]
      : [seq('context set', context, { node: list }), seq('status')]),
    ...(node.isNew ? [] : [advice(`stop the old server of ${node.id}: no lane counts it`)]),
    advice(`give every sequencer --node ${list.join(' --node ')} before its next start`),
  ];
}

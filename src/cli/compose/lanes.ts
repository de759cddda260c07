// The lanes of a cluster as the commands need them: their names, and their nodes over shared connections.
import { readFileSync } from 'node:fs';
import { advice, seq, type NextStep } from '../../core/base/steps.js';
import { quorumOf } from '../../core/base/config.js';
import { SeqError } from '../../core/base/errors.js';
import type { OpenLane } from '../../core/change/members/lane-nodes.js';
import { keepRegistry } from '../../core/fleet/keep-registry.js';
import type { LaneAccess } from '../../core/change/members/find-lane.js';
import { asLane } from '../config/settings.js';
import { usageError } from '../support/failure.js';
import type { Cluster } from './open-cluster.js';

/** A call of many lanes at once waits for the others. */
const LANE_LIMIT_MS = 1000;

export interface FleetOf {
  nodes: Cluster['nodes'];
  limitMs: number;
  clock: Cluster['clock'];
  cluster: string;
  /** Under the cluster that a lane's own records name. */
  openLane: (lane: string, cluster?: string) => ReturnType<OpenLane>;
  openLaneNode: LaneAccess['openLaneNode'];
}

/** The way to every lane on the servers of this cluster, over shared connections. */
export async function laneAccess(
  cluster: Cluster,
): Promise<Pick<FleetOf, 'nodes' | 'limitMs' | 'clock' | 'openLaneNode'>> {
  const lanes = await cluster.lanes();
  return {
    nodes: cluster.nodes,
    limitMs: Math.max(cluster.nodeTimeoutMs, LANE_LIMIT_MS),
    clock: cluster.machine.clock,
    openLaneNode: (identity, node) => lanes.openMember(identity, node),
  };
}

/** Throws NO_ANSWER or NOT_INITIALISED: lanes and locks belong to a cluster, and its default lane says which. */
export function requireCluster(cluster: Cluster): void {
  const answered = [...cluster.views.values()].filter(({ outcome }) => outcome === 'accepted').length;
  const needed = quorumOf(cluster.nodes.length);
  if (cluster.identity.cluster === '' && answered < needed)
    throw new SeqError({
      code: 'NO_ANSWER',
      message: `${answered} of ${cluster.nodes.length} nodes answered, and ${needed} are needed`,
      why: 'it is not known which cluster this is',
      changed: 'nothing',
      next: [seq('status')],
      retryable: true,
    });
  if (cluster.identity.cluster === '')
    throw new SeqError({
      code: 'NOT_INITIALISED',
      message: 'no node knows which cluster this is: the default lane has no record on them',
      why: 'no cluster has been made of them yet, or all of them have lost the memory of the default lane',
      changed: 'nothing',
      next: [seq('status'), seq('cluster recover', { 'dry-run': true })],
    });
}

/** Throws as `requireCluster` does. */
export async function fleetOf(cluster: Cluster): Promise<FleetOf> {
  requireCluster(cluster);
  const lanes = await cluster.lanes();
  return {
    ...(await laneAccess(cluster)),
    cluster: cluster.identity.cluster,
    openLane: (lane, named) => lanes.open(lane, named),
  };
}

/**
 * A node of the default lane was replaced or added: it is given the list of lanes at once. The leader does so as well,
 * and goes on where this command cannot.
 */
export async function giveLanes(nodes: Cluster['nodes'], { identity, nodeTimeoutMs, clock }: Cluster): Promise<void> {
  if (identity.lane !== '') return;
  await keepRegistry({ nodes, limitMs: nodeTimeoutMs, clock }).catch(() => undefined);
}

/** The names of the command line and of a file, each once. Throws for a name that no lane can have. */
export function laneNames(
  given: readonly string[],
  file: string | undefined,
  next: readonly NextStep[] = [seq('lane add', 'tile-1', 'tile-2'), advice('--from-file FILE')],
): string[] {
  const names = [...given, ...(file === undefined ? [] : namesIn(file))];
  if (names.length === 0) throw usageError('no lane is named', next);
  for (const name of names) if (asLane(name, 'LANE') === '') throw usageError('a lane has a name', [seq('lane ls')]);
  return [...new Set(names)];
}

/** One name a line. Empty lines and lines that begin with # are left out. */
function namesIn(path: string): string[] {
  let text: string;
  try {
    text = readFileSync(path === '-' ? 0 : path, 'utf8');
  } catch (error) {
    throw usageError(`--from-file: ${path} cannot be read: ${(error as Error).message}`, [
      advice('--from-file lanes.txt'),
    ]);
  }
  return text
    .split(/\r?\n/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
}

/** The lane commands are about all lanes: one lane of the flags means nothing to them. */
export function refuseLaneFlag(flags: { lane?: string | undefined }): void {
  if (flags.lane !== undefined)
    throw usageError('--lane names one lane of other commands; here lanes are arguments', [seq('lane ls')]);
}

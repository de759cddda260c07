// Restores the lane registry on the nodes after a recovery. Recovered nodes have new incarnations, so none of them
// counts as remembering it (docs/PROTOCOL.md section 2). Every lane that is known to be of this cluster is listed,
// also one that could not be recovered: a listed name is never given to a second chain by mistake.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { SeqError } from '../../errors/errors.js';
import { lostListEntry, type LaneEntry } from '../../fleet/entries.js';
import { adoptRegistry } from '../../fleet/keep-registry.js';
import type { LaneOutcome } from '../every-lane.js';
import { findLane, openFound, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import {
  changeLanes,
  isForgotten,
  readRegistry,
  surveyRegistry,
  type Registry,
  type RegistryNodes,
} from '../../fleet/registry.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import type { Operator } from '../../nodes/records/audit-record.js';
import { LIST_WAS_LOST } from '../../format/heartbeat/process-lane.js';
import type { Random } from '../../ports/ports.js';
import type { RecoveryDecision } from './plan.js';
import type { KnownLanes } from './known-lanes.js';

type Outcome = LaneOutcome<Exclude<RecoveryDecision, { outcome: 'impossible' }>>;
type Stamp = Pick<LaneEntry, 'writer' | 'by' | 'atMs'>;

const LOOKUP_SIZE = 1000;

interface RelistOptions {
  knownLanes: KnownLanes;
  operator: Operator;
  random: Random;
}

export function isRegistryForgotten(access: LaneAccess): Promise<boolean> {
  return withRegistry(access, async (_, registry) => isForgotten(registry));
}

/** `lanes`: the default lane is the last, and has a quorum again. Returns warnings. */
export function relistLanes(access: LaneAccess, lanes: readonly Outcome[], options: RelistOptions): Promise<string[]> {
  return withRegistry(access, async (at, registry, cluster) => {
    const stamp = stampOf(access, options);
    const entries = entriesFor(lanes, cluster, options.knownLanes, stamp);
    if (isForgotten(registry)) {
      await adoptRegistry(at, isListWhole(lanes, entries) ? entries : [...entries, lostListEntry(stamp)]);
    } else await addToLostList(at, registry, entries);
    return [];
  }).catch((error: unknown) => {
    // A cluster without lanes has no use for the registry.
    if (!(error instanceof SeqError) || lanes.length > 1) throw error;
    return [`the list of lanes was not restored: ${error.message}`];
  });
}

/**
 * After the recovery of one named lane, which no fleet runs while it is not listed. Where the default lane has no
 * quorum, its own recovery will find this lane on the nodes. Returns warnings.
 */
export function relistLateLane(
  access: LaneAccess,
  lanes: readonly Outcome[],
  options: RelistOptions,
): Promise<string[]> {
  return withRegistry(access, async (at, registry, cluster) => {
    if (cluster === '' || isForgotten(registry)) return [];
    await addToLostList(at, registry, entriesFor(lanes, cluster, options.knownLanes, stampOf(access, options)));
    return [];
  }).catch((error: unknown) => {
    if (!(error instanceof SeqError)) throw error;
    return [`the lane may be missing from the list of lanes, so run this command again: ${error.message}`];
  });
}

/** Only nodes that have kept all their data have every entry. Dumps may have all of a default lane that rests. */
function isListWhole(lanes: readonly Outcome[], entries: readonly LaneEntry[]): boolean {
  const { result, doubts } = lanes.at(-1)!;
  const isUnlisted = ({ lane, state }: Outcome): boolean =>
    state === 'refused' && !entries.some(({ name }) => name === lane);
  return result?.outcome === 'plan' && doubts?.length === 0 && !result.plan.mayMissStores && !lanes.some(isUnlisted);
}

function stampOf({ clock }: LaneAccess, { operator, random }: RelistOptions): Stamp {
  return { writer: random.hex(8), by: operator.by, atMs: Math.floor(clock.wall()) };
}

function entriesFor(lanes: readonly Outcome[], cluster: string, knownLanes: KnownLanes, stamp: Stamp): LaneEntry[] {
  const known = knownLanes.registry(cluster);
  // Version 0 loses against any real entry that a running process writes back.
  const guessed = lanes
    .filter((one) => one.lane !== DEFAULT_LANE && !known.has(one.lane) && belongsTo(cluster, one, knownLanes))
    .map((one): LaneEntry => ({ name: one.lane, version: 0, state: wasRemoved(one) ? 'removed' : 'open', ...stamp }));
  return [...known.values(), ...guessed];
}

/** A store that was missing in an earlier recovery brings its lanes now. */
async function addToLostList(at: RegistryNodes, registry: Registry, entries: readonly LaneEntry[]): Promise<void> {
  if (!registry.lanes.has(LIST_WAS_LOST)) return;
  for (let from = 0; from < entries.length; from += LOOKUP_SIZE) {
    const page = entries.slice(from, from + LOOKUP_SIZE);
    const listed = await readRegistry(at, { part: 'named', names: page.map(({ name }) => name) });
    const missing = page.filter(({ name }) => !listed.highest.has(name));
    if (missing.length > 0) await changeLanes(at, listed, missing, []);
  }
}

async function withRegistry<T>(
  access: LaneAccess,
  use: (at: RegistryNodes, registry: Registry, cluster: string) => Promise<T>,
): Promise<T> {
  const home = await findLane(access, '');
  await using nodes = await openFound(access, home);
  const at = { ...access, nodes };
  return await use(at, await surveyRegistry(at), home.cluster);
}

/** A lane that could not be read may be of `cluster init --lane`, which is a cluster of its own. */
function belongsTo(cluster: string, { lane, state, result }: Outcome, { claimed }: KnownLanes): boolean {
  if (state === 'refused' && result === undefined) return claimed.has(lane);
  const own = result?.outcome === 'plan' ? result.plan.cluster : (result?.cluster ?? cluster);
  return clusterIdOf(own) === clusterIdOf(cluster);
}

/** Only a removed lane is passed over without a decision. */
function wasRemoved({ state, result }: Outcome): boolean {
  return state === 'not-needed' && result === undefined;
}

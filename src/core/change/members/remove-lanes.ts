// Removes lanes (`seq lane rm`), docs/decisions/0015: closes the entries, waits until no sequencer announces itself in
// the lane, retires its data on the nodes so that nobody can lead it any more, and only then deletes its keys. The
// entry stays, as removed. After an interruption the same command continues.
import { createHash } from 'node:crypto';
import { advice, seq, type GivenStep, type NextStep } from '../../base/steps.js';
import { SeqError } from '../../base/errors.js';
import { familyOf, isRetired } from '../../format/generation.js';
import { auditChange } from '../../nodes/audit-record.js';
import { sleep } from '../../nodes/pause.js';
import { nextVersion, refuseNewerEntries, type LaneEntry, type LaneState, type Lanes } from '../../fleet/entries.js';
import { keepRegistry } from '../../fleet/keep-registry.js';
import type { AwaitedChange } from '../operate/operator-change.js';
import { namesText } from '../../base/names-text.js';
import { inTurns } from '../../nodes/in-turns.js';
import { findLane, memberViews, type FoundLane, type LaneAccess } from '../../nodes/find-lane.js';
import { retireLane } from './retire-lane.js';
import { changeLanes, readRegistry, type Registry, type RegistryNodes } from '../../fleet/registry.js';

export interface RemovePlan {
  lanes: { name: string; state: LaneState; height: number; leader: string | null }[];
  digest: string;
}

export interface RemoveLanesOptions extends AwaitedChange, RegistryNodes, Pick<LaneAccess, 'openLaneNode'> {
  cluster: string;
  names: readonly string[];
  confirm: (plan: RemovePlan) => Promise<void>;
  command: GivenStep;
}

export interface RemoveLanesDone {
  plan: RemovePlan;
  /** Null: a dry run. */
  removed: string[] | null;
  warnings: string[];
}

const AT_ONCE = 16;
const POLL_MS = 250;

export async function removeLanes(options: RemoveLanesOptions): Promise<RemoveLanesDone> {
  const { names, command } = options;
  options.step('reading the lanes of the cluster');
  const registry = await readRegistry(options);
  const { lanes } = registry;
  refuseNewerEntries(registry, names);
  const unknown = names.filter((name) => !lanes.has(name));
  if (unknown.length > 0) throw laneNotFound(unknown);
  options.step('reading the state of the lanes from every node');
  const probes = await inTurns(names, AT_ONCE, (name) => findLane(options, name));
  const plan = planOf(names, lanes, probes, options.cluster);
  if (options.dryRun) return { plan, removed: null, warnings: [] };
  await options.confirm(plan);
  options.changing('unknown', []);
  await setState(options, (await keepRegistry(options)).registry, 'closed', [command]);
  options.changing(
    'some',
    options.nodes.map(({ id }) => id),
  );
  await untilNobodyIsThere(options);
  // A lane grew until its leader had read that it is closed.
  await inTurns(plan.lanes, AT_ONCE, async (lane) => {
    lane.height = Math.max(lane.height, heightOf(await findLane(options, lane.name)));
  });
  const left = await inTurns(names, AT_ONCE, (name) => retireLane(options, name));
  await setState(options, (await keepRegistry(options)).registry, 'removed', [command]);
  const change = { what: 'lane rm', before: `${names.length} lanes`, after: namesText(names), outcome: 'removed' };
  return { plan, removed: [...names], warnings: [...new Set(left.flat()), ...(await auditChange(options, change))] };
}

function planOf(names: readonly string[], lanes: Lanes, probes: readonly FoundLane[], cluster: string): RemovePlan {
  return {
    lanes: names.map((name, at) => {
      const views = memberViews(probes[at]!);
      const leader = views.flatMap((view) => view.sequencers).find(({ role }) => role === 'leader');
      return { name, state: lanes.get(name)!.state, height: heightOf(probes[at]!), leader: leader?.id ?? null };
    }),
    // A lane that is led grows: its height is no part of the plan.
    digest: createHash('sha256')
      .update(JSON.stringify(['lane rm', familyOf(cluster), [...names].sort()]))
      .digest('hex')
      .slice(0, 16),
  };
}

function heightOf(found: FoundLane): number {
  return Math.max(0, ...memberViews(found).map((view) => (isRetired(view) ? 0 : view.head)));
}

/** Lanes that have that state, or went on to the next one, are left as they are. */
async function setState(
  options: RemoveLanesOptions,
  registry: Registry,
  state: 'closed' | 'removed',
  next: readonly NextStep[],
): Promise<void> {
  const { names, random, operator, clock } = options;
  const writer = random.hex(8);
  const entries = names.flatMap((name): LaneEntry[] => {
    const known = registry.lanes.get(name);
    if (known?.state === 'removed' || known?.state === state) return [];
    return [
      {
        ...known,
        name,
        version: nextVersion(registry, name),
        state,
        writer,
        by: operator.by,
        atMs: Math.floor(clock.wall()),
      },
    ];
  });
  if (entries.length > 0) await changeLanes(options, registry, entries, next);
}

async function untilNobodyIsThere(options: RemoveLanesOptions): Promise<void> {
  const { names, clock, timeoutMs, command } = options;
  const endAt = clock.now() + timeoutMs;
  let open = [...names];
  for (;;) {
    options.step(`waiting for all sequencers to stop running ${namesText(open)}`);
    const present = await inTurns(open, AT_ONCE, async (name) => {
      const views = memberViews(await findLane(options, name));
      // A sequencer that is stopping has released its lock, and does not lead again.
      const there = views.flatMap((view) => view.sequencers).filter(({ role }) => role !== 'stopping');
      return { name, ids: [...new Set(there.map(({ id }) => id))] };
    });
    const inUse = present.filter(({ ids }) => ids.length > 0);
    if (inUse.length === 0) return;
    if (clock.now() >= endAt) {
      const [{ name, ids }] = inUse as [(typeof inUse)[number]];
      throw new SeqError({
        code: 'LANE_IN_USE',
        message: `${inUse.length} of ${names.length} lanes are still in use (lane ${name} by ${ids.join(', ')})`,
        why: 'the lanes are now closed, but a sequencer started with --lane does not stop by itself',
        changed: 'some',
        changedNodes: options.nodes.map(({ id }) => id),
        next: [advice(`stop ${ids.join(', ')}`), command],
        retryable: true,
      });
    }
    open = inUse.map(({ name }) => name);
    await sleep(options, POLL_MS);
  }
}

export function laneNotFound(names: readonly string[]): SeqError {
  return new SeqError({
    code: 'LANE_NOT_FOUND',
    message: `no such lane: ${namesText(names)}`,
    why: 'only lanes created with seq lane add are registered in the cluster',
    changed: 'nothing',
    next: [seq('lane ls')],
  });
}

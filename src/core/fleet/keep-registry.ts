// Keeps the lane registry in the data of the nodes (docs/PROTOCOL.md section 2): gives a member what it lacks, and a
// member that lost its data the whole registry. Such a member counts again from then on.
import { SeqError } from '../errors/errors.js';
import { judgeLanes, mergeLanes, missingFrom, refuseNewerEntries, type LaneEntry, type Lanes } from './entries.js';
import {
  noteOn,
  readRegistry,
  requireQuorum,
  surveyRegistry,
  votersOf,
  type NodeLanes,
  type Registry,
  type RegistryNodes,
  type RegistryScope,
} from './registry.js';
import { removedNames } from './removed-pages.js';

/** Copying more removed names than this takes too long for a caller that is adding or starting a lane. */
export const MAX_URGENT_COPY = 1000;

export interface Kept {
  registry: Registry;
  /** How many entries were written, by node. A node that remembers again may have lacked none. */
  written: ReadonlyMap<string, number>;
}

/**
 * Reads the registry, and gives each member what it lacks. `own`: what this process has read before. An entry is never
 * taken back, so what the nodes lack of it was deleted by hand. With `isUrgent`, a member that needs many
 * removed names is left to the sequencers' background work (host/registry/removal-follower.ts).
 */
export async function keepRegistry(
  at: RegistryNodes,
  own: Lanes = new Map(),
  scope: RegistryScope = { part: 'active', names: [...own.keys()] },
  { isUrgent = false } = {},
): Promise<Kept> {
  const first = await readRegistry(at, scope);
  if (allRemember(first)) return { registry: first, written: await give(at, [], first, own) };
  // A member that lost the registry is filled from a quorum read made after the loss was seen. That read has every
  // change from before the loss, and every later change is stored by a quorum of the other members.
  const registry = await readRegistry(at, scope.part === 'named' ? { ...scope, part: 'active' } : scope);
  let targets = [...registry.answers.values()].filter(
    ({ port, remembers, incarnation }) => !remembers && first.answers.get(port.id)?.incarnation === incarnation,
  );
  if (isUrgent && votersOf(registry).some(({ size, lanes }) => size - lanes.size > MAX_URGENT_COPY)) targets = [];
  else if (scope.part !== 'all')
    targets = await copyRemoved(at, votersOf(registry), targets, (page) => requireQuorum(page).possible).catch(
      (error: unknown) => {
        // The reading itself is valid, and the next one fills the member.
        if (error instanceof SeqError) return [];
        throw error;
      },
    );
  const written = await give(at, targets, registry, own);
  return { registry: allRemember(registry) ? registry : await readRegistry(at, scope), written };
}

/**
 * Gives `targets` the lanes that `sources` list as removed, and returns the targets that have stored them all. The
 * active entries must have been read before, so that a lane that is removed meanwhile is in one of the two parts.
 */
async function copyRemoved(
  at: RegistryNodes,
  sources: readonly NodeLanes[],
  targets: NodeLanes[],
  choose: (page: Registry) => Lanes,
): Promise<NodeLanes[]> {
  let left = targets;
  for await (const names of removedNames(at, targets.length > 0 ? sources : [])) {
    const page = await surveyRegistry(at, { part: 'named', names });
    if (sources.some(({ port, incarnation }) => page.answers.get(port.id)?.incarnation !== incarnation)) return [];
    const chosen = choose(page);
    if (newerNames([...chosen.values()]).size > 0) return [];
    const failures = await Promise.all(
      left.map(({ port, incarnation }) => {
        const missing = missingFrom(page.answers.get(port.id)?.lanes ?? new Map(), chosen);
        return noteOn(port, missing, {
          version: page.version,
          fills: incarnation,
          isPartial: true,
          limitMs: at.limitMs,
        });
      }),
    );
    left = left.filter((_, index) => failures[index] === '');
    if (left.length === 0) break;
  }
  return left;
}

/** Every member answers, and remembers. */
export function remembersWhole(registry: Registry): boolean {
  return registry.silent.length === 0 && allRemember(registry);
}

function allRemember({ answers }: Registry): boolean {
  return [...answers.values()].every(({ remembers }) => remembers);
}

function newerNames(entries: readonly LaneEntry[]): Set<string> {
  return new Set(entries.flatMap(({ name, state }) => (state === 'newer' ? name : [])));
}

async function give(
  { limitMs }: RegistryNodes,
  toFill: readonly NodeLanes[],
  { answers, version, lanes, possible }: Registry,
  own: Lanes,
): Promise<Map<string, number>> {
  const written = new Map<string, number>();
  const newer = newerNames([...lanes.values(), ...possible.values()]);
  await Promise.all(
    [...answers].map(async ([id, { port, incarnation, remembers, lanes: has }]) => {
      // Only a later release can copy its entries. Without them a member must not count as one that remembers.
      if (!remembers && newer.size > 0) return;
      const missing = missingFrom(has, mergeLanes([remembers ? lanes : possible, own]));
      const entries = missing.filter(({ name, state }) => state !== 'newer' && !newer.has(name));
      if (remembers ? entries.length === 0 : !toFill.some((node) => node.port === port)) return;
      const fills = remembers ? {} : { fills: incarnation };
      if ((await noteOn(port, entries, { version, ...fills, limitMs })) === '') written.set(id, entries.length);
    }),
  );
  return written;
}

/**
 * An operator says that the list was lost, or never begun: the members remember from now on what they hold together.
 * `more`: entries that none of them has. Throws as `readRegistry` does while fewer than q answer.
 */
export async function adoptRegistry(at: RegistryNodes, more: readonly LaneEntry[] = []): Promise<void> {
  const found = await surveyRegistry(at, { part: 'active', buildsIndex: true });
  const { answers, version } = found;
  const heldIn = (registry: Registry): Lanes[] => [...registry.answers.values()].map(({ lanes }) => lanes);
  const held = heldIn(found);
  const all: LaneEntry[] = [...mergeLanes(held).values(), ...more];
  refuseNewerEntries(judgeLanes(held, found.members), [...newerNames(held.flatMap((one) => [...one.values()]))]);
  if (answers.size * 2 > found.members) {
    const nodes = [...answers.values()];
    const targets = await copyRemoved(at, nodes, nodes, (page) => mergeLanes(heldIn(page)));
    await Promise.all(
      targets.map(({ port, incarnation }) => noteOn(port, all, { version, fills: incarnation, limitMs: at.limitMs })),
    );
  }
  await readRegistry(at, { part: 'named' });
}

// Can a drill's store be told from one of production (docs/PROTOCOL.md section 8, I17)? The search is exhaustive over
// short histories of both clusters. After each step, every store that either has ever had meets production's servers.
import { expect, test } from 'vitest';
import {
  beganElsewhere,
  lineageOf,
  withWitnesses,
  type Lineage,
  type Servers,
} from '../../src/core/nodes/records/lineage.js';
import { configurationText, DEFAULT_AGREED, firstConfiguration } from '../../src/core/protocol/configuration.js';
import { losslessFromText } from '../../src/core/protocol/fork.js';
import { beganText } from '../../src/core/protocol/provenance.js';

const DEPTH = 4;
const RESTORE_LEAP = 1000;

type Rule = typeof beganElsewhere;

/** Each list has the states that a store of that cluster can be in, oldest first. */
interface World {
  production: Lineage[];
  drill: Lineage[];
  isSnapshot: boolean;
}

const serversAt = (time: number): string[] => [1, 2, 3].map((node) => `redis://t${time}-${node}:6379`);

/** Goes through the text that a recovery writes. `origin`: it has read every store. */
function recovered(generation: number, time: number, urls: readonly string[], origin?: Lineage['origin']): Lineage {
  const began = beganText(generation, { height: 0, hash: '0'.repeat(64) }, BigInt(time));
  const from = origin && { losslessFrom: losslessFromText({ ...origin, timeUs: String(origin.timeUs) }, generation) };
  const members = urls.map((url, at) => ({ id: `r${at}`, incarnation: '', url }));
  return lineageOf({ config: configurationText(firstConfiguration(members, { ...DEFAULT_AGREED, began, ...from })) })!;
}

function successors(now: Lineage, time: number): Record<string, Lineage> {
  const next = now.generation + 1;
  return {
    'power cut': recovered(next, time, now.urls, now.origin),
    'manual recovery': recovered(next, time, now.urls),
    'replaced nodes': { ...now, urls: serversAt(time) },
    snapshot: recovered(next, time, serversAt(time), now.origin),
    copy: recovered(next, time, serversAt(time)),
    restore: recovered(RESTORE_LEAP * time, time, serversAt(time)),
  };
}

/** A real disaster takes production through the same steps as a drill. */
function* moves(world: World, time: number): Generator<[string, World]> {
  const { production, drill } = world;
  for (const [name, next] of Object.entries(successors(production.at(-1)!, time)))
    yield [`production: ${name}`, { ...world, production: [...production, next] }];
  const last = drill.at(-1);
  if (last) yield ['drill: power cut', { ...world, drill: [...drill, successors(last, time)['power cut']!] }];
  for (const from of last ? [] : production)
    for (const name of ['snapshot', 'copy', 'restore'])
      yield [`drill: ${name}`, { ...world, drill: [successors(from, time)[name]!], isSnapshot: name === 'snapshot' }];
}

function violation({ production, drill, isSnapshot }: World, isForeign: Rule): string | undefined {
  const now = production.at(-1)!;
  const empty: Servers = { urls: now.urls, known: [] };
  const healthy = { ...empty, known: [now], voting: now };
  const besideMember = withWitnesses(empty, [now, ...drill]);
  const dumps = production.map((old) => ({ ...empty, known: [old] }));
  if ([empty, ...dumps].some((servers) => isForeign(now, servers))) return 'a current store cannot recover';
  if (production.some((store) => isForeign(store, healthy) || isForeign(store, besideMember)))
    return 'a store that was away cannot return';
  for (const store of drill) {
    // The limits in docs/GUARANTEES.md.
    const seemsOutdated = store.generation < now.origin.generation && store.timeUs < now.origin.timeUs;
    if (seemsOutdated || (isSnapshot && store.timeUs < now.timeUs)) continue;
    if (!isForeign(store, healthy)) return 'a healthy cluster accepts a drill';
    if (!isSnapshot && ![empty, besideMember].every((servers) => isForeign(store, servers)))
      return 'a drill takes part in a recovery';
  }
  return undefined;
}

/** The steps to the first violation, and its name. */
function search(rule: Rule, world: World, time = 1): string[] | undefined {
  const found = violation(world, rule);
  if (found !== undefined) return [found];
  for (const [name, next] of time > DEPTH ? [] : moves(world, time)) {
    const rest = search(rule, next, time + 1);
    if (rest !== undefined) return [name, ...rest];
  }
  return undefined;
}

const START: World = { production: [recovered(1, 0, serversAt(0))], drill: [], isSnapshot: false };

test(`lineage: every history of ${DEPTH} steps → drills are foreign, and production's stores are not`, () => {
  expect(search(beganElsewhere, START)).toBeUndefined();
});

const withoutTime = (one: Lineage): Lineage => ({ ...one, origin: { ...one.origin, timeUs: 0n } });

test.each<[string, Rule, string]>([
  [
    'a voting quorum proves nothing',
    (store, servers) => beganElsewhere(store, { ...servers, voting: undefined }),
    'a healthy cluster accepts a drill',
  ],
  [
    'only a voting quorum proves anything',
    (store, servers) => servers.voting !== undefined && beganElsewhere(store, servers),
    'a drill takes part in a recovery',
  ],
  [
    'only addresses count',
    (store, servers) => beganElsewhere(store, { ...servers, known: [] }),
    'a store that was away cannot return',
  ],
  [
    'addresses do not count',
    (store, servers) => beganElsewhere({ ...store, urls: [] }, servers),
    'a current store cannot recover',
  ],
  [
    'a number identifies a generation',
    (store, servers) => beganElsewhere(store, { ...servers, known: servers.known.map(withoutTime) }),
    'a drill takes part in a recovery',
  ],
])('lineage mutant: %s → found', (_, rule, found) => {
  expect(search(rule, START)?.at(-1)).toBe(found);
});

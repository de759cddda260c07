// Placement of lanes over sequencers: everybody computes the same order, each has its share, and who comes or goes
// moves its own share alone.
import '../support/fuzz-seed.js';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { lanePattern } from '../../src/core/fleet/pattern.js';
import { placementOrder, type Candidate } from '../../src/core/fleet/placement.js';

const ids = fc.uniqueArray(fc.stringMatching(/^[a-z0-9-]{1,12}$/), { minLength: 2, maxLength: 8 });
const lane = fc.stringMatching(/^[a-z0-9-]{1,32}$/);
const candidate = (id: string, own: Partial<Candidate> = {}): Candidate => ({
  id,
  capacity: 1,
  priority: 0,
  draining: false,
  runs: () => true,
  ...own,
});
const orderOf = (name: string, all: string[]) =>
  placementOrder(
    name,
    all.map((id) => candidate(id)),
  ).map(({ id }) => id);

test('placement: the order does not depend on the order in which sequencers are named', async () => {
  await fc.assert(
    fc.property(lane, ids, (name, all) => {
      expect(orderOf(name, [...all].reverse())).toEqual(orderOf(name, all));
    }),
  );
});

test('placement: without one sequencer, the others keep their order', async () => {
  await fc.assert(
    fc.property(lane, ids, fc.nat(), (name, all, which) => {
      const gone = all[which % all.length]!;
      const rest = all.filter((id) => id !== gone);
      expect(orderOf(name, rest)).toEqual(orderOf(name, all).filter((id) => id !== gone));
    }),
  );
});

test('placement: a pin comes first, a standby last, and who drains or does not run the lane not at all', async () => {
  const all = [
    candidate('standby', { priority: 1 }),
    candidate('pinned', { priority: 2 }),
    candidate('plain'),
    candidate('leaving', { draining: true }),
    candidate('other', { runs: () => false }),
  ];
  await fc.assert(
    fc.property(lane, (name) => {
      expect(placementOrder(name, all, 'pinned').map(({ id }) => id)).toEqual(['pinned', 'plain', 'standby']);
      expect(placementOrder(name, all, 'leaving')[0]!.id).toBe('plain');
    }),
  );
});

test('placement: capacities 1, 2 and 5 → shares in that proportion, within a tenth', () => {
  const all = [1, 2, 5].map((capacity) => candidate(`seq-${capacity}`, { capacity }));
  const firsts = Array.from({ length: 8000 }, (_, i) => placementOrder(`tile-${i}`, all)[0]);
  for (const one of all)
    expect(Math.abs(firsts.filter((first) => first === one).length / one.capacity - 1000)).toBeLessThan(100);
});

test('pattern: it fits what the regular expression fits, and many stars take no time', async () => {
  await fc.assert(
    fc.property(fc.stringMatching(/^[ab*?]{1,6}$/), fc.stringMatching(/^[ab]{1,6}$/), (pattern, name) => {
      expect(lanePattern(pattern)(name)).toBe(
        new RegExp(`^${pattern.replaceAll('*', '.*').replaceAll('?', '.')}$`).test(name),
      );
    }),
    { numRuns: 1000 },
  );
  expect(lanePattern(`${'*'.repeat(60)}b`)('a'.repeat(32))).toBe(false);
});

test('placement: 1,000 lanes over 2 to 5 sequencers → each is first for its share, within a fifth', () => {
  for (let count = 2; count <= 5; count++) {
    const all = Array.from({ length: count }, (_, i) => `seq-${String.fromCharCode(97 + i)}`);
    const firsts = new Map(all.map((id) => [id, 0]));
    for (let i = 0; i < 1000; i++) {
      const [first] = orderOf(`tile-${i}`, all);
      firsts.set(first!, firsts.get(first!)! + 1);
    }
    for (const [id, share] of firsts)
      expect(Math.abs(share - 1000 / count), `${id} of ${count}`).toBeLessThan(1000 / count / 5);
  }
});

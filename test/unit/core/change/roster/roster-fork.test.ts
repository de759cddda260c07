// Which stores prove a fork, and how the roster keeps forks and the heights of forgotten stores (docs/PROTOCOL.md
// section 8). A wrong stop of a healthy lane is as bad as a missed fork.
import { expect, test } from 'vitest';
import { forkWarnings } from '../../../../../src/core/change/roster/edit-roster.js';
import { operatorPost, parsePost, postText } from '../../../../../src/core/format/node-records/roster-text.js';
import { parseSettings, settingsText } from '../../../../../src/core/protocol/configuration.js';
import { losslessStart, provesFork } from '../../../../../src/core/protocol/fork.js';
import {
  EMPTY_ROSTER,
  isGivenUp,
  leastOf,
  merged,
  openForks,
  reportingFork,
  resolvingForks,
} from '../../../../../src/core/protocol/roster.js';
import { MAX_NUMBER } from '../../../../../src/core/protocol/types.js';

const at = (generation: number, time?: number) => ({ generation, timeUs: time?.toString() });
/** An operator began generation 2 at time 20, and stores began generation 4 at time 40. */
const RUNNING = { ...at(4, 40), losslessSince: at(2, 20) };
const MEMBER = { isMember: true, provenance: at(2, 20), height: 9, inheritedHeight: 5 };

test.each([
  ['a member has other blocks of that time', {}, {}, true],
  ['it has a higher generation that began earlier', {}, { provenance: at(7, 30) }, true],
  ['release 0.3.0 recorded no time', { losslessSince: at(2) }, {}, true],
  ['the store was forgotten itself', {}, { isMember: false }, false],
  ['it is a copy, or has joined again, and has taken no block since', {}, { inheritedHeight: 9 }, false],
  ['an operator has recovered the lane without it', {}, { provenance: at(1, 10) }, false],
  ['the same, and both recoveries gave out one number', {}, { provenance: at(2, 15) }, false],
  ['an operator began the running generation', { losslessSince: at(4, 40) }, { provenance: at(4, 40) }, false],
  ['its chain began later, on other servers', {}, { provenance: at(5, 50) }, false],
  ['its generation is not proven', {}, { provenance: at(2) }, false],
])('%s → whether that proves a fork', (_, running, store, proves) => {
  expect(provesFork({ ...RUNNING, ...running }, { ...MEMBER, ...store })).toBe(proves);
});

test.each([
  ['a manual recovery with the risk none', 4, '2-4:20', at(2, 20)],
  ['the same, and then an automatic one of release 0.3.0', 3, '2-3:20', at(2, 20)],
  ['the same, and then a manual one of release 0.3.0', 4, '2-3:20', at(4)],
  ['only automatic recoveries of release 0.3.0', 2, '', at(2)],
  ['a recovery that accepted a loss', 4, '', at(4)],
])('generation 4 after %s → since when no loss was accepted', (_, automaticSince, losslessFrom, start) => {
  expect(losslessStart(automaticSince, { losslessFrom })).toEqual(start);
});

const seat = (id: string) => ({ id, name: id, host: 'h', dir: `/${id}` });
const forkOf = (time: number, height: number) => ({
  generation: 4,
  timeUs: String(time),
  height: 6,
  isExact: true,
  isResolved: false,
  store: seat('c'),
  head: { height, hash: 'f' },
});

test('a fork stops its lane, names the highest head, survives as text, and stays resolved until a later one', () => {
  const forked = [9, 12, 10].reduce((all, head) => merged(all, reportingFork('x', forkOf(40, head))), EMPTY_ROSTER);
  expect([isGivenUp(forked, 'x', 4), isGivenUp(forked, '', 4)]).toEqual([true, false]);
  expect(openForks(forked).get('x')?.head.height).toBe(12);
  expect(parsePost(postText('c', operatorPost(forked)))).toMatchObject({ post: { roster: forked } });
  const resolved = merged(forked, resolvingForks(forked, ['x']));
  expect(openForks(merged(resolved, reportingFork('x', forkOf(40, 20)))).size).toBe(0);
  expect(openForks(merged(resolved, reportingFork('x', forkOf(60, 7)))).size).toBe(1);
});

test('the height of a forgotten store is unknown → a later quorum bounds it, until the next store goes', () => {
  const least = new Map([['x', { generation: 1, height: MAX_NUMBER }]]);
  const forgotten = merged(EMPTY_ROSTER, { gone: new Set(['a']), least });
  const bounded = merged(forgotten, { bounds: new Map([['x', { gone: 1, switched: 0, height: 7 }]]) });
  const later = [merged(bounded, { gone: new Set(['b']) }), merged(bounded, { switched: 1 })];
  const heights = [forgotten, bounded, ...later].map((roster) => leastOf(roster, 'x')?.height);
  expect(heights).toEqual([MAX_NUMBER, 7, MAX_NUMBER, MAX_NUMBER]);
});

test.each([
  ['knows a store that stays', ['a', 'c'], 0],
  ['knows only stores that go', ['a', 'b'], 1],
  ['has no post', undefined, 1],
])('a and b are forgotten, and a %s → the number of warnings', (_, known, count) => {
  const rosterOf = (ids: string[]) => ({ ...EMPTY_ROSTER, stores: new Map(ids.map((id) => [id, seat(id)])) });
  const postOf = (id: string, ids: string[]) => ({ id, joined: true, round: 1, roster: rosterOf(ids) });
  const posts = [postOf('b', ['b', 'c']), ...(known ? [postOf('a', known)] : [])];
  expect(forkWarnings([seat('a'), seat('b')], { roster: rosterOf(['a', 'b', 'c']), posts })).toHaveLength(count);
});

// A node refuses two texts of one version, so every release must write the same text.
test('a release that does not know lossless-from writes the same configuration text', () => {
  const text =
    'dedup-ms=1 dedup-items=1 max-block=1024 lossless=2-3 began=3@5:0123456789abcdef:30 lossless-from=2-3:20';
  const { losslessFrom, ...known } = parseSettings(text)!;
  const older = { ...known, other: { 'lossless-from': losslessFrom! } };
  expect([settingsText({ ...known, losslessFrom }), settingsText(older)]).toEqual([text, text]);
});

// One change in many lanes: which lanes are changed, in which order, and what is said when some are not. And where the
// members of a lane are found. Real servers: test/long/lanes-members.test.ts.
import { seq } from '../../../../src/core/errors/steps.js';
import { describe, expect, test, vi } from 'vitest';
import { EXIT, SeqError } from '../../../../src/core/errors/errors.js';
import { changeEveryLane, type EveryLaneOptions } from '../../../../src/core/change/every-lane.js';
import { upgradeCluster, type UpgradeOptions } from '../../../../src/core/change/upgrade/upgrade.js';
import { findLane, type FoundLane, type LaneAccess } from '../../../../src/core/nodes/discovery/find-lane.js';
import { lanesHeld } from '../../../../src/core/fleet/lanes-held.js';
import { requireWithinReach } from '../../../../src/core/change/membership/within-reach.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import type { NodePort } from '../../../../src/core/ports/ports.js';

/** The default lane has r1, r2 and r3 at the addresses 1, 2 and 3. An address without a view is silent. */
function accessTo(views: Record<string, object>): LaneAccess {
  return {
    nodes: ['1', '2', '3'].map((url) => ({ id: `r${url}`, url })),
    limitMs: 60_000,
    clock: systemClock,
    openLaneNode: async (_, { id, url }) => {
      const reply = views[url] ? { outcome: 'accepted', value: { node: id, ...views[url] } } : { outcome: 'unknown' };
      return { call: async () => reply, close: async () => undefined } as unknown as NodePort;
    },
  };
}

describe('the members of a lane', () => {
  const empty = { admission: 'pristine', cluster: '', config: '' };
  const knows = (version: number, members: string) => ({
    admission: 'admitted',
    cluster: 'c.1',
    incarnation: 'm',
    pending: '',
    runId: 'x',
    admittedRunId: 'x',
    config: `${version}.0 dedup-ms=1 dedup-items=1 max-block=1024 | ${members}`,
  });
  const retired = (view: object) => ({ ...view, admission: 'foreign', cluster: 'retired:c.1' });
  const behind = knows(1, 'r1=m@1 r2=m@2 r3=m@old');
  const moved = knows(3, 'r1=m@4#1.0 r2=m@5#2.0 r3=m@6#3.0');

  test.each<[string, Record<string, object>, string]>([
    ['nobody knows it', { 1: empty, 2: empty }, '1 2 3'],
    ['it has fewer members', { 1: knows(1, 'r1=m@1 r2=m@2'), 3: empty }, '1 2'],
    ['it has more, and those are silent', { 1: knows(1, 'r1=m@1 r2=m@2 r3=m@3 r4=m@4') }, '1 2 3 4'],
    ['the default lane has left a server of it', { 1: behind, 3: empty, old: behind }, '1 2 old'],
    ['it has left every server', { 3: retired(knows(2, 'r1=m@4#1.0 r2=m@5#2.0 r3=m@3')), 4: moved, 6: moved }, '4 5 6'],
  ])('find lane: %s', async (_, views, urls) => {
    const { members } = await findLane(accessTo(views), 'a');
    expect(members.map(({ url }) => url).join(' ')).toBe(urls);
  });

  test('upgrade: the leader is admitting a member → it is refused before any record is raised', async () => {
    const led = { ...knows(1, 'r1=m@1 r2=m@2 r3=m@3'), lock: { owner: 'a/1' }, sequencers: [] };
    const changing = vi.fn();
    const options = {
      ...accessTo({ 1: led, 2: led, 3: { ...led, admission: 'admitting' } }),
      home: 'a',
      otherLanes: async () => [],
      again: seq('status'),
      signal: new AbortController().signal,
      step: vi.fn(),
      confirm: vi.fn(),
      changing,
    } as unknown as UpgradeOptions;
    await expect(upgradeCluster(options)).rejects.toMatchObject({ code: 'ONE_AT_A_TIME', changed: 'nothing' });
    expect(changing).not.toHaveBeenCalled();
  });
});

describe('a change of every lane', () => {
  const noLeader = new SeqError({
    code: 'NO_LEADER',
    exit: EXIT.precondition,
    message: '',
    why: '',
    changed: 'nothing',
    next: [],
  });

  type More = Partial<EveryLaneOptions & { dryRun: boolean; isHomeFirst: boolean }>;

  /** A lane's name says how it fares. Returns what happened, in order; `-` is the default lane. */
  async function story(names: string[], more: More): Promise<string> {
    const told: string[] = [];
    await changeEveryLane({
      access: accessTo({}),
      home: '',
      names,
      leavesLanes: false,
      dryRun: false,
      again: seq('status'),
      step: () => undefined,
      signal: new AbortController().signal,
      wanted: (lane) => !lane.endsWith('unwanted'),
      confirm: async () => void told.push('asked'),
      change: {
        isHomeFirst: more.isHomeFirst === true,
        plan: async ({ lane }) =>
          lane === 'refused' ? Promise.reject(noLeader) : lane.startsWith('done') ? null : { text: '' },
        make: async ({ lane }) => {
          if (lane === 'fails') throw noLeader;
          told.push(lane || '-');
          return { warnings: [] };
        },
      },
      ...more,
    }).catch((error: SeqError) => told.push(error.code));
    return told.join(' ');
  }

  test.each<[string[], More, string]>([
    [['a', 'b'], {}, 'asked a b -'],
    [['a', 'b'], { dryRun: true }, ''],
    [['done', 'b', 'done-unwanted'], {}, 'asked b -'],
    [['a', 'unwanted'], {}, 'asked a'],
    [['a', 'unwanted'], { leavesLanes: true }, 'asked a -'],
    [['refused', 'b'], {}, 'asked b PARTIAL'],
    [['fails', 'b'], {}, 'asked b PARTIAL'],
    [['refused', 'done'], {}, 'NO_LEADER'],
    [['a', 'b'], { isHomeFirst: true }, 'asked - a b'],
    [['a', 'b'], { isHomeFirst: true, home: 'fails' }, 'asked NO_LEADER'],
  ])('every lane: %j %j → %s', async (names, more, expected) => {
    expect(await story(names, more)).toBe(expected);
  });

  test.each([
    { format: 4, admission: 'admitted', expected: 'FORMAT_TOO_LOW' },
    { format: 4, admission: 'restarted', expected: 'asked -' },
    { format: 5, admission: 'admitted', expected: 'asked -' },
  ])('every lane: $admission nodes of level $format → $expected', async ({ format, admission, expected }) => {
    const config = `1.0 dedup-ms=1 dedup-items=1 max-block=1024 format=${format} | r1=m@1 r2=m@2 r3=m@3`;
    const view = { admission, config, cluster: 'c.1', incarnation: 'm', pending: '', runId: 'x', admittedRunId: 'x' };
    expect(await story([], { access: accessTo({ 1: view, 2: view, 3: view }) })).toBe(expected);
  });

  test('every lane: a hundred fail → the rest is not begun', async () => {
    expect(await story([...new Array<string>(100).fill('fails'), 'b'], {})).toBe('asked NO_LEADER');
  });
});

test.each<[string, string, string | null, boolean]>([
  ['1 2 3', 'r1', 'x', true],
  ['x 2 3', 'r2', 'y', false],
  ['x 2 3', 'r1', 'y', true],
  ['1 2 3 x', 'r5', 'y', true],
  ['1 2 x y', 'r1', null, false],
  ['x y z', 'r1', '1', true],
])('within reach: the default lane is on 1 2 3, a lane on %s; %s goes to %s → %s', (urls, id, url, allowed) => {
  const on = (lane: string, at: string) => {
    const members = at.split(' ').map((one, i) => ({ id: `r${i + 1}`, url: one, reply: { outcome: 'unknown' } }));
    return { lane, cluster: 'c.1', members } as FoundLane;
  };
  const check = expect(() => requireWithinReach(on('a', urls), on('', '1 2 3'), { id, url }));
  if (allowed) check.not.toThrow();
  else check.toThrow(expect.objectContaining({ code: 'LANE_OUT_OF_REACH' }));
});

test('lanes held: one node says that two lanes were removed → the one that has keys is not left out', async () => {
  const removed = ['gone', 'keys'].map((name) => ({ name, text: '3 removed aa at=1 by=x' }));
  const nodes = [removed, [], []].map((listed) => {
    return {
      scanLanes: async () => ({ outcome: 'accepted', value: { names: ['keys'], listed } }),
    } as unknown as NodePort;
  });
  expect(await lanesHeld({ nodes, limitMs: 1, clock: systemClock })).toEqual(['keys']);
});

// The election as a table. A row is a story: each line has a time, an event, and the effect that must follow.
import { expect, test } from 'vitest';
import {
  elect,
  NEW_ELECTION,
  whyBackingOff,
  type ElectionEffect,
  type ElectionEvent,
  type ElectionSettings,
} from '../../../../src/core/protocol/election.js';
import type { TermEndCode } from '../../../../src/core/protocol/term-codes.js';

const SETTINGS: ElectionSettings = {
  ttlMs: 3000,
  blockTimeMs: 1000,
  retryMs: 200,
  retryJitterMs: 100,
  recheckMs: 15,
  standbyMs: 40,
  backoffMs: (n) => 400 * n,
};

type Of<T> = Partial<Extract<ElectionEvent, { type: T }>>;
type Event = (now: number) => ElectionEvent;
type Line = [now: number, event: Event, effect: string];

/** A probe of three nodes, of which `free` would vote. */
function probed(free: number, more: Of<'probed'> = {}): Event {
  const votes = Array.from({ length: free }, (_, node) => ({ node, epoch: 6 }));
  const plain = { quorum: 2, ready: true, named: false, turnMs: 0, receiving: false, urgent: false, random: 0 };
  return (now) => ({ type: 'probed', now, votes, ...plain, ...more });
}

function ended(code: TermEndCode, more: Of<'ended'> = {}): Event {
  const plain = { led: false, progressed: false, urgent: false, random: 0 };
  return (now) => ({ type: 'ended', now, end: { code, reason: 'why' }, ...plain, ...more });
}

const allowed: Event = (now) => ({ type: 'allowed', now, ready: true });
const allowedUnready: Event = (now) => ({ type: 'allowed', now, ready: false });
const stop: Event = (now) => ({ type: 'stop', now });

function nodes(text: string): Event {
  return (now) => ({ type: 'nodes', now, nodes: text });
}

function promoted(now: number): Line[] {
  return [
    [now, probed(3), 'queue'],
    [now, allowed, 'promote with 3'],
  ];
}

/** One failed attempt each second. */
function failed(...ends: Event[]): Line[] {
  return ends.flatMap((end, i): Line[] => [...promoted(1000 * i), [1000 * i, end, 'follow in 0']]);
}

function said(effect: ElectionEffect | undefined): string {
  switch (effect?.type) {
    case undefined:
      return '-';
    case 'probe':
      return `probe in ${effect.afterMs}`;
    case 'queue':
      return effect.urgent ? 'queue first' : 'queue';
    case 'promote':
      return `promote with ${effect.votes.length}`;
    case 'follow':
      return `${effect.standby ? 'stand by' : 'follow'} in ${effect.afterMs}`;
  }
}

function play(lines: Line[]): typeof NEW_ELECTION {
  let state = NEW_ELECTION;
  const effects = lines.map(([now, event]) => {
    const step = elect(Object.freeze(state), event(now), SETTINGS);
    state = step.state;
    return `${now} ${said(step.effect)}`;
  });
  expect(effects).toEqual(lines.map(([now, , effect]) => `${now} ${effect}`));
  return state;
}

// prettier-ignore
const STORIES: Record<string, Line[]> = {
  'cordoned → the others get one lease, however often they try and fail': [
    [0,    probed(3, { yieldsAt: 7 }),                'probe in 3000'],
    [1000, probed(0, { yieldsAt: 7 }),                '-'],
    [2000, probed(3, { yieldsAt: 7 }),                'probe in 1000'],
    [3000, probed(3, { yieldsAt: 7 }),                'queue'],
  ],
  'cordoned → a new block renews that lease; no wait if it is named, or nobody else is ready': [
    [0,    probed(3, { yieldsAt: 7 }),                'probe in 3000'],
    [9000, probed(3, { yieldsAt: 8 }),                'probe in 3000'],
    [9001, probed(3, { yieldsAt: 8, named: true }),   'queue first'],
    [9002, probed(3),                                 'queue'],
  ],
  'fewer than a quorum are free, or it is not ready → no attempt': [
    [0,    probed(1),                                 '-'],
    [1,    probed(3, { ready: false }),               '-'],
    [2,    allowed,                                   '-'],
  ],
  'others come first → it waits its turn, counted from the first free probe': [
    [100,  probed(2, { turnMs: 30, random: 0.5 }),    'probe in 31'],
    [120,  probed(2, { turnMs: 30 }),                 'probe in 10'],
    [130,  probed(2, { turnMs: 30 }),                 'queue'],
    [131,  allowed,                                   'promote with 2'],
  ],
  'somebody leads in between → the turn begins again': [
    [100,  probed(3, { turnMs: 30 }),                 'probe in 30'],
    [130,  probed(0, { turnMs: 30 }),                 '-'],
    [500,  probed(3, { turnMs: 30 }),                 'probe in 30'],
  ],
  'the last leader named it → no turn, and first in the queue': [
    [0,    probed(3, { turnMs: 30, named: true }),    'queue first'],
  ],
  'a submission waits → first in the queue, but not before its turn': [
    [0,    probed(3, { turnMs: 30, urgent: true }),   'probe in 30'],
    [30,   probed(3, { turnMs: 30, urgent: true }),   'queue first'],
  ],
  'blocks are still arriving → it waits for them, at most one lease': [
    [0,    probed(3, { receiving: true }),            'probe in 15'],
    [2999, probed(3, { receiving: true }),            'probe in 15'],
    [3000, probed(3, { receiving: true }),            'queue'],
  ],
  'a newer probe while it is queued → the older votes are not used': [
    [0,    probed(3),                                 'queue'],
    [5,    probed(0),                                 '-'],
    [6,    allowed,                                   '-'],
    [7,    probed(3),                                 'queue'],
    [8,    probed(2),                                 'queue'],
    [9,    allowed,                                   'promote with 2'],
  ],
  'no longer ready when its host allows it → no attempt': [
    [0,    probed(3),                                 'queue'],
    [5,    allowedUnready,                            '-'],
    [6,    allowed,                                   '-'],
  ],
  'it holds the lane → no second attempt': [
    ...promoted(0),
    [1,    probed(3),                                 '-'],
    [2,    allowed,                                   '-'],
  ],
  'a lost promotion → a short, random pause': [
    ...promoted(0),
    [10,   ended('PROMOTION_LOST', { random: 0.5 }),  'follow in 0'],
    [10,   probed(3),                                 'probe in 250'],
    [260,  probed(3),                                 'queue'],
  ],
  'a leader fails → the others get a block time': [
    ...promoted(0),
    [10,   ended('LEASE_EXPIRED', { led: true }),     'follow in 0'],
    [10,   probed(3),                                 'probe in 1000'],
  ],
  'it hands the lane over → it stands by, and may take it back soon': [
    ...promoted(0),
    [10,   ended('REQUESTED', { led: true }),         'stand by in 40'],
    [50,   probed(3, { named: true }),                'probe in 160'],
  ],
  'it hands the lane over while a submission waits → it looks for the successor at once': [
    ...promoted(0),
    [10,   ended('REQUESTED', { urgent: true }),      'stand by in 0'],
  ],
  'its chain differs from the nodes → it never tries again': [
    ...promoted(0),
    [10,   ended('CHAIN_MISMATCH'),                   '-'],
    [9000, probed(3),                                 '-'],
  ],
  'it stops while it is queued → no attempt': [
    [0,    probed(3),                                 'queue'],
    [1,    stop,                                      '-'],
    [2,    allowed,                                   '-'],
  ],
  'it stops while it leads → it does not follow again': [
    ...promoted(0),
    [1,    stop,                                      '-'],
    [2,    ended('SIGTERM', { led: true }),           '-'],
  ],
};

test.each(Object.entries(STORIES))('election: %s', (_, lines) => void play(lines));

const lost = ended('PROMOTION_LOST');
const hole = ended('STORE_HOLE');
const damaged = ended('DAMAGED_HEADS');
const changing: Line[] = [
  [2001, nodes('a'), '-'],
  [2002, nodes('b'), '-'],
];

// prettier-ignore
test.each<[string, Line[], string]>([
  ['two lasting failures',           failed(hole, hole),                                                 ''],
  ['three',                          failed(hole, hole, hole),                                           '0.4 s'],
  ['four',                           failed(hole, hole, hole, hole),                                     '0.8 s'],
  ['three lost races',               failed(lost, lost, lost),                                           ''],
  ['another reason in between',      failed(hole, hole, damaged, hole),                                  ''],
  ['the third one committed',        failed(hole, hole, ended('STORE_HOLE', { progressed: true })),      ''],
  ['damage, the nodes stay',         [...failed(damaged, damaged, damaged), changing[0]!, changing[0]!], '0.4 s'],
  ['damage, the nodes change',       [...failed(damaged, damaged, damaged), ...changing],                ''],
  ['a hole, the nodes change',       [...failed(hole, hole, hole), ...changing],                         '0.4 s'],
])('election: back-off after %s', (_, lines, wait) => {
  const state = play(lines);
  const now = lines.at(-1)![0];
  expect(/backing off for (\S+ s)/.exec(whyBackingOff(state, now))?.[1] ?? '').toBe(wait);
  expect(whyBackingOff(state, now + 800)).toBe('');
});

// @module-tag slow
// The model of the roster (roster.ts), and one mutant for each of its rules. SEQ_ROSTER_SEEDS raises the seeds.
import { expect, test } from 'vitest';
import { merged, type Post } from '../../src/core/protocol/roster.js';
import { RULES, runRoster, type Rules } from './roster.js';

const SEEDS = Number(process.env['SEQ_ROSTER_SEEDS'] ?? 1000);
const MUTANT_SEEDS = 20_000;

test(`roster: ${SEEDS} histories → nothing acknowledged is lost or forked, and recoveries happen`, () => {
  const runs = Array.from({ length: SEEDS }, (_, seed) => ({ seed, ...runRoster(seed) }));
  expect(runs.filter(({ violation }) => violation !== '')).toEqual([]);
  expect(runs.filter(({ recoveries }) => recoveries > 0).length).toBeGreaterThan(SEEDS / 4);
});

const joinedAs = (post: Post, joined: boolean): Post => ({
  ...post,
  answer: post.answer && { ...post.answer, joined },
});

const MUTANTS: Record<string, Partial<Rules>> = {
  'a newcomer leads before a member has synced it': { hasJoined: () => true },
  'a first roster forms on nodes that have forgotten': { hasJoined: (own, posts) => RULES.hasJoined(own, posts, true) },
  'a founder does not wait for the stores that it sees': {
    hasJoined: (own, posts, founding) => founding || RULES.hasJoined(own, posts, false),
  },
  'a store leads a generation that it has given up': { mayLead: (own) => RULES.mayLead(own, '', 1) },
  'a newcomer does not learn what was given up': {
    merged: (own, other) => merged(own, { ...other, givenUp: new Map() }),
  },
  'a store answers a call that leaves out one that it knows': {
    answering: (own, call) => RULES.answering(own, { ...call, stores: [...own.roster.stores.keys()] }),
  },
  'a store answers two calls for one generation': {
    answering: (own, call) => RULES.answering({ ...own, round: 0 }, call),
  },
  'newcomers alone recover': {
    answersTo: (call, posts) =>
      RULES.answersTo(
        call,
        posts.map((post) => joinedAs(post, true)),
      ),
  },
  'a newcomer that has joined since its answer vouches for the call': {
    answersTo: (call, posts) =>
      RULES.answersTo(
        call,
        posts.map((post) => joinedAs(post, post.joined)),
      ),
  },
  'a recovery does not wait for every answer': {
    answersTo: (call, posts) => {
      const stores = call.stores.filter((id) => posts.some((post) => post.id === id && post.answer?.call === call.id));
      return RULES.answersTo({ ...call, stores }, posts);
    },
  },
  'another store than the highest recovers': { recovererOf: (_, answers) => [...answers.keys()].sort()[0]! },
  'what a store has given up does not survive its crash': { syncsAnswer: false },
  'a copy of a store speaks for the original': { copyIsNew: false },
  'a recovery from copies keeps the originals on the roster': { replacedByCopies: () => [] },
  'a store that has left comes back as a member': { returnIsJoining: false },
  'a store that the operator did not know comes back as a member': { isMember: ({ joined }) => joined },
  'a member from before the confirmation lets a newcomer join': {
    hasJoined: (own, posts, founding) =>
      RULES.hasJoined(
        own,
        posts.map((post) => ({ ...post, roster: { ...post.roster, confirmed: own.roster.confirmed } })),
        founding,
      ),
  },
  'the blocks of a store that has left are not asked for': { keepsLeast: false },
  'a store follows before it has joined': { followsAsMember: false },
  'a generation is begun twice, on other servers': { recoversOnce: false },
};

test.each(Object.entries(MUTANTS))('roster mutant: %s → found', (_, mutant) => {
  let seed = 0;
  while (seed < MUTANT_SEEDS && runRoster(seed, { ...RULES, ...mutant }).violation === '') seed++;
  expect(seed).toBeLessThan(MUTANT_SEEDS);
});

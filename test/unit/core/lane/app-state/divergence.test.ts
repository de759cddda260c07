// Whose state counts when replicas differ (protocol/divergence.ts), and how the first difference is found in their
// records (lane/app-state/digest-comparison.ts).
import { describe, expect, test } from 'vitest';
import { readStateRecord, writeStateRecord } from '../../../../../src/core/format/heartbeat/state-record.js';
import { DigestComparison } from '../../../../../src/core/lane/app-state/digest-comparison.js';
import { DigestTrail } from '../../../../../src/core/lane/app-state/digest-trail.js';
import {
  judgeState,
  type Dispute,
  type Replica,
  type StateStanding,
} from '../../../../../src/core/protocol/divergence.js';

const HEIGHT = 10;
const IDS = ['a', 'b', 'c', 'd', 'e'];
const STANDINGS: Record<string, StateStanding> = { O: 'outvoted', U: 'undecided', L: 'leading', T: 'trusted' };
const voteOf = (id: string, print: string) => ({ id, print, digest: print });
const disputeOf = (standing: string, votes: string): Dispute => ({
  height: HEIGHT,
  standing: STANDINGS[standing]!,
  votes: [...votes].flatMap((print, i) => (print === '-' ? [] : voteOf(IDS[i]!, print))),
});

/** x, y, z: its digest. ?: it has not reached the block. ^: its child was opened above the block. -: it has gone. */
function replicasOf(digests: string, disputes: Record<string, Dispute>): Replica[] {
  return [...digests].flatMap((digest, i) => {
    const id = IDS[i]!;
    const votes = new Map(digest === '?' ? [] : [[HEIGHT, digest === '^' ? null : voteOf(id, digest)] as const]);
    const openedAt = digest === '^' ? HEIGHT + 5 : 0;
    return digest === '-' ? [] : { id, openedAt, votes, dispute: disputes[id] ?? null, agreesAt: 0 };
  });
}

/** One letter for each replica; `.` where nothing speaks against it. Replica a has led last. */
function standings(digests: string, disputes: Record<string, Dispute> = {}, agree = ''): string {
  const replicas = replicasOf(digests, disputes);
  return IDS.slice(0, digests.length)
    .map((id) => {
      const self = replicas.find((one) => one.id === id);
      if (self === undefined) return '-';
      const agreesAt = (other: string): number => (agree.includes(id) && agree.includes(other) ? HEIGHT + 9 : 0);
      const peers = replicas.filter((one) => one !== self).map((one) => ({ ...one, agreesAt: agreesAt(one.id) }));
      const dispute = judgeState({ self, peers, heights: [HEIGHT], ledLast: id === 'a' });
      return dispute === null ? '.' : dispute.standing[0]!.toUpperCase();
    })
    .join('');
}

describe('divergence: the rule', () => {
  // prettier-ignore
  test.each([
    ['x',     '.'],
    ['xxx',   '...'],
    ['xxy',   '..O'],
    ['yxx',   'O..'],
    ['xy',    'LU'],
    ['xyz',   'LUU'],
    ['xxyy',  'LUUU'],
    ['xxyz',  'LUUU'],
    ['xxxyy', '...OO'],
    ['xyzzz', 'OO...'],
    ['xy?',   'LU.'],
    ['xxy??', 'LUU..'],
    ['xxxy?', '...O.'],
    ['xy^',   'LU.'],
    ['xxy^^', '..O..'],
    ['x??',   '...'],
  ])('digests %s → %s', (digests, expected) => expect(standings(digests)).toBe(expected));

  const tie = { a: disputeOf('L', 'xy'), b: disputeOf('U', 'xy') };
  const lost = { c: disputeOf('O', 'xxy') };
  const trusted = { ...tie, b: disputeOf('T', 'xy') };
  // prettier-ignore
  test.each<[string, string, Record<string, Dispute>, string, string]>([
    ['the leader of a tie has died',                 '-y',   tie,     '',   '-U'],
    ['a tie outlives a restart above the block',     '^^',   tie,     '',   'LU'],
    ['a rebuilt replica agrees',                     'xx',   tie,     '',   '..'],
    ['both are rebuilt',                             'zz',   tie,     '',   '..'],
    ['a state that was copied agrees later',         'x^',   tie,     'ab', '..'],
    ['agreeing later without a new state',           'xy',   tie,     'ab', 'LU'],
    ['a third replica votes with the leader',        'xyx',  tie,     '',   '.O.'],
    ['a third replica votes against the leader',     'xyy',  tie,     '',   'O..'],
    ['an operator trusts the follower',              'xy',   trusted, '',   'OT'],
    ['an operator trusts it after the leader died',  '-y',   trusted, '',   '-T'],
    ['a majority counts for more than an operator',  'xyx',  trusted, '',   '.O.'],
    ['an operator trusts both',                      'xy',   { a: disputeOf('T', 'xy'), b: trusted.b }, '', 'LU'],
    ['the majority has died',                        '--y',  lost,    '',   '--O'],
    ['half of the majority has died',                'x-y',  lost,    '',   '.-O'],
    ['newcomers do not undo a verdict',              'xxy??', lost,   '',   '..O..'],
    ['an outvoted replica restarts with its state',  'xx^',  lost,    '',   '..O'],
    ['an outvoted replica is rebuilt',               'xxx',  lost,    '',   '...'],
    ['it is rebuilt, and is wrong in another way',   'xxz',  lost,    '',   '..O'],
    ['it is rebuilt from a later snapshot',          'xx^',  lost,    'abc', '...'],
    ['the majority was wrong, and is rebuilt',       'yyy',  lost,    '',   '...'],
    ['two with one bug do not clear each other',     'xxx^^', { d: disputeOf('O', 'xxxyy'), e: disputeOf('O', 'xxxyy') }, 'de', '...OO'],
  ])('%s', (_, digests, disputes, agree, expected) => expect(standings(digests, disputes, agree)).toBe(expected));
});

describe('divergence: the search', () => {
  function replica(id: string, to: number, digestAt: (height: number) => string | undefined): DigestComparison {
    const trail = new DigestTrail(id, 0, 16_384);
    for (let height = 1; height <= to; height++) trail.add(height, digestAt(height), height);
    return new DigestComparison(id, trail);
  }

  /** Exchanges records until they no longer change. */
  function settle(a: DigestComparison, b: DigestComparison): Dispute | null {
    const disputes: (Dispute | null)[] = [null, null];
    const recordOf = (i: number) => writeStateRecord([a, b][i]!.record(disputes[i]!, 50));
    for (let before = ''; before !== recordOf(0) + recordOf(1);) {
      before = recordOf(0) + recordOf(1);
      for (const [i, one] of [a, b].entries()) {
        one.take(new Map([['ba'[i]!, readStateRecord(recordOf(1 - i))!]]));
        disputes[i] = one.evaluateDispute(disputes[i]!, false);
      }
    }
    expect(disputes[0]).toEqual(disputes[1]);
    return disputes[0]!;
  }

  test.each([1, 2, 3977, 4990, 5000])(
    'the states differ from block %i of 5000 → it is named, with both digests',
    (at) => {
      const good = replica('a', 5300, (height) => `good ${height}`);
      const bad = replica('b', 5000, (height) => `${height < at ? 'good' : 'bad'} ${height}`);
      const votes = [{ digest: `good ${at}` }, { digest: `bad ${at}` }];
      expect(settle(good, bad)).toMatchObject({ height: at, votes });
    },
  );

  test('they differ at one block only → it is named', () => {
    const bad = replica('b', 100, (height) => (height === 90 ? 'bad' : `${height}`));
    expect(settle(replica('a', 100, String), bad)?.height).toBe(90);
  });

  test('each gives digests for other blocks → no difference', () => {
    const every = (step: number) => (height: number) => (height % step === 0 ? `${height}` : undefined);
    expect(settle(replica('a', 100, every(2)), replica('b', 100, every(3)))).toBeNull();
  });

  test.each(['', '[]', '{"format":2}', '{"format":1,"life":"x","openedAt":0,"prints":[[1,7]],"asks":[],"digests":[]}'])(
    'the record %j → reads as absent',
    (text) => expect(readStateRecord(text)).toBeUndefined(),
  );
});

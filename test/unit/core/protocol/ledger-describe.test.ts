import { describe, expect, test } from 'vitest';
import { describeReplies, describeVerdict, listed } from '../../../../src/core/protocol/describe.js';
import { readLedger, type NodeLedger } from '../../../../src/core/protocol/ledger.js';

const A = 'a'.repeat(64);
const B = 'b'.repeat(64);
const facts = { head: 9, headEpoch: 1, headHash: 'p', floor: 8, floorHash: 'o' };
const below = { height: 9, epoch: 1, hash: 'p', parent: 'o' };
const silent = (id: string): NodeLedger => ({ id, answered: false });
const bare = (id: string): NodeLedger => ({ id, answered: true, admitted: true, facts, entries: [below], damaged: [] });
const with_ = (id: string, hash: string, epoch: number, admitted = true): NodeLedger => ({
  id,
  answered: true,
  admitted,
  facts: { ...facts, head: 10, headHash: hash, headEpoch: epoch },
  entries: [below, { height: 10, epoch, hash, parent: 'p' }],
  damaged: [],
});
const bad = (id: string): NodeLedger => ({
  id,
  answered: true,
  admitted: true,
  facts: { ...facts, head: 10 },
  entries: [below],
  damaged: [{ id: '10-1', height: 10, why: 'its hash is wrong' }],
});

describe('describe: one height', () => {
  test.each<[string, NodeLedger[], string]>([
    [
      'all',
      [with_('r1', A, 1), with_('r2', A, 1), with_('r3', A, 1)],
      'height 10: aaaaaaaa is committed and on 3 of 3 nodes',
    ],
    [
      'one silent',
      [with_('r1', A, 1), silent('r2'), with_('r3', A, 1)],
      'height 10: aaaaaaaa is committed and on 2 of 3 nodes; it is unknown which block r2 accepted',
    ],
    [
      'one lacks',
      [with_('r1', A, 1), with_('r2', A, 1), bare('r3')],
      'height 10: aaaaaaaa is committed and on 2 of 3 nodes; r3 lacks it',
    ],
    [
      'orphan',
      [with_('r1', A, 1), with_('r2', A, 1), with_('r3', B, 2)],
      'height 10: aaaaaaaa is committed and on 2 of 3 nodes; r3 holds the orphan block bbbbbbbb from epoch 2',
    ],
    [
      'not admitted',
      [with_('r1', A, 1), with_('r2', A, 1), with_('r3', A, 1, false)],
      'height 10: aaaaaaaa is committed and on 2 of 3 nodes; r3 is not admitted',
    ],
    [
      'pending',
      [with_('r1', A, 1), bare('r2'), bare('r3')],
      'height 10: aaaaaaaa is uncommitted (on 1 of 3 nodes in epoch 1, quorum is 2); r2 and r3 lack it',
    ],
    [
      'pending, open',
      [with_('r1', A, 1), bare('r2'), silent('r3')],
      'height 10: aaaaaaaa is not known to be committed (on 1 of 3 nodes in epoch 1, quorum is 2); r2 lacks it; ' +
        'it is unknown which block r3 accepted',
    ],
    [
      'two epochs',
      [with_('r1', A, 1), with_('r2', A, 2), bare('r3')],
      'height 10: aaaaaaaa is not known to be committed (on 1 of 3 nodes in epoch 2, quorum is 2); copies from different epochs ' +
        '(1, 2) do not count together; r3 lacks it',
    ],
    [
      'silence',
      [silent('r1'), silent('r2'), bare('r3')],
      'height 10: unknown, because too few admitted nodes responded; it is unknown which block r1 and r2 accepted',
    ],
    [
      'conflict',
      [with_('r1', A, 1), with_('r2', B, 1), bare('r3')],
      'height 10: CONFLICT, epoch 1 has two blocks: aaaaaaaa and bbbbbbbb',
    ],
    [
      'damage',
      [with_('r1', A, 1), bad('r2'), bare('r3')],
      'height 10: damaged, and too few valid copies remain to show which block is committed; r3 lacks it; r2 is ' +
        'damaged there (its hash is wrong)',
    ],
    ['nothing', [bare('r1'), bare('r2'), bare('r3')], 'height 10: no block'],
  ])('describe: %s', (_name, nodes, sentence) => {
    expect(describeVerdict(readLedger(nodes, nodes.length, { from: 10, to: 10 })[0]!)).toBe(sentence);
  });
});

describe('describe: tallies and replies', () => {
  test('describe: replies → every node that did not accept in its own words, with step and limit', () => {
    const sentence = describeReplies(
      [
        { node: 'r1', reply: { outcome: 'accepted', incarnation: 'i', value: {} } },
        { node: 'r2', reply: { outcome: 'refused', reason: 'LOCK_HELD', detail: { holder: 'seq-b/1', pttlMs: 40 } } },
        { node: 'r3', reply: { outcome: 'unknown', step: 'connect', cause: 'ECONNREFUSED', limitMs: 100 } },
      ],
      4,
    );
    expect(sentence).toBe(
      '1 of 4 accepted, and the quorum is 3; r2: LOCK_HELD by seq-b/1 for 40 ms; ' +
        'r3: connection failed: ECONNREFUSED; 1 was not asked',
    );
  });
  test('describe: lists', () => {
    expect([listed([]), listed(['a']), listed(['a', 'b']), listed(['a', 'b', 'c'])]).toEqual([
      '',
      'a',
      'a and b',
      'a, b and c',
    ]);
  });
});

// The leader's answers in the words of the releases, and that no reason for people changes what an answer is.
import { expect, test } from 'vitest';
import {
  answerText,
  isRefusal,
  readAnswer,
  type LeaderAnswer,
} from '../../../../src/core/format/node-records/leader-answer.js';

const RELEASED: [string, LeaderAnswer, boolean][] = [
  ['taken', { is: 'taken' }, false],
  ['taken, and waits: r2 has not noted it', { is: 'taken', waits: 'r2 has not noted it' }, false],
  ['done', { is: 'done' }, false],
  ['done: r1, r3 in order', { is: 'done', inOrder: ['r1', 'r3'] }, false],
  ['partly: r1 in order; r2: not there yet', { is: 'partly', inOrder: ['r1'], why: 'r2: not there yet' }, false],
  ['partly: no node in order; r2: OOM; r3: OOM', { is: 'partly', inOrder: [], why: 'r2: OOM; r3: OOM' }, false],
  ['refused: try again', { is: 'refused', why: 'try again' }, true],
  ['refused: a repair asked for by ann@host is under way', { is: 'busy', by: 'ann@host' }, true],
  ['reached: 0a1b', { is: 'reached', server: '0a1b' }, false],
  ['no answer at connect: ECONNREFUSED', { is: 'failed', why: 'no answer at connect: ECONNREFUSED' }, false],
];

test.each(RELEASED)('leader answer: "%s" → read and written as released', (text, answer, refusal) => {
  expect(readAnswer(text)).toEqual(answer);
  expect(answerText(answer)).toBe(text);
  expect(isRefusal(answer)).toBe(refusal);
});

test.each([...RELEASED.map(([text]) => text), 'a change is under way', 'r9 in order; r8', 'two\nlines', ''])(
  'leader answer: its reason is "%s" → it stays what it is',
  (why) => {
    for (const answer of [
      { is: 'taken', waits: why },
      { is: 'partly', inOrder: ['r1'], why },
      { is: 'refused', why },
    ] as const)
      expect(readAnswer(answerText(answer))).toEqual(answer);
    expect(readAnswer(answerText({ is: 'failed', why })).is).toBe('failed');
  },
);

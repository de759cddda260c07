// @module-tag slow
// The Node.js kit serves its other lanes between the steps of a slow snapshot.
import { expect, test } from 'vitest';
import { kitProgram, talk } from '../../support/children/kit.js';
import { newHome } from '../../support/spawn-seq.js';

/** `save` takes long enough for a pause, if the state has the word "slow". */
const program = (load = 'new Set(saved)') =>
  kitProgram(
    'js',
    `serve({
      initial: () => ({ words: new Set() }),
      apply(state, { text }) {
        if (text === 'throw') throw new Error('thrown');
        if (text === 'reject') Promise.reject(new Error('rejected'));
        state.words.add(text);
      },
      query: ({ words }) => [...words],
      save({ words }) {
        if (words.has('slow')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
        if (words.has('forgetful')) Promise.reject(new Error('rejected'));
        return [...words];
      },
      load: (saved) => ({ words: ${load} }),
    });`,
  );
const open = (lane: string, snapshot?: object) => ({ type: 'open', lane, snapshot });
const block = (lane: string, height: number, ...texts: string[]) => {
  return { type: 'committed', lane, height, timestamp: height, items: texts.map((text) => ({ data: btoa(text) })) };
};
const snapshot = (lane: string, path = newHome()) => ({ type: 'snapshot', lane, height: 1, path, mayFail: true });

test.each([
  {
    name: 'blocks of both lanes',
    then: [block('a', 2, 'late'), block('b', 1, 'x'), block('b', 2, 'y')],
    replies: ['ack b', 'ack b', 'snapshotted a', 'ack a'],
  },
  {
    name: 'a second snapshot',
    then: [snapshot('b'), block('b', 1, 'x'), open('c')],
    replies: ['opened c', 'snapshotted a', 'snapshotted b', 'ack b'],
  },
  { name: 'a block that throws', then: [block('b', 1, 'throw')], replies: ['failed b', 'snapshotted a'] },
  { name: 'a block that leaves a rejection', then: [block('b', 1, 'reject')], replies: ['failed b', 'snapshotted a'] },
  {
    name: 'a block, and "save" leaves a rejection',
    words: ['forgetful'],
    then: [block('b', 1, 'x')],
    replies: ['ack b', 'snapshot-failed a'],
  },
  {
    name: 'a block, and "load" loses a word',
    load: 'new Set()',
    then: [block('b', 1, 'x')],
    replies: ['ack b', 'snapshot-failed a'],
  },
  {
    name: 'a new session of its lane',
    then: [{ type: 'close', lane: 'a' }, open('a'), block('b', 1, 'x')],
    replies: ['ack b', 'snapshotted a', 'opened a'],
  },
])('a slow snapshot is followed by $name → $replies', async ({ words = [], load, then, replies }) => {
  const before = [open('a'), open('b'), block('a', 1, 'slow', ...words)];
  const said = await talk(program(load), [...before, snapshot('a'), ...then]);
  expect(said.replies.slice(1 + before.length).map(({ type, lane }) => `${type} ${lane}`)).toEqual(replies);
  expect(said.code).toBe(0);
});

test('a block of the same lane arrives during a pause → the snapshot does not contain it', async () => {
  const path = newHome();
  const saving = [open('a'), open('b'), block('a', 1, 'slow'), snapshot('a', path), block('a', 2, 'late')];
  const loading = [{ type: 'close', lane: 'a' }, open('a', { height: 1, path })];
  const query = { type: 'query', lane: 'a', id: 1, query: null };
  const { replies } = await talk(program(), [...saving, block('b', 1, 'x'), ...loading, query]);
  expect(replies.at(-1)).toMatchObject({ type: 'answer', answer: ['slow'] });
});

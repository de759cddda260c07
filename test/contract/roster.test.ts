// `post_roster` on the in-memory node of the simulator and on a real redis-server: both must answer alike.
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { NodePort } from '../../src/core/ports/ports.js';
import type { NodeCall } from '../../src/core/protocol/types.js';
import { LIMIT_MS } from './plain.js';
import { memorySubject, redisSubject, type Subject } from './subject.js';

type PostRoster = Extract<NodeCall, { script: 'post_roster' }>;

const READ: PostRoster = { script: 'post_roster', id: '', digest: '', text: '', known: [], drop: [], founds: '' };
const post = (id: string, digest: string, text: string, more: Partial<PostRoster> = {}): PostRoster => ({
  ...READ,
  id,
  digest,
  text,
  ...more,
});

const TRANSCRIPTS: [name: string, rows: [PostRoster, string][]][] = [
  [
    'each store has one post, and a known one comes without its text',
    [
      [READ, ''],
      [post('a', '01', 'one'), 'a:01:one'],
      [post('b', '02', 'two'), 'a:01:one b:02:two'],
      [post('a', '03', 'three', { known: ['01', '02'] }), 'a:03:three b:02:'],
      [{ ...READ, known: ['03'] }, 'a:03: b:02:two'],
    ],
  ],
  [
    'a renewal neither makes a post nor replaces a later one',
    [
      [post('a', '01', ''), ''],
      [post('a', '02', 'two'), 'a:02:two'],
      [post('a', '01', ''), 'a:02:two'],
      [post('a', '02', ''), 'a:02:two'],
    ],
  ],
  [
    'only a call that writes drops posts',
    [
      [post('a', '01', 'one'), 'a:01:one'],
      [{ ...READ, drop: ['a'] }, 'a:01:one'],
      [post('b', '02', '', { drop: ['a'] }), 'a:01:one'],
      [post('b', '02', 'two', { drop: ['a', 'x'] }), 'b:02:two'],
    ],
  ],
  [
    'a bad id or digest is refused, and nothing is written',
    [
      [post('a@', '01', 'one', { founds: 'c1' }), 'BAD_ARGUMENT id'],
      [post('a', 'zz', 'one'), 'BAD_ARGUMENT digest'],
      [post('a', '', 'one'), 'BAD_ARGUMENT digest'],
      [READ, ''],
    ],
  ],
];

describe.each(['memory', 'redis'])('contract: post_roster on %s', (kind) => {
  let subject: Subject;
  let node: NodePort;
  beforeAll(async () => {
    subject = kind === 'memory' ? memorySubject() : await redisSubject('always');
    node = subject.port();
  });
  afterAll(() => subject.close());
  beforeEach(() => subject.interfere('wipe'));

  /** Without ages, which differ between the two. */
  async function said(call: PostRoster, port = node): Promise<string> {
    const reply = await port.call(call, LIMIT_MS);
    if (reply.outcome === 'unknown') return reply.cause;
    if (reply.outcome === 'refused') return `${reply.reason} ${reply.detail.why}`;
    const { founding, posts } = reply.value;
    const shown = posts.map(({ id, digest, text }) => `${id}:${digest}:${text}`).sort();
    return [...(founding === '' ? [] : [`founds ${founding}`]), ...shown].join(' ');
  }

  test.each(TRANSCRIPTS)('%s', async (_, rows) => {
    const answers: string[] = [];
    for (const [call] of rows) answers.push(await said(call));
    expect(answers).toEqual(rows.map(([, answer]) => answer));
  });

  test('a node of another generation, and one that is not admitted, carry posts', async () => {
    await node.call({ script: 'bootstrap_prepare', nonce: 'boot' }, LIMIT_MS);
    await node.call({ script: 'bootstrap_commit', nonce: 'boot' }, LIMIT_MS);
    expect(await said(post('a', '01', 'one'), subject.port('r1', { cluster: 'c1.2', lane: '' }))).toBe('a:01:one');
    await subject.interfere('restart');
    expect(await said(post('a', '02', 'two'))).toBe('a:02:two');
  });

  test('a first roster is allowed only while the server process lives', async () => {
    expect(await said(post('a', '01', 'one', { founds: 'c1' }))).toBe('founds c1 a:01:one');
    expect(await said(READ)).toBe('founds c1 a:01:one');
    await subject.restartProcess();
    await expect.poll(() => said(READ), { timeout: 60_000 }).toBe('a:01:one');
  });
});

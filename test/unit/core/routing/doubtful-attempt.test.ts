// After an attempt that may have been accepted, a follower, a relay and a new leader trust the same answers.
import { expect, test } from 'vitest';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { ERROR_CODES } from '../../../../src/core/errors/error-codes.js';
import type { HttpAnswer } from '../../../../src/core/net/http-answer.js';
import type { Clock, SequencerApi, SubmitOutcome } from '../../../../src/core/ports/ports.js';
import { failureFrom } from '../../../../src/core/routing/envelope.js';
import { relayRequest } from '../../../../src/core/routing/relay-routing.js';
import { routeSubmission } from '../../../../src/core/routing/submission-routing.js';

const LOST: HttpAnswer = { outcome: 'unknown', why: 'the connection was reset' };
const PASSED = 'passed on';
const UNKNOWN = 'OUTCOME_UNKNOWN';
const TRUSTED = ['ITEM_REFUSED', 'ITEM_SET_ASIDE', 'KEY_CONFLICT'];

/** Each word is a line: `ok`, `beyond-window` or a code. */
function answerOf(status: number, words: string[]): HttpAnswer {
  const lines = words.map((word) => {
    const error = { code: word, message: '', why: '', retryable: false };
    if (word === 'ok') return { height: 1, index: 0, epoch: 1 };
    return { error: word === 'beyond-window' ? { ...error, code: UNKNOWN, dedupWindowMs: 1 } : error };
  });
  const body = Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  return { outcome: 'answered', status, headers: { 'seq-id': 'a' }, body };
}

/** The last answer repeats. Every wait ends at once, and moves the clock. */
function script(answers: HttpAnswer[]) {
  let now = 0;
  let sent = 0;
  const after: Clock['after'] = (ms, run) => {
    const timer = setImmediate(() => {
      now += ms;
      run();
    });
    return () => clearImmediate(timer);
  };
  const send = () => Promise.resolve(answers[sent++] ?? answers.at(-1)!);
  return { clock: { ...systemClock, now: () => now, after }, send, hasSent: () => sent > 0 };
}

const endOf = (routed: Promise<unknown>): Promise<string> =>
  routed.then(
    () => PASSED,
    (error) => failureFrom(error).code,
  );

function throughRelay(items: number, answers: HttpAnswer[]): Promise<string> {
  const { clock, send } = script(answers);
  const request = { selfId: 'b', lane: 'm', submission: { items, isKeyed: true }, holdMs: 100, send };
  return endOf(relayRequest({ ...request, targets: () => [{ id: 'a', url: 'a' }], isAbandoned: () => false }, clock));
}

/** With `own`, the follower becomes the leader after its first attempt, and gives these outcomes. */
function throughFollower(count: number, answers: HttpAnswer[], own?: SubmitOutcome[]): Promise<string> {
  const { clock, send, hasSent } = script(answers);
  const api = {
    status: () => ({ id: 'b', role: own && hasSent() ? 'leader' : 'follower', leader: { id: 'a', url: 'a' } }),
    onLeadership: () => () => undefined,
    submitInOrder: () => Promise.resolve(own),
  } as unknown as SequencerApi;
  const items = Array.from({ length: count }, (_, at) => ({ key: `k${at}`, data: Buffer.alloc(0) }));
  const caller = { isDisconnected: false, onDisconnect: () => () => undefined };
  return endOf(
    routeSubmission(
      { items, body: Buffer.alloc(0), order: undefined, headers: {}, firstSentAt: undefined, hopped: false, caller },
      { api, clock, leaders: { forward: send } as never, submitMs: 1000, holdMs: 100 },
    ),
  );
}

const throughBoth = (items: number, answers: HttpAnswer[]): Promise<string[]> =>
  Promise.all([throughRelay(items, answers), throughFollower(items, answers)]);

test.each([
  [200, 'ok ok', PASSED],
  [207, 'ok KEY_CONFLICT', PASSED],
  [207, 'ok OUTCOME_UNKNOWN', PASSED],
  [422, 'ITEM_REFUSED ITEM_SET_ASIDE', PASSED],
  [504, 'beyond-window', PASSED],
  [503, 'BUSY', UNKNOWN],
  [503, 'LANE_FROZEN', UNKNOWN],
  [404, 'LANE_REMOVED', UNKNOWN],
  [413, 'ITEM_TOO_LARGE', UNKNOWN],
  [207, 'ok BUSY ok', UNKNOWN],
  [207, 'ok A_NEW_CODE', UNKNOWN],
  [409, 'KEY_CONFLICT A_NEW_CODE', UNKNOWN],
  [422, 'A_NEW_CODE', UNKNOWN],
])('%i with %s → after a lost answer: %s; at the first attempt: passed on', async (status, lines, expected) => {
  const words = lines.split(' ');
  const answer = answerOf(status, words);
  expect(await throughBoth(words.length, [LOST, answer])).toEqual([expected, expected]);
  expect(await throughBoth(words.length, [answer])).toEqual([PASSED, PASSED]);
});

test.each([401, 409, 422, 500, 503])('%i after a lost answer → only the listed codes are passed on', async (status) => {
  for (const code of [...Object.keys(ERROR_CODES), 'A_NEW_CODE']) {
    if (code === UNKNOWN || TRUSTED.includes(code)) continue;
    expect(await throughBoth(1, [LOST, answerOf(status, [code])]), code).toEqual([UNKNOWN, UNKNOWN]);
  }
});

test.each([
  ['key-conflict', PASSED],
  ['by-producer', PASSED],
  ['set-aside', PASSED],
  ['busy', UNKNOWN],
  ['frozen', UNKNOWN],
  ['too-large', UNKNOWN],
] as const)('the follower leads after a lost answer, and refuses with %s → %s', async (reason, expected) => {
  expect(await throughFollower(1, [LOST], [{ outcome: 'refused', reason, why: '' }])).toBe(expected);
});

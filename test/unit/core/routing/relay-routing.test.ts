// When does a relay try the next process, and what may it then claim about a submission?
import { expect, test } from 'vitest';
import type { HttpAnswer } from '../../../../src/core/net/http-answer.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { failureFrom } from '../../../../src/core/routing/envelope.js';
import { relayRequest } from '../../../../src/core/routing/relay-routing.js';

/** `ok`, `not-sent`, `unknown`, `STATUS:CODE`, or the bare status of a proxy. */
function toAnswer(word: string, id: string): HttpAnswer {
  if (word === 'not-sent' || word === 'unknown') return { outcome: word, why: word };
  const [status, code] = word === 'ok' ? ['200', ''] : word.split(':');
  const json = code ? { error: { code, message: '', why: '', retryable: true } } : { height: 1 };
  const [headers, text] = code === undefined ? [{}, 'a proxy'] : [{ 'seq-id': id }, JSON.stringify(json)];
  return { outcome: 'answered', status: Number(status), headers, body: Buffer.from(text) };
}

test.each([
  // The last reply repeats. An upper-case target got a new connection.
  ['keyless', 'ok', 'A', '200'],
  ['keyless', 'not-sent ok', 'AB', '200'],
  ['keyless', '404:LANE_NOT_FOUND 307:LANE_MOVED ok', 'ABA', '200'],
  ['keyless', '404 ok', 'AB', '200'],
  ['keyless', 'unknown', 'A', 'OUTCOME_UNKNOWN'],
  ['keyless', '502', 'A', 'OUTCOME_UNKNOWN'],
  ['keyless', '200', 'A', 'OUTCOME_UNKNOWN'],
  ['keyless', '504:OUTCOME_UNKNOWN', 'A', 'OUTCOME_UNKNOWN'],
  ['keyless', 'not-sent', 'ABAB', 'NO_LEADER'],
  ['keyed', 'unknown ok', 'aA', '200 repeated'],
  ['keyed', '504:OUTCOME_UNKNOWN ok', 'ab', '200 repeated'],
  ['keyed', 'unknown not-sent', 'aAbab', 'OUTCOME_UNKNOWN'],
  ['keyed', 'unknown 503:BUSY', 'aA', 'OUTCOME_UNKNOWN'],
  ['keyed', 'unknown 404:LANE_REMOVED', 'aA', 'OUTCOME_UNKNOWN'],
  ['keyed', '503:BUSY', 'a', '503'],
  ['keyed', '409:KEY_CONFLICT', 'a', '409'],
  ['keyed', '404:LANE_NOT_FOUND', 'abab', 'NO_LEADER'],
  ['keyed', '401:TOKEN_NEEDED', 'ab', 'FORWARD_DENIED'],
  ['keyed', '503:NO_LEADER 401:TOKEN_NEEDED ok', 'aba', '200'],
  ['read', 'unknown', 'aAbaAb', 'NO_LEADER'],
  ['read', '200 ok', 'ab', '200'],
  ['read', '503:NOT_CONFIRMED ok', 'ab', '200'],
  ['read', '404:BLOCK_TRIMMED', 'ab', '404'],
  ['read', '422:QUERY_FAILED', 'a', '422'],
  ['removed', '404:LANE_REMOVED ok', 'ab', '200'],
  ['removed', '404:LANE_REMOVED', 'ab', '404'],
  ['removed', '503:STATE_NOT_READY 404:LANE_REMOVED', 'ab', '503'],
  ['removed', 'not-sent 404:LANE_REMOVED', 'ab', 'NO_LEADER'],
])('relay: a %s request meets %s → sent to %s, and ends with %s', async (kind, script, sent, expected) => {
  const replies = script.split(' ');
  let now = 0;
  let tried = '';
  const after = (ms: number, run: () => void) => {
    now += ms;
    run();
    return () => undefined;
  };
  const outcome = await relayRequest(
    {
      selfId: 'relay',
      lane: 'm-1',
      submission: kind.startsWith('key') ? { items: 1, isKeyed: kind === 'keyed' } : undefined,
      isRemoved: kind === 'removed',
      holdMs: kind === 'removed' ? 0 : 1,
      targets: () => ['a', 'b'].map((id) => ({ id, url: id })),
      isAbandoned: () => false,
      async send({ id }, isPooled) {
        tried += isPooled ? id : id.toUpperCase();
        return toAnswer(replies[tried.length - 1] ?? replies.at(-1)!, id);
      },
    },
    { ...systemClock, now: () => now, after },
  ).then(
    ({ answer, isRepeated }) => `${answer.status}${isRepeated ? ' repeated' : ''}`,
    (error: unknown) => failureFrom(error).code,
  );
  expect([tried, outcome]).toEqual([sent, expected]);
});

test.each([
  [undefined, [undefined, undefined, 10, 10]],
  [-500, [-500, -500, -500, -500]],
])('relay: first sent at %s → attempts state %j, until the key may be forgotten', async (firstSentAt, expected) => {
  const error = { code: 'OUTCOME_UNKNOWN', message: '', why: '', retryable: false, dedupWindowMs: 5 };
  const body = Buffer.from(`${JSON.stringify({ error })}\n`.repeat(2));
  const replies = ['not-sent', 'unknown', 'unknown'].map((word) => toAnswer(word, ''));
  const stated: (number | undefined)[] = [];
  const { answer } = await relayRequest(
    {
      selfId: 'relay',
      lane: 'm-1',
      submission: { items: 2, isKeyed: true, firstSentAt },
      holdMs: 0,
      targets: () => [...'abcde'].map((id) => ({ id, url: id })),
      isAbandoned: () => false,
      async send(_target, _isPooled, sentAt) {
        stated.push(sentAt);
        return replies.shift() ?? { outcome: 'answered', status: 504, headers: {}, body };
      },
    },
    { ...systemClock, now: () => 10 * stated.length },
  );
  expect([stated, answer.body]).toEqual([expected, body]);
});

// A text that exceeds a limit further inside is refused where it is given. test/scenarios/change/freeze.test.ts has the
// reasons, which are cut.
import { validateHeaderValue } from 'node:http';
import { expect, test } from 'vitest';
import { sequencerUrl } from '../../../../src/cli/support/flags/sequencer-url.js';
import { wantedItem } from '../../../../src/cli/submit/wanted-item.js';
import { SequencerClient } from '../../../../src/client/client.js';
import { checkAdvertised } from '../../../../src/adapters/http-server/listener/advertised-url.js';
import { requireRecordable } from '../../../../src/core/change/operator-change.js';
import { parseCondition } from '../../../../src/core/inspect/report/wait.js';

const x = (length: number): string => 'x'.repeat(length);
const urlOf = (length: number, base = 'http://127.0.0.1:1/'): string => base + x(length - base.length);

test.each<[string, number, (length: number) => unknown, string]>([
  ['--http', 8000, (length) => sequencerUrl(urlOf(length), { tls: {} }), 'USAGE'],
  ['--advertise', 8000, (length) => checkAdvertised(urlOf(length)), 'HTTP_ADDRESS'],
  ["the client's URL", 8000, (length) => new SequencerClient({ urls: [urlOf(length)] }).close(), 'USAGE'],
  [
    "the client's token",
    16_000,
    (length) => new SequencerClient({ urls: [urlOf(20)], token: x(length) }).close(),
    'USAGE',
  ],
  ['the key of trace', 256, (length) => wantedItem(x(length), undefined), 'USAGE'],
  [
    "a member's address",
    512,
    (length) => requireRecordable({ id: 'r1', url: urlOf(length, 'unix:/') }),
    'BAD_NODE_URL',
  ],
])('%s → at most %d characters', (_name, max, give, code) => {
  expect(() => give(max)).not.toThrow();
  expect(() => give(max + 1)).toThrow(expect.objectContaining({ code }));
});

test.each(['unix:/a b', 'unix:/a|b', 'unix:/a#1.0'])("a member's address %s → refused", (url) =>
  expect(() => requireRecordable({ id: 'r1', url })).toThrow(expect.objectContaining({ code: 'BAD_NODE_URL' })),
);

test('wait for a follower whose id is too long to exist → refused', () =>
  expect([64, 65].map((length) => parseCondition(`follower=${x(length)}`)?.is)).toEqual(['follower', undefined]));

test.each([
  ['http://a:1/', 'http://a:1/'],
  ['http://a:1\n', 'http://a:1'],
  ['http://bücher.test:1/路', 'http://xn--bcher-kva.test:1/%E8%B7%AF'],
])('--advertise %j → %s, which a header can hold', (given, advertised) => {
  expect(checkAdvertised(given)).toBe(advertised);
  expect(() => validateHeaderValue('location', advertised)).not.toThrow();
});

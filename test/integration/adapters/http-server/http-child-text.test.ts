// Who gets a child's text over HTTP, and which host names a port on loopback answers to.
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { HttpToken } from '../../../../src/adapters/http-server/auth/tokens.js';
import type { SubmitOutcome } from '../../../../src/core/ports/ports.js';
import { laneNamed, serveLanes } from '../../../support/network/http-callers.js';
import { fetch } from '../../../support/openapi.js';

const SECRET = 'card-4111';
const WHY = `the child process reported a failure in this lane: ${JSON.stringify(`"${SECRET}" is no number`)}; it was applying block 7`;
const LOOPBACK = { host: '127.0.0.1', port: 0 };

const reads = (name: string) => ({ scope: 'read' as const, pattern: name, fits: (lane: string) => lane === name });
const TOKENS: HttpToken[] = [
  { token: 'reader-token', scopes: ['submit', 'metrics'], laneScopes: [reads('t-1')] },
  { token: 'stranger-token', scopes: ['submit', 'metrics'], laneScopes: [reads('t-2')] },
];

function failingLane() {
  const api = laneNamed('t-1');
  api.become({ lane: 't-1', role: 'follower', leader: null, ready: false, why: WHY, blocked: WHY });
  return api;
}

async function bodyFor(token: string, url: string, body?: string): Promise<string> {
  const headers = { authorization: `Bearer ${token}` };
  return (await fetch(url, { method: body === undefined ? 'GET' : 'POST', headers, body })).text();
}

async function getWithHost(url: string, host: string) {
  const [response] = (await once(get(url, { headers: { host }, agent: false }), 'response')) as [IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}

test.each([
  ['one lane', '/readyz', undefined],
  ['one lane', '/v1/status', undefined],
  ['one lane', '/v1/submit', 'item'],
  ['a fleet', '/readyz', undefined],
  ['a fleet', '/v1/lanes/t-1/status', undefined],
  ['a fleet', '/lanes/t-1/v1/submit', 'item'],
])('%s, %s → only a reader of the lane gets the text, and both get the rest', async (form, path, body) => {
  const api = failingLane();
  const { url } = await serveLanes(form === 'a fleet' ? [api] : api, { tokens: () => TOKENS });
  expect(await bodyFor('reader-token', url + path, body)).toContain(SECRET);
  const withheld = await bodyFor('stranger-token', url + path, body);
  expect(withheld).toContain('(withheld); it was applying block 7');
  expect(withheld).not.toContain(SECRET);
});

test.each<[SubmitOutcome, boolean]>([
  [{ outcome: 'unknown', why: WHY }, false],
  [{ outcome: 'refused', reason: 'set-aside', why: WHY }, false],
  [{ outcome: 'refused', reason: 'by-producer', why: WHY }, true],
])('the outcome %j → a submitter that may not read gets the text: %s', async (outcome, isShown) => {
  const api = Object.assign(laneNamed('t-1'), { submit: async (items: unknown[]) => items.map(() => outcome) });
  const { url } = await serveLanes(api, { tokens: () => TOKENS });
  const body = await bodyFor('stranger-token', `${url}/v1/submit`, 'item');
  expect([body.includes('applying block 7'), body.includes(SECRET)]).toEqual([true, isShown]);
});

test('without tokens → neither the admin port nor a foreign host name gets the text from /readyz', async () => {
  const { url, adminUrl } = await serveLanes(failingLane(), { admin: LOOPBACK, allowsAnonymous: true });
  const answers = await Promise.all([
    getWithHost(`${url}/readyz`, 'localhost'),
    getWithHost(`${url}/readyz`, 'page.example'),
    getWithHost(`${adminUrl}/readyz`, 'localhost'),
  ]);
  expect(answers.map(({ status, body }) => [status, body.includes(SECRET)])).toEqual([
    [503, true],
    [503, false],
    [503, false],
  ]);
});

test.each([
  ['localhost', true, 200],
  ['page.example', true, 403],
  ['gateway.example:8080', true, 200],
  ['gateway.example:8080', false, 403],
])('loopback, Host %s, anonymous callers allowed: %s → %i', async (host, allowsAnonymous, status) => {
  const { url } = await serveLanes(laneNamed(''), { allowsAnonymous, advertise: 'http://gateway.example:8080' });
  expect((await getWithHost(`${url}/v1/status`, host)).status).toBe(status);
});

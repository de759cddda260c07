// Requests that must not get a status below 400, because the server would not do what they ask for.
import { expect, test } from 'vitest';
import { ROUTES } from '../../../../src/core/format/http/routes.js';
import { laneNamed, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { directoryOf } from '../../../support/network/http-server.js';
import { fetch } from '../../../support/openapi.js';

async function ask(url: string, request: string, body?: string) {
  const [method, path] = request.split(' ');
  const headers = { authorization: 'Bearer admin-token' };
  const response = await fetch(url + path!, { method, headers, body, redirect: 'manual' });
  const { error } = JSON.parse((await response.text()).split('\n')[0]!);
  return [response.status, error?.code];
}

test.each(Object.values(ROUTES).filter(({ movesWithLane }) => movesWithLane))(
  '$id of a lane that has moved → 503',
  async ({ method, path }) => {
    const api = laneNamed('t-1');
    api.become({ lane: 't-1', role: 'follower', leader: { id: 'seq-b', epoch: 8, url: 'http://127.0.0.1:1' } });
    const { url } = await serveLanes([api], { lanes: { ...directoryOf([api]), draining: AbortSignal.abort() } });
    const body = method === 'POST' ? '1' : undefined;
    expect(await ask(url, `${method} /v1/lanes/t-1${path}?from=1`, body)).toEqual([503, 'LANE_MOVED']);
  },
);

test.each([
  ['POST /v1/submit?lane=orders', 400],
  ['POST /v1/submit?key=order-1', 400],
  ['POST /v1/submit?Idempotency-Key=order-1', 400],
  ['POST /v1/submit?cluster=other.1', 400],
  ['GET /v1/items?from=1&to=1&lane=orders', 400],
  ['GET /v1/verify?from=2&to=1', 400],
  ['POST /v1/submit?request-id=7', 200],
  ['GET /v1/trace?key=order-1', 200],
])('%s → %i', async (request, status) => {
  const api = laneNamed('');
  pushItems(api, 'first');
  const { url } = await serveLanes(api);
  const answer = await ask(url, request, request.startsWith('POST') ? 'item' : undefined);
  expect(answer).toEqual([status, status === 400 ? 'MALFORMED' : undefined]);
});

test.each([
  ['DELETE', '{"purge":true}', 400],
  ['PUT', 'an item', 400],
  ['PUT', '{}', 201],
  ['DELETE', undefined, 200],
])('%s of a lane with the body %s → %i', async (method, body, status) => {
  const api = laneNamed('t-1');
  let changes = 0;
  const change = async () => (changes++, { created: true, changed: true, warnings: [] });
  const laneScopes = [{ scope: 'lanes' as const, pattern: '*', fits: () => true }];
  const { url } = await serveLanes([api], {
    lanes: { ...directoryOf([api]), admin: { add: change, remove: change } },
    tokens: () => [{ token: 'admin-token', line: 1, scopes: [], laneScopes }],
  });
  expect([(await ask(url, `${method} /v1/lanes/t-1`, body))[0], changes]).toEqual([status, status === 400 ? 0 : 1]);
});

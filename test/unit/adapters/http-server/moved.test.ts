// What does a process that is being drained say of a lane (docs/HTTP.md)?
import { expect, test } from 'vitest';
import type { SequencerApi } from '../../../../src/core/ports/ports.js';
import type { HttpError } from '../../../../src/core/routing/envelope.js';
import { refuseMoved } from '../../../../src/adapters/http-server/moved.js';
import type { ApiRequest } from '../../../../src/adapters/http-server/api-request.js';
import { routeAt } from '../../../../src/adapters/http-server/route-lookup.js';

const B = { id: 'b', url: 'http://b:7070/lanes/x' };

test.each([
  ['another one leads', B, '/submit', [503, 'http://b:7070/lanes/x']],
  ['its leader has no address', { id: 'b', url: '' }, '/submit', [503, '']],
  ['nobody leads', null, '/submit', 'served'],
  ['the answer needs no leader', B, '/blocks/7', 'served'],
])('moved: %s', (_, leader, path, expected) => {
  const api = { status: () => ({ id: 'a', lane: 'x', role: 'follower', leader }) } as SequencerApi;
  const method = path === '/submit' ? 'POST' : 'GET';
  const route = routeAt(method, `/v1/lanes/:lane${path.replace('7', ':height')}`);
  const request = { method, url: `/v1/lanes/x${path}`, route, query: {}, headers: {} };
  let answer: unknown = 'served';
  try {
    refuseMoved(request as ApiRequest, api);
  } catch (error) {
    const { status, facts } = (error as HttpError).failure;
    answer = [status, facts?.url];
  }
  expect(answer).toEqual(expected);
});

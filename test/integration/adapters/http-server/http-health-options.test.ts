// Load balancers check health with OPTIONS too.
import { expect, test } from 'vitest';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { serveLanes } from '../../../support/network/http-callers.js';

test.each([
  { state: {}, token: 'right', statuses: [200, 200, 200, 404] },
  { state: { role: 'follower' }, token: 'right', statuses: [200, 200, 503, 404] },
  { state: { role: 'follower', ready: false }, token: 'right', statuses: [200, 503, 503, 404] },
  { state: {}, token: 'wrong', statuses: [200, 401, 401, 401] },
] as const)('OPTIONS %j → as GET, for the health routes only', async ({ state, token, statuses }) => {
  const api = new FakeSequencer();
  api.state = state;
  const { url, adminUrl } = await serveLanes(api, { token: 'right', admin: { host: '127.0.0.1', port: 0 } });
  const request = { method: 'OPTIONS', headers: { authorization: `Bearer ${token}` } };
  for (const base of [url, adminUrl]) {
    const responses = ['/livez', '/readyz', '/leader', '/metrics'].map((path) => fetch(base + path, request));
    expect((await Promise.all(responses)).map(({ status }) => status)).toEqual(statuses);
  }
});

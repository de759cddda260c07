// @module-tag slow
// A follower or a relay forwards an item without a key, and a scripted leader or proxy misbehaves at each point of the
// exchange. The body may be written again only if no byte of it was written, or after a refusal.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { HttpServerOptions } from '../../../../src/adapters/http-server/server.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { linesOf, serveLanes } from '../../../support/network/http-callers.js';
import { startRelay } from '../../../support/network/relay.js';
import { until } from '../../../support/patience.js';

const ITEM = 'the-item';

const refuse = (response: ServerResponse, status: number, code: string) =>
  response
    .writeHead(status, { 'seq-id': 'a' })
    .end(JSON.stringify({ error: { code, message: '', why: '', retryable: true } }));

/** The words of a script. The steps for one request are joined with `+`. */
const STEPS: Record<string, (request: IncomingMessage, response: ServerResponse) => unknown> = {
  100: ({ headers }, response) => headers.expect && response.writeContinue(),
  103: (_, response) => response.writeEarlyHints({ link: '</>; rel=preload' }),
  body: (request) => text(request),
  receipt: (_, response) => response.writeHead(200, { 'seq-id': 'a' }).end('{"height":1}'),
  401: (_, response) => refuse(response, 401, 'TOKEN_NEEDED'),
  busy: (_, response) => refuse(response, 503, 'BUSY'),
  417: (_, response) => response.writeHead(417).end(),
  502: (_, response) => response.writeHead(502).end(),
  half: ({ socket }) => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n{'),
  close: ({ socket }) => socket.destroy(),
  reset: ({ socket }) => socket.resetAndDestroy(),
  silence: () => undefined,
  // What follows arrives in one packet.
  cork: ({ socket }) => {
    socket.cork();
    setImmediate(() => socket.uncork());
  },
};
const COMMIT = '100+body+receipt';

/** Each submission takes the next entry of `script`, and commits when none is left. */
async function startScripted() {
  const used = new WeakSet<Socket>();
  const peer = {
    url: '',
    script: [] as string[],
    arrivals: [] as string[],
    bodies: 0,
    probes: 0,
    probe: 'receipt',
    onHead() {},
  };
  const serve = async (request: IncomingMessage, response: ServerResponse) => {
    const { method, headers, socket } = request;
    const isProbe = method === 'GET';
    if (isProbe) peer.probes += 1;
    else {
      peer.arrivals.push(headers.expect === undefined ? 'separate' : used.has(socket) ? 'kept' : 'new');
      used.add(socket);
      peer.onHead();
    }
    for (const step of (isProbe ? peer.probe : (peer.script.shift() ?? COMMIT)).split('+'))
      await STEPS[step]!(request, response);
  };
  const server = createServer(serve).on('checkContinue', serve);
  server.on('connection', (socket) => socket.on('data', (bytes) => (peer.bodies += Number(bytes.includes(ITEM)))));
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  peer.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return peer;
}

async function startFollower(url: string, options: Partial<HttpServerOptions> = {}) {
  const api = new FakeSequencer('b');
  api.state = { role: 'follower', leader: { id: 'a', epoch: 7, url } };
  return { api, lane: `${(await serveLanes(api, options)).url}/v1` };
}

async function submit(lane: string, body = ITEM, headers: Record<string, string> = {}): Promise<string> {
  const response = await fetch(`${lane}/submit`, { method: 'POST', body, headers });
  return linesOf(await response.text())[0].error?.code ?? 'receipt';
}

describe.each([
  ['a follower', startFollower],
  ['a relay', (url: string, options = {}) => startRelay({ a: url }, options)],
])('%s', (_, startForwarder) => {
  /** It has one idle connection. A request that was not sent is not held for another round. */
  async function start(options: Partial<HttpServerOptions> = {}, headers: Record<string, string> = {}) {
    const peer = await startScripted();
    const { lane } = await startForwarder(peer.url, { bounds: { holdMs: 0 }, ...options });
    await submit(lane, 'first', headers);
    peer.arrivals.length = 0;
    return { peer, lane };
  }

  test.each([
    // The arrivals end with that of a second item, which shows how the address is treated afterwards.
    [COMMIT, 'receipt', 1, 'kept kept'],
    [`103+${COMMIT}`, 'receipt', 1, 'kept kept'],
    // Before the confirmation.
    ['close', 'receipt', 1, 'kept new kept'],
    ['reset', 'receipt', 1, 'kept new kept'],
    ['silence', 'receipt', 1, 'kept new kept'],
    ['103+close', 'receipt', 1, 'kept new kept'],
    ['half', 'receipt', 1, 'kept new kept'],
    ['502', 'NO_LEADER', 0, 'kept new'],
    ['busy', 'BUSY', 0, 'kept new'],
    // The connection must not be reused, or the next request would be read as this body.
    ['cork+100+busy', 'BUSY', 0, 'kept new'],
    // A proxy that cannot confirm.
    ['417', 'receipt', 1, 'kept separate separate'],
    ['cork+100+417', 'receipt', 1, 'kept separate separate'],
    ['silence silence', 'receipt', 1, 'kept new separate separate'],
    ['close close', 'receipt', 1, 'kept new separate separate'],
    ['417 body+close', 'OUTCOME_UNKNOWN', 1, 'kept separate separate'],
    // After the confirmation.
    ['100+body+close', 'OUTCOME_UNKNOWN', 1, 'kept new'],
    ['100+body+reset', 'OUTCOME_UNKNOWN', 1, 'kept new'],
    ['100+body+half', 'OUTCOME_UNKNOWN', 1, 'kept new'],
    ['100+body+502', 'OUTCOME_UNKNOWN', 1, 'kept kept'],
    ['100+body+busy', 'BUSY', 1, 'kept kept'],
    ['close 100+body+close', 'OUTCOME_UNKNOWN', 1, 'kept new new'],
  ])('%s → %s, after %d bodies, on the connections: %s', async (script, outcome, bodies, arrivals) => {
    const { peer, lane } = await start();
    peer.script = script.split(' ');
    expect([await submit(lane), await submit(lane, 'next')]).toEqual([outcome, 'receipt']);
    expect([peer.bodies, peer.arrivals.join(' ')]).toEqual([bodies, arrivals]);
  });

  test('nothing responds at the address → not sent, and the address is not taken for a proxy', async () => {
    const { peer, lane } = await start();
    Object.assign(peer, { script: ['close'], probe: 'close' });
    expect([await submit(lane), await submit(lane, 'next')]).toEqual(['NO_LEADER', 'receipt']);
    expect([peer.bodies, peer.arrivals]).toEqual([0, ['kept', 'new']]);
  });

  test.each([
    ['401', 1],
    ['cork+100+401', 1],
    ['100+body+401', 2],
  ])('the token is rotated, and the leader answers %s → sent again, after the refusal', async (script, bodies) => {
    let token = 'old';
    const tokens = () => [token, 'caller'].map((one) => ({ token: one, scopes: ['submit'] })) as never;
    const headers = { authorization: 'Bearer caller' };
    const { peer, lane } = await start({ tokens }, headers);
    Object.assign(peer, { script: [script], onHead: () => (token = 'new') });
    expect([await submit(lane, ITEM, headers), peer.bodies, peer.arrivals.length]).toEqual(['receipt', bodies, 2]);
  });

  test.each([
    ['an empty body', '', {}],
    ['a retry that states its age', ITEM, { 'seq-retry-age': '5' }],
  ])('%s → a separate connection, and no second attempt', async (_name, body, headers) => {
    const { peer, lane } = await start();
    peer.script = ['close'];
    expect([await submit(lane, body, headers), peer.arrivals]).toEqual(['OUTCOME_UNKNOWN', ['separate']]);
  });
});

test('a body of many chunks → it arrives complete', async () => {
  const api = new FakeSequencer('a');
  const { lane } = await startFollower((await serveLanes(api)).url);
  const body = Array.from({ length: 40_000 }, (_, at) => at).join();
  expect([await submit(lane, body), api.items.map((item) => item.text)]).toEqual(['receipt', [body]]);
});

test.each([
  ['before its confirmation', 1],
  ['and the probe is waiting', 2],
])('the leader hangs %s → the item goes to the next leader', async (_, requests) => {
  const hung = await startScripted();
  const next = await startScripted();
  const { api, lane } = await startFollower(hung.url);
  Object.assign(hung, { script: ['silence'], probe: 'silence' });
  const outcome = submit(lane);
  await until('the requests', () => hung.arrivals.length + hung.probes === requests);
  api.become({ role: 'follower', leader: { id: 'c', epoch: 8, url: next.url } });
  expect([await outcome, hung.bodies, next.bodies]).toEqual(['receipt', 0, 1]);
});

// Every request with `Expect: 100-continue` gets one confirmation, before its response, and keeps its connection.
import { connect } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../support/network/http-server.js';
import { until } from '../../../support/patience.js';

const CONTINUE = 'HTTP/1.1 100 Continue\r\n\r\n';
const headOf = (line: string, more = ''): string =>
  `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\nExpect: 100-continue\r\n${more}\r\n`;

/** With fake timers, the server's own delay never ends, so a confirmation has another cause. */
async function start({ fakeTimers }: { fakeTimers: boolean }) {
  const api = new FakeSequencer();
  if (fakeTimers) vi.useFakeTimers({ toFake: ['setTimeout'] });
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ api, listen, maxBlockBytes: 1024, bounds: { closeMs: 50 } });
  vi.useRealTimers();
  const socket = connect(server.port, '127.0.0.1').setEncoding('latin1');
  const chunks: string[] = [];
  socket.on('data', (chunk: string) => chunks.push(chunk));
  onTestFinished(async () => {
    socket.destroy();
    await server.close();
  });
  const statuses = () => [...chunks.join('').matchAll(/HTTP\/1.1 (\d+)/g)].map(([, status]) => Number(status));
  const received = (count: number) => until(`${count} status lines`, () => statuses().length >= count);
  return { api, server, socket, chunks, statuses, received };
}

test.each([
  ['a receipt', headOf('POST /v1/submit'), 200],
  ['a refusal before the route', headOf('POST /v1/submit', 'Origin: http://page\r\n'), 403],
  ['a refusal by the route', headOf('POST /v1/submit', 'Content-Encoding: gzip\r\n'), 415],
  ['an unknown route', headOf('POST /v1/none'), 404],
  ['a GET', headOf('GET /v1/status'), 200],
])('continue: %s, twice on one connection → a confirmation before each response', async (_name, head, status) => {
  const { socket, statuses, received } = await start({ fakeTimers: true });
  for (const count of [2, 4]) {
    socket.write(`${head}item`);
    await received(count);
  }
  expect(statuses()).toEqual([100, status, 100, status]);
});

test('continue: a quick receipt → it arrives together with its confirmation', async () => {
  const { socket, chunks, received } = await start({ fakeTimers: true });
  socket.write(`${headOf('POST /v1/submit')}item`);
  await received(2);
  expect(chunks[0]).toContain(`${CONTINUE}HTTP/1.1 200`);
});

test('continue: another submission arrives meanwhile → the confirmation still comes with the receipt', async () => {
  const { api, server, socket, chunks, received } = await start({ fakeTimers: true });
  let commit = (): void => {};
  api.intercept = (items) => new Promise((resolve) => (commit = () => resolve(api.commit(items))));
  socket.write(`${headOf('POST /v1/submit')}item`);
  await until('the submission', () => api.calls.length === 1);
  api.intercept = () => undefined;
  await (await fetch(`${server.url}/v1/submit`, { method: 'POST', body: 'other' })).text();
  commit();
  await received(2);
  expect(chunks[0]).toContain(`${CONTINUE}HTTP/1.1 200`);
});

test('continue: a client that waits with its body → it is confirmed without the delay', async () => {
  const { socket, statuses, received } = await start({ fakeTimers: true });
  socket.write(headOf('POST /v1/submit'));
  await received(1);
  socket.write('item');
  await received(2);
  expect(statuses()).toEqual([100, 200]);
});

test.each([
  ['after the delay', false],
  ['when a probe arrives', true],
])('continue: a submission that waits for its block → it is confirmed %s', async (_name, probes) => {
  const { api, server, socket, chunks, received } = await start({ fakeTimers: probes });
  api.intercept = () => new Promise(() => {});
  socket.write(`${headOf('POST /v1/submit')}item`);
  await until('the submission', () => api.calls.length === 1);
  if (probes) await (await fetch(`${server.url}/v1/status`)).text();
  await received(1);
  expect(chunks).toEqual([CONTINUE]);
});

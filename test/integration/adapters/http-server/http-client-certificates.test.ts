// @module-tag slow
// A client certificate lapses under open connections, feeds and TLS sessions. The tests move the server's wall clock.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { pathToFileURL } from 'node:url';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { builtRelease, PREVIOUS } from '../../../../scripts/releases.mjs';
import * as current from '../../../../src/index.js';
import { EC_KEY, makeAuthority, makeCertificate, type Certified } from '../../../support/network/certificates.js';
import { laneNamed, linesOf, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { until } from '../../../support/patience.js';
import { openRawStream } from '../../../support/network/streams.js';
import { CLOSED_CLEANLY } from '../../../../src/core/format/http/frames.js';

const directory = mkdtempSync(join(tmpdir(), 'seq-tls-'));
const CERTIFICATES: Record<string, Certified> = {
  server: { authority: 'ca' },
  renewed: { authority: 'ca' },
  short: { authority: 'ca', valid: '-days 1' },
  intermediate: { authority: 'ca', valid: '-days 1', isIntermediate: true },
  issued: { authority: 'intermediate' },
  old: { authority: 'old-ca' },
};
for (const name of ['ca', 'old-ca']) makeAuthority(directory, name, EC_KEY);
for (const [name, one] of Object.entries(CERTIFICATES)) makeCertificate(directory, name, { ...one, newKey: EC_KEY });
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const read = (...names: string[]): string => names.map((name) => readFileSync(join(directory, name), 'utf8')).join('');
const pairOf = (name: string, ...issuers: string[]) => ({
  cert: read(...[name, ...issuers].map((one) => `${one}.crt`)),
  key: read(`${name}.key`),
});
const ca = read('ca.crt');

async function start() {
  const api = laneNamed('');
  const tls = { ...pairOf('server'), clientCa: read('ca.crt', 'old-ca.crt') };
  const server = await serveLanes(api, { tls, bounds: { heartbeatMs: 20 } });
  const realNow = Date.now;
  let aheadMs = 0;
  const now = vi.spyOn(Date, 'now').mockImplementation(() => realNow() + aheadMs);
  onTestFinished(() => now.mockRestore());
  const open = async (agent: Agent, path: string, body?: string) => {
    onTestFinished(() => agent.destroy());
    const sent = request(`${server.url}/v1/${path}`, { agent, method: body ? 'POST' : 'GET' }).end(body);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const socket = response.socket as TLSSocket;
    const { statusCode: status, headers } = response;
    return {
      status,
      connection: headers.connection,
      socket,
      isResumed: socket.isSessionReused(),
      body: text(response),
    };
  };
  const ask = async (agent: Agent, path = 'status', body?: string) => {
    const response = await open(agent, path, body);
    return { ...response, body: await response.body };
  };
  const lapse = {
    expiry: () => void (aheadMs += 36 * 3_600_000),
    removal() {
      server.useCertificate({ ...tls, clientCa: ca });
      aheadMs += 1000;
    },
  };
  return { api, server, tls, open, ask, lapse };
}

describe.each([
  ['the certificate expires', pairOf('short'), 'expiry'],
  ['its intermediate expires', pairOf('issued', 'intermediate'), 'expiry'],
  ['its CA is removed', pairOf('old'), 'removal'],
] as const)('%s', (_name, pair, cause) => {
  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    '%s → its session is not resumed, and its feeds end',
    async (maxVersion) => {
      const { api, server, open, ask, lapse } = await start();
      const agent = new Agent({ ca, ...pair, maxVersion });
      await ask(agent);
      const items = await open(agent, 'items');
      const blocks = await open(agent, 'blocks?from=1');
      expect([items.isResumed, blocks.isResumed]).toEqual([true, true]);
      const blocksEnd = blocks.body.catch((error: NodeJS.ErrnoException) => error.code);
      lapse[cause]();
      pushItems(api, 'secret');
      expect(linesOf(await items.body)).toMatchObject([{ error: { code: 'CERTIFICATE_NEEDED', retryable: true } }]);
      expect(await blocksEnd).toBe('ECONNRESET');
      const [socket] = await once(
        request(`${server.url}/livez`, { agent })
          .on('error', () => {})
          .end(),
        'socket',
      );
      await once(socket, 'secureConnect');
      expect(socket.isSessionReused()).toBe(false);
    },
  );

  test('an open connection → its current request is answered, a later one is not, and others go on', async () => {
    const { api, ask, lapse } = await start();
    const [busy, idle, other] = [pair, pair, pairOf('renewed')].map(
      (one) => new Agent({ ca, ...one, keepAlive: true }),
    );
    let commit = (): void => {};
    api.intercept = (items) => new Promise((resolve) => (commit = () => resolve(api.commit(items))));
    const submitted = ask(busy!, 'submit', 'x');
    await until('the submission', () => api.calls.length === 1);
    await ask(idle!);
    const { socket } = await ask(other!);
    lapse[cause]();
    expect(await ask(idle!, 'submit', 'y')).toMatchObject({ status: 503, connection: 'close' });
    commit();
    expect([(await submitted).status, api.calls.length]).toEqual([200, 1]);
    const later = await ask(other!);
    expect([later.status, later.socket === socket]).toEqual([200, true]);
  });

  test.each(['this release', PREVIOUS])('the client of %s has rotated → no call fails', async (release) => {
    const library = release === PREVIOUS ? pathToFileURL(join(builtRelease(release), 'dist/index.js')).href : undefined;
    const { SequencerClient } = library ? ((await import(library)) as typeof current) : current;
    const { server, lapse } = await start();
    let certificate = pair;
    const client = new SequencerClient({ urls: [server.url], credentials: () => ({ ca, certificate }) });
    onTestFinished(() => client.close());
    await client.submit({ key: 'a', data: 'x' });
    const feed = client.follow({ from: 2 })[Symbol.asyncIterator]();
    const next = feed.next();
    await until('the feed', () => server.callers().readers === 1);
    certificate = pairOf('renewed');
    lapse[cause]();
    expect(await client.submit({ key: 'b', data: 'x' })).toMatchObject([{ height: 2 }]);
    expect((await next).value).toMatchObject({ height: 2 });
    await feed.return?.();
  });
});

test('a CA is removed → a busy connection is told to close, an idle one is closed, and a new one gets 403', async () => {
  const { server, tls, ask } = await start();
  const [busy, idle] = [1, 2].map(() => new Agent({ ca, ...pairOf('old'), keepAlive: true }));
  await ask(busy!);
  const { socket } = await ask(idle!);
  const frozen = Date.now();
  vi.mocked(Date.now).mockReturnValue(frozen);
  server.useCertificate({ ...tls, clientCa: ca });
  expect(await ask(busy!)).toMatchObject({ status: 200, connection: 'close' });
  expect(await ask(busy!)).toMatchObject({ status: 403, connection: 'close' });
  vi.mocked(Date.now).mockReturnValue(frozen + 1000);
  await once(socket, 'close');
});

test('a CA is removed → its streams are closed at once', async () => {
  const { server, tls } = await start();
  const { closed } = await openRawStream(server.url, { ca, ...pairOf('old') });
  vi.mocked(Date.now).mockReturnValue(Date.now());
  server.useCertificate({ ...tls, clientCa: ca });
  expect(await closed).toBe(CLOSED_CLEANLY);
});

test('a certificate is refused → a submission and a feed both give the reason', async () => {
  const { server, tls } = await start();
  server.useCertificate({ ...tls, clientCa: ca });
  const calls = [
    (client: current.SequencerClient) => client.submit({ key: 'a', data: 'x' }),
    (client: current.SequencerClient) => client.followItems({ from: 1 })[Symbol.asyncIterator]().next(),
  ];
  for (const call of calls) {
    const client = new current.SequencerClient({ urls: [server.url], ca, certificate: pairOf('old') });
    onTestFinished(() => client.close());
    await expect(call(client)).rejects.toMatchObject({
      code: 'CERTIFICATE_NEEDED',
      message: expect.stringContaining('rejected the certificate'),
      why: expect.stringContaining('UNABLE_TO_VERIFY_LEAF_SIGNATURE'),
    });
  }
});

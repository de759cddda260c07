// @module-tag slow
// PUT and DELETE /v1/lanes/LANE and their client methods, with the shipped server in front of a scripted host.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TokenFile } from '../../../../src/adapters/http-server/auth/tokens.js';
import type { CodeWithExit } from '../../../../src/core/errors/error-codes.js';
import type { LaneAdmin, LaneDirectory } from '../../../../src/core/host/directory.js';
import { SeqError, SequencerClient, type ClientOptions } from '../../../../src/index.js';
import { laneNamed, serveLanes } from '../../../support/network/http-callers.js';
import { fetch } from '../../../support/openapi.js';
import { SlowLine } from '../../../support/network/slow-line.js';

const TOKENS = 'token-first\ntoken-lanes lanes:m-*\ntoken-plain\ntoken-data submit:*,read:*,metrics';

function loadTokens(text: string): TokenFile {
  const folder = mkdtempSync(join(tmpdir(), 'seq-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'tokens'), text);
  return new TokenFile(join(folder, 'tokens'));
}

async function serveFleet(overrides: Partial<LaneDirectory> = {}, hasTokens = true) {
  const add = vi.fn<LaneAdmin['add']>().mockResolvedValue({ created: true, warnings: [] });
  const remove = vi.fn<LaneAdmin['remove']>().mockResolvedValue({ changed: true, warnings: [] });
  const file = loadTokens(TOKENS);
  const lanes = { admin: { add, remove }, ...overrides } as LaneDirectory;
  const api = laneNamed('m-0');
  const { url } = await serveLanes([api], { lanes, tokens: hasTokens ? () => file.current() : undefined });
  const send = async (method: string, path: string, token = 'lanes'): Promise<string> => {
    const body = method === 'POST' ? 'item' : undefined;
    const response = await fetch(url + path, { method, body, headers: { authorization: `Bearer token-${token}` } });
    const { error } = (await response.json()) as { error?: { code: string } };
    return `${response.status} ${error?.code ?? 'ok'}`;
  };
  return { url, api, add, remove, send };
}

function clientOf(urls: string[], options: Partial<ClientOptions> = {}): SequencerClient {
  const client = new SequencerClient({ urls, token: 'token-lanes lanes:m-*\n', ...options });
  onTestFinished(() => client.close());
  return client;
}

function failure(code: CodeWithExit, changed: SeqError['changed'] = 'nothing'): SeqError {
  return new SeqError({ code, message: 'failed', why: 'scripted', changed, next: [] });
}

test.each([
  ['first', '/v1/lanes/m-1', true, '403 TOKEN_SCOPE'],
  ['plain', '/v1/lanes/m-1', true, '403 TOKEN_SCOPE'],
  ['data', '/lanes/m-1/v1', true, '403 TOKEN_SCOPE'],
  ['wrong', '/v1/lanes/m-1', true, '401 TOKEN_NEEDED'],
  ['lanes', '/v1/lanes/other', true, '403 TOKEN_SCOPE'],
  ['lanes', '/v1/lanes/_default', true, '403 TOKEN_SCOPE'],
  ['lanes', '/v1/lanes/m-1', false, '403 TOKEN_SCOPE'],
  ['lanes', '/v1/lanes/m-1?prge=true', true, '400 MALFORMED'],
  ['lanes', '/v1/lanes/m-1?cluster=other.1', true, '421 WRONG_CLUSTER'],
])('token %s, %s, server has tokens: %s → %s, and nothing changes', async (token, path, hasTokens, expected) => {
  const { send, add, remove } = await serveFleet({}, hasTokens);
  expect([await send('PUT', path, token), await send('DELETE', path, token)]).toEqual([expected, expected]);
  expect([...add.mock.calls, ...remove.mock.calls]).toEqual([]);
});

test('the scope lanes → changes that name their caller, and no access to items', async () => {
  const { send, add, remove } = await serveFleet();
  expect(await send('PUT', '/v1/lanes/m-1')).toBe('201 ok');
  add.mockResolvedValue({ created: false, warnings: [] });
  expect(await send('PUT', '/v1/lanes/m-1')).toBe('200 ok');
  const actor = { by: 'token in line 2 from 127.0.0.1 via seq-a', host: '127.0.0.1', command: 'PUT /v1/lanes/m-1' };
  expect(add).toHaveBeenCalledWith('m-1', actor);
  for (const query of ['', '?purge=false', '?purge=true']) await send('DELETE', `/v1/lanes/m-1${query}`);
  for (const query of ['?purge', '?purge=1', '?purge=true&purge=false'])
    expect(await send('DELETE', `/v1/lanes/m-1${query}`)).toBe('400 MALFORMED');
  expect(remove.mock.calls.map(([, , { purge }]) => purge)).toEqual([false, false, true]);
  expect(await send('POST', '/v1/lanes/m-0/submit')).toBe('403 TOKEN_SCOPE');
  expect(await send('GET', '/v1/lanes/m-0/blocks/1')).toBe('403 TOKEN_SCOPE');
});

test.each([
  'token-first\ntoken-two lanes',
  'token-first\ntoken-two lanes:_default',
  ' lanes:m-1',
  'lanes:m-*',
  'lanes:a,lanes:b',
  'token-first lanes:*',
])('the token file %j → refused', (text) =>
  expect(() => loadTokens(text)).toThrow(expect.objectContaining({ code: 'HTTP_TOKEN_FILE' })),
);

test.each(['lanes:3f9a7c21d0', ' lanes:3f9a7c21d0 submit,read,metrics'])(
  'the token file %j of 0.4.0 → valid',
  (text) => {
    expect(loadTokens(text).current()).toMatchObject([{ token: 'lanes:3f9a7c21d0', laneScopes: [] }]);
  },
);

test.each([
  ['BAD_LANE', 'nothing', '400 BAD_LANE', 'BAD_LANE', 'nothing'],
  ['LANE_NOT_FOUND', 'nothing', '404 LANE_NOT_FOUND', 'LANE_NOT_FOUND', 'nothing'],
  ['LANE_NOT_SERVED', 'nothing', '409 LANE_NOT_SERVED', 'LANE_NOT_SERVED', 'nothing'],
  ['LANE_REMOVED', 'nothing', '409 LANE_REMOVED', 'LANE_REMOVED', 'nothing'],
  ['LANE_LIMIT', 'nothing', '409 LANE_LIMIT', 'LANE_LIMIT', 'nothing'],
  ['LANE_OTHER_CLUSTER', 'some', '409 LANE_OTHER_CLUSTER', 'LANE_OTHER_CLUSTER', 'unknown'],
  ['NO_QUORUM', 'nothing', '503 NO_QUORUM', 'NO_PROGRESS', 'nothing'],
  ['LANE_IN_USE', 'nothing', '504 OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN', 'unknown'],
  ['LANE_IN_USE', 'some', '504 OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN', 'unknown'],
] as const)('the host throws %s, changed %s → %s; the client: %s, %s', async (thrown, effect, http, code, changed) => {
  const { url, send, remove } = await serveFleet();
  remove.mockRejectedValue(failure(thrown, effect));
  expect(await send('DELETE', '/v1/lanes/m-1')).toBe(http);
  await expect(clientOf([url], { giveUpMs: 0 }).removeLane('m-1')).rejects.toMatchObject({ code, changed });
});

test('a lane that does not run here yet → an authorised submission waits for its start', async () => {
  const api = laneNamed('m-1');
  const awaitLane = vi.fn(async () => undefined);
  const { send } = await serveFleet({ awaitLane, get: () => (awaitLane.mock.calls.length > 0 ? api : undefined) });
  expect(await send('POST', '/v1/lanes/m-1/submit', 'wrong')).toBe('401 TOKEN_NEEDED');
  expect(awaitLane).not.toHaveBeenCalled();
  expect(await send('POST', '/v1/lanes/m-1/submit', 'data')).toBe('200 ok');
});

test('client: processes hang, run no fleet or fail halfway → the call completes at another one', async () => {
  const single = await serveFleet({ admin: undefined });
  const failing = await serveFleet();
  const healthy = await serveFleet();
  const line = new SlowLine({ roundTripMs: 3_600_000 });
  onTestFinished(() => line.close());
  failing.add.mockRejectedValue(failure('NO_QUORUM', 'unknown'));
  const client = clientOf([await line.to(healthy.url), single.url, failing.url, `${healthy.url}/lanes/m-1`]);
  expect(await client.addLane('m-1')).toEqual({ lane: 'm-1', created: true, warnings: [] });
});

test('client: a rotated token → the purge succeeds, and names the pending stores', async () => {
  const { url, remove } = await serveFleet();
  remove.mockResolvedValue({ changed: true, pendingStores: ['seq-b'], warnings: [] });
  let token = 'token-plain';
  const client = clientOf([url], { credentials: () => ({ token }) });
  await expect(client.removeLane('m-1')).rejects.toMatchObject({ code: 'TOKEN_SCOPE' });
  token = 'token-lanes';
  expect(await client.removeLane('m-1', { purge: true })).toMatchObject({ changed: true, pendingStores: ['seq-b'] });
  expect(remove.mock.calls).toEqual([['m-1', expect.anything(), { purge: true }]]);
});

test('client: another generation, as in a drill → refused, unless a lossless recovery leads from it', async () => {
  const { url, api } = await serveFleet();
  api.state = { ...api.state, cluster: 'abc.3', lossless: '2-3' };
  for (const cluster of ['abc.1', 'abc.4'])
    await expect(clientOf([url], { cluster }).removeLane('m-1')).rejects.toMatchObject({ code: 'WRONG_CLUSTER' });
  expect(await clientOf([url], { cluster: 'abc.2' }).removeLane('m-1')).toMatchObject({ changed: true });
});

test('client: bad arguments → USAGE; closed during a change → INTERRUPTED, with an unknown effect', async () => {
  const { url, add } = await serveFleet();
  const client = clientOf([url]);
  for (const name of ['', '..', 'M', 'a/b', 7])
    await expect(client.addLane(name as string)).rejects.toMatchObject({ code: 'USAGE' });
  await expect(client.removeLane('m-1', { purge: 'false' as never })).rejects.toMatchObject({ code: 'USAGE' });
  add.mockImplementation(() => new Promise(() => client.close()));
  await expect(client.addLane('m-1')).rejects.toMatchObject({ code: 'INTERRUPTED', changed: 'unknown' });
});

// @module-tag slow
// The OpenAPI document is the one in the package, and a client that an outside generator makes from it works.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import openapiTS, { astToString } from 'openapi-typescript';
import ts from 'typescript';
import { expect, onTestFinished, test } from 'vitest';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { serveLanes } from '../../../support/network/http-callers.js';
import { startLab } from '../../../support/lab.js';
import { bodyProblems, fetch } from '../../../support/openapi.js';

const root = resolve(import.meta.dirname, '../../../..');

test('openapi: the route gives schemas/openapi.json', async () => {
  const { url } = await serveLanes(new FakeSequencer());
  const served = await (await fetch(`${url}/v1/openapi.json`)).text();
  expect(served).toBe(readFileSync(join(root, 'schemas/openapi.json'), 'utf8'));
});

test('openapi: the check of the fixtures rejects an added field and a missing one', async () => {
  const { url } = await serveLanes(new FakeSequencer());
  const response = await fetch(`${url}/v1/status`);
  const status = (await response.json()) as { inbox: object };
  const bodies = [status, { ...status, inbox: { ...status.inbox, added: 1 } }, { ...status, id: undefined }];
  expect(bodies.map((body) => bodyProblems('GET', response, JSON.stringify(body)).length)).toEqual([0, 1, 1]);
});

const PROGRAM = `
import createClient from 'openapi-fetch';
import type { components, paths } from './api.js';

export async function run(baseUrl: string, fetch: (request: Request) => Promise<Response>) {
  const client = createClient<paths>({ baseUrl, fetch });
  const submitted = await client.POST('/v1/submit', {
    params: { header: { 'Idempotency-Key': 'k1' }, query: { wait: 'result' } },
    headers: { 'content-type': 'application/octet-stream' },
    body: 'apple',
    bodySerializer: (body) => body,
  });
  const receipt = submitted.data!;
  if ('error' in receipt) throw new Error(receipt.error.code);
  const height: number = receipt.height;
  const asked = await client.POST('/v1/query', { params: { query: { after: String(height) } }, body: 'apple' });
  const read = await client.GET('/v1/lanes/{lane}/items', {
    params: { path: { lane: '_default' }, query: { from: height, to: height } },
    parseAs: 'text',
  });
  const item: components['schemas']['Item'] = JSON.parse(read.data!);
  const missing = await client.GET('/v1/blocks/{height}', { params: { path: { height: height + 1e6 } } });
  // @ts-expect-error The types know that a height is a number.
  await client.GET('/v1/items', { params: { query: { from: 'one' } } });
  return { result: receipt.result, answer: asked.data!.answer, item, code: missing.error!.error.code };
}
`;

async function generatedProgram(document: string): Promise<{ run(url: string, fetcher: unknown): Promise<unknown> }> {
  // Inside the project, so that it finds openapi-fetch.
  mkdirSync(join(root, '.cache'), { recursive: true });
  const folder = mkdtempSync(join(root, '.cache', 'openapi-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'api.ts'), astToString(await openapiTS(document)));
  writeFileSync(join(folder, 'program.ts'), PROGRAM);
  const options = { strict: true, skipLibCheck: true, types: [], module: ts.ModuleKind.NodeNext };
  const program = ts.createProgram([join(folder, 'program.ts')], options);
  const problems = ts.getPreEmitDiagnostics(program);
  expect(problems.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'))).toEqual([]);
  program.emit();
  return import(pathToFileURL(join(folder, 'program.js')).href);
}

test('openapi: a real sequencer → a generated client submits, queries and reads, and every route answers as described', async () => {
  const runArgs = ['--apply', '--', process.execPath, join(root, 'examples/tally.mjs')];
  const cluster = await startLab({ nodes: 1, sequencers: 1, ttlMs: 30_000, eager: true, runArgs });
  onTestFinished(() => cluster.close());
  const url = cluster.url(await cluster.waitForLeader());
  const document = await (await fetch(`${url}/v1/openapi.json`)).text();
  expect(await (await generatedProgram(document)).run(url, fetch)).toMatchObject({
    result: { count: 1 },
    answer: { count: 1 },
    item: { key: 'k1', data: 'apple' },
    code: 'NO_BLOCK',
  });

  const { id } = (await (await fetch(`${url}/v1/snapshots`, { method: 'POST' })).json()) as { id: string };
  const queries: Record<string, string> = { items: '?to=1', blocks: '?from=1&to=1', trace: '?key=k1' };
  const { paths } = JSON.parse(document) as { paths: Record<string, { get?: object }> };
  for (const template of Object.keys(paths).filter((path) => paths[path]!.get)) {
    const path = template.replace('{lane}', '_default').replace('{height}', '1').replace('{id}', id);
    const response = await fetch(url + path + (queries[path.split('/').at(-1)!] ?? ''));
    expect(response.status, `${path}: ${await response.text()}`).toBe(path === '/v1/submissions' ? 426 : 200);
  }
});

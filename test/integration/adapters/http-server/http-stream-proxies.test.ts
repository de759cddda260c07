// @module-tag slow
// The client behind real proxies, which pass the upgrade on or drop it (docs/HTTP.md, "Proxies and load balancers").
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { onPath } from '../../../../scripts/bootstrap.mjs';
import { SequencerClient } from '../../../../src/index.js';
import { freePort } from '../../../../src/lab/free-port.js';
import { laneNamed, serveLanes } from '../../../support/network/http-callers.js';
import { awaitStream, countStreams } from '../../../support/network/streams.js';
import { eventually, until } from '../../../support/patience.js';
import { newHome, root } from '../../../support/spawn-seq.js';

const token = 'a-test-token';
const MANUAL = readFileSync(join(root, 'docs/HTTP.md'), 'utf8');
/** The directives that the manual quotes. */
const directives = (start: RegExp) =>
  [...MANUAL.matchAll(/`([^`\n]+)`/g)].map(([, text]) => text!).filter((text) => start.test(text));

const PROXIES = {
  haproxy: {
    args: (file: string) => ['-db', '-f', file],
    config: (port: number, target: number, lines: string[]) =>
      [
        'listen seq',
        `bind 127.0.0.1:${port}`,
        'mode http',
        ...['connect', 'client', 'server'].map((one) => `timeout ${one} 70s`),
        ...lines,
        `server a 127.0.0.1:${target}`,
        '',
      ].join('\n'),
  },
  nginx: {
    args: (file: string) => ['-p', join(file, '..'), '-e', 'stderr', '-c', file],
    config: (port: number, target: number, lines: string[]) => `
      daemon off; master_process off; pid nginx.pid; events {}
      http {
        access_log off;
        ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`).join(' ')}
        server { listen 127.0.0.1:${port}; location /seq/ { proxy_pass http://127.0.0.1:${target}/; ${lines.join(' ')} } }
      }`,
  },
};

test.for([
  ['haproxy', 'its defaults', [], true],
  ['haproxy', 'a rule that drops Upgrade', directives(/^http-request /), false],
  ['nginx', 'its defaults', [], false],
  ['nginx', 'its upgrade settings', directives(/^proxy_/), true],
] as const)('%s with %s → each item once and in order, also when the proxy is killed', async (row, { skip }) => {
  const [name, , lines, isStreamed] = row;
  if (onPath(name) === null) skip();
  const apis = [laneNamed('t-1'), laneNamed('t-2')];
  const server = await serveLanes(apis, { token });
  const port = await freePort();
  const url = `http://127.0.0.1:${port}${name === 'nginx' ? '/seq' : ''}`;
  const file = join(newHome(), 'proxy.conf');
  writeFileSync(file, PROXIES[name].config(port, server.port, [...lines]));
  const start = async () => {
    const proxy = spawn(name, PROXIES[name].args(file), { stdio: ['ignore', 'ignore', 'inherit'] });
    onTestFinished(() => void proxy.kill('SIGKILL'));
    await eventually(async () => expect((await fetch(`${url}/livez`)).ok).toBe(true));
    return proxy;
  };
  const proxy = await start();
  const client = new SequencerClient({ urls: [url], token });
  onTestFinished(() => client.close());
  const lanes = [client.lane('t-1'), client.lane('t-2')];
  if (isStreamed) await awaitStream(lanes[0]!);
  apis[0]!.intercept = ([first]) => {
    if (first!.key === 'k10' && !proxy.killed) proxy.kill('SIGKILL');
    return undefined;
  };
  const keys = Array.from({ length: 30 }, (_, at) => `k${at}`);
  const submitted = lanes.map(async (lane) => {
    for (const key of keys) await lane.submit({ key, data: key });
  });
  await until('the end of the proxy', () => proxy.signalCode !== null);
  await Promise.all([...submitted, start()]);
  if (isStreamed) await awaitStream(lanes[0]!);
  for (const api of apis) expect(api.items.map(({ key }) => key).filter((key) => key !== 'warm-up')).toEqual(keys);
  expect(await countStreams(server.url, { authorization: `Bearer ${token}` })).toBe(isStreamed ? 2 : 0);
});

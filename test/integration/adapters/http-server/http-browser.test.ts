// @module-tag slow
// The nginx recipe of docs/HTTP.md, as it is printed there: an EventSource without a token reads items through it.
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EventSource } from 'eventsource';
import { expect, onTestFinished, test } from 'vitest';
import { condaTool } from '../../../../scripts/conda-tools.mjs';
import { freePort } from '../../../../src/lab/free-port.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { until } from '../../../support/patience.js';
import { newHome, root } from '../../../support/spawn-seq.js';

const nginx = condaTool('nginx', 'nginx');

test.skipIf(nginx === null)(
  'browser: items arrive live and once across the loss of a sequencer; nothing else is exposed',
  async () => {
    const api = new FakeSequencer();
    pushItems(api, 'a');
    const servers = [await serveLanes(api, { token: 'READ_TOKEN' }), await serveLanes(api, { token: 'READ_TOKEN' })];
    const home = newHome();
    const port = await freePort();
    const recipe = /^```nginx\n(.*?)^```/ms
      .exec(readFileSync(join(root, 'docs/HTTP.md'), 'utf8'))![1]!
      .replace(/10\.0\.0\.1([12]):7070/g, (_, at) => `127.0.0.1:${servers[at - 1]!.port}`)
      .replace('listen 8080', `listen 127.0.0.1:${port}`);
    const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
      .map((name) => `${name}_temp_path ${home};`)
      .join(' ');
    writeFileSync(
      join(home, 'nginx.conf'),
      `user root root; daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${folders}\n${recipe} }`,
    );
    const proxy = spawn(nginx!, ['-p', home, '-c', 'nginx.conf', '-e', 'stderr'], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    onTestFinished(() => void proxy.kill('SIGKILL'));
    const base = `http://127.0.0.1:${port}`;
    await until('nginx', () => fetch(base).then(Boolean, () => false));

    const seen: string[] = [];
    const source = new EventSource(`${base}/v1/items?from=1`);
    onTestFinished(() => source.close());
    source.onmessage = ({ data }) => seen.push(JSON.parse(data).data);
    await until('the first item', () => seen.length === 1);
    const serving = servers.findIndex((server) => server.callers().readers === 1);
    await servers[serving]!.close();
    pushItems(api, 'b');
    await until('the item after the failover', () => seen.length >= 2);
    expect(seen).toEqual(['a', 'b']);

    const { headers } = await fetch(`${base}/v1/items?to=1`, { headers: { origin: 'https://app.example' } });
    expect(headers.get('access-control-allow-origin')).toBe('https://app.example');
    const others = [fetch(`${base}/v1/status`), fetch(`${base}/v1/submit`, { method: 'POST', body: 'x' })];
    expect((await Promise.all(others)).map(({ status }) => status)).toEqual([404, 404]);
  },
);

// @module-tag slow
// The HAProxy configuration of docs/HTTP.md, as it is printed there.
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { onPath } from '../../../../scripts/bootstrap.mjs';
import { SequencerClient } from '../../../../src/index.js';
import { freePort } from '../../../../src/lab/free-port.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { serveLanes } from '../../../support/network/http-callers.js';
import { eventually } from '../../../support/patience.js';
import { newHome, root } from '../../../support/spawn-seq.js';

const token = 'a-test-token';

test.skipIf(onPath('haproxy') === null)(
  'haproxy: only ready sequencers are used, and a failover loses nothing',
  async () => {
    const a = new FakeSequencer('a');
    const b = new FakeSequencer('b');
    const servers = [await serveLanes(a, { token }), await serveLanes(b, { token })];
    b.state = { role: 'follower', ready: false, leader: { id: 'a', epoch: 7, url: servers[0]!.url } };
    const url = `http://127.0.0.1:${await freePort()}`;
    const file = join(newHome(), 'haproxy.cfg');
    const recipe = /^```haproxy\n(.*?)^```/ms
      .exec(readFileSync(join(root, 'docs/HTTP.md'), 'utf8'))![1]!
      .replace(/(server seq-([ab])) \S+/g, (_, server, id) => `${server} 127.0.0.1:${servers['ab'.indexOf(id)]!.port}`)
      .replace(/bind \S+/, `bind ${new URL(url).host}`);
    writeFileSync(file, recipe);
    const env = { ...process.env, METRICS_TOKEN: token };
    const proxy = spawn('haproxy', ['-db', '-f', file], { env, stdio: ['ignore', 'ignore', 'inherit'] });
    onTestFinished(() => void proxy.kill('SIGKILL'));
    const awaitRotation = (...ids: string[]) =>
      eventually(async () => {
        const responses = await Promise.all(Array.from({ length: 4 }, () => fetch(`${url}/livez`, { method: 'HEAD' })));
        expect(new Set(responses.map(({ headers }) => headers.get('seq-id')))).toEqual(new Set(ids));
      });
    await awaitRotation('a');
    b.state.ready = true;
    await awaitRotation('a', 'b');

    const client = new SequencerClient({ urls: [url], token });
    onTestFinished(() => client.close());
    for (const key of 'wxy') await client.submit({ key, data: key });
    await servers[0]!.close();
    b.blocks.push(...a.blocks);
    b.state = {};
    await client.submit({ key: 'z', data: 'z' });
    expect([...a.items, ...b.items].map(({ key }) => key)).toEqual([...'wxyz']);
    const heights = [];
    for await (const { height } of client.follow()) if (heights.push(height) === 4) break;
    expect(heights).toEqual([1, 2, 3, 4]);
  },
);

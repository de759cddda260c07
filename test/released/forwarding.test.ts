// @module-tag slow
// Today's follower forwards items without keys to a real leader of the previous release.
import { expect, onTestFinished, test } from 'vitest';
import { PREVIOUS, releasedBin } from '../../scripts/releases.mjs';
import { freePort } from '../../src/lab/free-port.js';
import { afterTest, endAllAfterEach, flagsOf, redis } from '../support/live-sequencers.js';
import { FakeSequencer } from '../support/memory/fake-sequencer.js';
import { serveLanes } from '../support/network/http-callers.js';
import { startTcpProxy } from '../support/network/tcp-proxy.js';
import { until } from '../support/patience.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

test('a released leader → one connection, and an abandoned request adds no item', async () => {
  const home = newHome();
  const bin = releasedBin(PREVIOUS);
  const port = await freePort();
  const servers = await Promise.all([redis(), redis(), redis()]);
  const nodes = flagsOf(Object.fromEntries(servers.map(({ url }, at) => [`r${at + 1}`, { url }])));
  nodes.push('--node-timeout', '1s');
  expect((await runSeq(home, ['cluster', 'init', ...nodes], { bin })).code).toBe(0);
  const flags = ['--id', 'a', '--store', 'a', '--http', `127.0.0.1:${port}`, '--ttl', '10s', '--eager'];
  const leader = startSequencer(home, [...nodes, ...flags], { bin });
  afterTest(() => leader.child.kill('SIGKILL'));
  const get = (path: string) => fetch(`http://127.0.0.1:${port}${path}`);
  await until('the leader', async () => (await get('/leader').catch(() => undefined))?.ok);
  const link = await startTcpProxy(port);
  onTestFinished(() => link.close());
  const { cluster } = (await (await get('/v1/status')).json()) as { cluster: string };
  const api = new FakeSequencer('b');
  api.state = { cluster, role: 'follower', leader: { id: 'a', epoch: 1, url: `http://127.0.0.1:${link.port}` } };
  const follower = await serveLanes(api);
  const submit = async (body: string) =>
    (await (await fetch(`${follower.url}/v1/submit`, { method: 'POST', body })).json()) as { height: number };

  for (const item of ['item-1', 'item-2']) await submit(item);
  expect(link.open).toBe(1);
  // The leader gets the headers and confirms them, but the connection ends before the follower learns that.
  link.dropReplies();
  const { up } = link.passed;
  const receipt = submit('item-3');
  await until('the headers', () => link.passed.up > up);
  link.cut();
  link.heal();
  const { height } = await receipt;

  const blocks = (await (await get(`/v1/blocks?from=1&to=${height}`)).text()).trim().split('\n');
  const data = blocks.map((line) => Buffer.from(JSON.parse(line).data, 'base64').toString('latin1'));
  expect(data.join().match(/item-\d/g)).toEqual(['item-1', 'item-2', 'item-3']);
});
